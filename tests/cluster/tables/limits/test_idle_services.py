"""An idle plugin has no thread, and still notices calls, crashes, deadlines and new code."""
import os
import signal
import unittest

from rig.table_cluster import TableCluster, has_no_service_threads, program, raftcs, support

SOURCE = '''
    @raftcs.service('org.test.idle', timeout_ms=3000)
    class Service:
        rows = raftcs.Table(int, bytes)

        @raftcs.command
        def put(self, ctx: raftcs.Context, value: bytes) -> int:
            self.rows[0] = value
            return os.getpid()

        @raftcs.command
        def misbehave(self, ctx: raftcs.Context, how: str) -> None:
            if how == 'print':
                print('a line of output' + 100_000 * ' ', flush=True)
            elif how == 'exit':
                os._exit(3)
            else:
                time.sleep(600)

        @raftcs.query
        def get(self) -> bytes:
            return self.rows[0]

        @raftcs.query
        def version(self) -> int:
            return %d
'''


class IdleService(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(TableCluster(1))
        self.cluster.install(1, 'idle.run', program(SOURCE % 1))
        self.cluster.found((1,))
        self.node = self.cluster.servers[1].process.pid
        self.service = self.cluster.connect().service('idle')
        self.worker = self.service.put(b'')
        self.cluster.wait('an idle node', lambda: has_no_service_threads(self.node))

    def test_calls_of_any_size_use_the_same_worker(self):
        for size in (1, 4090, 20_000):
            self.assertEqual(self.service.put(bytes(size)), self.worker)
            self.assertEqual(self.service.get(), bytes(size))
        self.assertTrue(has_no_service_threads(self.node))
        for size in (100_000, 163_800, 170_000, 900_000, 1):
            value = os.urandom(size)
            self.assertEqual(self.service.put(value), self.worker)
            self.assertEqual(self.service.get(), value)
        self.service.misbehave('print')
        self.cluster.servers[1].says('a line of output')
        self.assertEqual(self.service.put(b''), self.worker)

    def test_new_code_and_lost_workers(self):
        for pid in support.processes_of(self.node):
            os.kill(pid, signal.SIGKILL)
        self.assertNotEqual(self.service.put(b'kept'), self.worker)
        for how, reason in (('exit', 'exited with code 3'), ('hang', 'deadline of 3000 ms')):
            with self.assertRaisesRegex(raftcs.errors.PluginFailed, reason):
                self.service.misbehave(how)
        self.assertEqual(self.service.get(), b'kept')
        self.cluster.wait('an idle node', lambda: has_no_service_threads(self.node))
        self.cluster.install(1, 'idle.run', program(SOURCE % 2), in_place=True)
        self.cluster.wait('the new code', lambda: self.service.version() == 2)


if __name__ == '__main__':
    unittest.main()
