"""Queries of Python services that run on the threads of their callers.

Any query may take the usual way, for example during an election. So the tests wait until one has
run here, and require the right result of all.
"""
import subprocess
import tempfile
import threading
import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from pathlib import Path
from typing import Any

from rig.table_cluster import raftcs, support

from raftcs._base import call_options, reply_of
from raftcs._library import api
from raftcs.msgpack import pack, unpack

PATIENT = {'client.request.timeout_ms': 90_000, 'client.session_timeout_ms': 120_000}
here = threading.local()


def runs_here() -> int:
    return int(getattr(here, 'runs', 0))


@raftcs.service('org.test.pair', timeout_ms=60_000)
class Pair:
    """The rows add up to 0, and `to` counts the moves."""
    rows = raftcs.Table(str, int)

    @raftcs.command
    def move(self, ctx: raftcs.Context) -> int:
        self.rows['from'] = self.rows.get('from', 0) - 1
        self.rows['to'] = self.rows.get('to', 0) + 1
        return self.rows['to']

    @raftcs.command
    def session(self, ctx: raftcs.Context) -> int:
        return ctx.session

    @raftcs.command
    def announce(self, ctx: raftcs.Context, sessions: list[int]) -> int:
        for session in sessions:
            ctx.push(session, 'moved')
        return self.move(ctx)

    @raftcs.query
    def moves(self) -> int:
        here.runs = runs_here() + 1
        assert self.rows.get('from', 0) + self.rows.get('to', 0) == 0
        return self.rows.get('to', 0)

    @raftcs.query
    def caller(self, ctx: raftcs.Context) -> str:
        here.runs = runs_here() + 1
        return ctx.caller

    @raftcs.query
    def misbehave(self, writes: bool) -> None:
        here.runs = runs_here() + 1
        if writes:
            self.rows['to'] = -1
        raise KeyError('oops')


def ask(client: raftcs.Client, *call: Any, stale: bool = False,
        timeout: float | None = None) -> Any:
    """Through the library's blocking call."""
    event = client._wait_in_c(api.raftcs_client_query_wait, 'pair', pack(list(call)),
                              call_options(timeout, stale))
    return unpack(reply_of(event).data)


def ask_here(client: raftcs.Client, *call: Any, stale: bool = False) -> Any:
    """The result, or the failure, of a query that has run on this thread."""
    before, results = runs_here(), []

    def has_run() -> bool:
        try:
            results.append(ask(client, *call, stale=stale))
        except raftcs.errors.PluginFailed as failure:
            results.append(failure)
        return runs_here() > before

    support.wait_until(has_run, 'a query on this thread')
    return results[-1]


