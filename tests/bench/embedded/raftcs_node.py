"""A raftcs node with a Python service of either kind, and default settings."""
import asyncio
import re
import sys
import threading
from typing import Any

import harness
import raftcs
from harness import ID, Load, address, key_of, now, value_of

CHECK_TIMEOUT_S = 300  # The check reads a million rows in one query.
FILL_ROWS_MAX = 1000


@raftcs.service('org.example.map')
class Deterministic:
    def __init__(self) -> None:
        self.items: dict[str, bytes] = {}
        self.puts = 0

    @raftcs.command
    def put(self, ctx: raftcs.Context, key: str, value: bytes) -> None:
        self.items[key] = value
        self.puts += 1

    @raftcs.command
    def fill(self, ctx: raftcs.Context, first: int, count: int) -> None:
        self.items.update(harness.unwritten(first, count))

    @raftcs.query
    def get(self, key: str) -> bytes:
        return self.items[key]

    @raftcs.query
    def applied(self) -> int:
        return self.puts

    @raftcs.query
    def check(self) -> str:
        return harness.check(self.items, self.puts)


@raftcs.service('org.example.map', timeout_ms=1000 * CHECK_TIMEOUT_S)
class Tables:
    items = raftcs.Table(str, bytes)

    @raftcs.command
    def put(self, ctx: raftcs.Context, key: str, value: bytes) -> None:
        self.items[key] = value

    @raftcs.command
    def fill(self, ctx: raftcs.Context, first: int, count: int) -> None:
        self.items.update(harness.unwritten(first, count))

    @raftcs.query
    def get(self, key: str) -> bytes:
        return self.items[key]

    @raftcs.query
    def applied(self) -> int:
        """The latest put's number. A counter would be a second row for each put."""
        return max((int.from_bytes(value[:8], 'little') for value in self.items.values()),
                   default=0)

    @raftcs.query
    def check(self) -> str:
        return harness.check(self.items, self.applied())


class Node:
    """One operation in flight uses the blocking client. More are tasks of the asyncio client."""

    def __init__(self, service: type) -> None:
        members = ','.join(f'{i}={address(i)}/{address(3 + i)}' for i in (1, 2, 3))
        settings = {'server.id': ID, 'server.data': harness.DIRECTORY, 'server.cluster': members,
                    'server.peer_listen': address(ID), 'server.client_listen': address(3 + ID)}
        self.service = service
        self.server = raftcs.Server(settings, [service]).start()
        self.map = self.server.client().service(service)
        self.loop = asyncio.new_event_loop()
        self.async_map: Any = None

    async def _connect(self) -> None:
        client = await self.server.async_client().wait_connected()
        self.async_map = client.service(self.service)

    def _blocking(self, load: Load, is_put: bool) -> None:
        put, get = self.map.put, self.map.get
        while load.running:
            started, number = now(), load.next
            load.next += 1
            try:
                if is_put:
                    put(key_of(number), value_of(number))
                elif len(get(key_of(number))) != 256:
                    load.fail('a wrong value')
                load.done(started)
            except raftcs.RaftcsError as error:
                load.fail(error)

    async def _task(self, load: Load, is_put: bool) -> None:
        put, get = self.async_map.put, self.async_map.get
        while load.running:
            started, number = now(), load.next
            load.next += 1
            try:
                if is_put:
                    await put(key_of(number), value_of(number))
                elif len(await get(key_of(number))) != 256:
                    load.fail('a wrong value')
                load.done(started)
            except raftcs.RaftcsError as error:
                load.fail(error)

    async def _tasks(self, load: Load, is_put: bool, count: int) -> None:
        await asyncio.gather(*(self._task(load, is_put) for _ in range(count)))

    def _start(self, is_put: bool, in_flight: int, first: int) -> None:
        if in_flight > 1 and self.async_map is None:
            self.loop.run_until_complete(self._connect())
        # Only snapshots that begin under load count.
        self.newest, self.done = self.server.info().applied_index, 0
        load = self.load = Load(first)
        self.thread = threading.Thread(
            target=(lambda: self._blocking(load, is_put)) if in_flight == 1 else
            (lambda: self.loop.run_until_complete(self._tasks(load, is_put, in_flight))))
        self.thread.start()

    def puts(self, in_flight: int, first: int) -> None:
        self._start(True, in_flight, first)

    def gets(self, in_flight: int, first: int) -> None:
        self._start(False, in_flight, first)

    def acknowledged(self) -> str:
        return f'ops={len(self.load.latencies)}'

    def stop(self) -> str:
        self.load.running = False
        self.thread.join()
        return self.load.report()

    def leads(self) -> str:
        return f'leads={self.server.info().leads:d}'

    def fill(self, first: int, count: int) -> None:
        for start in range(first, first + count, FILL_ROWS_MAX):
            self.map.fill(start, min(FILL_ROWS_MAX, first + count - start))

    def put(self, number: int) -> None:
        self.map.put(key_of(number), value_of(number))

    def applied(self) -> str:
        return f'puts={self.map.applied.options(stale=True)()}'

    def check(self) -> str:
        return self.map.check.options(stale=True, timeout=CHECK_TIMEOUT_S)()

    def stale(self, milliseconds: int) -> str:
        return harness.time_reads(milliseconds, self.map.get.options(stale=True))

    def snapshot(self) -> None:
        threading.Thread(target=self.server.admin, args=('snapshot',)).start()

    def snapshots(self) -> str:
        index = int(re.findall(r'\nraftcs_snapshot_index (\d+)', self.server.metrics())[0])
        if index > self.newest:
            self.newest, self.done = index, self.done + 1
        return f'done={self.done}'


harness.serve(Node(Tables if sys.argv[6] == 'tables' else Deterministic))
