"""The memory quota of tables, on real nodes and under real resource limits."""
import json
import re
import resource
import tarfile
import unittest
import urllib.request
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from rig.table_cluster import ROOT, TableCluster, program, raftcs, support

MIB = 1 << 20
SOURCE = '''
    @raftcs.service('org.test.NAME')
    class Service:
        rows = raftcs.Table(int, bytes)

        @raftcs.command
        def put(self, ctx: raftcs.Context, key: int, size: int) -> None:
            with open('RUNS', 'a') as runs:
                runs.write(f'NAME-{key}\\n')
            self.rows[key] = bytes(size)

        @raftcs.command
        def delete(self, ctx: raftcs.Context, key: int) -> None:
            del self.rows[key]

        @raftcs.command
        def put_on_timer(self, ctx: raftcs.Context, size: int) -> None:
            ctx.after(1, str(size))

        def on_timer(self, ctx, name):
            self.rows[-1] = bytes(int(name))

        @raftcs.query
        def keys(self) -> list[int]:
            return list(self.rows)
'''
ADDITION = '''
        visits = raftcs.Table(int, bytes)

        def on_session_start(self, ctx):
            self.visits[ctx.session] = bytes(100)

        @raftcs.command
        def has_started(self, ctx: raftcs.Context) -> bool:
            return ctx.session in self.visits
'''


class QuotaCluster(TableCluster):
    def __init__(self, count, names=('heap',), limits=None):
        """`limits` has an option of prlimit for some nodes."""
        super().__init__(count, ['log.segment_bytes=4MiB', 'server.http_listen=127.0.0.1:0'])
        self.limits = limits or {}
        self.runs = Path(self.folder, 'runs')
        for name in names:
            self.deploy(name, SOURCE)

    def deploy(self, name, source):
        code = program(source.replace('NAME', name).replace('RUNS', str(self.runs)))
        for node in self.client:
            self.install(node, f'{name}.run', code)

    def server(self, node, *more):
        server = super().server(node, *more)
        if node in self.limits:
            # The default number of arenas, and so their address space, depends on the machine.
            server.arguments[:0] = ['env', 'MALLOC_ARENA_MAX=2', 'prlimit', self.limits[node]]
        return server

    def quota(self, *setting):
        return json.loads(self.must('-o', 'json', 'table', 'quota', *setting).stdout)

    def await_limits(self):
        support.wait_until(lambda: all(each['limit_bytes'] for each in self.quota()['members']),
                           'the limits of all members')

    def await_quota(self, size):
        support.wait_until(lambda: self.quota()['quota_bytes'] == size, f'a quota of {size}')

    def metrics(self, node):
        self.servers[node].says('status page: ')
        address = re.findall(r'status page: (\S+)', self.servers[node].text())[-1]
        with urllib.request.urlopen(address + 'metrics', timeout=60) as answer:
            return set(answer.read().decode().splitlines())

    def troubles(self, node):
        return {each['kind']: each['text'] for each in self.status(node).get('troubles', [])}


def fits(service, key, size):
    try:
        service.put(key, size)
    except raftcs.errors.PluginFailed as failure:
        if (failure.app_code != raftcs.Refused.OVER_QUOTA
                or 'raftcs table quota' not in str(failure)):
            raise
        return False
    return True


