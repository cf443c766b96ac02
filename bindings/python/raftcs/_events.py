"""Events, queues, and the life of handles: what both kinds of client and the server share.

Few calls per event, as a call through ctypes costs more than what it does: one next_batch for up
to BATCH events, one event_info for each, one destroy_batch for all.

Who takes events does so for others, so the library is told when these have theirs: by destroying the
event. Until then an exported session names the command.

What must hold
 1 A finaliser only closes (never waits). What it leaves is destroyed later, by whoever next makes
   or ends an object, once its CLOSED event came, or when the interpreter ends.
 2 Between taking a batch and handing on its last event a KeyboardInterrupt may come: the rest of
   the batch stays in the queue object and is handed on by the next take.
"""
from __future__ import annotations

import atexit
import json
import math
import struct
import threading
import time
from ctypes import byref, c_int, c_size_t, c_void_p, sizeof
from typing import Any, Callable, Dict, List, NamedTuple, Optional, TypeVar

from . import _ffi, errors
from ._callback import is_in_signal_handler
from ._direct import MEMORY, WORDS, destroy_batch, event_destroy, event_info, next_batch, word
from ._fork import HasLock
from ._library import api, text

BATCH = 256
SLICE_MS = 100  # a blocked main thread looks for signals this often
LOST_WAKE_MS = 500  # a signal may interrupt the thread that was to wake the others
LONGEST_MS = 1 << 40  # the library's own limit; ctypes would cut more than 64 bits silently

Found = TypeVar("Found")


class Event(NamedTuple):
    """A copy of one event. `data` is the event's own bytes, `text` a sentence on failure."""

    kind: int
    status: int
    outcome: int
    app_code: int
    retry_after_ms: int
    tag: int
    op_id: int
    index: int  # type: ignore[assignment]
    data: bytes
    text: str

    def error(self) -> Optional[errors.RaftcsError]:
        """Its exception, to be raised by the caller; None when all went well."""
        if self.status == _ffi.OK:
            return None
        return errors.make(self.status, self.text, self.outcome, self.retry_after_ms,
                           self.app_code)


class Reply(NamedTuple):
    """How a command or query ended well. app_code is the state machine's, 0 is success."""

    data: bytes
    app_code: int
    index: int  # type: ignore[assignment]
    op_id: int


class ServerRequest(NamedTuple):
    """Something the server asks; acknowledge `id` when client.push.ack is manual."""

    id: int
    data: bytes


class StateEvent(NamedTuple):
    """A change of the client: its state, its session, or the cluster's topology. While connecting,
    `status` and `text` say why it takes so long; `data` is the JSON that raftcs.h describes."""

    kind: int
    state: int
    status: int
    data: bytes
    text: str

    @property
    def details(self) -> Dict[str, Any]:
        """The document in `data`; empty when there is none."""
        found = json.loads(self.data or b"{}")
        return found if isinstance(found, dict) else {}


# The fields of raftcs_event_info_t: all at once, as each by ctypes costs as much.
fields_of = struct.Struct("@I5i3QPNP").unpack_from
_make = tuple.__new__  # without the detour through Event.__new__


def copy_event(handle: Any, info: _ffi.EventInfo) -> Event:
    """`handle` is a c_void_p or a word(). `info` is room for the call."""
    info.struct_size = INFO_BYTES
    status = event_info(handle, byref(info))
    if status:
        errors.check(status)
    (_, kind, status, outcome, app_code, retry_after_ms, tag, op_id, index, data, data_len,
     _) = fields_of(info)
    return _make(Event, (kind, status, outcome, app_code, retry_after_ms, tag, op_id, index,
                         MEMORY[data:data + data_len], text(info.text) if status else ""))


INFO_BYTES = sizeof(_ffi.EventInfo)


