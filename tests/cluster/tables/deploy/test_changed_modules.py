"""`deployment wait` judges the files as they are now, although a `touch` keeps their digest."""
import unittest

from rig.table_cluster import TableCluster, program

APP = program('''
    import sys
    sys.dont_write_bytecode = True
    import rates

    @raftcs.service('org.test.app', timeout_ms=60_000)
    class Service:
        rows = raftcs.Table(int, int)

        @raftcs.command
        def rate(self, ctx: raftcs.Context) -> int:
            return rates.RATE
''')


class ChangedModules(unittest.TestCase):
    def begin(self, *nodes):
        self.cluster = self.enterContext(TableCluster(len(nodes)))
        for node in nodes:
            self.cluster.install(node, 'app.run', APP)
            self.change(node, 'RATE = 1')
        self.cluster.found(nodes)
        self.cluster.must('invoke', 'app', 'rate')
        self.assert_wait_exits(0)

    def change(self, node, source):
        self.cluster.install(node, 'rates.py', source.encode())
        (self.cluster.folder_of(node) / 'app.run').touch()

    def assert_wait_exits(self, code, *flags):
        done = self.cluster.cli('deployment', 'wait', 'app', self.cluster.folder_of(1) / 'app.run',
                                *flags, timeout_ms=60_000)
        self.assertEqual(done.returncode, code, done.stderr)
        return done.stderr

    def test_a_module_of_the_leader_is_broken_and_repaired(self):
        self.begin(1)
        for rate, flags in (2, ()), (3, ('--active',)):
            with self.subTest(flags):
                self.change(1, 'oops(')
                self.assertIn('which is refused', self.assert_wait_exits(1, *flags))
                self.change(1, f'RATE = {rate}')
                self.assert_wait_exits(0, *flags)
                self.assertEqual(self.cluster.must('invoke', 'app', 'rate').stdout, f'{rate}\n')

    def test_a_module_of_a_follower_is_broken(self):
        self.begin(1, 2)
        follower = 3 - self.cluster.leader()
        self.change(follower, 'oops(')
        self.assertRegex(self.assert_wait_exits(1), f'member {follower} has .* which is refused')


if __name__ == '__main__':
    unittest.main()