class Enforcement(unittest.TestCase):
    def test_only_growth_fails(self):
        with QuotaCluster(1) as cluster:
            cluster.found()
            heap = cluster.connect().service('heap')
            cluster.quota('100KiB')
            heap.put(1, 70_000)
            self.assertNotIn('table_quota', cluster.troubles(1))
            heap.put(2, 15_000)
            self.assertIn('80%', cluster.troubles(1)['table_quota'])
            used = cluster.status(1)['table_quota']['used_bytes']
            expected = {'raftcs_table_quota_bytes 102400', 'raftcs_table_quota_enforced 1',
                        f'raftcs_table_quota_used_bytes {used}'}
            support.wait_until(lambda: expected <= cluster.metrics(1), 'the metrics')
            keyed = ('invoke', 'heap', 'put', 3, 20_000, '--name', 'once')
            self.assertIn('memory quota', cluster.cli(*keyed).stderr)
            heap.put_on_timer(30_000)
            support.wait_until(lambda: 'memory quota' in str(cluster.fault(1, 'heap')), 'the timer')
            self.assertRegex(cluster.cli('status', '--check').stdout, "80%.*timer '30000'")

            cluster.quota('1KiB')
            self.assertTrue(fits(heap, 1, 70_000))
            self.assertFalse(fits(heap, 1, 70_001))
            rows = Path(cluster.folder, 'rows.jsonl')
            rows.write_text('{"key": 9, "row": ""}\n')
            importing = ('table', 'import', 'heap', 'rows', rows)
            self.assertIn('memory quota', cluster.cli(*importing).stderr)
            cluster.deploy('heap', SOURCE + ADDITION)
            support.wait_until(lambda: 'visits' in cluster.must('table', 'list', 'heap').stdout,
                               'the deployment')
            self.assertTrue(cluster.connect().service('heap').has_started())
            cluster.must('invoke', 'heap', 'delete', 1)
            self.assertEqual(heap.keys(), [2])

            cluster.quota('100KiB')
            cluster.must(*keyed)
            cluster.must(*importing)
            support.wait_until(lambda: heap.keys() == [-1, 2, 3, 9], 'the retried timer')
            cluster.quota('off')
            heap.put(4, MIB)
            self.assertNotIn('table_quota', cluster.troubles(1))

    def test_services_share_the_quota_and_no_call_runs_twice(self):
        names = ('one', 'two', 'three')
        with QuotaCluster(1, names) as cluster, ThreadPoolExecutor(24) as pool:
            cluster.found()
            services = [cluster.connect().service(name) for name in names]
            cluster.quota('1MiB')
            stored = list(pool.map(lambda key: fits(services[key % 3], key, 10_000), range(300)))
            self.assertEqual(sorted(key for each in services for key in each.keys()),
                             [key for key in range(300) if stored[key]])
            self.assertIn(MIB - cluster.quota()['used_bytes'], range(15_000))
            self.assertEqual(len(cluster.runs.read_text().split()), 300)
            largest, other, _ = sorted(range(3), key=lambda i: -len(services[i].keys()))
            cluster.must('service', 'drop', names[largest], '--yes')
            self.assertTrue(fits(services[other], 1000, 300_000))


