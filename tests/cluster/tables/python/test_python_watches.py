"""Live queries and log indexes in Python, in the harness and on an embedded node."""
import asyncio
import os
import re
import signal
import subprocess
import sys
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from datetime import date
from unittest import mock

from rig.table_cluster import ROOT, raftcs, support

from raftcs import errors

SLEEPER = """
import signal, sys, raftcs
client = raftcs.Client({'client.endpoints': sys.argv[1], 'client.session_timeout_ms': 1000,
                        'client.expiry': 'report'})
board = client.wait_connected().service('board')
board.put(0)
watch = board.get.watch()
print(next(watch))
signal.raise_signal(signal.SIGSTOP)
try:
    board.put(5)
except raftcs.errors.SessionExpired:
    print(next(watch), next(board.get.watch()))
"""


@dataclass
class Page:
    count: int


@dataclass
class DatedPage(Page):
    day: date


@raftcs.service('org.test.board')
class Board:
    cells = raftcs.Table(str, int)

    @raftcs.command
    def put(self, ctx: raftcs.Context, value: int) -> int:
        self.cells['a'] = value
        return value

    @raftcs.query
    def get(self, name: str = 'a') -> int:
        if self.cells[name] < 0:
            raise raftcs.Refused(1)
        return self.cells[name]

    @raftcs.query
    def page(self) -> Page:
        return Page(1)


@raftcs.service('org.test.board')
class NewerBoard(Board):
    @raftcs.query
    def page(self) -> DatedPage:
        return DatedPage(1, date.min)


class AnyClient:
    def test_results_and_errors(self):
        for board in map(self.client.service, (Board, 'board')):
            value, index = board.put.with_index(1)
            self.assertEqual(board.get.options(min_index=index).with_index()[0], value)
            with board.get.options(min_index=index).watch(name='a') as watch:
                self.assertEqual(next(watch), 1)
                self.assertGreaterEqual(watch.index, index)
                self.assertRaises(errors.TimedOut, watch.next, 0.02)
                board.put(-1)
                self.assertRaises(raftcs.Refused, next, watch)
                board.put(2)
                self.assertEqual(next(watch), 2)
            self.assertEqual(list(watch), [])
            self.assertRaises(errors.Closed, watch.next)
            self.assertRaises(errors.PluginFailed, next, board.get.watch('b'))

    def test_repeat(self):
        for board in map(self.client.service, (Board, 'board')):
            board.put(1)
            repeating, plain = board.get.options(repeat=True).watch(), board.get.watch()
            self.assertEqual((next(repeating), next(plain)), (1, 1))
            board.put(2)
            board.put(1)
            self.assertEqual(repeating.next(60), 1)
            self.assertRaises(errors.TimedOut, plain.next, 0.02)
            self.assertRaisesRegex(TypeError, 'repeat', board.get.options(repeat=True))

    def test_mistakes(self):
        for board in map(self.client.service, (Board, 'board')):
            self.assertRaisesRegex(TypeError, 'is a command', lambda: next(board.put.watch(1)))
            self.assertRaises(raftcs.Refused, lambda: next(board.get.watch(1)))
            self.assertRaisesRegex(TypeError, "no option 'name'", board.get.options(name='x').watch)
        self.assertRaises(raftcs.Refused, next, board.missing.watch())


class InHarness(AnyClient, unittest.TestCase):
    def setUp(self):
        self.client = self.enterContext(raftcs.Harness(Board))

    def test_a_watch_by_name_learns_new_fields(self):
        watch = self.client.service('board').page.watch()
        self.assertEqual(next(watch), {'count': 1})
        self.client.deploy(NewerBoard)
        self.assertEqual(next(watch), {'count': 1, 'day': date.min})

    def test_an_older_client_gets_a_renamed_field(self):
        @dataclass
        class Renamed:
            total: int = raftcs.renamed('count')

        @raftcs.service('org.test.board')
        class RenamingBoard(Board):
            @raftcs.query
            def page(self) -> Renamed:
                return Renamed(7)

        self.client.deploy(RenamingBoard)
        older = self.client.service(Board)
        self.assertEqual((older.page(), next(older.page.watch())), (Page(7), Page(7)))


class Controller(unittest.TestCase):
    def test_the_recipe_sees_work_that_is_queued_again(self):
        page = (ROOT / 'docs/extend/live-queries.md').read_text().split('## A controller loop')[1]
        service, loop = re.findall(r'```python\n(.*?)```', page, re.S)
        scope, seen = {'raftcs': raftcs, '__name__': __name__}, []
        exec(service, scope)
        cluster = self.enterContext(raftcs.TestCluster(1, [scope['Rollouts']]))
        rollouts = cluster.client().service(scope['Rollouts'])

        def reconcile(name):
            seen.append(name)
            if len(seen) < 3:
                rollouts.request(name)

        rollouts.request('web')
        with ThreadPoolExecutor() as pool, cluster.client() as client:
            pool.submit(exec, loop, scope | {'client': client, 'reconcile': reconcile})
            support.wait_until(lambda: not rollouts.pending(), 'the controller')
        self.assertEqual(seen, ['web'] * 3)


