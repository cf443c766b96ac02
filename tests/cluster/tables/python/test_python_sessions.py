"""Which sessions a Python client replaces by itself, after an expiry and after a fork."""
import asyncio
import multiprocessing
import os
import signal
import unittest
from concurrent.futures import ThreadPoolExecutor
from typing import Any, Callable

from rig.table_cluster import TableCluster, raftcs, support

from cluster.tables.python.visits import Ends, Starts, Visits, plugin
from raftcs import _ffi, errors, kv

ADD = raftcs.msgpack.pack(['add', 'a'])
HARMLESS = {'idle': lambda client: None,
            'table': lambda client: client.service(Visits).add('a'),
            'queries': lambda client: (kv.Kv(client).get('a'), client.service(Ends).get('a'))}
RELYING = {'kv': lambda client: (kv.Kv(client).incr('a'), client.service(Visits).add('a')),
           'start hook': lambda client: client.service(Starts).add('a'),
           'end hook': lambda client: client.service(Ends).add('a'),
           'push': lambda client: (client.service(Visits).greet(), next(client.server_requests())),
           'subscription': lambda client: client.service(Visits).follow(),
           'export': lambda client: client.export_session()}


class Sessions(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = cls.enterClassContext(TableCluster(1))
        cls.cluster.install(1, 'visits.run', plugin(Visits, Starts, Ends))
        cls.cluster.found()
        cls.settings = {'client.endpoints': cls.cluster.endpoints()}

    def connect(self, session: Any = None, **settings: Any) -> raftcs.Client:
        named = {f'client.{name}': value for name, value in settings.items()}
        client = raftcs.Client(raftcs.Config(self.settings | named), session=session)
        return self.enterContext(client).wait_connected(60)

    def used_clients(self, **settings: Any) -> dict[str, raftcs.Client]:
        clients = {}
        for name, use in (HARMLESS | RELYING).items():
            use(clients.setdefault(name, self.connect(**settings)))
        clients['resumed'] = self.connect(self.connect(**settings).export_session(), **settings)
        clients['report'] = self.connect(expiry='report', **settings)
        clients['report'].submit('visits', ADD)
        return clients

    def in_child(self, work: Callable[[], Any],
                 meanwhile: Callable[[int], None] = lambda pid: None) -> None:
        child = multiprocessing.get_context('fork').Process(target=work)
        child.start()
        self.addCleanup(child.kill)
        meanwhile(child.pid)
        child.join(180)
        self.assertEqual(child.exitcode, 0)

    def test_an_expiry(self) -> None:
        def pause() -> None:
            clients = self.used_clients(session_timeout_ms=3000)
            reopening = self.connect(session_timeout_ms=3000)
            signal.raise_signal(signal.SIGSTOP)
            for name, client in clients.items():
                support.wait_until(lambda: client.info().sessions_lost, name)
                if name not in HARMLESS:
                    for call in client.service(Visits).add, client.service(Visits).get:
                        with self.assertRaisesRegex(errors.SessionExpired, 'client.expiry',
                                                    msg=name):
                            call(name)
                    client.reopen()
                self.assertEqual(client.service(Visits).add(name), 1, name)
                kinds = [each.kind for each in client.states()]
                self.assertEqual(kinds.count(_ffi.EVENT_SESSION_LOST), 1, name)
            self.assertRaises(errors.SessionExpired, next, reopening.server_requests())
            reopening.reopen()
            RELYING['push'](reopening.wait_connected(60))

        def resume(pid: int) -> None:
            state = os.waitid(os.P_PID, pid, os.WSTOPPED | os.WEXITED | os.WNOWAIT)
            self.assertEqual(state.si_code, os.CLD_STOPPED)
            with raftcs.Client(self.settings, open=False) as admin:
                support.wait_until(lambda: not admin.admin('sessions'), 'the expiry')
            os.kill(pid, signal.SIGCONT)

        self.in_child(pause, resume)

    def test_fork_follows_the_same_rule(self) -> None:
        clients = self.used_clients()
        clients |= {'unused': self.connect(expiry='report'), 'renew': self.connect(expiry='renew')}
        RELYING['kv'](clients['renew'])
        proxies = {name: client.service(Visits) for name, client in clients.items()}
        sessions = {name: client.info().session_id for name, client in clients.items()}

        def child() -> None:
            for name, client in clients.items():
                if name in (*HARMLESS, 'unused', 'renew'):
                    proxies[name].add('a')
                    self.assertNotEqual(client.info().session_id, sessions[name])
                else:
                    with self.assertRaisesRegex(errors.Forked, 'after the fork', msg=name):
                        proxies[name].add('a')
                client.close()

        self.in_child(child)
        for name, client in clients.items():
            proxies[name].add('a')
            self.assertEqual(client.info().session_id, sessions[name])

    def test_fork_gives_threads_one_session_with_the_same_settings(self) -> None:
        client = self.connect(session_timeout_ms=12_345)
        visits = client.service('visits')

        def child() -> None:
            with ThreadPoolExecutor(8) as pool:
                self.assertCountEqual(pool.map(visits.add, ['threads'] * 8), range(1, 9))
            self.assertEqual(client.info().session_timeout_ms, 12_345)
            self.in_child(lambda: self.assertEqual(visits.add('threads'), 9))

        before = len(client.admin('sessions'))
        self.in_child(child)
        self.assertLessEqual(len(client.admin('sessions')), before + 2)

    def test_fork_leaves_work_in_progress_to_the_parent(self) -> None:
        client = self.connect()
        lock = self.enterContext(kv.Lock(self.settings | {'client.expiry': 'renew'}, 'door'))
        watch = client.service(Visits).get.watch('watched')
        pending = client.start_submit('visits', ADD)

        def child() -> None:
            own = client.service(Visits).get.watch('watched')
            for call in pending.result, watch.next, lock.held, lock.release:
                self.assertRaises(errors.Forked, call)
            watch.close()
            self.assertEqual(next(own), 0)

        self.in_child(child)
        self.assertEqual((pending.result().app_code, next(watch), lock.held()), (0, 0, True))

    def test_fork_with_asyncio(self) -> None:
        async def connect() -> raftcs.AsyncClient:
            return raftcs.AsyncClient(self.settings)

        async def child() -> None:
            self.assertEqual(await asyncio.gather(visits.add('aio'), visits.add('aio')), [2, 3])
            self.assertEqual(await visits.get.watch('aio').next(), 3)
            await client.close()

        with asyncio.Runner() as runner:
            client = runner.run(connect())
            visits = client.service(Visits)
            runner.run(visits.add('aio'))
            self.in_child(lambda: asyncio.run(child()))
            self.assertEqual(runner.run(visits.add('aio')), 4)
            runner.run(client.close())

    def test_fork_with_an_embedded_node(self) -> None:
        with raftcs.TestCluster(1, [Visits]) as cluster:
            visits = cluster[0].client().service(Visits)
            visits.add('a')
            self.in_child(lambda: self.assertEqual((visits.get('a'), visits.add('a')), (1, 2)))


if __name__ == '__main__':
    unittest.main()