class Queue:
    """A raftcs_queue; events come out as copies."""

    def __init__(self) -> None:
        self.handle = c_void_p()
        options = _ffi.QueueOptions()
        options.struct_size = sizeof(options)
        options.flags = _ffi.QUEUE_GIVEN_WHEN_DESTROYED | _ffi.QUEUE_BUFFERS_PUSHES
        errors.check(api.raftcs_queue_create(byref(options), byref(self.handle)))
        self._events: Any = (c_void_p * BATCH)()
        self._count = c_size_t()
        self._to_events, self._to_count = byref(self._events), byref(self._count)
        self._done = 0
        self._info = _ffi.EventInfo()

    def open_fd(self) -> int:
        fd = c_int(-1)
        errors.check(api.raftcs_queue_open_fd(self.handle, _ffi.FD_DEFAULT, byref(fd)))
        return fd.value

    def take(self, timeout_ms: int, handler: Callable[[Event], None]) -> int:
        """Hands on one batch; how many events it had. One thread at a time."""
        self.fetch(timeout_ms)
        return self.hand_on(handler)

    def fetch(self, timeout_ms: int) -> None:
        if self._count.value == 0:
            status = next_batch(self.handle, word(timeout_ms), self._to_events, WORDS[BATCH],
                                self._to_count)
            if not status:
                return
            if status == _ffi.ERR_WRONG_THREAD and is_in_signal_handler():
                # It has interrupted a query's method, inside which the library only polls.
                time.sleep(0.001)
                return self.fetch(0)
            errors.check(status)

    def hand_on(self, handler: Callable[[Event], None]) -> int:
        count = self._count.value
        for handle in self._events[self._done:count]:
            event = copy_event(word(handle), self._info)
            self._done += 1
            try:
                handler(event)
            except KeyboardInterrupt:
                if event.kind == _ffi.EVENT_QUERY_REPLY:  # a watch needs it, and twice is harmless
                    self._done -= 1
                raise
        self._count.value = 0
        self._done = 0
        if count:
            destroy_batch(self._to_events, WORDS[count])
        return count

    def keep(self) -> int:
        """For a handler: the handle of its event, which give() is to be told of."""
        events, at = self._events, self._done - 1
        handle, events[at] = events[at], None
        return handle or 0

    def give(self, handle: int) -> None:
        """The program has the event. Without delay, or an idle client's reply would stay cached."""
        event_destroy(word(handle))

    def destroy(self) -> None:
        handle, self.handle = self.handle, c_void_p()
        api.raftcs_queue_destroy(handle)


class Mailbox(HasLock):
    """Blocking waits on one queue by many threads: whoever waits first takes events for all.

    No thread of its own, so a blocking call needs no hand-over between threads, and Ctrl-C works:
    the taker comes back from C every SLICE_MS. `handler` and what waiters ask for run with the lock
    held.

    A signal handler may run on top of the taker, which then takes nothing until the handler has
    returned: there nothing can be waited for (see is_below)."""

    def __init__(self, queue: Queue, handler: Callable[[Event], None]) -> None:
        self._queue = queue
        self._handler = handler
        self._guard = threading.RLock()
        self._taker: Optional[int] = None  # the thread that takes events and hands them on
        # The threads that wait for the taker, each with the test of whether to wake it.
        self._sleepers: Dict[threading.Condition, Optional[Callable[[], object]]] = {}
        super().__init__()

    def _renew_lock(self) -> None:
        if self._guard.acquire(blocking=False):  # free, or held below a signal handler that forks
            self._guard.release()
        else:
            self._guard = threading.RLock()
        self._sleepers.clear()
        if not self.is_below():
            self._taker = None

    def is_below(self) -> bool:
        """Is this thread, below the signal handler that asks, the one that takes the events?"""
        return self._taker == threading.get_ident()

    def wait(self, ready: Callable[[], Found], timeout: Optional[float] = None,
             is_pure: bool = False) -> Found:
        """What ready() gives when that is true, or when `timeout` seconds have passed. What waiters
        share is taken by ready() itself: out here another thread may have been quicker.

        If ready() `is_pure`, the taker calls it too, and wakes this thread only when it is true.
        Waking hundreds of threads for each reply would leave no time for anything else."""
        end = None if timeout is None else deadline(timeout)
        self._guard.acquire()
        try:
            while True:
                found = ready()
                if found:
                    return found
                if end is None:
                    self._wait_once(SLICE_MS, ready if is_pure else None)
                    continue
                left = end - time.monotonic()
                if left <= 0 and not self._poll():
                    return ready()
                if left > 0:
                    self._wait_once(slice_ms(left))
        finally:
            try:
                if self._sleepers and self._taker is None:
                    self._sleepers.popitem()[0].notify()  # it becomes the taker
            finally:
                self._guard.release()  # in a child that was forked meanwhile it may be another

    def between_events(self, step: Callable[[], None]) -> None:
        """Runs what must not wait, while no event is handled."""
        with self._guard:
            step()
            self._wake()

    def _wake(self) -> None:
        for sleeper, is_ready in list(self._sleepers.items()):
            if is_ready is None or is_ready():
                self._sleepers.pop(sleeper, None)
                sleeper.notify()

    def _sleep(self, ms: int, is_ready: Optional[Callable[[], object]]) -> None:
        if is_ready is not None and threading.get_ident() != threading.main_thread().ident:
            ms = LOST_WAKE_MS
        sleeper = threading.Condition(self._guard)
        try:
            self._sleepers[sleeper] = is_ready
            sleeper.wait(ms / 1000)
        finally:
            self._sleepers.pop(sleeper, None)

    def _poll(self) -> int:
        if self._taker is not None:
            return 0
        try:
            self._taker = threading.get_ident()
            return self._queue.take(0, self._handler)
        finally:
            self._taker = None
            if self._sleepers:
                self._wake()

    def _wait_once(self, ms: int, is_ready: Optional[Callable[[], object]] = None) -> None:
        if self._taker is not None:
            if self.is_below():
                raise RuntimeError("a signal handler cannot wait for a client that the interrupted "
                                   "code is waiting for; use submit(), query() or admin()")
            self._sleep(ms, is_ready)
            return
        try:
            self._taker = threading.get_ident()
            self._guard.release()
            try:
                self._queue.fetch(ms)
            finally:
                self._guard.acquire()
            self._queue.hand_on(self._handler)
        finally:
            self._taker = None
            if self._sleepers:
                self._wake()


