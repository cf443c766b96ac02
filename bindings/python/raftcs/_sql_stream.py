"""Where a follower of tables is among their changes, and what it asks next. Without a client: for
both kinds.

What must hold: each change is told once and in order. Where some cannot be told the reader hears of
it, and all that follow come after that.
"""
from __future__ import annotations

import math
import time
from collections import deque
from enum import Enum
from sqlite3 import NotSupportedError
from typing import Deque, Dict, NamedTuple, Optional, Sequence

from . import msgpack, _sql_wire as wire
from ._events import Reply
from ._sql_rows import Value, array_at, row_at
from ._sql_wire import Ask

ASK_AFTER_S = 60.0  # without news, so that the service knows that somebody follows
PAUSE_S = 0.05  # between two commands: while much changes, many changes go with one


class Change(NamedTuple):
    """What has become of a row. `kind` is "insert", "update" or "delete"; of a deleted row there is
    its key. Or it is "lost": there are changes that are not told. Read the tables again then."""

    kind: str
    table: str
    row: Dict[str, Value]  # by the names of the columns
    version: int
    last: int  # the version of the last change of the same transaction


class Next(Enum):
    """What a follower does next."""

    FOLLOW = 1  # asks to be told of the next change
    WAIT = 2  # for that
    READ = 3


class Stream:
    """What a follower asks, and what it makes of the answers."""

    def __init__(self, tables: Sequence[str], since: Optional[int], service: str) -> None:
        self.ready: Deque[Change] = deque()
        self.has_begun = False  # no change will be missed
        self._tables = list(tables) or None
        self._service = service
        self._version = since  # that it has read up to
        self._taken = since  # that the reader has
        self._is_lost = False
        self._next = Next.FOLLOW
        self._asked_at = -math.inf  # to be told

    @property
    def version(self) -> Optional[int]:
        """To go on from later."""
        return self._taken if self.ready else self._version

    def ask(self) -> Optional[Ask]:
        """The next message. None: wait for the word of the service, for `wait_s` seconds."""
        if self._next is Next.READ:
            return Ask(False, msgpack.pack(["changes", self._tables, self._version]))
        if self._next is Next.WAIT and self.wait_s > 0:
            return None
        since = [] if self._version is None else [self._version]
        return Ask(True, msgpack.pack(["follow", self._tables, *since]),
                   max(self._asked_at + PAUSE_S - time.monotonic(), 0.0))

    @property
    def wait_s(self) -> float:
        """Then the service is asked again."""
        return self._asked_at + ASK_AFTER_S - time.monotonic()

    def answer(self, ask: Ask, reply: Reply) -> None:
        """What came of it."""
        if reply.app_code == wire.LOST:
            self._version, self._is_lost, self._next = None, True, Next.FOLLOW
        elif reply.app_code == wire.MALFORMED:
            raise NotSupportedError("tables can be followed since version 2 of the service: see "
                                    f"raftcs service upgrade {self._service}")
        elif ask.command:
            self._begin(*wire.value(reply))
        else:
            self._read(reply.data)

    def _begin(self, version: int, has_more: bool) -> None:
        self._version = version
        self._next = Next.READ if has_more else Next.WAIT
        self._asked_at = time.monotonic()
        self.has_begun = True
        if self._is_lost:  # what is read from here on has it all
            self.ready.append(Change("lost", "", {}, version, version))
            self._is_lost = False

    def _read(self, raw: bytes) -> None:
        if not self.ready:
            self._taken = self._version
        self._version, at = msgpack.unpack_at(raw, 1)
        has_more, at = msgpack.unpack_at(raw, at)
        self._next = Next.READ if has_more else Next.FOLLOW
        groups, at = array_at(raw, at)
        for _ in range(groups):
            table, at = msgpack.unpack_at(raw, at + 1)
            columns, at = msgpack.unpack_at(raw, at)
            keys, at = msgpack.unpack_at(raw, at)
            count, at = array_at(raw, at)
            for _ in range(count):
                version, at = msgpack.unpack_at(raw, at + 1)
                last, at = msgpack.unpack_at(raw, at)
                kind, at = msgpack.unpack_at(raw, at)
                row, at = row_at(raw, at)
                names = keys if kind == "delete" else columns
                self.ready.append(Change(kind, table or "", dict(zip(names, row)), version, last))

    def hear(self) -> None:
        """The service says that there is something to read. That may be an old word."""
        if self._next is Next.WAIT:
            self._next = Next.READ

    def pause(self) -> None:
        """The command was refused for now, as while the disks are full: it goes again later."""
        self._asked_at, self._next = time.monotonic(), Next.FOLLOW

    def lose(self) -> None:
        """The session was lost, and with it who is to be told."""
        if self._next is Next.WAIT:
            self._next = Next.FOLLOW

    def take(self) -> Change:
        """The next one that is ready."""
        change = self.ready.popleft()
        self._taken = change.version
        return change
