"""What Client and AsyncClient share: the calls that never wait.

What must hold
 1 A pending operation is in the table before its call, as its event may come out of the queue
   before the call returns; an operation that was not accepted leaves the table again.
 2 What would be cut silently on its way to C is refused: text at a NUL, numbers at 64 bits.
 3 A loss is over with the reopen() that follows, whether its events were taken by then or not.
 4 A call that begins something runs _adopt() before it uses any state that _attach() sets.
"""
from __future__ import annotations

import functools
import itertools
import json
import logging
import math
import time
import weakref
from ctypes import (byref, c_char_p, c_size_t, c_uint64, c_void_p, cast, create_string_buffer,
                    sizeof)
from typing import (Any, Callable, Dict, Mapping, NamedTuple, NoReturn, Optional, Sequence, Set,
                    Tuple, TypeVar, Union)

from . import _ffi, errors
from ._declared import CONSISTENCIES, Declared
from ._direct import word
from ._events import Event, Life, Queue, Reply, ServerRequest, milliseconds, sweep
from ._inheritance import Inheritance
from ._library import api, c_text
from .config import Config, Settings, raise_error

# Settings, or only the addresses of servers; None: those of the variable RAFTCS_ENDPOINTS.
Source = Union[Config, Settings, str, Sequence[str], None]
Bytes = Union[bytes, bytearray, memoryview]
AnyClient = TypeVar("AnyClient", bound="BaseClient")
OPERATION_KINDS = frozenset(
    (_ffi.EVENT_REPLY, _ffi.EVENT_QUERY_REPLY, _ffi.EVENT_ADMIN_REPLY))
STATE_KINDS = frozenset(
    (_ffi.EVENT_CLIENT_STATE, _ffi.EVENT_SESSION_LOST, _ffi.EVENT_TOPOLOGY,
     _ffi.EVENT_REQUESTS_GONE))
TELL_AFTER_S = 1.0
TELL_AGAIN_S = 60.0
log = logging.getLogger("raftcs")
# Why there is no session yet. Every other status ends the attempt, those of OF_ONE_SERVER only when
# every server says so.
NOT_YET = frozenset(
    (_ffi.ERR_TIMED_OUT, _ffi.ERR_NO_LEADER, _ffi.ERR_UNREACHABLE, _ffi.ERR_BUSY,
     _ffi.ERR_RESOURCE_LIMIT))
OF_ONE_SERVER = frozenset((_ffi.ERR_WRONG_CLUSTER, _ffi.ERR_VERSION_MISMATCH))


class Refused(errors.ApplyRejected):
    """A service has applied the command and refused it, the same on every replica. `code` is its
    answer."""

    sentences: Mapping[int, str] = {}

    def __init__(self, code: int) -> None:
        super().__init__(self.sentences.get(code, f"code {code}"), app_code=code)
        self.code = code

    def __str__(self) -> str:
        return str(self.args[0])


class ClientInfo(NamedTuple):
    """Counters and state at one moment; see raftcs_client_info in raftcs.h."""

    state: int
    session_id: bytes
    leader: int
    outstanding: int
    submitted: int
    completed: int
    resent: int
    reconnects: int
    server_requests: int
    rtt_us: int
    rtt_smoothed_us: int
    latency_us: int
    session_timeout_ms: int
    attempts: int
    late_replies: int
    busy: int
    sessions_lost: int
    malformed_frames: int
    trouble: int


def reply_of(event: Event) -> Reply:
    """The reply of an event, or its exception."""
    _, status, _, app_code, _, _, op_id, index, data, _ = event
    if status != _ffi.OK:
        raise event.error() or AssertionError(event)
    return tuple.__new__(Reply, (data, app_code, index, op_id))  # Reply() takes twice as long


def document_of(event: Event) -> Any:
    """The JSON document of an admin event, or its exception."""
    return json.loads(reply_of(event).data or b"null")


def own_writes_consistency() -> int:
    if not _HAS_OWN_WRITES:
        raise errors.make(_ffi.ERR_VERSION_MISMATCH,
                          "own_writes needs libraftcs 0.11 or later; upgrade it",
                          _ffi.OUTCOME_NOT_APPLIED)
    return _ffi.OWN_WRITES


