"""The blocking client.

Calls wait by taking events from the client's own queue (see _events.Mailbox), so any number of
threads may share one client and Ctrl-C ends a wait; the operation is then cancelled.

What must hold: waiting needs no timeout of its own. The library ends every accepted operation with
one event, at the latest when its deadline passes.
"""
from __future__ import annotations

import math
import threading
import time
from collections import deque
from ctypes import byref, c_void_p
from types import TracebackType
from typing import (Any, Callable, Deque, Dict, Iterator, List, Mapping, Optional, Tuple, Type,
                    TypeVar, Union)

from . import _direct, _ffi, errors
from ._base import (DEFAULT_OPTIONS, OPERATION_KINDS, STATE_KINDS, BaseClient, Bytes, Source,
                    admin_words, call_options, document_of, json_text, name_of,
                    own_writes_consistency, payload_of, refusal, reply_of)
from ._declared import Declared
from ._embedded import on_caller, query_on_caller
from ._events import (Event, Mailbox, Reply, ServerRequest, StateEvent, copy_event, deadline,
                      slice_ms)
from ._library import api
from ._typed_client import BlockingServices
from ._watch_source import BlockingSource

STATES_KEPT = 256
_ON_CALLER = [on_caller(options) for options in DEFAULT_OPTIONS]
Found = TypeVar("Found")


class _Answer:
    """Receives the event of a blocking query. It costs less than a Pending, with its finalizer."""

    event: Any = None

    def done(self) -> bool:
        return self.event is not None

    def keep(self, event: Event) -> None:
        self.event = event


class Pending:
    """An operation under way. Its event is kept here until somebody asks."""

    def __init__(self, client: "Client") -> None:
        self._client = client
        self.op_id = 0
        self.event: Optional[Event] = None
        self._kept: List[int] = []  # the event's handle, until somebody asks

    def done(self) -> bool:
        """Is its event here?"""
        return self.event is not None

    def cancel(self) -> None:
        """Asks the library to end it; result() then raises Cancelled unless the reply was first."""
        if self.event is None:  # a forked child uses the numbers again
            self._client._cancel(self.op_id)

    def wait(self) -> Event:
        """The event that ends it, also when it tells of a failure: see Event.error()."""
        try:
            self._client._mail.wait(self.done, is_pure=True)
        except BaseException:
            self.cancel()
            raise
        assert self.event is not None
        if self._kept:
            self._give()
        return self.event

    def keep(self, event: Event) -> None:
        """For the client: this is its event."""
        if event.kind == _ffi.EVENT_REPLY:
            self._kept.append(self._client._queue.keep())
        self.event = event

    def _give(self) -> None:
        try:
            handle = self._kept.pop()
        except IndexError:  # another thread has asked
            return
        self._client._queue.give(handle)

    def __del__(self) -> None:
        if self._kept:
            self._give()

    def result(self) -> Reply:
        """Waits for the reply. Raises; OutcomeUnknown when it may have happened."""
        return reply_of(self.wait())


