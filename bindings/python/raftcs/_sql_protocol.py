"""The C library's SQL protocol (raftcs_sql.h), which decides what a connection sends.

A function that needs the service is a generator, so that blocking and asyncio connections share
it. It yields each message, and receives the reply or the exception.
"""
from __future__ import annotations

from ctypes import PyDLL, byref, c_void_p, sizeof, string_at
from typing import Callable, Generator, NamedTuple, Optional, TypeVar

from . import _ffi, _library, _sql_ffi as ffi, errors
from ._events import Reply
from ._sql_errors import of_client, of_library

# No function blocks, so keeping the GIL is faster, and serializes the calls on a handle.
api = ffi.Api(PyDLL("", handle=_library.api.library._handle))
HOLD_MS = 0  # how long a connection may hold the lock; 0: the library's default
CLEANUP_TIMEOUT_S = 1.0  # for releasing the lock after a failure


class Ask(NamedTuple):
    """A command or a query to send."""

    command: bool
    payload: bytes
    pause_s: float = 0.0  # before it is sent
    name: Optional[str] = None  # the idempotency key
    same: Optional[bytes] = None  # what must be equal when the key is used again
    timeout_s: Optional[float] = None  # replaces the connection's timeout


Found = TypeVar("Found")
Talk = Generator[Ask, Reply, Found]


def check(status: int, outcome: int = _ffi.OUTCOME_NOT_APPLIED) -> None:
    """Raises if a call of the library has failed, as in a forked process."""
    if status:
        raise of_client(errors.make(status, outcome=outcome), True)


class Protocol:
    """A raftcs_sql_protocol_t. `turn` describes the end of the last call."""

    def __init__(self) -> None:
        self._destroy = api.raftcs_sql_protocol_destroy
        self._handle = c_void_p()
        self.turn = ffi.SqlTurn(sizeof(ffi.SqlTurn))
        self._out = byref(self.turn)
        self._calls = 0
        options = ffi.SqlProtocolOptions(sizeof(ffi.SqlProtocolOptions), lock_hold_ms=HOLD_MS)
        check(api.raftcs_sql_protocol_create(byref(options), byref(self._handle)))

    def __del__(self) -> None:
        self._destroy(self._handle)

    def run(self, statements: bytes, mode: int, name: Optional[str] = None) -> Talk[bytes]:
        """Returns the packed results."""
        return self._talk(name, api.raftcs_sql_protocol_run_with, statements, len(statements), mode)

    def more(self, result: int) -> Talk[bytes]:
        """Returns the next part of a large result."""
        return self._talk(None, api.raftcs_sql_protocol_more, result)

    def saw(self, result: int, rows: int, flags: int) -> None:
        """Reports what the program has read. Only that can conflict."""
        check(api.raftcs_sql_protocol_saw(self._handle, result, rows, flags))

    def _talk(self, name: Optional[str], begin: Callable[..., int],
              *arguments: object) -> Talk[bytes]:
        turn = self.turn
        while turn.next:  # the last call was abandoned, or a signal handler interrupts it
            self._answer(_ffi.ERR_CANCELLED, _ffi.OUTCOME_UNKNOWN)
        self._calls = call = self._calls + 1
        check(begin(self._handle, *arguments, self._out))
        failure: Optional[errors.RaftcsError] = None
        interrupt: Optional[BaseException] = None
        while turn.next:
            is_command = turn.next == ffi.SQL_NEXT_COMMAND
            same = string_at(turn.same, turn.same_len) if name is not None and turn.same else None
            is_cleanup = interrupt or failure and failure.status != _ffi.ERR_TOO_LARGE
            try:
                reply = yield Ask(is_command, string_at(turn.data, turn.data_len),
                                  turn.wait_ms / 1000, name if same else None, same,
                                  CLEANUP_TIMEOUT_S if is_cleanup else None)
                answer = (_ffi.OK, _ffi.OUTCOME_APPLIED if is_command else _ffi.OUTCOME_NOT_APPLIED,
                          reply.app_code, reply.data)
            except errors.RaftcsError as error:
                failure = failure if is_cleanup else error
                answer = (error.status, error.outcome, 0, b"")
            except GeneratorExit:
                raise
            except BaseException as error:  # Ctrl-C, or a cancelled task
                interrupt = error
                answer = (_ffi.ERR_CANCELLED, _ffi.OUTCOME_UNKNOWN, 0, b"")
            if call != self._calls:
                raise interrupt or of_client(errors.make(
                    _ffi.ERR_CANCELLED, "another call on this connection interrupted the statement",
                    _ffi.OUTCOME_UNKNOWN), is_command)
            self._answer(*answer)
        if interrupt is not None:
            raise interrupt
        if turn.code:
            raise of_library(turn.code, turn.outcome, _library.text(turn.text), failure)
        return string_at(turn.data, turn.data_len)

    def _answer(self, status: int, outcome: int, app_code: int = 0, data: bytes = b"") -> None:
        check(api.raftcs_sql_protocol_answer(self._handle, status, outcome, app_code, data,
                                             len(data), None, self._out), _ffi.OUTCOME_UNKNOWN)
