"""Idempotency keys share the memory quota, and a service that has reached it can recover.

With --make FILE it writes a sample, with keys and retentions in a snapshot and in the log.
"""
import asyncio
import ctypes
import json
import sys
import tarfile
import unittest

from budget_cluster import BudgetCluster, fill_keys, fill_table
from rig.table_cluster import BUILD, ROOT, raftcs, support
from rig.gateway import Gateway
from raftcs._ffi import ERR_PLUGIN_FAILED

QUOTA_BYTES = 400 << 10
OVER_QUOTA = 1_000_004


def make(path: str) -> None:
    with BudgetCluster(names=()) as cluster:
        cluster.settings = ['log.segment_bytes=65536']
        cluster.found()
        cluster.must('kv', 'incr', 'visits', '--name', 'first')
        cluster.keys('kv', '--keep', '365d')
        cluster.must('snapshot')
        cluster.keys('kv', '--keep', '366d')
        cluster.quota('2MiB')
        cluster.must('kv', 'incr', 'visits', '--name', 'second')
        cluster.servers[1].kill()
        with tarfile.open(path, 'w:xz') as tar:
            tar.add(cluster.data(1), 'node-1')


class Sample(unittest.TestCase):
    def test_the_keys_of_level_9_answer(self) -> None:
        cluster = self.enterContext(BudgetCluster(names=()))
        with tarfile.open(ROOT / 'tests/interface/released/keys/level-9.tar.xz') as tar:
            tar.extractall(cluster.folder)
        cluster.found()
        counts = [int(cluster.must('kv', 'incr', 'visits', '--name', key).stdout)
                  for key in ('second', 'first', 'third')]
        self.assertEqual(counts, [2, 1, 3])
        self.assertEqual(cluster.keys('kv')['keep_ms'], 366 * 86_400_000)
        self.assertEqual(cluster.quota()['parts']['keys']['limit_bytes'], 1 << 20)


class SmallQuota(unittest.TestCase):
    def setUp(self) -> None:
        self.cluster = self.enterContext(BudgetCluster())
        self.cluster.found()
        self.shop = self.cluster.connect().service('shop')
        self.shop.count(b'')
        self.cluster.quota(f'{QUOTA_BYTES >> 10}KiB')

    def receipt(self, key: str, size: int = 10_000) -> bytes:
        return self.shop.receipt.options(name=key)(size)


