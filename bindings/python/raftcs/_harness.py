"""raftcs.Harness: runs a table service in a unit test (docs/extend/testing-services.md)."""
from __future__ import annotations

import datetime
import functools
import operator
import time
import warnings
import weakref
from ctypes import (CFUNCTYPE, byref, c_char_p, c_int32, c_int64, c_size_t, c_uint32, c_uint64,
                    c_void_p, string_at)
from typing import Any, List, Mapping, NamedTuple, Optional, Union

from . import _ffi, errors
from ._callback import raise_escaped
from ._declared import Declared
from ._events import Reply
from ._library import api, c_text
from ._table_service import TableType, wall_ms
from ._typed_client import BlockingServices
from ._typed_definition import definition_of
from .config import raise_error
from .msgpack import unpack

# The functions of raftcs_harness.h: the result, then the arguments.
_PROTOTYPES = {
    "open": CFUNCTYPE(c_int32, c_void_p, c_void_p, c_void_p),
    "close": CFUNCTYPE(None, c_void_p),
    "set_time": CFUNCTYPE(c_int32, c_void_p, c_int64, c_void_p),
    "set_call_options": CFUNCTYPE(c_int32, c_void_p, c_char_p, c_uint32),
    "deploy": CFUNCTYPE(c_int32, c_void_p, c_void_p, c_void_p),
    "use_session": CFUNCTYPE(c_int32, c_void_p, c_uint64, c_char_p, c_void_p),
    "use_user": CFUNCTYPE(c_int32, c_void_p, c_char_p, c_void_p),
    "use_capabilities": CFUNCTYPE(c_int32, c_void_p, c_char_p, c_void_p),
    "end_session": CFUNCTYPE(c_int32, c_void_p, c_uint64, c_void_p),
    "call": CFUNCTYPE(c_int32, c_void_p, c_uint32, c_char_p, c_size_t, *[c_void_p] * 4),
    "watch_next": CFUNCTYPE(c_int32, c_void_p, c_void_p, c_char_p, c_size_t, *[c_void_p] * 4),
    "advance": CFUNCTYPE(c_int32, c_void_p, c_int64, c_void_p),
    "next_push": CFUNCTYPE(c_int32, *[c_void_p] * 4),
    "next_message": CFUNCTYPE(c_int32, *[c_void_p] * 4),
}


@functools.lru_cache(maxsize=None)
def _function(name: str) -> Any:
    return _PROTOTYPES[name](("raftcs_harness_" + name, api.library))


def _address_of(service: type) -> int:
    definition = definition_of(service)
    if not definition.tables:
        raise TypeError(f"{service.__name__} declares no raftcs.Table; test it in a TestCluster")
    table_type = TableType.of(definition)
    table_type.compares_constants = True
    return table_type.address


def _in_range(name: str, number: int, end: int) -> int:
    if not 0 <= operator.index(number) < end:  # ctypes would cut it silently
        raise ValueError(f"{name} is negative or too large")
    return number


def _as_setting(capabilities: Mapping[str, str]) -> bytes:
    if any("=" in name or "," in name + value for name, value in capabilities.items()):
        raise ValueError("a capability cannot contain a comma, nor its name an equals sign")
    return c_text("capabilities", ",".join(map("=".join, capabilities.items())).encode())


class MethodTraceback(Exception):
    """The __cause__ of a PluginFailed: what a node would log about the failure."""


class Push(NamedTuple):
    """What ctx.push() has sent. The values have basic types, as a client receives them."""

    session: int
    name: str
    values: List[Any]


class _HarnessSource:
    """A WatchSource that never waits, because nothing could change meanwhile."""

    def __init__(self, harness: Harness, call: bytes, options: _ffi.CallOptions) -> None:
        self._options = options.declaration, options.flags
        self._harness, self._call, self._state = harness, call, c_uint64()
        self._reply: Optional[Reply] = None

    def peek(self, _end: float) -> Reply:
        if self._reply is None:
            self._harness._set_call_options(*self._options)
            self._reply = self._harness._call(byref(self._state), self._call, "watch_next")
        return self._reply

    def consume(self) -> None:
        self._reply = None

    close = consume


