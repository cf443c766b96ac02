"""The memory of table services: it follows the data, and neither mistakes nor faults spread."""
import json
import os
import subprocess
import sys
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from pathlib import Path

from rig.table_cluster import TableCluster, program, raftcs, support
from cluster.tables.python.test_local_queries import PATIENT

from raftcs._base import call_options, reply_of
from raftcs._library import api
from raftcs.msgpack import pack

MIB = 1 << 20
BLOBS = '''
    @raftcs.service('org.test.blobs', timeout_ms=60_000)
    class Service:
        rows = raftcs.Table(int, bytes)

        @raftcs.command
        def fill(self, ctx: raftcs.Context, first: int, count: int, row: bytes) -> None:
            for key in range(first, first + count):
                self.rows[key] = row

        @raftcs.command
        def thin(self, ctx: raftcs.Context, kept_every: int) -> None:
            for key in range(len(self.rows)):
                if key % kept_every != 0:
                    del self.rows[key]

        @raftcs.command
        def put(self, ctx: raftcs.Context, row: bytes) -> int:
            self.rows[0] = row
            return os.getpid()

        @raftcs.query
        def row(self, key: int) -> bytes:
            return self.rows[key]

        @raftcs.query
        def pid(self) -> int:
            return os.getpid()

        @raftcs.query
        def log_to(self, descriptor: int) -> None:
            os.write(descriptor, b'a line of a log' * 1000)
'''


def blobs_cluster(count=1, settings=()):
    cluster = TableCluster(count, settings)
    for node in range(1, count + 1):
        cluster.install(node, 'blobs.run', program(BLOBS))
    return cluster


def memory_files(pid, name='raftcs-tables'):
    """The descriptors of a process's memory files, as paths."""
    found = []
    for path in Path(f'/proc/{pid}/fd').iterdir():
        with suppress(FileNotFoundError):
            if os.readlink(path).startswith(f'/memfd:{name}'):
                found.append(path)
    return found


def resident_bytes(pid):
    return memory_files(pid)[0].stat().st_blocks * 512


class Plugins(unittest.TestCase):
    def test_tables_work_under_a_file_size_limit(self):
        with blobs_cluster() as cluster:
            server = cluster.servers[1] = cluster.server(1)
            server.arguments[:0] = ['prlimit', f'--fsize={100 * MIB}']
            server.start()
            cluster.in_cluster.add(1)
            blobs = cluster.connect().service('blobs')
            blobs.fill(0, 1000, b'r' * 3500)
            cluster.must('snapshot')
            self.assertEqual(blobs.row(999), b'r' * 3500)

    def test_a_worker_scores_above_its_node_for_the_oom_killer(self) -> None:
        with blobs_cluster() as cluster:
            server = cluster.servers[1] = cluster.server(1)
            server.arguments[:0] = ['sh', '-c', 'echo 990 > /proc/$$/oom_score_adj; exec "$@"', '-']
            server.start()
            cluster.in_cluster.add(1)
            worker = cluster.connect().service('blobs').pid()
            self.assertEqual(Path(f'/proc/{worker}/oom_score_adj').read_text(), '1000\n')

    def test_an_idle_node_returns_memory(self):
        with blobs_cluster() as cluster:
            cluster.found()
            server = cluster.servers[1]
            blobs = cluster.connect().service('blobs')
            for first in range(0, 8000, 1000):
                blobs.fill(first, 1000, b'r' * 3500)
            self.assertGreater(resident_bytes(server.process.pid), 8000 * 3500)
            blobs.thin(8)
            support.wait_until(
                lambda: resident_bytes(server.process.pid) < 2 * 1000 * 3500 + 8 * MIB, 'trimming')

            def is_reported():
                service, = (s for s in cluster.status(1)['services'] if s['name'] == 'blobs')
                return service['memory_bytes'] == resident_bytes(server.process.pid)
            support.wait_until(is_reported, 'the real figure in the status')
            self.assertEqual(blobs.row(7992), b'r' * 3500)

    def test_a_worker_frees_its_buffers_after_a_large_call(self) -> None:
        with blobs_cluster() as cluster:
            cluster.found()
            blobs = cluster.connect().service('blobs')
            status = Path(f'/proc/{blobs.put(b"small")}/status')

            def private_bytes() -> int:
                return int(status.read_text().split('RssAnon:')[1].split()[0]) << 10
            before = private_bytes()
            for row in (b'a', b'b'):
                blobs.put(row * 1_000_000)
            # The last write stays until the next batch.
            support.wait_until(lambda: private_bytes() < before + 3 * MIB, 'freed buffers')

    def test_no_memory_file_of_a_worker_accepts_a_write(self):
        with blobs_cluster() as cluster:
            cluster.found()
            blobs = cluster.connect().service('blobs')
            blobs.fill(0, 1, b'intact')
            descriptor, = memory_files(blobs.pid())
            with self.assertRaisesRegex(raftcs.errors.PluginFailed, 'Bad file descriptor'):
                blobs.log_to(int(descriptor.name))
            self.assertEqual(memory_files(blobs.pid(), 'raftcs-progress'), [])
            code, = memory_files(cluster.servers[1].process.pid, 'blobs.run')
            with self.assertRaises(PermissionError), open(code, 'ab', buffering=0) as file:
                file.write(b'a line of a log')
            self.assertEqual(blobs.row(0), b'intact')

    def test_corrupt_tables_become_no_backup_and_a_restart_repairs_them(self):
        with blobs_cluster() as cluster:
            cluster.found()
            blobs = cluster.connect().service('blobs')
            blobs.fill(0, 1, b'the true row')
            server = cluster.servers[1]
            memory = memory_files(server.process.pid)[0]
            memory.chmod(0o600)
            with open(memory, 'r+b') as file:  # stands in for faulty RAM
                content = file.read(MIB)
                os.pwrite(file.fileno(), content.replace(b'true row', b'fake row'), 0)
            self.assertEqual(blobs.row(0), b'the fake row')

            backup = Path(cluster.folder, 'backup')
            self.assertIn("'blobs' are corrupt", cluster.cli('backup', backup).stderr)
            self.assertFalse(backup.exists())
            self.assertIn("'blobs' are corrupt", json.dumps(cluster.status(1)['health']))
            server.stop()
            server.start()
            self.assertEqual(blobs.row(0), b'the true row')
            cluster.must('backup', backup)


