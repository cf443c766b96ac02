"""The C library's change feed (raftcs_sql_follower_t), for blocking and asyncio subscribers."""
from __future__ import annotations

from collections import deque
from ctypes import byref, c_void_p, sizeof, string_at
from sqlite3 import NotSupportedError
from typing import Deque, Dict, NamedTuple, Optional, Sequence

from . import _ffi, _sql_ffi as ffi, errors, msgpack
from ._events import Reply
from ._library import text
from ._sql_errors import of_library
from ._sql_protocol import Ask, api, check
from ._sql_rows import Value, array_at, row_at

_KINDS = ("", "insert", "update", "delete", "lost")  # by raftcs_sql_change_kind


class Change(NamedTuple):
    """What has become of a row. `kind` is "insert", "update" or "delete"; of a deleted row there is
    its key. Or it is "lost": there are changes that are not told. Read the tables again then."""

    kind: str
    table: str
    row: Dict[str, Value]  # by the names of the columns
    version: int
    last: int  # the version of the last change of the same transaction


class Stream:
    """The changes that have arrived, and the next message to send."""

    def __init__(self, tables: Sequence[str], since: Optional[int], service: str) -> None:
        self._destroy = api.raftcs_sql_follower_destroy
        self._handle = c_void_p()
        self.ready: Deque[Change] = deque()
        self._taken = since  # the version that the program has
        self._step = ffi.SqlFollowerStep(sizeof(ffi.SqlFollowerStep))
        self._ask: Optional[Ask] = None  # kept until it is answered
        names = msgpack.pack(tables)
        check(api.raftcs_sql_follower_create(service.encode(), names, len(names),
                                             -1 if since is None else since, byref(self._handle)))
        self._advance()

    def __del__(self) -> None:
        self._destroy(self._handle)

    @property
    def version(self) -> Optional[int]:
        """Where to resume later."""
        if self.ready:
            return self._taken
        return None if self._step.version < 0 else int(self._step.version)

    @property
    def has_begun(self) -> bool:
        """True once no change can be missed."""
        return bool(self._step.has_begun)

    @property
    def wait_s(self) -> float:
        """How long to wait for a notification."""
        return int(self._step.wait_ms) / 1000

    def ask(self) -> Optional[Ask]:
        """The next message. None: changes are ready, or else wait for a notification."""
        if self._ask is None:
            self._advance()
        return self._ask

    def answer(self, reply: Reply) -> None:
        """The reply to the message."""
        check(api.raftcs_sql_follower_answer(self._handle, _ffi.OK, _ffi.OUTCOME_NONE,
                                             reply.app_code, reply.data, len(reply.data), None))
        self._advance()

    def fail(self, error: errors.RaftcsError) -> None:
        """Raises unless the error is temporary, such as full disks or a missing leader."""
        if error.status == _ffi.ERR_SESSION_EXPIRED:
            check(api.raftcs_sql_follower_lost(self._handle))
        elif self._ask is None:
            raise of_library(error.status, _ffi.OUTCOME_NOT_APPLIED, "", error)
        check(api.raftcs_sql_follower_answer(self._handle, error.status, error.outcome, 0, None, 0,
                                             None))
        self._advance(error)

    def hear(self) -> None:
        """A notification has arrived."""
        check(api.raftcs_sql_follower_heard(self._handle))

    def take(self) -> Change:
        """The next change that is ready."""
        change = self.ready.popleft()
        self._taken = change.version
        return change

    def _advance(self, failure: Optional[errors.RaftcsError] = None) -> None:
        step, self._ask, self._taken = self._step, None, self.version
        check(api.raftcs_sql_follower_next(self._handle, byref(step)))
        data = string_at(step.data, step.data_len)
        if step.next == ffi.SQL_FOLLOWER_CHANGES:
            self._read(data)
        elif step.next == ffi.SQL_FOLLOWER_FAILED:
            if step.code == _ffi.ERR_UNSUPPORTED and failure is None:
                raise NotSupportedError(text(step.text))
            raise of_library(step.code, step.outcome, text(step.text), failure)
        elif step.next != ffi.SQL_FOLLOWER_NEWS:
            self._ask = Ask(step.next == ffi.SQL_FOLLOWER_COMMAND, data, self.wait_s)

    def _read(self, raw: bytes) -> None:
        count, at = array_at(raw, 0)
        for _ in range(count):
            kind = _KINDS[raw[at + 1]]
            table, at = msgpack.unpack_at(raw, at + 2)
            version, at = msgpack.unpack_at(raw, at)
            last, at = msgpack.unpack_at(raw, at)
            names, at = row_at(raw, at)
            row, at = row_at(raw, at)
            self.ready.append(Change(kind, table, dict(zip(map(str, names), row)), version, last))