def call_options(timeout: Optional[float], stale: bool = False, name: Optional[str] = None,
                 same: Optional[bytes] = None, max_age: Optional[float] = None,
                 min_index: int = 0, declared: Optional[Declared] = None,
                 own_writes: bool = False) -> _ffi.CallOptions:
    """Not to be changed: those without a timeout are shared."""
    consistency = own_writes_consistency() if own_writes else 1 if stale else 0
    if timeout is None and name is None and max_age is None and min_index == 0:
        return (declared.options if declared else DEFAULT_OPTIONS)[consistency]
    options = _options(timeout, consistency)
    if declared:
        options.declaration, options.flags = declared.text, declared.flags
    if not 0 <= min_index < 1 << 64:  # ctypes would cut it silently
        raise OverflowError("min_index needs more than 64 bits")
    options.min_index = min_index
    if max_age is not None:
        if not max_age > 0:
            raise ValueError("max_age must be positive; omit it for a linearizable read")
        options.max_age_ms = max(1, milliseconds(max_age))
    if name is not None:
        options.name = c_text("name", name.encode())
    if same is not None:
        options.same, options.same_len = cast(c_char_p(same), c_void_p), len(same)
    return options


def _options(timeout: Optional[float], consistency: int) -> _ffi.CallOptions:
    options = _ffi.CallOptions()
    options.struct_size = sizeof(options)
    options.timeout_ms = milliseconds(timeout)
    options.consistency = consistency
    return options


DEFAULT_OPTIONS = tuple(_options(None, each) for each in CONSISTENCIES)
_HAS_OWN_WRITES = api.raftcs_version() >> 16 >= 11


def refusal(status: int, key: Optional[bytes]) -> errors.RaftcsError:
    """The error of a call that the library did not accept. It gives a status, but no reason."""
    sentence = ""
    if status == _ffi.ERR_INVALID_ARGUMENT and key is not None and not 1 <= len(key) <= 128:
        sentence = ("an idempotency key has 1 to 128 bytes; "
                    "replace a longer one with its hash in hex")
    return errors.make(status, sentence, _ffi.OUTCOME_NOT_APPLIED)


def name_of_part(name: Optional[str], number: int) -> Optional[str]:
    """Of a command that is one of several of a call with a name; `number` is from 1."""
    return name if name is None or number == 1 else f"{name}/{number}"


def bytes_of(value: Union[Bytes, str]) -> bytes:
    """A key, value or payload of a service; text as UTF-8."""
    if type(value) is bytes:
        return value
    if isinstance(value, str):
        return value.encode()
    if not isinstance(value, (bytes, bytearray, memoryview)):
        raise TypeError(f"bytes or text are expected, not {type(value).__name__}")
    return bytes(value)


def payload_of(payload: Bytes) -> bytes:
    # Not bytes() alone, which makes zeros of a number.
    return payload if isinstance(payload, bytes) else bytes(memoryview(payload))


@functools.lru_cache(maxsize=64)
def name_of(service: str) -> bytes:
    return c_text("service", service.encode())


def admin_words(endpoint: Optional[str], verb: str) -> Tuple[Optional[bytes], bytes]:
    where = None if endpoint is None else c_text("endpoint", endpoint.encode())
    return where, c_text("verb", verb.encode())


def json_text(arguments: Optional[Mapping[str, Any]]) -> Optional[bytes]:
    return None if arguments is None else json.dumps(arguments).encode()


def settings_of(source: Source) -> Settings:
    """Of what is no Config."""
    if source is None:
        return {}
    if isinstance(source, (str, list, tuple)):
        return {"client.endpoints": source}
    if not isinstance(source, Mapping):
        raise TypeError("settings must be a mapping of names to values, or server addresses, "
                        f"not {type(source).__name__}")
    return source