RELEASE = threading.Event()
HANGING = threading.Semaphore(0)
TIMER_ONCE = threading.Lock()
LATE_READS = []


@raftcs.service('org.test.hanging', timeout_ms=500)
class Hanging:
    rows = raftcs.Table(int, bytes)

    def hang(self):
        HANGING.release()
        RELEASE.wait()
        try:
            LATE_READS.append(len(self.rows[0]))
        except Exception:
            LATE_READS.append('refused')

    @raftcs.command
    def put(self, ctx: raftcs.Context, key: int, size: int) -> None:
        self.rows[key] = b'r' * size

    @raftcs.command
    def hang_in_command(self, ctx: raftcs.Context) -> None:
        self.hang()

    @raftcs.command
    def hang_in_timer(self, ctx: raftcs.Context) -> None:
        ctx.after(1, 'once')

    def on_timer(self, ctx, name):
        if TIMER_ONCE.acquire(blocking=False):
            self.hang()

    @raftcs.query
    def hang_on_thread(self, thread: int) -> None:
        if thread == threading.get_ident():
            self.hang()


def hang_on_this_thread(client):
    """Any query may go to a worker instead, where this one returns at once."""
    call = pack(['hang_on_thread', threading.get_ident()])
    while not RELEASE.is_set():
        with suppress(raftcs.errors.PluginFailed):
            reply_of(client._wait_in_c(api.raftcs_client_query_wait, 'hanging', call,
                                       call_options(None, True)))


def in_time(method, *arguments):
    """On a loaded machine, any call can miss the short deadline."""
    def has_run():
        with suppress(raftcs.errors.PluginFailed):
            method(*arguments)
            return True
        return False
    support.wait_until(has_run, 'a call within its deadline')


class Embedded(unittest.TestCase):
    def test_hung_calls_keep_no_rows_and_cannot_read_them_later(self):
        with raftcs.TestCluster(1, [Hanging], PATIENT) as cluster, ThreadPoolExecutor() as pool:
            client = cluster[0].client()
            service = client.service(Hanging)
            try:
                for key in range(32):
                    in_time(service.put, key, MIB // 2)
                pool.submit(hang_on_this_thread, client)
                self.assertRaises(raftcs.errors.PluginFailed, service.hang_in_command)
                in_time(service.hang_in_timer)
                for _ in range(3):
                    self.assertTrue(HANGING.acquire(timeout=90))
                for key in range(32):
                    in_time(service.put, key, 1)
                support.wait_until(lambda: resident_bytes(os.getpid()) < 8 * MIB, 'trimming')
            finally:
                RELEASE.set()
            support.wait_until(lambda: len(LATE_READS) == 3, 'the hung calls')
            self.assertEqual(LATE_READS, ['refused'] * 3)
            in_time(service.put, 0, 1)

    def test_no_file_of_a_node_becomes_a_standard_stream(self):
        source = '''if True:
            import os, raftcs
            from test_memory import Hanging
            os.closerange(0, 3)
            with raftcs.TestCluster(1, [Hanging]):
                files = {os.readlink(f'/proc/self/fd/{fd}') for fd in range(3)}
            os._exit(files != {'/'})
        '''
        subprocess.run([sys.executable, '-c', source], cwd=Path(__file__).parent, check=True)


if __name__ == '__main__':
    unittest.main()
