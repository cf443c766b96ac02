#!/usr/bin/env python3
"""examples/rocksdb through power cuts during checkpoints and transfers, and through a full disk.

Each node has an ext4 file system on a loop device, in the test's own mount namespace. A power cut
shuts that file system down without writing its cache or journal, so it loses what was not synced.
Without root or loop devices, the test is counted as skipped (exit code 77).
"""
import contextlib
import errno
import fcntl
import os
import signal
import struct
import subprocess
import sys
import tempfile
import time
import unittest

from cluster.engines.stores import IN_PROCESS, StoreCluster, StoreTest
from cluster.process.test_fsync_failure import INSIDE, run, skip
from rig import support
from rig.support import wait_until

DISK_BYTES = 1 << 30
EXT4_IOC_SHUTDOWN, NO_LOG_FLUSH = 0x8004587D, 2


class Disk:
    """A context manager for a new file system at `path`."""

    def __init__(self, path):
        self.path, self.image = path, path + '.image'

    def __enter__(self):
        os.mkdir(self.path)
        with open(self.image, 'wb') as image:
            image.truncate(DISK_BYTES)
        run('mkfs.ext4', '-q', '-F', '-m', '0', self.image)
        self.mount()
        return self

    def __exit__(self, *_):
        subprocess.run(['umount', '--lazy', self.path], capture_output=True, check=False)

    def mount(self):
        run('mount', '-o', 'loop', self.image, self.path)

    def cut_power(self):
        if not os.path.ismount(self.path):  # or the call would shut down the machine's disk
            raise AssertionError(f'{self.path} is not mounted')
        root = os.open(self.path, os.O_RDONLY)
        try:
            fcntl.ioctl(root, EXT4_IOC_SHUTDOWN, struct.pack('I', NO_LOG_FLUSH))
        finally:
            os.close(root)

    def restore_power(self):
        wait_until(lambda: subprocess.run(['umount', self.path], capture_output=True,
                                          check=False).returncode == 0, 'the last process to exit')
        self.mount()

    @contextlib.contextmanager
    def full(self):
        """Takes all free space. Yields a function that sets how many bytes are free."""
        path = os.path.join(self.path, 'filler')
        with open(path, 'wb') as filler:
            def leave(free_bytes):
                for size in (64 << 20, 1 << 20, 4096):
                    try:
                        while True:
                            os.posix_fallocate(filler.fileno(), os.path.getsize(path), size)
                    except OSError as error:
                        if error.errno != errno.ENOSPC:
                            raise
                filler.truncate(os.path.getsize(path) - free_bytes)
            leave(0)
            yield leave
        os.unlink(path)


class DiskCluster(StoreCluster):
    def data(self, node):
        return os.path.join(self.folder, f'disk-{node}', 'node')


