"""`raftcs table import` keeps `ctx.index` above the values in imported rows.

With --make FILE it writes a sample, with one advance in a snapshot and one in the log.
"""
import json
import sys
import tarfile
import unittest
from pathlib import Path

from desk import Desk, desk
from rig.table_cluster import ROOT, TableCluster

SAMPLES = ROOT / 'tests/interface/released/tables'
ADVANCE = 'table', 'import', 'desk', 'notes', '/dev/null', '--advance-index'
ROW = '{"key":1000,"row":{"text":"abc"}}'


def make(path: str) -> None:
    with Desk(['log.segment_bytes=65536']) as cluster:
        service = cluster.begin(desk())
        service.write('a')
        cluster.must(*ADVANCE, 1000)
        cluster.must('snapshot')
        cluster.must(*ADVANCE, 2000)
        service.write('bb')
        cluster.servers[1].kill()
        with tarfile.open(path, 'w:xz') as tar:
            tar.add(cluster.data(1), 'node-1')


class AdvanceIndex(unittest.TestCase):
    def restored(self, sample: str) -> Desk:
        cluster: Desk = self.enterContext(Desk())
        with tarfile.open(SAMPLES / sample) as tar:
            tar.extractall(cluster.folder)
        cluster.begin(desk())
        return cluster

    def test_new_rows_overwrite_no_imported_ones_under_any_leader(self) -> None:
        target = self.enterContext(TableCluster(3))
        file = Path(target.folder, 'rows.jsonl')
        with Desk() as source:
            old = source.begin(desk())
            last = max(old.write('a') for _ in range(40))
            exported = source.must('-o', 'json', 'table', 'export', 'desk', file)
        number = json.loads(exported.stdout)['ctx_index']
        self.assertGreaterEqual(number, last)
        self.assertIn(f'--advance-index {number}\n', exported.stderr)

        for node in 1, 2, 3:
            target.install(node, 'desk.run', desk())
        target.found((1, 2, 3))
        target.wait('the tables',
                    lambda: target.cli('table', 'scan', 'desk', 'notes').returncode == 0)
        target.wait('the level', lambda: target.cli('level', 'raise', '--yes').returncode == 0)
        target.must('table', 'import', 'desk', file, '--advance-index', number)
        new = target.connect().service('desk')
        self.assertGreater(new.write('bb'), number)
        target.servers[target.leader()].kill()
        new.write('ccc')
        self.assertEqual(new.sizes(), [1] * 40 + [2, 3])

    def test_the_lines_of_an_export_make_the_index_jump(self) -> None:
        source, target = self.enterContext(Desk()), self.enterContext(Desk())
        old, new = source.begin(desk()), target.begin(desk())
        new.sizes()
        load = 'table', 'import', 'desk', 'notes'
        target.must(*load, '--dry-run', stdin=ROW)
        self.assertLess(new.write('abc'), 1000)
        for _ in range(2):  # The second time, the source has jumped too.
            last = max(old.write('a') for _ in range(20))
            target.must(*load, stdin=source.must('table', 'export', 'desk', 'notes').stdout)
            rows = len(new.sizes())
            self.assertGreater(min(new.write('bb') for _ in range(20)), last)
            self.assertEqual(len(new.sizes()), rows + 20)
            source.must(*load, stdin=ROW)
        target.await_log('asked for table_advance_index')

    def test_flat_rows_advance_beyond_their_keys(self) -> None:
        cluster = self.enterContext(Desk())
        service = cluster.begin(desk())
        service.sizes()
        load = 'table', 'import', 'desk', 'notes', '--key-fields', 'key'
        cluster.must(*load, '--dry-run', stdin='key,text\n1000,abc\n')
        cluster.must(*load, '--advance-index', 0, stdin='key,text\n1000,abc\n')
        self.assertLess(service.write('a'), 1000)
        cluster.must(*load, stdin=f'key,text\n2000,abc\n{2**52},abc\n-5,abc\n1500,abc\n')
        self.assertIn(service.write('a'), range(2001, 3000))
        cluster.must(*load, stdin='{"key":3000,"text":"abc"}')
        self.assertIn(service.write('a'), range(3001, 4000))

    def test_only_a_valid_import_advances_and_never_backwards(self) -> None:
        cluster = self.enterContext(Desk())
        service = cluster.begin(desk())
        service.write('a')
        load = 'table', 'import', 'desk', 'notes'
        cluster.must(*load, '--advance-index', 0, stdin=ROW)
        self.assertEqual(cluster.cli(*load, stdin='{}').returncode, 2)
        cluster.must(*ADVANCE, 5000, '--dry-run')
        self.assertEqual(cluster.cli(*load, '--advance-index', 5000, stdin='{}').returncode, 2)
        for wrong in -1, 2**52, 2**64 - 1:
            self.assertEqual(cluster.cli(*ADVANCE, wrong).returncode, 2)
        self.assertLess(service.write('a'), 1000)
        for number in 10**15, 7:
            cluster.must(*ADVANCE, number)
            self.assertGreater(service.write('a'), 10**15)
        cluster.await_log('asked for table_advance_index')

    def test_it_works_on_data_from_below_feature_level_9(self) -> None:
        cluster = self.restored('imported/level-8.tar.xz')
        service = cluster.connect().service('first')
        number = service.write('a') + 1000
        self.assertEqual(service.sizes(), [5, 1])
        cluster.must('table', 'import', 'first', 'notes', '--advance-index', number, stdin=ROW)
        self.assertGreater(service.write('a'), number)

    def test_the_first_format_is_read(self) -> None:
        service = self.restored('advanced/level-9.tar.xz').connect().service('desk')
        self.assertGreater(service.write('ccc'), 2000)
        self.assertEqual(service.sizes(), [1, 2, 3])


if __name__ == '__main__':
    make(sys.argv[2]) if sys.argv[1:2] == ['--make'] else unittest.main()