class Size(unittest.TestCase):
    def test_a_member_with_little_address_space_survives(self):
        with QuotaCluster(3, limits={3: f'--as={700 * MIB}'}) as cluster:
            cluster.found((1, 2, 3))
            heap = cluster.connect().service('heap')
            heap.put(0, 0)
            cluster.await_limits()
            self.assertFalse(all(fits(heap, key, MIB) for key in range(117)))
            support.wait_until(lambda: 'member 3' in cluster.troubles(3).get('table_quota', ''),
                               'the warning')
            cluster.must('kv', 'put', 'still', 'works')
            for key in heap.keys():
                heap.delete(key)
            heap.put(7, MIB)
            self.assertEqual(cluster.connect(3).service('heap').keys(), [7])
            support.wait_until(lambda: cluster.status(3).get('health') == 'ok', 'good health')

    def test_a_service_that_a_member_cannot_map_is_not_created(self):
        with QuotaCluster(3, limits={3: f'--as={900 * MIB}'}) as cluster:
            cluster.found((1, 2, 3))
            client = cluster.connect(3)
            for number in range(15):
                made = cluster.cli('service', 'create', f'more{number}', 'org.test.heap')
                if made.returncode != 0:
                    break
                client.service(f'more{number}').put(number, 1)
                self.assertEqual(client.service(f'more{number}').keys(), [number])
            self.assertGreater(number, 0)
            self.assertRegex(made.stderr, 'member 3 has .*ulimit -v')
            support.wait_until(lambda: cluster.status(3).get('health') == 'ok', 'good health')

    def test_it_follows_the_smallest_member(self):
        limits = {1: f'--fsize={240 * MIB}', 3: f'--fsize={100 * MIB}', 4: f'--fsize={180 * MIB}'}
        with QuotaCluster(4, limits=limits) as cluster:
            cluster.found((1, 2, 3), witness=3)
            cluster.connect().service('heap').put(0, 0)
            cluster.await_quota(40 * MIB)
            cluster.start_joining(4)
            cluster.must('member', 'add', 4, cluster.peer[4], cluster.client[4])
            cluster.await_quota(30 * MIB)
            resource.prlimit(cluster.servers[4].process.pid, resource.RLIMIT_FSIZE,
                             (120 * MIB, 120 * MIB))
            cluster.await_quota(20 * MIB)

            cluster.must('snapshot')
            for node in (4, 1, 2):
                cluster.servers[node].kill()
            for node in (1, 2):
                cluster.servers[node].start()
            self.assertEqual(cluster.quota()['quota_bytes'], 20 * MIB)
            cluster.must('member', 'remove', 4)
            cluster.await_quota(40 * MIB)

    def test_a_member_that_is_too_small_for_the_tables_gets_no_vote(self):
        with QuotaCluster(2, limits={2: f'--fsize={70 * MIB}:unlimited'}) as cluster:
            cluster.found()
            heap = cluster.connect().service('heap')
            for key in range(12):
                heap.put(key, MIB)
            cluster.start_joining(2)
            cluster.must('member', 'add', 2, cluster.peer[2], cluster.client[2])
            cluster.await_limits()
            self.assertIn('its memory limit of 70 MiB',
                          cluster.cli('member', 'promote', 2, '--wait').stderr)
            resource.prlimit(cluster.servers[2].process.pid, resource.RLIMIT_FSIZE,
                             (120 * MIB, 120 * MIB))
            cluster.await_quota(20 * MIB)
            cluster.must('member', 'promote', 2, '--wait')

    def test_a_new_cluster_with_a_late_member_enforces_it(self):
        with QuotaCluster(3, names=()) as cluster:
            cluster.found((1, 2, 3), late=3)
            cluster.servers[1].says('waits for member 3')
            cluster.servers[3].start()
            cluster.must('kv', 'put', 'a', 'b')
            support.wait_until(lambda: cluster.quota()['enforced'], 'the end of the bootstrap')

    def test_an_upgraded_cluster_only_warns(self):
        with QuotaCluster(1, limits={1: f'--fsize={70 * MIB}'}) as cluster:
            with tarfile.open(ROOT / 'tests/interface/released/tables/level-7.tar.xz') as tar:
                tar.extractall(cluster.folder)
            cluster.found()
            cluster.must('service', 'create', 'heap', 'org.test.heap')
            heap = cluster.connect().service('heap')
            heap.put(1, 7 * MIB)
            self.assertIn('not enforced', cluster.troubles(1)['table_quota'])
            self.assertTrue(fits(heap, 2, 1))
            for wrong in ('0', '1.5GiB', '4GB', 'on', '', '99999999999TiB'):
                self.assertIn('is not a quota', cluster.cli('table', 'quota', wrong).stderr)
            self.assertIn('quota: 7.0 MiB', cluster.must('table', 'quota', 'auto').stdout)
            self.assertFalse(fits(heap, 3, 1))
            third = 35 * MIB // 3
            plan = cluster.quota('auto', '--share', 'third', '--dry-run')
            self.assertEqual(plan['total']['limit_bytes'], third)
            self.assertEqual(plan['needs'],
                             {'memory_bytes': 6 * third, 'disk_bytes': 6 * third + 10 ** 9})
            self.assertFalse(fits(heap, 3, 1))
            cluster.quota('auto', '--share', 'third')
            self.assertTrue(fits(heap, 3, 1))
            cluster.quota('off')
            self.assertEqual(cluster.quota('auto')['quota_bytes'], third)
            self.assertEqual(cluster.quota('auto', '--share', 'fifth')['quota_bytes'], 7 * MIB)


if __name__ == '__main__':
    unittest.main()
