"""A node of PySyncObj with a journal file and a dump file. It syncs neither."""
import os
import pickle
import time
from typing import Any, Optional

import harness
from harness import DIRECTORY, ID, Load, address, key_of, now, value_of
from pysyncobj import FAIL_REASON, SyncObj, SyncObjConf, replicated
from pysyncobj.config import SERIALIZER_STATE


class Dumps:
    """From a forked child, as the library's own dumps, but without their slow gzip."""
    map: Any = None
    child = done = 0

    def write(self, path: str, internal: Any) -> None:
        # The child holds the previous dump open, so that the parent does not wait for its deletion.
        with open(path, 'wb') as file, open(CONF.fullDumpFile, 'ab'):
            self.child = os.fork()
            if self.child == 0:
                pickler = pickle.Pickler(file, 5)
                pickler.fast = True
                pickler.dump((self.map.items, self.map.puts, internal))
                file.flush()
                os._exit(0)

    def state(self) -> int:
        if not self.child:
            return SERIALIZER_STATE.NOT_SERIALIZING
        if os.waitpid(self.child, os.WNOHANG)[0] == 0:
            return SERIALIZER_STATE.SERIALIZING
        self.child, self.done = 0, self.done + 1
        return SERIALIZER_STATE.SUCCESS

    def read(self, path: str) -> Any:
        with open(path, 'rb') as file:
            self.map.items, self.map.puts, internal = pickle.load(file)
        return internal


DUMPS = Dumps()
CONF = SyncObjConf(journalFile=DIRECTORY + '/journal', fullDumpFile=DIRECTORY + '/dump',
                   serializer=DUMPS.write, serializeChecker=DUMPS.state, deserializer=DUMPS.read,
                   appendEntriesUseBatch=False, connectionRetryTime=0.1,
                   appendEntriesPeriod=0.001, autoTickPeriod=0.001,  # by default, ten a second
                   sendBufferSize=1 << 20, recvBufferSize=1 << 20)
if harness.SNAPSHOTS == 'rare':
    CONF.logCompactionMinEntries = 100000


class Map(SyncObj):
    def __init__(self) -> None:
        super().__init__(address(ID), [address(i) for i in (1, 2, 3) if i != ID], CONF)
        self.items: dict[str, bytes] = {}
        self.puts = 0

    @replicated
    def put(self, key: str, value: bytes) -> None:
        self.items[key] = value
        self.puts += 1

    @replicated
    def fill(self, first: int, count: int) -> None:
        self.items.update(harness.unwritten(first, count))

    @replicated
    def get(self, key: str) -> bytes:  # Only a read through the log is linearizable.
        return self.items[key]


class Node:
    """Each callback starts the next operation, on the library's thread."""

    def __init__(self) -> None:
        self.map = DUMPS.map = Map()
        self.wanted: Optional[tuple[bool, int]] = None
        self.map.addOnTickCallback(self._on_tick)

    def _issue(self, load: Load, is_put: bool) -> None:
        started, number = now(), load.next
        load.next += 1

        def ended(result: bytes, reason: int) -> None:
            if reason == FAIL_REASON.SUCCESS and (is_put or len(result) == 256):
                load.done(started)
            else:
                load.fail(f'reason {reason}')
            if load.running:
                self._issue(load, is_put)
            else:
                self.open -= 1

        if is_put:
            self.map.put(key_of(number), value_of(number), callback=ended)
        else:
            self.map.get(key_of(number), callback=ended)

    def _start(self, is_put: bool, in_flight: int, first: int) -> None:
        CONF.appendEntriesUseBatch = in_flight > 1
        self.load, self.open = Load(first), in_flight
        self.wanted = is_put, in_flight

    def _on_tick(self) -> None:
        if self.wanted:
            (is_put, in_flight), self.wanted = self.wanted, None
            self.load.begin = self.load.last = now()
            for _ in range(in_flight):
                self._issue(self.load, is_put)

    def stop(self) -> str:
        self.load.running = False
        while self.open and self.map._isLeader():
            time.sleep(0.001)
        self.load.failed += self.open
        return self.load.report()

    def puts(self, in_flight: int, first: int) -> None:
        self._start(True, in_flight, first)

    def gets(self, in_flight: int, first: int) -> None:
        self._start(False, in_flight, first)

    def leads(self) -> str:
        return f'leads={self.map._isLeader():d}'

    def fill(self, first: int, count: int) -> None:
        self.map.fill(first, count, sync=True, timeout=20)

    def put(self, number: int) -> None:
        self.map.put(key_of(number), value_of(number), sync=True, timeout=20)

    def acknowledged(self) -> str:
        return f'ops={len(self.load.latencies)}'

    def applied(self) -> str:
        return f'puts={self.map.puts}'

    def check(self) -> str:
        return harness.check(self.map.items, self.map.puts)

    def stale(self, milliseconds: int) -> str:
        return harness.time_reads(milliseconds, self.map.items.get)

    def snapshot(self) -> None:
        """The library takes snapshots often enough by itself."""

    def snapshots(self) -> str:
        return f'done={DUMPS.done}'


harness.serve(Node())
