"""The tools sync each file that they report as written, and then its directory."""
import re
import unittest
from pathlib import Path

from rig.table_cluster import TableCluster, program, support

APP = program('''
    @raftcs.service('org.test.app', timeout_ms=60_000)
    class Service:
        rows = raftcs.Table(int, int)

        @raftcs.command
        def add(self, ctx: raftcs.Context) -> None:
            self.rows[1] = 1
''')


class Durability(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(TableCluster(1))
        cls.cluster.install(1, 'app.run', APP)
        cls.cluster.found()
        cls.cluster.must('invoke', 'app', 'add')
        cls.out = Path(cls.cluster.folder, 'out').resolve()
        cls.out.mkdir()
        cls.trace = cls.out.with_name('trace')
        cls.strace = ['strace', '-fy', '-o', cls.trace, '-e', 'trace=fsync,fdatasync,/^rename']

    def steps(self):
        """The name of each synced file, and '> NAME' for each rename."""
        found = re.findall(r'sync\(\d+<(.*?)>|rename.*"(.*)"', self.trace.read_text())
        return [Path(synced).name or f'> {Path(renamed).name}' for synced, renamed in found]

    def assert_ends_with(self, arguments, *steps):
        with self.subTest(arguments[0]):
            self.cluster.must(*arguments, inside=self.strace)
            self.assertEqual(tuple(self.steps()[-len(steps):]), steps)

    def test_exports(self):
        for kind in 'table', 'service':
            self.assert_ends_with([kind, 'export', 'app', self.out / kind],
                                  f'{kind}.partial', f'> {kind}', 'out')

    def test_exports_through_a_link(self):
        link = self.out.with_name('link')
        link.symlink_to(self.out / 'target')
        for kind in 'table', 'service':
            self.assert_ends_with([kind, 'export', 'app', link], 'target', 'out')

    def test_keys(self):
        self.assert_ends_with(['keygen', self.out / 'ann'], 'ann.key', 'out', 'ann.pub', 'out')

    def test_the_files_of_a_new_cluster(self):
        self.assert_ends_with(['init-cluster', self.out / 'new', '127.0.0.1', '--admin', 'ann'],
                              '> new', 'out')
        self.assertLessEqual({path.name for path in (self.out / 'new').rglob('*')},
                             set(self.steps()))
        self.assertTrue(self.steps()[-3].startswith('new.'))

    def test_a_backup(self):
        self.assert_ends_with(['backup', self.out / 'all'], 'all.part', '> all', 'out')

    def test_the_directory_of_a_continuous_backup(self):
        support.cli('-e', self.cluster.endpoints(), 'backup', '--follow', f'{self.out}/archive/',
                    inside=[*self.strace, '-e', 'inject=fsync:signal=KILL'])  # it never ends
        self.assertEqual(self.steps(), ['out'])


if __name__ == '__main__':
    unittest.main()
