"""The replies of a live query, from the functions of raftcs_watch.h.

The library gives each result once. So a step outlives a wait that is interrupted, and the next wait
first looks at how that step has ended."""
from __future__ import annotations

import functools
import os
import time
import weakref
from ctypes import CFUNCTYPE, byref, c_char_p, c_int32, c_int64, c_size_t, c_uint64, c_void_p
from typing import TYPE_CHECKING, Any, Optional, Protocol, Set

from . import _ffi, errors
from ._base import name_of, reply_of
from ._events import SLICE_MS, Event, Life, Reply, milliseconds
from ._library import api

if TYPE_CHECKING:
    from asyncio import Future

_PROTOTYPES = {
    "watch": CFUNCTYPE(c_int32, c_void_p, c_char_p, c_char_p, c_size_t, c_void_p, c_void_p),
    "watch_next": CFUNCTYPE(c_int32, c_void_p, c_uint64, c_uint64, c_int64, c_void_p),
    "unwatch": CFUNCTYPE(c_int32, c_void_p, c_uint64),
}


@functools.lru_cache(maxsize=None)
def _function(name: str) -> Any:
    return _PROTOTYPES[name](("raftcs_client_" + name, api.library))


def _unwatch(life: Life, number: int) -> None:
    if handle := life.handle:
        _function("unwatch")(handle, number)


def watch_closed() -> errors.RaftcsError:
    return errors.make(_ffi.ERR_CLOSED, "the watch or its client is closed", _ffi.OUTCOME_NONE)


class WatchSource(Protocol):
    def peek(self, end: float) -> Any:
        """Waits for a Reply until that monotonic time, and gives the same one until consume()."""

    def consume(self) -> None: ...

    def close(self) -> None: ...


class _Step:
    """An entry in the client's table of pending operations."""

    def __init__(self, tag: int, waiting: Set[int]) -> None:
        self.tag, self._waiting = tag, waiting
        self.op_id = c_uint64()  # the library sets it, so Ctrl-C cannot hide an accepted step
        self.event: Optional[Event] = None
        self.is_abandoned = False
        self.waiter: Optional[Future[None]] = None

    def keep(self, event: Event) -> None:
        self.event = event
        self._waiting.discard(self.tag)
        if self.waiter is not None and not self.waiter.done():
            self.waiter.set_result(None)


class _ClientSource:
    def __init__(self, client: Any, service: str, call: bytes, options: _ffi.CallOptions) -> None:
        self._client, self._number = client, c_uint64()
        self._pid = os.getpid()
        self._step: Optional[_Step] = None
        errors.check(_function("watch")(client._handle(), name_of(service), call, len(call),
                                        byref(options), byref(self._number)))
        self._finalizer = weakref.finalize(self, _unwatch, client._life, self._number.value)
        self._finalizer.atexit = False

    def consume(self) -> None:
        self._step = None

    def close(self) -> None:
        self._finalizer()

    def _is_closed(self) -> bool:
        life = self._client._life
        return not self._finalizer.alive or life.closed or not life.handle

    def _advance(self, end: float) -> Optional[Reply]:
        """Without a reply, the caller must wait for the step, or for room if there is no step."""
        if self._pid != os.getpid():  # the child's client uses the numbers for other watches
            self._step = None
            errors.check(_ffi.ERR_FORKED)
        if self._is_closed():
            raise watch_closed()
        step = self._step
        if step is not None and step.event is not None:
            if step.event.status != _ffi.OK:
                self._step = None
            if not (step.is_abandoned
                    and step.event.status in (_ffi.ERR_CANCELLED, _ffi.ERR_TIMED_OUT)):
                return reply_of(step.event)
        if self._step is None:
            self._start(end - time.monotonic())
        return None

    def _start(self, left: float) -> None:
        client = self._client
        self._step = step = _Step(next(client._tags), client._waiting_watches)
        client._pending[step.tag] = step
        client._waiting_watches.add(step.tag)
        status = _function("watch_next")(client._handle(), self._number, step.tag,
                                         milliseconds(left), byref(step.op_id))
        if status == _ffi.OK:
            return
        self._abandon()
        if self._is_closed():
            raise watch_closed()
        if not (status == _ffi.ERR_BUSY and left > 0 and client._waits_for_room
                and client._expects_room()):
            errors.check(status)

    def _abandon(self) -> None:
        """Cancels the step, so that a late reader gets the newest result, not the next one."""
        if (step := self._step) is None:
            return
        step.is_abandoned = True
        self._client._waiting_watches.discard(step.tag)
        if step.op_id.value:
            self._client._cancel(step.op_id.value)
        else:
            self._client._pending.pop(step.tag, None)
            self._step = None


class BlockingSource(_ClientSource):
    def peek(self, end: float) -> Reply:
        try:
            while (reply := self._advance(end)) is None:
                self._wait(self._step)
            return reply
        except BaseException:
            self._abandon()
            raise

    def _wait(self, step: Optional[_Step]) -> None:
        client, ended = self._client, self._client._ended
        if step is None:
            client._mail.wait(lambda: client._ended != ended or self._is_closed(), SLICE_MS / 1000)
        else:
            client._mail.wait(lambda: step.event or self._is_closed())


class AsyncSource(_ClientSource):
    async def peek(self, end: float) -> Reply:
        try:
            while (reply := self._advance(end)) is None:
                await self._wait(self._step)
            return reply
        except BaseException:
            self._abandon()
            raise

    async def _wait(self, step: Optional[_Step]) -> None:
        client = self._client
        waiter = client._loop.create_future()
        if step is not None:
            step.waiter = waiter
            await waiter
            return
        import asyncio  # Importing the package must not load it.
        client._room.add(waiter)
        try:
            await asyncio.wait([waiter], timeout=SLICE_MS / 1000)
        finally:
            client._room.discard(waiter)
            if waiter.done():  # a watch may not use the room, or may never give it back
                client._give_room()