class LocalQueries(unittest.TestCase):
    def test_three_nodes(self) -> None:
        cluster = self.enterContext(raftcs.TestCluster(3, [Pair], PATIENT))
        clients = [cluster[i].client() for i in range(3)]
        pair = cluster.client().service(Pair)
        acknowledged = pair.move()
        for client in clients:
            self.assertEqual(ask_here(client, 'moves'), 1)

        def read(client: raftcs.Client, stale: bool) -> None:
            last, before = 0, runs_here()
            while runs_here() < before + 30 or last < 10:
                floor = last if stale else acknowledged
                last = ask(client, 'moves', stale=stale)
                self.assertGreaterEqual(last, floor)
                if is_over.wait(0.001):
                    return

        is_over, end = threading.Event(), time.monotonic() + 90
        with ThreadPoolExecutor(6) as pool:
            readers = [pool.submit(read, client, stale)
                       for client in clients for stale in (False, True)]
            try:
                while not all(each.done() for each in readers):
                    acknowledged = pair.move()
                    self.assertLess(time.monotonic(), end)
            finally:
                is_over.set()
        for each in readers:
            each.result()

        support.wait_until(lambda: cluster[0].info().leader != 0, 'a leader')
        last = max(range(3), key=lambda i: cluster[i].info().leads)
        self.assertEqual(ask(clients[last], 'moves'), acknowledged)
        for i in range(3):
            if i != last:
                clients[i].close(keep_session=True)
                cluster.stop(i)
        self.assertRaises(raftcs.errors.TimedOut, ask, clients[last], 'moves', timeout=0.1)
        self.assertEqual(ask_here(clients[last], 'moves', stale=True), acknowledged)
        clients[last].close(keep_session=True)

    def test_own_writes_see_replies_and_pushes(self) -> None:
        """On a follower, nearly every stale query would miss these moves."""
        cluster = self.enterContext(raftcs.TestCluster(3, [Pair], PATIENT))
        clients = [cluster[i].client() for i in range(3)]
        pairs = [client.service(Pair) for client in clients]
        sessions = [pair.session() for pair in pairs]
        pushes = [client.server_requests(90) for client in clients]
        writer, before = cluster.client(), runs_here()
        for moves in range(1, 160, 2):
            at = moves % 3
            pending = writer.start_submit('pair', pack(['announce', [sessions[at]]]))
            next(pushes[at])
            self.assertEqual(pairs[at].moves.options(own_writes=True)(), moves)
            pending.result()
            self.assertEqual(pairs[at].move(), pairs[at].moves.options(own_writes=True)())
        self.assertGreater(runs_here(), before)

        support.wait_until(lambda: pairs[0].moves.options(stale=True)() == 160, 'the last move')
        writer.close()
        for i in 1, 2:
            clients[i].close()
        for i in 1, 2:
            cluster.stop(i)
        self.assertRaises(raftcs.errors.TimedOut, pairs[0].move.options(timeout=0.1))
        self.assertEqual(pairs[0].moves.options(own_writes=True)(), 160)
        clients[0].close(keep_session=True)

    def test_failures_and_a_stop(self) -> None:
        cluster = self.enterContext(raftcs.TestCluster(1, [Pair], PATIENT))
        client = cluster[0].client()
        for moves in range(1, 10):
            client.service(Pair).move()
            self.assertEqual(ask_here(client, 'moves', stale=True), moves)
        self.assertIn("KeyError: 'oops'", str(ask_here(client, 'misbehave', False)))
        self.assertIn('query', str(ask_here(client, 'misbehave', True)))
        self.assertTrue(any(b'oops' in event.data for event in cluster[0].events(90)))
        reading = threading.Barrier(3, timeout=90)

        def read(stale: bool) -> None:
            ask_here(client, 'moves', stale=stale)
            reading.wait()
            with suppress(raftcs.errors.Closed):
                while True:
                    self.assertEqual(ask(client, 'moves', stale=stale), 9)

        with ThreadPoolExecutor(2) as pool:
            readers = [pool.submit(read, stale) for stale in (False, True)]
            reading.wait()
            cluster.stop(0)
        for each in readers:
            each.result()

    def test_a_rate_limit_is_not_bypassed(self) -> None:
        settings = {'limits.queries_per_second': 1000, **PATIENT}
        client = self.enterContext(raftcs.TestCluster(1, [Pair], settings))[0].client()
        client.service(Pair).move()
        before = runs_here()
        self.assertEqual([ask(client, 'moves', stale=stale) for stale in (False, True)], [1, 1])
        self.assertEqual(runs_here(), before)

    def test_keys(self) -> None:
        folder = Path(self.enterContext(tempfile.TemporaryDirectory()))

        def allow(role: str) -> None:
            (folder / 'allow').write_text(''.join(
                f'{(folder / f"{name}.pub").read_text().strip()} {name} {roles}\n'
                for name, roles in (('node', 'peer'), ('ann', role))))

        def is_denied() -> bool:
            with suppress(raftcs.errors.PermissionDenied):
                ask(client, 'caller', stale=True)
                return False
            return True

        for name in ('node', 'ann'):
            subprocess.run(['raftcs', 'keygen', name], cwd=folder, check=True, capture_output=True)
        allow('read')
        node = self.enterContext(raftcs.Server({
            'server.id': 1, 'server.data': f'{folder}/data', 'server.client_listen': '127.0.0.1:0',
            'server.peer_listen': '127.0.0.1:0', 'security.key': f'{folder}/node.key',
            'security.allow': f'{folder}/allow'}, [Pair]))
        client = node.client({'security.key': f'{folder}/ann.key', **PATIENT})
        self.assertEqual(ask_here(client, 'caller'), 'ann')
        allow('read:other')
        node.reload()
        support.wait_until(is_denied, 'the permission to be revoked')


if __name__ == '__main__':
    unittest.main()
