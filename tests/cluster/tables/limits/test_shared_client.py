"""One client that calls several services, and what its keep-alives carry.

Rates and delays are judged by the simulator. `--make FILE` writes the sample of level 10.
"""
import asyncio
import multiprocessing
import os
import signal
import sys
import tarfile
import time
import unittest
from typing import Any

from rig.table_cluster import ROOT, TableCluster, program, raftcs, support

from raftcs import errors, kv
from raftcs.msgpack import pack, unpack

SERVICE = '''
    @raftcs.service('org.test.NAME', timeout_ms=60_000)
    class Service:
        rows = raftcs.Table(int, int)

        @raftcs.command
        def add(self, ctx: raftcs.Context, ms: int = 0) -> int:
            time.sleep(ms / 1000)
            self.rows[0] = self.rows.get(0, 0) + 1
            return self.rows[0]

        @raftcs.command
        def fetch(self, ctx: raftcs.Context, size: int) -> bytes:
            return bytes(size)

        @raftcs.query
        def count(self) -> int:
            return self.rows.get(0, 0)
'''
HOOK = '''
        def on_session_end(self, ctx):
            pass
'''
TURNS = ('a', pack(['add'])), ('b', pack(['add'])), ('kv', pack(['incr', 'n', 1]))


class TwoServices(TableCluster):
    limit: tuple[str, ...] = ()

    def deploy(self, name: str, source: str = SERVICE) -> None:
        for node in self.client:
            self.install(node, f'{name}.run', program(source.replace('NAME', name)))

    def server(self, node: int, *more: str) -> Any:
        server = super().server(node, *more)
        server.arguments[:0] = self.limit
        return server

    def begin(self) -> None:
        for name in 'ab':
            self.deploy(name)
        self.found(tuple(self.client))
        self.counts()

    def counts(self) -> list[int]:
        client = self.connect()
        return [*(client.service(name).count() for name in 'ab'), int(kv.Kv(client).get('n') or 0)]

    def cached_bytes(self) -> int:
        return self.clients[0].admin('table_quota')['parts']['replies']['used_bytes']

    def submit_at_once(self, calls: list[tuple[str, bytes, float]]) -> list[Any]:
        async def run() -> list[Any]:
            async with raftcs.AsyncClient(self.endpoints()) as client:
                await client.submit('a', pack(['fetch', 0]), timeout=60)
                return await asyncio.gather(
                    *(client.submit(service, payload, timeout=seconds)
                      for service, payload, seconds in calls), return_exceptions=True)
        return asyncio.run(run())

    def overrun(self) -> list[Any]:
        """Nine commands expire behind a slow one, and three patient ones follow them."""
        return self.submit_at_once([('a', pack(['add', 2000]), 60),
                                    *((*turn, 0.5) for turn in TURNS[::-1] * 3),
                                    *((*turn, 60) for turn in TURNS)])


def make(path: str) -> None:
    with TwoServices(1, ['log.segment_bytes=65536']) as cluster:
        cluster.begin()
        client = cluster.connect()
        client.service('a').add()
        cluster.must('snapshot')
        client.service('b').add()
        cluster.overrun()
        cluster.wait('the release of the replies', lambda: cluster.cached_bytes() == 0)
        cluster.servers[1].kill()
        with tarfile.open(path, 'w:xz') as tar:
            tar.add(cluster.data(1), 'node-1')


