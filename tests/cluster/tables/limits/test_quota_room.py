"""An import or a new quota does not take the room of live services by surprise."""
import json
import subprocess
import unittest
from pathlib import Path

from budget_cluster import SHOP, BudgetCluster, fill_keys, fill_table
from rig.table_cluster import support
from test_quota import MIB, QuotaCluster

INDEXED = '''
    @raftcs.service('org.test.NAME')
    class Service:
        rows = raftcs.Table(int, str)
        by_text = raftcs.Index(rows, '$row')

        @raftcs.command
        def put(self, ctx: raftcs.Context, first: int, count: int) -> None:
            for key in range(first, first + count):
                self.rows[key] = str(key).ljust(200)
'''


class Imports(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(BudgetCluster())
        self.file = Path(self.cluster.folder, 'export')

    def start(self):
        self.cluster.found()
        self.shop = self.cluster.connect().service('shop')
        self.shop.put(0, 1)
        self.cluster.quota('4MiB')

    def services(self):
        return {each['name'] for each in json.loads(
            self.cluster.must('-o', 'json', 'service', 'list').stdout)}

    def test_rows_that_cannot_fit_are_refused_at_the_start(self):
        self.start()
        cluster = self.cluster
        for key in range(1, 30):
            self.shop.put(key, 100_000)
        cluster.must('service', 'export', 'shop', self.file)
        refused = cluster.cli('service', 'import', 'copy', self.file)
        self.assertEqual(refused.returncode, 1)
        self.assertRegex(refused.stderr, 'nothing was imported.* 2.7 MiB.* room for 1.2 MiB')
        self.assertNotIn('copy', self.services())
        self.assertIn('already exists', cluster.cli('service', 'import', 'shop', self.file).stderr)

        cluster.quota(2 * cluster.quota()['used_bytes'] + 110_000)  # it may take 98 % of this
        cluster.must('service', 'import', 'copy', self.file)
        self.assertIn('an earlier run', cluster.must('service', 'import', 'copy', self.file).stdout)

    def test_an_import_that_stops_at_the_quota_leaves_room(self):
        self.start()
        cluster = self.cluster
        self.shop.put(1, 1_300_000)
        for number in range(18):  # only the rows are checked at the start, and these are keys
            self.shop.receipt.options(name=str(number))(105_000)
        cluster.must('service', 'export', 'shop', self.file)
        self.assertIn('memory quota', cluster.cli('service', 'import', 'copy', self.file).stderr)
        self.assertEqual(cluster.fault(1, 'copy')['code'], 'import_unfinished')
        self.assertGreaterEqual(fill_table(self.shop, 10_000, first=2) - 2, 4 * MIB // 16 // 10_100)
        quota = cluster.quota()
        self.assertLessEqual(quota['used_bytes'] - quota['key_bytes'], 4 * MIB * 17 // 16)
        cluster.quota('8MiB')
        cluster.must('service', 'import', 'copy', self.file)
        fill_table(self.shop, 100_000, first=1000)
        self.assertLessEqual(cluster.quota()['used_bytes'], 8 * MIB)

    def test_the_export_of_a_service_with_full_tables_and_keys_fits(self):
        self.start()
        cluster = self.cluster
        cluster.must('table', 'feed', 'shop', '--keep', '1MiB')
        rows = fill_table(self.shop, 100_000)
        replies = fill_keys(self.shop, 100_000)
        self.assertGreater(cluster.quota()['used_bytes'], 4 * MIB * 1.4)
        cluster.must('service', 'export', 'shop', self.file)
        cluster.must('service', 'drop', 'shop', '--yes')
        self.assertNotIn('gets none', cluster.must('service', 'import', 'shop', self.file).stderr)
        self.assertEqual(self.shop.count(b''), rows)
        self.assertEqual(self.shop.receipt.options(name='0')(100_000), replies[0])
        self.shop.claim.options(name='claim')(1)  # an update still has its room
        support.wait_until(lambda: cluster.quota()['parts']['keys']['limit_bytes'] < MIB // 2,
                           'the lower limit of new keys')

    def test_an_index_that_fails_at_the_quota_refuses_no_live_command(self):
        cluster = self.cluster
        cluster.deploy('list', INDEXED)
        self.start()
        listed = cluster.connect().service('list')
        for first in range(0, 5500, 500):
            listed.put(first, 500)
        cluster.must('service', 'export', 'list', self.file)
        self.addCleanup(lambda: (importing.kill(), importing.communicate()))
        importing = subprocess.Popen(
            [support.CLI, '-e', cluster.endpoints(), 'service', 'import', 'copy', self.file])
        while importing.poll() is None:
            self.shop.put(1, 200_000)
            self.shop.delete(1)
        self.assertEqual(cluster.fault(1, 'copy')['code'], 'index_failed')


class NewQuota(unittest.TestCase):
    def test_a_dry_run_and_a_warning_come_before_keys_are_refused(self):
        cluster = self.enterContext(QuotaCluster(2, names=(), limits={2: f'--fsize={70 * MIB}'}))
        cluster.found()
        cluster.quota('warn', '--share', 'fifth')  # as after an upgrade
        cluster.add_voter(2)
        # Without table services, the leader has not asked for the smaller member's limit.
        self.assertIn('of 7.0 MiB', cluster.must('table', 'quota', 'auto', '--dry-run').stdout)

        cluster.deploy('shop', SHOP)
        cluster.must('service', 'create', 'shop', 'org.test.shop')
        shop = cluster.connect().service('shop')
        for number in range(4):
            shop.receipt.options(name=f'old-{number}')(MIB)
        checked = cluster.cli('-o', 'json', 'table', 'quota', 'auto', '--dry-run')
        plan = json.loads(checked.stdout)
        self.assertEqual((checked.returncode, plan['fits'], plan['keys']['limit_bytes']),
                         (1, False, 7 * MIB // 2))
        self.assertRegex(checked.stderr, 'new idempotency key are refused at once: .*service keys')
        self.assertIn('calls that add data fail at once',
                      cluster.cli('table', 'quota', '3MiB', '--dry-run').stderr)
        self.assertIn('keys: 4.0 MiB of 8.0 MiB',
                      cluster.must('table', 'quota', '16MiB', '--dry-run').stdout)
        self.assertEqual(cluster.cli('table', 'quota', '--dry-run').returncode, 2)
        self.assertEqual(cluster.quota()['mode'], 'warn')
        shop.receipt.options(name='after the dry runs')(8)

        self.assertEqual(cluster.must('table', 'quota', 'auto').stderr, checked.stderr)
        cluster.await_quota(7 * MIB)
        self.assertEqual(fill_keys(shop, 8), [])


if __name__ == '__main__':
    unittest.main()
