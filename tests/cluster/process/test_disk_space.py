#!/usr/bin/env python3
"""With low disk space, commands are refused at once and queries are served. Recovery is automatic.

Space is low below log.disk_reserve_bytes, so a huge reserve makes any disk look nearly full. The
tests that really fill a disk use their own tmpfs, and are skipped without root.
"""
import os
import shutil
import subprocess
import sys
import tempfile
import time
import unittest

from rig import support
from rig.support import wait_until

NO_DISK = 'log.disk_reserve_bytes=1024GiB'
QUICK_S = 5
DISK_BYTES = 96 << 20
INSIDE = 'RAFTCS_OWN_MOUNTS'


def restart(server, *more):
    """Restarts the server with additional settings, for this start only."""
    usual = server.arguments
    server.stop()
    for pair in more:
        server.arguments = server.arguments + ['--set', pair]
    server.start()
    server.arguments = usual


class DiskSpace(unittest.TestCase):
    def serves_queries_only(self, c, key, value):
        for _ in range(3):
            got = c.cli('kv', 'get', key)
            self.assertEqual((got.returncode, got.stdout), (0, value + '\n'), got.stderr)
        begin = time.monotonic()
        put = c.cli('kv', 'put', key, 'refused')
        self.assertEqual(put.returncode, 1, put.stdout + put.stderr)
        self.assertIn('NO_SPACE', put.stderr)
        self.assertIn('Free some', put.stderr)
        self.assertLess(time.monotonic() - begin, QUICK_S)
        self.assertEqual(c.cli('kv', 'get', key).stdout, value + '\n')
        self.assertIn('log.disk_reserve_bytes', c.cli('-o', 'json', 'status').stdout)

    def takes_commands(self, c, value):
        wait_until(lambda: c.cli('kv', 'put', 'a', value).returncode == 0, 'a command is taken')
        self.assertEqual(c.cli('kv', 'get', 'a').stdout, value + '\n')

    def test_a_node_with_low_space_serves_only_queries(self):
        with support.Cluster(1) as c:
            self.takes_commands(c, '1')
            restart(c.servers[1], NO_DISK)
            self.serves_queries_only(c, 'a', '1')
            check = c.cli('status', '--check')
            self.assertEqual(check.returncode, 2, check.stdout)
            self.assertIn('log.disk_reserve_bytes', check.stdout)
            restart(c.servers[1])
            self.takes_commands(c, '2')

    def test_a_first_start_with_low_space_serves_queries(self):
        with support.Cluster(1, settings=(NO_DISK,)) as c:
            got = c.cli('kv', 'get', 'nothing')
            self.assertEqual(got.returncode, 1, got.stderr)
            self.assertNotIn('NO_LEADER', got.stderr)

    def test_commands_are_refused_once_a_majority_lacks_space(self):
        with support.Cluster(3) as c:
            self.takes_commands(c, '1')
            restart(c.servers[1], NO_DISK)
            # The others have space, and one of them leads.
            wait_until(lambda: c.leader() != 1, 'a node with space leads')
            self.takes_commands(c, '2')
            restart(c.servers[2], NO_DISK)
            restart(c.servers[3], NO_DISK)
            c.leader()
            wait_until(lambda: 'NO_SPACE' in c.cli('kv', 'put', 'a', '3').stderr,
                       'the members know of one another')
            value = c.cli('kv', 'get', 'a').stdout.strip()  # 3, if they did not at first
            self.assertIn(value, ('2', '3'))
            self.serves_queries_only(c, 'a', value)
            for server in c.servers.values():
                restart(server)
            self.takes_commands(c, '4')
            c.converged()

    @unittest.skipUnless(os.environ.get(INSIDE), 'mounting a disk of its own needs root')
    def test_a_disk_that_is_full(self):  # kWorkerRetryMs
        c = support.Cluster(1, settings=('log.segment_bytes=4194304',))
        disk = os.path.join(c.folder, 'node-1')
        os.mkdir(disk)
        subprocess.run(['mount', '-t', 'tmpfs', '-o', f'size={DISK_BYTES}', 'none', disk],
                       check=True)
        filler = os.path.join(disk, 'filler')

        def fill():
            with open(filler, 'ab', buffering=0) as f:
                try:
                    while f.write(bytes(4096)):
                        pass
                except OSError:
                    pass

        try:
            with c:
                self.takes_commands(c, '1')
                fill()
                self.serves_queries_only(c, 'a', '1')
                restart(c.servers[1])
                fill()
                self.serves_queries_only(c, 'a', '1')
                os.unlink(filler)
                self.takes_commands(c, '2')
                c.servers[1].stop()
                subprocess.run(['umount', disk], check=True)
        finally:
            subprocess.run(['umount', disk], capture_output=True, check=False)

    @unittest.skipUnless(os.environ.get(INSIDE), 'mounting a disk of its own needs root')
    def test_three_logs_that_are_full(self) -> None:
        # No leader can be elected in this state, so a busy machine must not depose the first.
        c = support.Cluster(3, ('log.segment_bytes=65536', 'log.disk_reserve_bytes=0',
                                'raft.election_timeout_ms=2000'))
        disk = self.enterContext(tempfile.TemporaryDirectory())
        subprocess.run(['mount', '-t', 'tmpfs', '-o', 'size=16m', 'none', disk], check=True)
        self.addCleanup(subprocess.run, ['umount', disk], check=True)
        for member, server in c.servers.items():
            server.arguments[server.arguments.index('--data') + 1] = f'{disk}/{member}'
        with c:
            self.takes_commands(c, '1')
            with open(f'{disk}/filler', 'wb') as filler:
                subprocess.run(['cat', '/dev/zero'], stdout=filler, stderr=subprocess.DEVNULL,
                               check=False)
            # Larger than a segment, so no log has room for it.
            with c.start_cli('kv', 'put', 'large', 'x' * 120_000) as put:
                for server in c.servers.values():
                    server.says('nothing more is stored')
                put.kill()
            self.assertEqual(c.must('kv', 'get', 'a'), '1\n')
            os.unlink(f'{disk}/filler')
            self.takes_commands(c, '2')


def main():
    if os.geteuid() == 0 and shutil.which('unshare') and not os.environ.get(INSIDE):
        alone = ['unshare', '-m', '--propagation', 'private']
        if subprocess.run(alone + ['true'], capture_output=True, check=False).returncode == 0:
            os.environ[INSIDE] = '1'
            os.execvp('unshare', alone + [sys.executable] + sys.argv)
    unittest.main(verbosity=2)


if __name__ == '__main__':
    main()