class SharedClient(unittest.TestCase):
    def start(self, nodes: int = 1, *settings: str) -> TwoServices:
        cluster = self.enterContext(TwoServices(nodes, settings))
        cluster.begin()
        return cluster

    def test_the_sample_of_level_10_opens(self) -> None:
        cluster = self.enterContext(TwoServices(1))
        with tarfile.open(ROOT / 'tests/interface/released/tables/ordered/level-10.tar.xz') as tar:
            tar.extractall(cluster.folder)
        cluster.begin()
        self.assertEqual(cluster.counts(), [3, 2, 1])

    def test_commands_for_three_services_share_entries_and_keep_their_order(self) -> None:
        replies = self.start(3).submit_at_once([(*turn, 60) for turn in TURNS * 100])
        indexes = [each.index for each in replies]
        self.assertEqual(indexes, sorted(indexes))
        self.assertEqual([unpack(each.data) for each in replies[::3]], list(range(1, 101)))
        self.assertTrue(set(indexes[1::3]) & set(indexes[2::3]))

    def test_held_commands_of_every_kind_expire(self) -> None:
        cluster = self.start()
        cluster.overrun()
        self.assertEqual(cluster.counts(), [2, 1, 1])

    def test_a_call_that_gives_up_names_its_last_refusal(self) -> None:
        cluster = self.start(1, 'limits.commands_per_second=2')
        results = cluster.submit_at_once([(*TURNS[0], 3)] * 30)
        failures = [each for each in results if isinstance(each, Exception)]
        self.assertTrue(failures)
        for failure in failures:
            self.assertIn('limits.commands_per_second', str(failure))

    def test_idle_clients_release_their_replies_and_a_full_cache_shows_in_health(self) -> None:
        cluster = self.enterContext(TwoServices(1))
        cluster.limit = 'env', 'MALLOC_ARENA_MAX=2', 'prlimit', f'--data={1 << 30}'
        cluster.begin()
        admin = cluster.clients[0].admin
        cluster.wait('the budget',
                     lambda: admin('table_quota')['parts']['replies']['limit_bytes'] <= 32 << 20)
        # These send no keep-alive during the test.
        silent = [cluster.connect(**{'client.session_timeout_ms': 300_000}) for _ in range(70)]
        for client in silent:
            client.service('a').fetch(500_000)
        self.assertIn('cached replies', cluster.cli('status', '--check').stdout)
        replies = cluster.submit_at_once([(*TURNS[2], 60)] * 500)
        self.assertLess(len({each.index for each in replies}), len(replies))
        for client in silent:
            client.close()
        idle, reading = cluster.connect().service('a'), cluster.connect().service('a')
        for service in idle, reading:
            service.fetch(50_000)
        cluster.wait('the release', lambda: reading.count() == cluster.cached_bytes() == 0)
        self.assertNotIn('cached replies', cluster.cli('status', '--check').stdout)

    def test_a_hook_that_is_deployed_later_prevents_renewal(self) -> None:
        cluster = self.start(3)

        def pause() -> None:
            clients = {name: cluster.connect(**{'client.session_timeout_ms': 6000})
                       for name in 'ab'}
            for name, client in clients.items():
                client.service(name).add()
            cluster.must('leader', 'transfer')
            cluster.deploy('a', SERVICE + HOOK)
            cluster.must('deployment', 'wait', 'a', cluster.folder_of(1) / 'a.run',
                         timeout_ms=60_000)
            time.sleep(6)  # a session that outlives its timeout has had a keep-alive answered
            signal.raise_signal(signal.SIGSTOP)
            for client in clients.values():
                support.wait_until(lambda: client.info().sessions_lost, 'the loss')
            self.assertRaises(errors.SessionExpired, clients['a'].service('a').add)
            self.assertEqual(clients['b'].service('b').add(), 2)

        cluster.clients.pop().close()
        child = multiprocessing.get_context('fork').Process(target=pause)
        child.start()
        self.addCleanup(child.kill)
        os.waitid(os.P_PID, child.pid, os.WSTOPPED | os.WEXITED | os.WNOWAIT)
        cluster.wait('the expiry', lambda: cluster.status(cluster.leader())['sessions'] == 0)
        os.kill(child.pid, signal.SIGCONT)
        child.join(120)
        self.assertEqual(child.exitcode, 0)


if __name__ == '__main__':
    if sys.argv[1:2] == ['--make']:
        make(sys.argv[2])
    else:
        unittest.main()