class Embedded(AnyClient, unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.node = cls.enterClassContext(raftcs.TestCluster(1, [Board]))[0]

    def setUp(self):
        self.pool = self.enterContext(ThreadPoolExecutor())
        self.client = self.enterContext(self.node.client())
        self.board = self.client.service(Board)
        self.board.put(0)

    def started(self, client):
        watch = client.service(Board).get.watch()
        self.assertEqual(next(watch), 0)
        return watch

    def until_waiting(self, client):
        support.wait_until(lambda: client._waiting_watches and client.info().outstanding, 'a wait')

    def test_closing_from_another_thread(self):
        for closes_client in (False, True):
            watch = self.started(self.client)
            rest = self.pool.submit(list, watch)
            self.until_waiting(self.client)
            self.assertRaises(errors.BadState, watch.next)
            (self.client if closes_client else watch).close()
            self.assertEqual(rest.result(), [])

    def test_a_dropped_watch_ends(self):
        finalizer = self.started(self.client)._results._finalizer
        self.assertFalse(finalizer.alive)

    def test_ctrl_c_loses_no_result(self):
        def interrupt():
            self.until_waiting(self.client)
            signal.pthread_kill(threading.main_thread().ident, signal.SIGINT)

        signal.signal(signal.SIGINT, signal.default_int_handler)  # a background job ignores it
        watch = self.started(self.client)
        self.pool.submit(interrupt)
        self.assertRaises(KeyboardInterrupt, next, watch)
        self.board.put(1)
        self.assertEqual(next(watch), 1)
        for value, place in enumerate(('_watch_source._Step.keep', '_typed_client.Stub.result'), 2):
            self.board.put(value)
            with mock.patch('raftcs.' + place, side_effect=KeyboardInterrupt):
                self.assertRaises(KeyboardInterrupt, next, watch)
            self.assertEqual(next(watch), value)

    def test_no_call_waits_for_the_room_of_a_watch(self):
        with self.node.client({'client.request.outstanding_max': 1}) as client:
            pending = client.start_submit('board', raftcs.msgpack.pack(['put', 0]))
            self.pool.submit(list, self.started(client))
            pending.result()
            self.until_waiting(client)
            self.assertRaises(errors.Busy, next, client.service(Board).get.watch())
            self.assertRaises(errors.Busy, client.service(Board).put, 1)

    def test_an_expired_session(self):
        sleeper = self.enterContext(subprocess.Popen(
            [sys.executable, '-c', SLEEPER, self.node.info().client_address], text=True,
            stdout=subprocess.PIPE))
        self.addCleanup(sleeper.kill)
        self.assertTrue(os.WIFSTOPPED(os.waitpid(sleeper.pid, os.WUNTRACED)[1]))
        support.wait_until(lambda: len(self.node.admin('sessions')) == 1, 'the expiry')
        self.board.put(1)
        sleeper.send_signal(signal.SIGCONT)
        self.assertEqual(sleeper.stdout.read(), '0\n1 1\n')

    def test_asyncio(self):
        async def follow(client, board):
            (_, index), watch = await board.put.with_index(0), board.get.watch()
            self.assertEqual((await watch.next(), 0 < index <= watch.index), (0, True))
            with self.assertRaises(errors.TimedOut):
                await watch.next(0.02)
            for value, has_arrived in ((1, False), (2, True)):
                task = asyncio.ensure_future(watch.next())
                await asyncio.sleep(0)
                if has_arrived:
                    self.board.put(value)
                    support.wait_until(lambda: client._drain() or not client._pending, 'the result')
                task.cancel()
                await board.put(value)
                self.assertEqual((task.cancelled(), await watch.next()), (True, value))
            asyncio.get_running_loop().call_soon(watch.close)
            self.assertEqual([each async for each in watch], [])

        async def main():
            async with self.node.async_client({'client.request.outstanding_max': 2}) as client:
                for board in map(client.service, (Board, 'board')):
                    await follow(client, board)
                watch = board.get.watch()
                crowd = await asyncio.gather(*map(board.put, [2] * 9), watch.next())
                self.assertEqual(crowd, [2] * 10)
                last = asyncio.ensure_future(anext(watch, 'ended'))
                await asyncio.sleep(0)
            self.assertEqual(await last, 'ended')

        asyncio.run(main())


if __name__ == '__main__':
    unittest.main()