class Client(BaseClient, BlockingServices):
    """A durable session with a cluster, for threads.

    `config` has settings, or only the addresses of servers: "host:7001,host2:7001". Without it they
    are those of the variable RAFTCS_ENDPOINTS.
    `session` is a token of export_session(); `open=False` makes a client for admin() only.

    When client.request.outstanding_max operations are under way, the next one waits until one of
    them has ended. With `wait_for_room=False` it raises Busy at once, for programs that would
    rather refuse work than let it queue up."""

    def __init__(self, config: Source = None, *, session: Optional[bytes] = None,
                 open: bool = True, wait_for_room: bool = True) -> None:
        self._waits_for_room = wait_for_room
        # client.request.timeout_ms in seconds, if this is a client of an embedded table service.
        self._embedded_timeout: Optional[float] = None
        super().__init__(config, session, open)

    def _attach(self) -> None:
        self._pending: Dict[int, Union[Pending, _Answer]] = {}
        # Each with the number of its session.
        self._requests: Deque[Tuple[int, Union[ServerRequest, errors.RaftcsError]]] = deque()
        self._ended = 0  # operations
        self._states: Deque[StateEvent] = deque(maxlen=STATES_KEPT)
        self._lost_told = False  # to a reader of server_requests
        self._mail = Mailbox(self._queue, self._on_event)

    def _replace_handle(self) -> None:
        for pending in self._pending.values():  # only the parent gets their replies
            pending.event = Event(_ffi.EVENT_REPLY, _ffi.ERR_FORKED, _ffi.OUTCOME_UNKNOWN,
                                  0, 0, 0, 0, 0, b"", "")
        super()._replace_handle()

    def wait_connected(self, timeout: float = 10.0) -> "Client":
        """Until the session is open; raises what ended the attempt, or why it takes so long:
        NoLeader, Unreachable, Busy, TimedOut. The attempt goes on."""
        end = deadline(timeout)
        while True:
            left = end - time.monotonic()
            wait_ms = slice_ms(left)
            try:
                status = self._progress(wait_ms)
            except errors.SessionRejected:  # only its event has the reason
                self._mail.wait(lambda: self._lost, 1)
                status = self._progress(0)
            if status == _ffi.OK:
                return self
            self._mail.wait(lambda: False, 0)  # it tells whom it waits for
            if left * 1000 <= wait_ms:
                raise errors.make(status, self._trouble, _ffi.OUTCOME_NOT_APPLIED)

    def start_submit(self, service: str, command: Bytes, *, timeout: Optional[float] = None,
                     name: Optional[str] = None, same: Optional[bytes] = None,
                     _declared: Optional[Declared] = None) -> Pending:
        """Submits and does not wait for the reply: for many commands under way at once. When there
        are client.request.outstanding_max it waits until one of them has ended, or raises Busy if
        the client was made with `wait_for_room=False`."""
        options = call_options(timeout, False, name, same, None, 0, _declared)
        pending = Pending(self)
        pending.op_id = self._begin(_direct.submit, pending, service, command, options, timeout)
        return pending

    def submit(self, service: str, command: Bytes, *, timeout: Optional[float] = None,
               name: Optional[str] = None, same: Optional[bytes] = None,
               _declared: Optional[Declared] = None) -> Reply:
        """Runs a command exactly once. Raises; OutcomeUnknown when it may have happened. With a
        `name`, such as "order-4711-pay", it runs once whoever submits it again, from any process:
        each gets the first reply, for a day. `same` is what must be equal then, if that is not the
        whole command."""
        if self._mail.is_below():
            options = call_options(timeout, name=name, same=same, declared=_declared)
            return reply_of(self._wait_in_c(api.raftcs_client_submit_wait, service, command,
                                            options))
        if _declared:
            return Client.start_submit(self, service, command, timeout=timeout, name=name,
                                       same=same, _declared=_declared).result()
        return self.start_submit(service, command, timeout=timeout, name=name, same=same).result()

    def query(self, service: str, query: Bytes, *, timeout: Optional[float] = None,
              stale: bool = False, max_age: Optional[float] = None, min_index: int = 0,
              own_writes: bool = False, _declared: Optional[Declared] = None) -> Reply:
        """Asks without changing anything; linearizable unless `stale`, or with bounds: no older than
        `max_age` seconds, and with all up to `min_index`, the index of a reply. Any server where
        they hold answers. `own_writes` is stale, but with all that this client's replies and pushes
        have shown."""
        left = timeout
        if self._embedded_timeout is not None:
            if timeout is None and max_age is None and min_index == 0:
                here = (_declared.on_caller if _declared else _ON_CALLER)[
                    own_writes_consistency() if own_writes else 1 if stale else 0]
            else:
                here = on_caller(call_options(timeout, stale, None, None, max_age, min_index,
                                              _declared, own_writes))
            began = time.monotonic()
            reply = query_on_caller(self._handle(), service, query, here)
            if reply is not None:
                if self._pending:  # take their events, as the wait for a reply would
                    self._mail.wait(lambda: False, 0)
                return reply
            # It may have waited for a read index, and that counts towards the timeout.
            left = self._embedded_timeout if timeout is None else timeout
            left -= time.monotonic() - began
        options = call_options(left, stale, None, None, max_age, min_index, _declared, own_writes)
        if self._mail.is_below():
            return reply_of(self._wait_in_c(api.raftcs_client_query_wait, service, query, options))
        answer = _Answer()
        op_id = self._begin(_direct.query_attended, answer, service, query, options, timeout)
        try:
            self._mail.wait(answer.done, is_pure=True)
        except BaseException:
            if answer.event is None:  # a forked child uses the numbers again
                self._cancel(op_id)
            raise
        return reply_of(answer.event)

    def admin(self, verb: str, arguments: Optional[Mapping[str, Any]] = None, *,
              endpoint: Optional[str] = None, timeout: Optional[float] = None) -> Any:
        """An administration verb at one server, or at the leader; the JSON document it gives."""
        if self._mail.is_below():
            return document_of(self._event_of(
                api.raftcs_client_admin_wait, *admin_words(endpoint, verb), json_text(arguments),
                byref(call_options(timeout))))
        pending = Pending(self)
        pending.op_id = self._when_room(timeout, lambda: self._start_admin(
            self._pending, pending, verb, arguments, endpoint, timeout))
        return document_of(pending.wait())

    def _open_watch_source(self, service: str, call: bytes,
                           options: _ffi.CallOptions) -> BlockingSource:
        return BlockingSource(self, service, call, options)

    def _begin(self, call: Callable[..., int], entry: Union[Pending, _Answer], service: str,
               payload: Bytes, options: _ffi.CallOptions, timeout: Optional[float]) -> int:
        if not self._inheritance.is_due:
            try:
                return self._start_bytes(call, self._pending, entry, service, payload, options)
            except errors.Busy:
                pass
        return self._begin_when_room(timeout, call, entry, service, payload, options)

    def _begin_when_room(self, timeout: Optional[float], call: Callable[..., int],
                         *arguments: Any) -> int:
        """Each attempt reads self._pending, which a fork replaces. Inside _begin(), the lambda's
        variables would slow down every call."""
        return self._when_room(timeout, lambda: self._start_bytes(call, self._pending, *arguments))

    def _when_room(self, timeout: Optional[float], begin: Callable[[], Found]) -> Found:
        """An operation counts until its event is taken, which only those who wait do."""
        self._adopt()
        end = deadline(timeout)
        while True:
            ended = self._ended
            try:
                return begin()
            except errors.RaftcsError as error:
                left = end - time.monotonic()
                if error.status != _ffi.ERR_BUSY or left <= 0 or self._mail.is_below():
                    raise
                if not self._waits_for_room or not self._expects_room():
                    raise
            self._mail.wait(lambda: self._ended != ended, None if left == math.inf else left)

    def _wait_in_c(self, call: Callable[..., int], service: str, payload: Bytes,
                   options: _ffi.CallOptions) -> Event:
        raw = payload_of(payload)
        return self._event_of(call, name_of(service), raw, len(raw), byref(options),
                              key=options.name)

    def _event_of(self, call: Callable[..., int], *arguments: Any,
                  key: Optional[bytes] = None) -> Event:
        """Past the queue: for a signal handler on top of the code that takes events from it."""
        handle = c_void_p()
        status = call(self._handle(), *arguments, byref(handle))
        if status != _ffi.OK:
            raise refusal(status, key)
        try:
            return copy_event(handle, _ffi.EventInfo())
        finally:
            api.raftcs_event_destroy(handle)

    def server_requests(self, timeout: Optional[float] = None) -> Iterator[ServerRequest]:
        """What the server asks, in order, each to one reader. Ends when `timeout` seconds bring
        none, or at close; raises when the session is lost, also where a new one follows by
        itself: what the server asks in that comes after the error."""
        self._adopt()
        reader = object()
        try:
            while True:
                thread = threading.get_ident()
                self._asks_for_push(reader, thread)
                if self._lost is not None:  # what ends the loss may be in the queue
                    self._mail.wait(lambda: self._life.closed, 0)
                request = self._mail.wait(lambda: self._next_request(reader, thread), timeout)
                if isinstance(request, errors.RaftcsError):
                    raise request.with_traceback(None)
                if not isinstance(request, ServerRequest):
                    return
                yield request
        finally:
            self._release_push(reader)

    def _next_request(self, reader: object,
                      thread: int) -> Union[ServerRequest, errors.RaftcsError, bool]:
        """Takes it, with the mailbox's lock held; else whether there will be none."""
        if self._requests:
            session, request = self._requests.popleft()
            if isinstance(request, ServerRequest):
                self._given(request, session, reader, thread)
            return request
        if self._lost is not None:
            self._lost_told = True
            return self._lost
        return self._life.closed

    def reopen(self) -> None:
        """Opens a new session after the old one was lost; harmless otherwise."""
        self._adopt()
        # No event between the call and what follows from it: a further loss is not taken for this.
        self._mail.between_events(super().reopen)

    def _replaced(self) -> None:
        if self._lost is not None and not self._lost_told:
            self._requests.append((self._sessions_lost, self._lost))
        self._lost = None

    def states(self) -> "list[StateEvent]":
        """The latest changes of state that were seen, oldest first; they are given once."""
        self._adopt()
        if self._life.handle:
            self._mail.wait(lambda: False, 0)
        seen = []
        try:
            while True:
                seen.append(self._states.popleft())
        except IndexError:  # not asked before, as other threads take some meanwhile
            return seen

    def close(self, *, keep_session: bool = False, timeout: float = 10.0) -> None:
        """Ends the session (unless kept) and frees everything. Twice is harmless. In a forked child
        it only lets go of what is the parent's."""
        if not self._life.handle:
            return
        status = api.raftcs_client_close(self._life.handle, int(keep_session))
        if self._mail.is_below():
            return  # what is waited for below ends now; who lets go of the client frees it
        if status != _ffi.ERR_FORKED:
            self._mail.wait(lambda: self._life.closed, timeout)
        self._finished()

    def _on_event(self, event: Event) -> None:
        if event.kind in OPERATION_KINDS:
            self._ended += 1
            pending = self._pending.get(event.tag)
            if pending is not None:
                pending.keep(event)
                self._pending.pop(event.tag, None)  # last, because of Ctrl-C: see Queue.hand_on
        elif event.kind == _ffi.EVENT_SERVER_REQUEST:
            self._requests.append((self._sessions_lost, ServerRequest(event.op_id, event.data)))
        elif event.kind in STATE_KINDS:
            self._see_state(event)
            self._states.append(StateEvent(event.kind, event.app_code, event.status, event.data,
                                           event.text))
            if event.kind == _ffi.EVENT_SESSION_LOST:
                self._lost, self._lost_told = event.error(), False
                self._sessions_lost += 1
            elif event.app_code not in (0, _ffi.CLIENT_DISCONNECTED):
                self._replaced()
        else:
            self._life.see(event)

    def __enter__(self) -> "Client":
        return self

    def __exit__(self, kind: Optional[Type[BaseException]], value: Optional[BaseException],
                 trace: Optional[TracebackType]) -> None:
        self.close()