class Harness(BlockingServices):
    """Runs a table service on the calling thread, without a cluster, files or deadlines.

        harness = raftcs.Harness(Bank)
        harness.service(Bank).open("ann", 500)

    Its clock starts at time.time(), and moves only in advance(). A method or a hook that fails
    raises errors.PluginFailed, whose cause has its traceback. A warning that a node would log is a
    RuntimeWarning."""

    def __init__(self, service: type) -> None:
        self._handle, error = c_void_p(), c_void_p()
        address = _address_of(service)
        raise_error(_function("open")(address, byref(self._handle), byref(error)), error)
        self._finalizer = weakref.finalize(self, _function("close"), self._handle)
        self._finalizer.atexit = False
        try:
            self._run("set_time", int(wall_ms(time.time())))
        except errors.InvalidArgument as refusal:  # only a test of ctx.at() needs that time
            warnings.warn(f"{refusal.args[0]}, so it starts at the real time", RuntimeWarning)
        self._show_messages()

    def deploy(self, service: type) -> None:
        """Replaces the code, and keeps the tables and timers. If it does not fit them, this raises
        errors.VersionMismatch, and the old code stays."""
        self._run("deploy", _address_of(service))

    def use_session(self, session: int, caller: str = "", *,
                    capabilities: Optional[Mapping[str, str]] = None) -> None:
        """Sets ctx.session and ctx.caller of the calls that follow. At first they are 1 and "".
        on_session_start gets the `capabilities`, so give them before the first command."""
        self._run("use_session", _in_range("session", session, 1 << 64),
                  c_text("caller", caller.encode()))
        if capabilities is not None:
            self._run("use_capabilities", _as_setting(capabilities))

    def use_user(self, user: str) -> None:
        """Sets ctx.user, as a gateway does, until the next use_session()."""
        self._run("use_user", c_text("user", user.encode()))

    def end_session(self, session: int) -> None:
        """Runs on_session_end, if that session has sent a command."""
        self._run("end_session", _in_range("session", session, 1 << 64))

    def advance(self, delay: Union[int, datetime.timedelta]) -> None:
        """Moves the clock by milliseconds or a timedelta, and runs the timers that become due.
        What a method reads from time.time() or datetime.now() does not advance.
        A periodic task is due as soon as it is deployed, so advance(0) runs it."""
        if isinstance(delay, datetime.timedelta):
            delay = -(-delay // datetime.timedelta(milliseconds=1))
        self._run("advance", _in_range("the delay", delay, 1 << 63))

    def pushes(self) -> List[Push]:
        """Takes the pushes that have been committed since the last call, oldest first."""
        found, session, data, size = [], c_uint64(), c_void_p(), c_size_t()
        while (status := _function("next_push")(
                self._open_handle(), byref(session), byref(data), byref(size))) == _ffi.OK:
            name, *values = unpack(string_at(data, size.value))
            found.append(Push(session.value, name, values))
        if status != _ffi.ERR_NOT_FOUND:
            errors.check(status)
        return found

    def submit(self, _service: Optional[str], call: bytes, /, *,
               _declared: Optional[Declared] = None) -> Reply:
        """As Client.submit, without options. There is one service, so its name is ignored."""
        self._set_call_options(_declared.text if _declared else None)
        return self._call(False, call)

    def query(self, _service: Optional[str], call: bytes, /, *, min_index: int = 0,
              _declared: Optional[Declared] = None) -> Reply:
        """As Client.query, without its other options. There is no log, so every index is 0."""
        self._set_call_options(_declared.text if _declared else None)
        return self._call(True, call)

    def close(self) -> None:
        """Frees the tables now, and not when the harness is garbage collected."""
        self._finalizer()

    def _open_watch_source(self, _service: str, call: bytes, options: Any) -> _HarnessSource:
        return _HarnessSource(self, call, options)

    def _set_call_options(self, declaration: Optional[bytes], flags: int = 0) -> None:
        if declaration or flags:
            errors.check(_function("set_call_options")(self._open_handle(), declaration, flags))

    def _open_handle(self) -> c_void_p:
        if not self._finalizer.alive:
            raise errors.make(_ffi.ERR_CLOSED, "the harness is closed", _ffi.OUTCOME_NOT_APPLIED)
        return self._handle

    def _run(self, name: str, *arguments: Any) -> None:
        error = c_void_p()
        try:
            raise_error(_function(name)(self._open_handle(), *arguments, byref(error)), error)
        except (errors.PluginFailed, errors.AlreadyExists) as failure:
            raise_escaped()
            failure.outcome = _ffi.OUTCOME_NOT_APPLIED  # as a node reports it
            raise failure from self._show_messages()
        if name not in ("call", "watch_next"):  # which must copy their reply first
            self._show_messages()

    def _show_messages(self) -> Optional[MethodTraceback]:
        """Issues the warnings, and returns the details of the failures."""
        failures, is_failure, data, size = [], c_uint32(), c_void_p(), c_size_t()
        while _function("next_message")(
                self._handle, byref(is_failure), byref(data), byref(size)) == _ffi.OK:
            text = string_at(data, size.value).decode()
            if is_failure:
                failures.append(text)
            else:
                warnings.warn(text, RuntimeWarning)
        return MethodTraceback("\n".join(failures)) if failures else None

    def _call(self, mode: Any, call: bytes, function: str = "call") -> Reply:
        """`mode` is whether the call is a query, or the state of a watch."""
        code, data, size = c_int32(), c_void_p(), c_size_t()
        self._run(function, mode, call, len(call), byref(code), byref(data), byref(size))
        reply = Reply(string_at(data, size.value), code.value, 0, 0)
        self._show_messages()
        return reply

    def __enter__(self) -> Harness:
        return self

    def __exit__(self, *_: Any) -> None:
        self.close()