class Keys(SmallQuota):
    def test_a_key_is_small_and_failed_attempts_take_no_room(self) -> None:
        for number in range(100):
            self.receipt(f'{number:036}', 8)
        before = self.cluster.quota()['parts']['keys']
        self.assertIn(before['used_bytes'], range(100 * 8, 100 * 80))
        for number in range(40):
            with self.assertRaises(raftcs.errors.PluginFailed):
                self.shop.claim.options(name=f'missing-{number % 20}')(1)
        self.assertEqual(self.cluster.quota()['parts']['keys'], before)
        self.receipt('missing-0', 8)
        support.wait_until(lambda: 'raftcs_names 101' in self.cluster.metrics(1), 'the metric')

    def test_a_retention_survives_restarts_and_shortens_stored_keys(self) -> None:
        cluster, first = self.cluster, self.receipt('order')
        for wrong in ('0s', '8', '1.5h', '-1h', '', '367d'):
            self.assertIn('retention',
                          cluster.cli('service', 'keys', 'shop', '--keep', wrong).stderr)
        self.assertIn('no such service', cluster.cli('service', 'keys', 'none').stderr)
        self.assertIn('a retry more than 8h after',
                      cluster.must('service', 'keys', 'shop', '--keep', '8h').stdout)
        before = cluster.keys('shop')
        self.assertEqual((before['keys'], before['keep_ms']), (1, 8 * 3_600_000))
        for source in ('log', 'snapshot'):
            cluster.servers[1].kill()
            cluster.servers[1].start()
            self.assertEqual(self.receipt('order'), first, source)
            self.assertEqual(cluster.keys('shop'), before, source)
            cluster.must('snapshot')
        cluster.must('service', 'export', 'shop', f'{cluster.folder}/shop.export')
        cluster.must('service', 'import', 'copy', f'{cluster.folder}/shop.export')
        self.assertEqual(cluster.keys('copy')['keep_ms'], before['keep_ms'])
        self.assertTrue(cluster.keys('kv')['is_default'])
        cluster.keys('shop', '--keep', '1s')
        support.wait_until(lambda: self.receipt('order') != first, 'the expiry')
        self.assertEqual(cluster.keys('shop', '--keep', 'default')['keep_ms'], 86_400_000)

    def test_health_warns_near_the_limit_and_its_command_ends_the_warning(self) -> None:
        cluster = self.cluster
        self.receipt('order')
        self.assertEqual(cluster.troubles(1), {})
        fill_keys(self.shop, 10_000)
        support.wait_until(lambda: 'idempotency_keys' in cluster.troubles(1), 'the warning')
        warning = cluster.troubles(1)['idempotency_keys']
        self.assertRegex(warning, "near their limit, so service 'shop'")
        cluster.must(*warning.split('run: raftcs ')[1].split())
        support.wait_until(lambda: not cluster.troubles(1), 'the end of the warning')
        self.receipt('new')

    def test_the_largest_service_is_refused_first_and_dropping_it_frees_its_keys(self) -> None:
        cluster, replies = self.cluster, fill_keys(self.shop, 10_000)
        self.assertAlmostEqual(cluster.keys('shop')['bytes'] / QUOTA_BYTES, 0.48, delta=0.02)
        with self.assertRaises(raftcs.errors.ResourceLimit) as caught:
            self.receipt('new')
        self.assertEqual(caught.exception.outcome, raftcs.NOT_APPLIED)
        self.assertIn('may already refuse', cluster.troubles(1)['idempotency_keys'])
        with Gateway(cluster.endpoints()) as gateway:
            answer = gateway.ask('POST', '/v1/services/shop/receipt', '{"size": 8}',
                                 Idempotency_Key='new')
        self.assertEqual((answer.status, answer.json()['outcome']), (503, 'not_applied'))
        cluster.must('kv', 'incr', 'visits', '--name', 'new')
        self.assertEqual([self.receipt(str(key)) for key in range(len(replies))], replies)
        self.assertEqual(fill_table(self.shop, QUOTA_BYTES // 5), 2)
        self.assertRegex(cluster.troubles(1)['table_quota'],
                         'tables and idempotency keys .*raftcs service keys')
        cluster.must('service', 'drop', 'shop', '--yes')
        self.assertEqual(cluster.quota()['used_bytes'], cluster.keys('kv')['bytes'])


class FullTables(SmallQuota):
    def setUp(self) -> None:
        super().setUp()
        self.rows = 0
        for size in (20_000, 500, 0):
            self.rows = fill_table(self.shop, size, self.rows)

    def test_a_job_queue_is_worked_off_with_keyed_commands(self) -> None:
        for job in range(self.rows):
            self.shop.claim.options(name=f'claim-{job}')(job)
        self.assertGreater(self.cluster.quota()['used_bytes'], QUOTA_BYTES)
        self.assertEqual(fill_table(self.shop, 0, self.rows), self.rows)
        self.assertEqual(fill_table(self.shop, 20_000 + QUOTA_BYTES // 16), 0)
        for job in 2 * list(range(self.rows)):
            self.shop.delete.options(name=f'finish-{job}')(job)
        self.assertEqual(self.shop.count(b''), 0)
        self.shop.put(0, 20_000)

    def test_the_code_tells_the_quota_from_a_bug(self) -> None:
        async def put() -> None:
            async with raftcs.AsyncClient({'client.endpoints': self.cluster.endpoints()}) as client:
                await client.service('shop').put(-1, 100)

        for code, call in ((0, lambda: self.shop.claim(-1)),
                           (OVER_QUOTA, lambda: self.shop.put(-1, 100)),
                           (OVER_QUOTA, lambda: asyncio.run(put()))):
            with self.assertRaises(raftcs.errors.PluginFailed) as caught:
                call()
            self.assertEqual((caught.exception.app_code, caught.exception.outcome),
                             (code, raftcs.NOT_APPLIED))
        with Gateway(self.cluster.endpoints()) as gateway:
            for headers in ({}, {'Idempotency_Key': 'key'}):
                for code, size in ((OVER_QUOTA, 100), (None, -1)):
                    answer = gateway.ask('POST', '/v1/services/shop/put',
                                         json.dumps({'key': -1, 'size': size}), **headers)
                    self.assertEqual((answer.status, answer.json().get('code')), (500, code))

    def test_a_prepared_call_has_the_code(self) -> None:
        c = ctypes.CDLL(str(BUILD / 'libraftcs.so'))
        c.raftcs_call_prepare.restype = c.raftcs_call_arguments.restype = ctypes.c_void_p
        client = ctypes.c_void_p()
        self.assertEqual(c.raftcs_connect(self.cluster.endpoints().encode(), None,
                                          ctypes.byref(client), None), 0)
        self.addCleanup(c.raftcs_disconnect, client)
        call = ctypes.c_void_p(c.raftcs_call_prepare(client, b'shop', b'put'))
        self.addCleanup(c.raftcs_call_destroy, call)
        for name in (b'key', b'size'):
            c.raftcs_set_int(ctypes.c_void_p(c.raftcs_call_arguments(call)), name,
                             ctypes.c_int64(999))
        self.assertEqual(c.raftcs_call_invoke(call, None), ERR_PLUGIN_FAILED)
        self.assertEqual(c.raftcs_call_app_code(call), OVER_QUOTA)

    def test_the_command_line_prints_the_code(self) -> None:
        for words in (('invoke', 'shop', 'put', 999, 100),
                      ('call', 'shop', '--json', '["put", 999, 100]')):
            result = self.cluster.cli('-o', 'json', *words)
            self.assertEqual(result.returncode, 1)
            self.assertIn('PLUGIN_FAILED', result.stderr)
            self.assertEqual(json.loads(result.stdout)['app_code'], OVER_QUOTA)


if __name__ == '__main__':
    make(sys.argv[2]) if sys.argv[1:2] == ['--make'] else unittest.main()
