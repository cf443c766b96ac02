"""Python methods that run on the caller's thread: nested, on several threads, and interrupted."""
from __future__ import annotations

import gc
import os
import signal
import sys
import tempfile
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor
from typing import Any, Callable, Optional

from rig.table_cluster import raftcs

THREADS = 4


@raftcs.service('org.example.shelf', timeout_ms=60_000)
class Shelf:
    items = raftcs.Table(str, int)
    during: Callable[[], Any] = staticmethod(lambda: None)

    @raftcs.command
    def put(self, ctx: raftcs.Context, key: str, value: int) -> None:
        self.items[key] = value

    @raftcs.query
    def get(self, key: str) -> Optional[int]:
        return self.items.get(key)

    @raftcs.query
    def around(self, key: str) -> list[int]:
        before = self.items[key]
        Shelf.during()
        return [before, self.items[key]]


class Cases:
    """`shelf` makes a proxy."""

    shelf: Callable[[], Any]

    def during(self, function: Callable[[], Any]) -> None:
        Shelf.during = staticmethod(function)

    def handle(self: Any, handler: Any) -> None:
        self.addCleanup(signal.signal, signal.SIGALRM, signal.signal(signal.SIGALRM, handler))

    def test_methods_overlap_on_several_threads(self: Any) -> None:
        self.during(lambda barrier=threading.Barrier(THREADS): barrier.wait(60))
        shelves = [self.shelf() for _ in range(THREADS)]
        for i, shelf in enumerate(shelves):
            shelf.put(str(i), i)
        with ThreadPoolExecutor(THREADS) as pool:
            found = list(pool.map(lambda i: shelves[i].around(str(i)), range(THREADS)))
        self.assertEqual(found, [[i, i] for i in range(THREADS)])

    def test_a_method_can_run_inside_another(self: Any) -> None:
        outer, inner, seen = self.shelf(), raftcs.Harness(Shelf).service(Shelf), []
        outer.put('a', 1)
        inner.put('a', 2)
        self.during(lambda: seen.append(inner.get('a')))
        self.assertEqual((outer.around('a'), seen), ([1, 1], [2]))

    def test_ctrl_c_reaches_the_caller_wherever_it_arrives(self: Any) -> None:
        shelf = self.shelf()
        shelf.put('a', 1)
        self.handle(signal.default_int_handler)
        self.addCleanup(signal.setitimer, signal.ITIMER_REAL, 0)
        self.addCleanup(gc.enable)
        gc.disable()  # Python drops an exception that arrives in a finalizer
        get = self.stale(shelf.get)
        get('a')
        for i in range(300):
            with self.assertRaises(KeyboardInterrupt):
                signal.setitimer(signal.ITIMER_REAL, (100 + i) / 1e6)
                for _ in range(100_000):
                    self.assertEqual(get('a'), 1)

    def test_the_exception_of_a_signal_handler_reaches_the_caller(self: Any) -> None:
        shelf = self.shelf()
        shelf.put('a', 1)
        self.handle(lambda *_: sys.exit(3))
        self.during(lambda: signal.raise_signal(signal.SIGALRM))
        self.assertRaises(SystemExit, shelf.around, 'a')
        self.during(lambda: sys.exit(3))
        self.assertRaisesRegex(raftcs.errors.PluginFailed, 'SystemExit', shelf.around, 'a')


class InHarness(Cases, unittest.TestCase):
    def shelf(self) -> Any:
        return raftcs.Harness(Shelf).service(Shelf)

    def stale(self, method: Any) -> Any:
        return method


class Embedded(Cases, unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        folder = tempfile.TemporaryDirectory()
        cls.addClassCleanup(folder.cleanup)
        cls.node = raftcs.Server({
            'server.id': 1, 'server.data': os.path.join(folder.name, 'data'),
            'server.client_listen': '127.0.0.1:0', 'server.peer_listen': '127.0.0.1:0',
            'client.request.timeout_ms': 90_000}, [Shelf]).start()
        cls.addClassCleanup(cls.node.stop)

    def shelf(self) -> Any:
        return self.node.client().service(Shelf)

    def stale(self, method: Any) -> Any:
        return method.options(stale=True)

    def test_a_stale_query_runs_on_the_calling_thread(self) -> None:
        shelf, threads = self.shelf(), []
        shelf.put('a', 1)
        self.during(lambda: threads.append(threading.get_ident()))
        for options in ({'stale': True}, {'stale': True, 'timeout': 90}, {'min_index': 1}):
            self.assertEqual(shelf.around.options(**options)('a'), [1, 1])
        self.assertEqual(threads, [threading.get_ident()] * 3)

    def test_a_signal_handler_can_use_the_client_during_a_query(self) -> None:
        shelf, seen = self.shelf(), []
        shelf.put('a', 1)
        self.handle(lambda *_: seen.extend([shelf.put('a', 2), shelf.get('a')]))
        self.during(lambda: signal.raise_signal(signal.SIGALRM))
        self.assertEqual((self.stale(shelf.around)('a'), seen), ([1, 1], [None, 2]))


if __name__ == '__main__':
    unittest.main()