class Isolated(StoreTest):
    def start(self, count):
        self.c = c = self.use(DiskCluster(count, 'rocksdb', 'store', self.SETTINGS + (
            'snapshot.trailing_entries=0', 'log.segment_bytes=4194304')))
        self.disks = {node: self.enterContext(Disk(os.path.dirname(c.data(node))))
                      for node in c.client}
        c.found((1, 2, 3))
        return c

    def send(self, nodes, number):
        for process in [each for node in nodes for each in self.c.processes(node)]:
            with contextlib.suppress(ProcessLookupError):
                os.kill(process, number)

    def stop_while(self, node, condition, is_over=lambda: False):
        """Stops the node's processes at a moment when the condition holds. False: there was none.

        Such a moment lasts milliseconds, which wait_until would miss."""
        processes, deadline = self.c.processes(node), time.monotonic() + 60
        while not condition():
            if is_over() or time.monotonic() > deadline:
                return False
        for process in processes:
            with contextlib.suppress(ProcessLookupError):
                os.kill(process, signal.SIGSTOP)
        if condition():
            return True
        self.send([node], signal.SIGCONT)
        return False

    def cut_power(self, *nodes):
        self.send(nodes, signal.SIGSTOP)  # so that none of them sees its disk fail
        for node in nodes:
            self.disks[node].cut_power()
        self.send(nodes, signal.SIGKILL)
        for node in nodes:
            self.c.servers[node].process.wait()
            self.disks[node].restore_power()
        for node in nodes:
            self.c.servers[node].start()

    def stop_in_checkpoint(self, node, pattern):
        with subprocess.Popen([support.CLI, '-e', self.c.client[node], 'snapshot'],
                              stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as snapshot:
            stopped = self.stop_while(node, lambda: self.c.paths(node, pattern),
                                      lambda: snapshot.poll() is not None)
            snapshot.kill()
        return stopped

    def assert_nothing_was_corrupt(self):
        """A member could otherwise hide a missing sync by fetching from another."""
        for server in self.c.servers.values():
            with open(server.log, encoding='utf-8', errors='replace') as log:
                self.assertNotRegex(log.read(), 'corrupt|diverged|has halted')

    def test_power_cuts_of_all_members_during_checkpoints(self):
        c = self.start(3)
        with c.writing() as await_rounds:
            # The engine flushes, the host hashes and syncs, and the host has finished.
            for pattern in ('instance-*/next-*', 'instance-*/next-*/files/db', None) * 2:
                await_rounds(80)
                if pattern is None:
                    c.snapshot()
                else:
                    wait_until(lambda: self.stop_in_checkpoint(c.leader(), pattern), pattern)
                self.cut_power(1, 2, 3)
            await_rounds(8)
        c.check(1, 2, 3)
        self.assert_nothing_was_corrupt()

    def test_power_cuts_of_receiver_and_sender_during_a_transfer(self):
        c = self.start(4)
        for number in range(200):  # enough for several tables, and a transfer that takes a while
            c.caller.submit('store', b'put ballast-%d %b' % (number, os.urandom(500_000)))
            if number % 70 == 0:
                c.snapshot()
        c.write(8)
        c.snapshot()

        def received():
            return set(c.paths(4, 'incoming/*-*'))

        with c.writing(pause=0.5) as await_rounds:
            c.start_joining(4)
            c.must('member', 'add', 4, c.peer[4], c.client[4])
            self.assertTrue(self.stop_while(4, received))
            earlier = received()
            self.cut_power(4)
            self.assertTrue(self.stop_while(4, lambda: received() - earlier))
            self.cut_power(1, 2, 3)
            self.send([4], signal.SIGCONT)
            wait_until(lambda: c.paths(4, 'checkpoint-*'), 'the received checkpoint')
            self.cut_power(4)
            c.must('member', 'promote', 4, '--wait', timeout_ms=90000)
            c.in_cluster.add(4)
            await_rounds(8)
        c.check(1, 2, 3, 4)
        self.assert_nothing_was_corrupt()

    def test_a_full_disk_of_the_leader(self):
        self.fill_the_disk_of_the_leader('.sst: No space left', has_checkpoint=True)

    def test_a_full_disk_postpones_the_first_checkpoint(self):
        self.fill_the_disk_of_the_leader('the copy is postponed', has_checkpoint=False)

    def fill_the_disk_of_the_leader(self, message, has_checkpoint):
        c = self.start(3)
        with c.writing() as await_rounds:
            await_rounds(80)
            if has_checkpoint:
                c.snapshot()
                await_rounds(8)
            node = c.leader()
            with self.disks[node].full() as leave:
                # The host cannot create the checkpoint's directory, or the engine cannot flush.
                for free_bytes in (0, 200_000, 0):
                    leave(free_bytes)
                    support.cli('-e', c.client[node], 'snapshot', timeout_ms=5000)
                    await_rounds(80)
                c.servers[node].says(message)
            await_rounds(80)
        c.check(1, 2, 3)
        c.snapshot()
        wait_until(lambda: c.cli('status', '--check').returncode == 0, 'a healthy cluster')
        self.cut_power(node)
        c.check(node)


class InProcess(Isolated):
    SETTINGS = IN_PROCESS


def loses_unsynced_data():
    with tempfile.TemporaryDirectory() as folder, Disk(folder + '/disk') as disk:
        with open(disk.path + '/probe', 'wb', buffering=0) as probe:
            probe.write(b'synced')
            run('sync', '-f', disk.path)
            probe.write(b', and more')
        disk.cut_power()
        disk.restore_power()
        with open(disk.path + '/probe', 'rb') as probe:
            return probe.read() == b'synced'


def main():
    os.environ['PATH'] += ':/usr/sbin:/sbin'
    private = ['unshare', '-m', '--propagation', 'private']
    try:
        if not os.environ.get(INSIDE):
            run(*private, 'true')
            os.execvpe('unshare', [*private, sys.executable, '-B', *sys.argv],
                       {**os.environ, INSIDE: '1'})
        if not loses_unsynced_data():
            skip('a power cut loses nothing here')
    except (OSError, subprocess.SubprocessError) as error:
        skip(f'no file system of its own ({error})')
    unittest.main()


if __name__ == '__main__':
    main()
