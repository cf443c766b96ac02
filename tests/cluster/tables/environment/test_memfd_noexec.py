"""Table plugins run under each vm.memfd_noexec, which memfd_noexec.c emulates."""
import os
import signal
import unittest
from contextlib import suppress

from rig.table_cluster import BUILT, TableCluster, program, raftcs, support

APP = program('''
    @raftcs.service("org.test.app")
    class Service:
        rows = raftcs.Table(int, int)

        @raftcs.command
        def add(self, ctx) -> int:
            self.rows[ctx.index] = 1
            return len(self.rows)
''')


class MemfdNoexec(unittest.TestCase):
    def restart_with_broken_files(self, level: int) -> raftcs.Client:
        """Runs a library and a program, also in new workers, until only their copies are left."""
        cluster = self.enterContext(TableCluster(1))
        cluster.install(1, 'tally.so', (BUILT / 'tables_tally.so').read_bytes())
        cluster.install(1, 'app.run', APP)
        cluster.found(late=1)
        server, at = cluster.servers[1], len(support.WITH_US)
        server.arguments[at:at] = ['env', f'LD_PRELOAD={BUILT}/tables_memfd_noexec.so',
                                   f'MEMFD_NOEXEC={level}']
        server.start()
        client = cluster.connect()
        self.assertEqual(client.service('tally').add('a', 1), 1)
        self.assertEqual(client.service('app').add(), 1)
        workers = support.processes_of(server.process.pid)
        for name, file in (('tally', 'tally.so'), ('app', 'app.run')):
            cluster.install(1, file, b'broken')
            cluster.wait('the refusal', lambda: cluster.fault(1, name))
        for worker in workers:
            with suppress(ProcessLookupError):
                os.kill(worker, signal.SIGKILL)
        self.assertEqual(client.service('app').add(), 2)
        server.stop()
        server.start()
        client = cluster.connect()
        self.assertEqual(client.service('tally').add('a', 1), 2)
        return client

    def test_an_older_kernel(self) -> None:
        self.assertEqual(self.restart_with_broken_files(0).service('app').add(), 3)

    def test_level_1_changes_nothing(self) -> None:
        self.assertEqual(self.restart_with_broken_files(1).service('app').add(), 3)

    def test_level_2_only_forbids_the_copy_of_a_program(self) -> None:
        client = self.restart_with_broken_files(2)
        with self.assertRaisesRegex(raftcs.errors.PluginFailed, 'set vm.memfd_noexec to 0 or 1'):
            client.service('app').add()


if __name__ == '__main__':
    unittest.main()
