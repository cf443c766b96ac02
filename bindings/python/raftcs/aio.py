"""The asyncio client: no thread, the queue's descriptor is watched by the running loop.

The loop rule: when the descriptor is readable, take events until none is left; if a batch was full,
go on in the loop's next round, so that other tasks get their turn and no wake-up is lost.

What must hold
 1 One client belongs to the loop that was running when it was made; its methods are called there.
 2 Cancelling an awaitable cancels the operation at the library; its event still comes and finds
   nobody. Whether it happened is then unknown to the caller, as with any cancelled awaitable.
 3 BUSY is answered by waiting for a reply, since nothing was accepted; other errors are raised.
 4 While somebody waits for room, a reply is to come or somebody who was given room has yet to run:
   whoever was given room and does not use it passes it on.
 5 While many operations are under way, those that are begun in one round of the loop go out
   together in the next: one by one they would reach the servers so, and cost these twice the work.
   Whatever else is asked of the client comes after them, so all keep their order.
"""
from __future__ import annotations

import asyncio
import os
from collections import deque
from ctypes import c_void_p
from types import TracebackType
from typing import (Any, AsyncIterator, Callable, Deque, Dict, Generator, List, Mapping, Optional,
                    Set, Type, Union)

from . import _direct, _ffi, errors
from ._base import (OPERATION_KINDS, STATE_KINDS, BaseClient, Bytes, Source, call_options,
                    document_of, name_of, payload_of, reply_of)
from ._declared import Declared
from ._events import BATCH, Event, Queue, Reply, ServerRequest, StateEvent
from ._library import api
from ._typed_client import AsyncServices
from ._watch_source import AsyncSource


TOGETHER_FROM = 64  # operations under way


class _Answer(asyncio.Future):  # type: ignore[type-arg]
    """The event of an operation. The event loop has it first; the program has it when it asks, or
    when it lets go of this."""

    def __init__(self, queue: Queue, loop: asyncio.AbstractEventLoop) -> None:
        super().__init__(loop=loop)
        self._queue = queue
        self._kept = 0

    def keep(self, event: Event) -> None:
        if self.done():
            return
        if event.kind == _ffi.EVENT_REPLY:
            self._kept = self._queue.keep()
        self.set_result(event)

    def result(self) -> Event:
        event: Event = super().result()
        self._give()
        return event

    def __await__(self) -> Generator[Any, None, Event]:
        event: Event = yield from super().__await__()
        self._give()
        return event

    __iter__ = __await__

    def _give(self) -> None:
        if self._kept:
            handle, self._kept = self._kept, 0
            self._queue.give(handle)

    def __del__(self) -> None:
        self._give()
        super().__del__()


class _Operation:
    """A submit() or query(). Its future is a plain one, which a task awaits without running Python
    code; the coroutine does what _Answer does for others."""

    __slots__ = ("future", "queue", "call", "service", "payload", "options", "op_id", "kept")

    def __init__(self, future: "asyncio.Future[Event]", queue: Queue, call: Callable[..., int],
                 service: str, payload: bytes, options: _ffi.CallOptions) -> None:
        self.future = future
        self.queue: Optional[Queue] = queue  # None once the coroutine has ended
        self.call = call
        self.service = service
        self.payload = payload
        self.options = options
        self.op_id = self.kept = 0

    def keep(self, event: Event) -> None:
        if self.queue is not None and not self.future.done():
            if event.kind == _ffi.EVENT_REPLY:
                self.kept = self.queue.keep()
            self.future.set_result(event)


class _Ended(Exception):
    """A stream has no more items, as the client was closed."""


class _Stream:
    """Items for one reader, then the reason of the end."""

    def __init__(self) -> None:
        self.items: Deque[Any] = deque()
        self._wake = asyncio.Event()
        self.ended: Optional[BaseException] = None

    def put(self, item: Any) -> None:
        self.items.append(item)
        self._wake.set()

    def end(self, reason: BaseException) -> None:
        self.ended = self.ended or reason
        self._wake.set()

    async def get(self) -> Any:
        while not self.items:
            if self.ended is not None:
                raise self.ended.with_traceback(None)
            self._wake.clear()
            await self._wake.wait()
        return self.items.popleft()


