"""Stored table services: this build serves the rows, schema, timers and keys of every sample.

With --make FILE it writes a sample, with half of its history in a snapshot and half in the log.
"""
import sys
import tarfile
import unittest
from pathlib import Path

from rig.table_cluster import ROOT, TableCluster, program, raftcs, support

FIRST = '''
    @dataclass
    class Item:
        owner: str

    @raftcs.service('org.test.stock')
    class Service:
        items = raftcs.Table(tuple[str, int], Item)
        events = raftcs.Table(bytes, int)

        @raftcs.command
        def add(self, ctx: raftcs.Context, shelf: str, place: int, owner: str) -> int:
            self.items[shelf, place] = Item(owner)
            ctx.after(1, owner)
            return len(self.items)

        @raftcs.query
        def dump(self) -> str:
            return repr([list(self.items.items()), dict(self.events)])

        def on_session_end(self, ctx):
            self.events[b'end'] = 1

        def on_timer(self, ctx, name):
            raise NotImplementedError
'''
SECOND = FIRST.replace('owner: str\n',
                       'holder: str = raftcs.renamed("owner")\n        n: int = 7\n')
LAST = SECOND.replace('= 7', '= 8').replace('raise NotImplementedError',
                                            'self.events[name.encode()] = 2')
EXPECTED = ("[[(('a', -300), Item(holder='ann', n=7)), (('a\\x00', 1099511627776), "
            "Item(holder='bob', n=7))], {b'ann': 2, b'bob': 2, b'end': 1}]")


def make(path):
    with TableCluster(1, ['log.segment_bytes=65536']) as cluster:
        cluster.install(1, 'stock.run', program(FIRST))
        cluster.found()
        cluster.must('invoke', 'stock', 'add', 'a', -300, 'ann', '--name', 'first')
        support.wait_until(lambda: cluster.fault(1, 'stock'), 'a failing timer')
        cluster.must('table', 'quota', '1MiB')
        cluster.must('snapshot')
        cluster.must('table', 'quota', '2MiB')
        cluster.install(1, 'stock.run', program(SECOND))
        stock = cluster.connect().service('stock')
        support.wait_until(lambda: 'holder' in stock.dump(), 'the deployment')
        copy, = Path(cluster.data(1)).glob('deployed-?')
        support.wait_until(lambda: b'holder' in copy.read_bytes(), 'the copy of the code')
        stock.add('a\0', 1 << 40, 'bob')
        try:
            stock.add('a' * 2000, 0, 'too long')
        except raftcs.errors.PluginFailed:
            cluster.servers[1].kill()
        with tarfile.open(path, 'w:xz') as tar:
            tar.add(cluster.data(1), 'node-1')


class Released(unittest.TestCase):
    def test_samples(self):
        samples = sorted((ROOT / 'tests/interface/released/tables').glob('*.tar.xz'))
        self.assertTrue(samples)
        for sample in samples:
            with self.subTest(sample.name), TableCluster(1) as cluster:
                with tarfile.open(sample) as tar:
                    tar.extractall(cluster.folder)
                cluster.install(1, 'stock.run', program(LAST))
                cluster.found()
                stock = cluster.connect().service('stock')
                support.wait_until(lambda: stock.dump().count(': 2') == 2, 'the timers')
                again = cluster.must('invoke', 'stock', 'add', 'a', -300, 'ann', '--name', 'first')
                self.assertEqual((again.stdout, stock.dump()), ('1\n', EXPECTED))
                self.assertIn('mode: warn' if sample.name == 'level-7.tar.xz' else 'quota: 2.0 MiB',
                              cluster.must('table', 'quota').stdout)

    def test_the_history_and_the_copy_of_the_active_code(self):
        with TableCluster(1) as cluster:
            with tarfile.open(ROOT / 'tests/interface/released/tables/deployments.tar.xz') as tar:
                tar.extractall(cluster.folder)
            cluster.found()
            self.assertIn("Item(holder='bob', n=7)", cluster.connect().service('stock').dump())
            self.assertRegex(cluster.must('deployment', 'list', 'stock').stdout,
                             '(?s)adopted.*majority.*renames table items, field owner to holder')


if __name__ == '__main__':
    make(sys.argv[2]) if sys.argv[1:2] == ['--make'] else unittest.main()