class BaseClient:
    """A session with a cluster, without a way to wait."""

    _lost: Optional[errors.RaftcsError] = None  # as events told it, until a new session is begun
    _pending: Dict[int, Any]
    _sessions_lost = 0
    _trouble = ""  # why there is no session yet
    _searching_since = math.inf

    def __init__(self, config: Source, session: Optional[bytes], open: bool) -> None:
        # A name, so that it lives until the call returns.
        settings = config if isinstance(config, Config) else Config(settings_of(config))
        self._inheritance = Inheritance(settings, open or session is not None)
        self._create(settings, session, open)

    def _create(self, settings: Config, session: Optional[bytes], open: bool) -> None:
        sweep()
        self._queue = Queue()
        handle, error = c_void_p(), c_void_p()
        status = api.raftcs_client_create(settings._handle, self._queue.handle, 0, byref(handle),
                                          byref(error))
        if status != _ffi.OK:
            self._queue.destroy()
        raise_error(status, error)
        self._life = Life(handle, self._queue, _close_keeping_session, api.raftcs_client_destroy)
        self._finalizer = weakref.finalize(self, self._life.abandon)
        self._finalizer.atexit = False
        self._tags = itertools.count(1)
        self._waiting_watches: Set[int] = set()  # their tags
        # By iterator: its thread or task, the session and the id.
        self._held_pushes: Dict[object, tuple[int, Optional[int], int]] = {}
        self._lost, self._sessions_lost = None, 0
        self._trouble, self._searching_since = "", math.inf
        self._open(session, open)
        self._attach()

    def _attach(self) -> None:
        """Sets up the state that belongs to one handle and its queue."""
        raise NotImplementedError

    def _adopt(self) -> None:
        """In a forked child, replaces the parent's handle if nothing relies on its session.
        Otherwise the handle stays, and the library answers FORKED."""
        inheritance = self._inheritance
        if inheritance.is_due:
            with inheritance.lock:
                if self._finalizer.alive and inheritance.may_replace(self._life.handle):
                    self._replace_handle()

    def _replace_handle(self) -> None:
        self._create(Config(self._inheritance.settings), None, self._inheritance.opens)
        self._inheritance.is_due = False

    def _open(self, session: Optional[bytes], open: bool) -> None:
        if session is not None:
            errors.check(api.raftcs_client_resume(self._life.handle, session, len(session)))
        elif open:
            errors.check(api.raftcs_client_open(self._life.handle))

    def _handle(self) -> c_void_p:
        if self._inheritance.is_due:
            self._adopt()
        if not self._life.handle:
            raise errors.make(_ffi.ERR_CLOSED, "the client is closed", _ffi.OUTCOME_NOT_APPLIED)
        return self._life.handle

    def _start_bytes(self, call: Callable[..., int], pending: Dict[int, Any], entry: Any,
                     service: str, payload: Bytes, options: _ffi.CallOptions) -> int:
        """Makes one call that ends with an event for `entry`; the operation's number. `call` is a
        function of _direct."""
        raw, name = payload if type(payload) is bytes else payload_of(payload), name_of(service)
        tag, op_id = next(self._tags), c_uint64()
        handle = self._handle()
        pending[tag] = entry
        try:
            status = call(handle, name, word(tag), raw, word(len(raw)), byref(options),
                          byref(op_id))
        except BaseException:  # Ctrl-C while this thread did the I/O
            if op_id.value:
                self._cancel(op_id.value)
            raise
        return self._refused(pending, tag, status, options.name) if status else op_id.value

    def _start_admin(self, pending: Dict[int, Any], entry: Any, verb: str,
                     arguments: Optional[Mapping[str, Any]], endpoint: Optional[str],
                     timeout: Optional[float]) -> int:
        (where, what), text = admin_words(endpoint, verb), json_text(arguments)
        tag, op_id = next(self._tags), c_uint64()
        handle = self._handle()
        pending[tag] = entry
        status = api.raftcs_client_admin(handle, where, tag, what, text,
                                         byref(call_options(timeout)), byref(op_id))
        return op_id.value if status == _ffi.OK else self._refused(pending, tag, status)

    def _refused(self, pending: Dict[int, Any], tag: int, status: int,
                 key: Optional[bytes] = None) -> NoReturn:
        pending.pop(tag, None)
        raise refusal(status, key)

    def _expects_room(self) -> bool:
        """Whether a pending operation is sure to end. A watch may wait for ever."""
        return len(self._pending) > len(self._waiting_watches)

    def _cancel(self, op_id: int) -> None:
        if self._life.handle:
            api.raftcs_client_cancel(self._life.handle, op_id)

    def ack(self, request_id: int) -> None:
        """Acknowledges server requests up to this id; for client.push.ack = manual."""
        if not 0 <= request_id < 1 << 64:  # ctypes would cut it silently
            raise OverflowError("request_id needs more than 64 bits")
        errors.check(api.raftcs_client_ack(self._handle(), request_id))

    def _given(self, request: ServerRequest, session: int, reader: object, runner: int) -> None:
        """The iterator `reader` holds this push now, for the thread or task `runner`. The ids
        restart in each session."""
        if session == self._sessions_lost and self._life.handle:
            self._held_pushes[reader] = (runner, session, request.id)
            api.raftcs_client_hold_push(self._life.handle, request.id, 1)
            api.raftcs_client_set_current_push(self._life.handle, request.id)

    def _release_push(self, reader: object) -> None:
        _, session, push_id = self._held_pushes.pop(reader, (0, None, 0))
        if session == self._sessions_lost and self._life.handle:
            api.raftcs_client_hold_push(self._life.handle, push_id, 0)

    def _asks_for_push(self, reader: object, runner: int) -> None:
        """The iterator has finished its previous push, and so has the thread or task."""
        for holder, (holders_runner, _, _) in self._held_pushes.copy().items():
            if holder is reader or holders_runner == runner:
                self._release_push(holder)
        if self._life.handle:
            api.raftcs_client_set_current_push(self._life.handle, 0)

    def _ack_internal(self, request: ServerRequest) -> None:
        """For a push that the program never sees, whatever client.push.ack says."""
        if self._life.handle:
            api.raftcs_client_ack(self._life.handle, request.id)

    def _see_state(self, event: Event) -> None:
        """Whoever waits long learns whom for, on the logger `raftcs`: by default, on stderr."""
        if event.kind != _ffi.EVENT_CLIENT_STATE:
            return
        now, self._trouble = time.monotonic(), event.text
        if event.app_code in (_ffi.CLIENT_CONNECTED, _ffi.CLIENT_DISCONNECTED):
            self._searching_since = math.inf
        elif self._searching_since == math.inf:
            self._searching_since = now
        elif event.text and now - self._searching_since >= TELL_AFTER_S:
            self._searching_since = now + TELL_AGAIN_S
            log.warning("%s; still trying", event.text)

    def info(self) -> ClientInfo:
        """State and counters at this moment."""
        row = _ffi.ClientInfo()
        row.struct_size = sizeof(row)
        errors.check(api.raftcs_client_info(self._handle(), byref(row)))
        return ClientInfo(row.state, bytes(row.session_id), row.leader, row.outstanding,
                          row.submitted, row.completed, row.resent, row.reconnects,
                          row.server_requests, row.rtt_us, row.rtt_smoothed_us,
                          row.latency_us, row.session_timeout_ms, row.attempts, row.late_replies,
                          row.busy, row.sessions_lost, row.malformed_frames, row.trouble)

    def reopen(self) -> None:
        """Opens a new session after the old one was lost; harmless otherwise."""
        errors.check(api.raftcs_client_open(self._handle()))
        self._inheritance.opens = True
        self._replaced()

    def _replaced(self) -> None:
        """A new session is on its way: the loss of the old one, if any, is over, and told once."""
        raise NotImplementedError

    def _progress(self, wait_ms: int) -> int:
        """OK when connected, or one of NOT_YET and the like; raises what ended the attempt."""
        status = api.raftcs_client_wait_connected(self._handle(), wait_ms)
        if status == _ffi.OK or status in NOT_YET:
            return status
        if status not in OF_ONE_SERVER or self.info().state == _ffi.CLIENT_DISCONNECTED:
            lost = self._lost
            errors.check(status, lost.args[0] if lost is not None and lost.status == status else "")
        return status

    def export_session(self) -> bytes:
        """The session as a token for Client(config, session=token). Secret. A process that resumes
        with it and submits the same commands in the same order collects the original replies."""
        handle = self._handle()
        needed = c_size_t()
        errors.check(api.raftcs_client_export_session(handle, None, 0, byref(needed)))
        while True:
            room = needed.value + 256
            out = create_string_buffer(room)
            status = api.raftcs_client_export_session(handle, out, room, byref(needed))
            if status == _ffi.OK:
                return out.raw[:needed.value]
            if status != _ffi.ERR_TOO_LARGE:
                errors.check(status)
            needed.value = 2 * room

    def _leave(self) -> None:
        """Starts to end the session and waits for nothing: the rest is as after a finaliser."""
        if self._life.handle:
            api.raftcs_client_close(self._life.handle, 0)
        self._finalizer()

    def _finished(self) -> None:
        self._finalizer.detach()
        self._life.end()
        sweep()


def for_this_process(client: AnyClient) -> AnyClient:
    """For the client of a lock, a stream or a transaction, which a child must not continue."""
    client._inheritance.is_allowed = False
    return client


def _close_keeping_session(handle: c_void_p) -> int:
    return api.raftcs_client_close(handle, 1)