class AsyncClient(BaseClient, AsyncServices):
    """A durable session with a cluster, for asyncio. Make it while the loop runs. The arguments are
    those of Client."""

    def __init__(self, config: Source = None, *, session: Optional[bytes] = None,
                 open: bool = True, wait_for_room: bool = True) -> None:
        self._loop = asyncio.get_running_loop()
        self._waits_for_room = wait_for_room
        super().__init__(config, session, open)

    def _attach(self) -> None:
        self._loop = asyncio.get_running_loop()
        self._pending: Dict[int, Union[_Answer, _Operation]] = {}
        self._requests = _Stream()
        self._watchers: Set[_Stream] = set()
        self._room: Set["asyncio.Future[None]"] = set()
        self._held: List[_Operation] = []
        self._closed: "asyncio.Future[None]" = self._loop.create_future()
        self._lost_told = False  # to a reader of server_requests
        self._fd = self._queue.open_fd()
        self._loop.add_reader(self._fd, self._drain)

    def _replace_handle(self) -> None:
        # The child needs its own loop, because an inherited one shares its epoll set.
        if asyncio._get_running_loop() not in (None, self._loop):
            inherited = self._fd
            super()._replace_handle()
            os.close(inherited)

    # ---- operations

    def start_submit(self, service: str, command: Bytes, *, timeout: Optional[float] = None,
                     name: Optional[str] = None,
                     same: Optional[bytes] = None) -> "asyncio.Future[Event]":
        """Submits at once; the future of the event. Raises Busy when too many are outstanding."""
        return self._begin(_direct.submit, service, command,
                           call_options(timeout, name=name, same=same))

    async def submit(self, service: str, command: Bytes, *, timeout: Optional[float] = None,
                     name: Optional[str] = None, same: Optional[bytes] = None,
                     _declared: Optional[Declared] = None) -> Reply:
        """Runs a command exactly once. Raises; OutcomeUnknown when it may have happened. For `name`
        and `same` see Client.submit."""
        return reply_of(await self._call(
            _direct.submit, service, command,
            call_options(timeout, False, name, same, None, 0, _declared)))

    async def query(self, service: str, query: Bytes, *, timeout: Optional[float] = None,
                    stale: bool = False, max_age: Optional[float] = None,
                    min_index: int = 0, own_writes: bool = False,
                    _declared: Optional[Declared] = None) -> Reply:
        """Asks without changing anything; linearizable unless `stale`, `own_writes` or with bounds,
        for which see Client.query."""
        return reply_of(await self._call(
            _direct.query, service, query,
            call_options(timeout, stale, None, None, max_age, min_index, _declared, own_writes)))

    async def admin(self, verb: str, arguments: Optional[Mapping[str, Any]] = None, *,
                    endpoint: Optional[str] = None, timeout: Optional[float] = None) -> Any:
        """An administration verb at one server, or at the leader; the JSON document it gives."""
        self._adopt()
        future = _Answer(self._queue, self._loop)
        self._watch(future, self._start_admin(self._pending, future, verb, arguments, endpoint,
                                              timeout))
        return document_of(await future)

    async def _call(self, call: Callable[..., int], service: str, payload: Bytes,
                    options: _ffi.CallOptions) -> Event:
        name_of(service)  # what is wrong with it is told here
        if self._inheritance.is_due:
            self._adopt()
        one = _Operation(asyncio.Future(loop=self._loop), self._queue, call, service,
                         payload if type(payload) is bytes else payload_of(payload), options)
        if len(self._pending) < TOGETHER_FROM:
            self._send(one)
        else:
            if not self._held:
                self._loop.call_soon(self._send_held)
            self._held.append(one)
        try:
            return await one.future
        except asyncio.CancelledError:
            if one.op_id and one.future.cancelled():
                self._cancel(one.op_id)
            raise
        except errors.Busy:
            if not self._waits_for_room:
                raise
            return await self._when_room(lambda: self._begin(call, service, payload, options))
        finally:
            one.queue = None
            if one.kept:
                self._queue.give(one.kept)

    def _open_watch_source(self, service: str, call: bytes,
                           options: _ffi.CallOptions) -> AsyncSource:
        return AsyncSource(self, service, call, options)

    def _send_held(self) -> None:
        held, self._held = self._held, []
        for one in held:
            if not one.future.done():  # cancelled
                self._send(one)

    def _send(self, one: _Operation) -> None:
        try:
            one.op_id = self._start_bytes(one.call, self._pending, one, one.service, one.payload,
                                          one.options)
        except errors.RaftcsError as error:
            one.future.set_exception(error)

    def _handle(self) -> c_void_p:
        if self._inheritance.is_due:
            self._adopt()
        if self._held:
            self._send_held()
        return self._life.handle or super()._handle()

    def _begin(self, call: Callable[..., int], service: str, payload: Bytes,
               options: _ffi.CallOptions) -> "asyncio.Future[Event]":
        self._adopt()
        future = _Answer(self._queue, self._loop)
        self._watch(future, self._start_bytes(call, self._pending, future, service, payload,
                                              options))
        return future

    def _watch(self, future: "asyncio.Future[Event]", op_id: int) -> None:
        def ended(done: "asyncio.Future[Event]") -> None:
            if done.cancelled():
                self._cancel(op_id)
        future.add_done_callback(ended)

    async def _when_room(self, begin: Callable[[], "asyncio.Future[Event]"]) -> Event:
        room: Optional["asyncio.Future[None]"] = None
        try:
            while True:
                try:
                    future = begin()
                except errors.RaftcsError as error:
                    if error.status != _ffi.ERR_BUSY or not self._expects_room():
                        raise
                else:
                    break
                room = self._loop.create_future()
                self._room.add(room)
                await room
        except BaseException:
            if room is not None:
                self._room.discard(room)
                if room.done() and not room.cancelled():
                    self._give_room()
            raise
        return await future

    def _give_room(self) -> None:
        while self._room:
            room = self._room.pop()
            if not room.done():
                room.set_result(None)
                return

    # ---- events

    async def wait_connected(self, timeout: float = 10.0) -> "AsyncClient":
        """Until the session is open; raises what ended the attempt, or why it takes so long:
        NoLeader, Unreachable, Busy, TimedOut. The attempt goes on."""
        stream = self._subscribe()
        try:
            if self._progress(0) != _ffi.OK:
                await asyncio.wait_for(self._connected(stream), timeout)
        except _Ended:
            raise errors.make(_ffi.ERR_CLOSED, outcome=_ffi.OUTCOME_NONE) from None
        except asyncio.TimeoutError:
            trouble = self.info().trouble or _ffi.ERR_TIMED_OUT
            raise errors.make(trouble, self._trouble, _ffi.OUTCOME_NONE) from None
        finally:
            self._watchers.discard(stream)
        return self

    async def _connected(self, stream: _Stream) -> None:
        # An event only says when to ask again: it may be of a session before a reopen().
        while self._progress(0) != _ffi.OK:
            await stream.get()

    async def server_requests(self) -> AsyncIterator[ServerRequest]:
        """What the server asks, in order, each to one reader. Ends at close; raises when the
        session is lost, also where a new one follows by itself: what the server asks in that
        comes after the error."""
        self._adopt()
        reader = object()
        while True:
            task = id(asyncio.current_task())
            self._asks_for_push(reader, task)
            if self._lost is not None:  # what ends the loss may be in the queue, or yet to come
                self._drain()
                await asyncio.sleep(0)
            try:
                session, request = await self._requests.get()
                if isinstance(request, errors.RaftcsError):
                    raise request
            except _Ended:
                return
            except errors.RaftcsError as error:
                self._lost_told = self._lost_told or error is self._lost
                raise
            self._given(request, session, reader, task)
            try:
                yield request
            finally:
                self._release_push(reader)

    async def state_events(self) -> AsyncIterator[StateEvent]:
        """Changes of state, session and topology from the first step of the iteration on; ends at
        close."""
        stream = self._subscribe()
        try:
            while True:
                yield await stream.get()
        except _Ended:
            return
        finally:
            self._watchers.discard(stream)

    def _subscribe(self) -> _Stream:
        self._adopt()
        stream = _Stream()
        if self._life.closed:
            stream.end(_Ended())
        self._watchers.add(stream)
        return stream

    def _drain(self) -> None:
        if not self._life.handle:
            return
        more = True  # unless all was handed on: the descriptor does not tell of what was taken
        try:
            more = self._queue.take(0, self._on_event) == BATCH
        finally:
            if more:
                self._loop.call_soon(self._drain)

    def _on_event(self, event: Event) -> None:
        if event.kind in OPERATION_KINDS:
            waiting = self._pending.pop(event.tag, None)
            if waiting is not None:
                waiting.keep(event)
            if self._room:
                self._give_room()
            return
        self._life.see(event)
        if event.kind == _ffi.EVENT_SERVER_REQUEST:
            self._requests.put((self._sessions_lost, ServerRequest(event.op_id, event.data)))
        elif event.kind in STATE_KINDS:
            self._on_state(event)
        elif event.kind == _ffi.EVENT_CLOSED:
            self._on_closed()

    def _on_state(self, event: Event) -> None:
        self._see_state(event)
        if event.kind == _ffi.EVENT_SESSION_LOST:
            self._lost, self._lost_told = event.error(), False
            self._sessions_lost += 1
            if self._lost is not None:
                self._requests.end(self._lost)
        elif event.app_code not in (0, _ffi.CLIENT_DISCONNECTED):
            self._replaced()
        for stream in self._watchers:
            stream.put(StateEvent(event.kind, event.app_code, event.status, event.data, event.text))

    def _replaced(self) -> None:
        if self._lost is not None:
            if not self._lost_told:
                self._requests.put((self._sessions_lost, self._lost))
            self._lost = self._requests.ended = None

    def _on_closed(self) -> None:
        for stream in (self._requests, *self._watchers):
            stream.end(_Ended())
        while self._room:
            self._give_room()
        if not self._closed.done():
            self._closed.set_result(None)

    # ---- the end

    async def close(self, *, keep_session: bool = False) -> None:
        """Ends the session (unless kept) and frees everything. Twice is harmless. In a forked child
        it only lets go of what is the parent's."""
        if not self._life.handle:
            return
        self._inheritance.is_due = False  # closing opens no session
        is_parents = api.raftcs_client_close(self._handle(), int(keep_session)) == _ffi.ERR_FORKED
        if not is_parents:
            await asyncio.shield(self._closed)
        if self._fd >= 0:
            if not is_parents:  # what the loop watches is shared: the parent would hear no more
                self._loop.remove_reader(self._fd)
            os.close(self._fd)
            self._fd = -1
            self._finished()

    async def __aenter__(self) -> "AsyncClient":
        return self

    async def __aexit__(self, kind: Optional[Type[BaseException]], value: Optional[BaseException],
                        trace: Optional[TracebackType]) -> None:
        await self.close()