def milliseconds(timeout: Optional[float]) -> int:
    """Seconds as the C API writes them: None is the setting, infinity is for ever."""
    if timeout is None:
        return 0
    if timeout == math.inf:
        return -1
    return math.ceil(max(1, min(_number(timeout) * 1000, LONGEST_MS)))


def deadline(timeout: Optional[float]) -> float:
    """When `timeout` seconds are over, by the monotonic clock; None is never."""
    return math.inf if timeout is None else time.monotonic() + _number(timeout)


def slice_ms(left: float) -> int:
    """How long to wait in C when `left` seconds are left: signals are looked for in between."""
    return min(SLICE_MS, math.ceil(max(0, min(left, 1)) * 1000))


def _number(timeout: float) -> float:
    if timeout != timeout:  # every comparison is false, so a wait would never end
        raise ValueError("the timeout is not a number")
    return timeout


class Life:
    """The handle of a client or server with its queue, from create to destroy."""

    def __init__(self, handle: c_void_p, queue: Queue, close: Callable[[c_void_p], int],
                 destroy: Callable[[c_void_p], None]) -> None:
        self.handle = handle
        self.queue = queue
        self.closed = False
        self._close = close
        self._destroy = destroy
        _living[id(self)] = self

    def abandon(self) -> None:
        """For finalisers: starts to close, waits for nothing."""
        if self.handle:
            self._close(self.handle)
            _orphans.append(self)

    def end(self) -> None:
        """Destroys; returns at once after CLOSED, else waits for the library's threads."""
        if _living.pop(id(self), None) is None:
            return  # ended, or another thread is about it
        handle, self.handle = self.handle, c_void_p()
        self._destroy(handle)
        self.queue.destroy()

    def see(self, event: Event) -> None:
        self.closed = self.closed or event.kind == _ffi.EVENT_CLOSED


_living: Dict[int, Life] = {}
_orphans: List[Life] = []


def sweep() -> None:
    """Destroys what finalisers closed and the library has let go. What is a parent's never ends in
    a forked child, where to destroy it only lets go of it."""
    for _ in range(len(_orphans)):
        try:
            life = _orphans.pop(0)
        except IndexError:  # another thread sweeps as well
            return
        if _is_ended(life):
            life.end()
        else:
            _orphans.append(life)


def _is_ended(life: Life) -> bool:
    try:
        while not life.closed and life.queue.take(0, life.see):
            pass
    except errors.RaftcsError as error:
        if error.status != _ffi.ERR_FORKED:
            raise
        return True
    return life.closed


@atexit.register
def _end_all() -> None:
    for life in list(_living.values()):
        life.end()
