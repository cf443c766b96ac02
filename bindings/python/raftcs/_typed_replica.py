"""One instance of a typed service: dispatch, timers and snapshots, without I/O."""
from __future__ import annotations

import datetime
import heapq
import inspect
import sys
from collections import ChainMap
from itertools import islice
from typing import Any, BinaryIO, Callable, Dict, List, Optional, Tuple, TypeVar, Union, overload

from ._typed_call import name_of_call, parse_call
from ._typed_definition import Definition, Refused, milliseconds
from ._typed_state import PARSE_DEPTH_MAX, StateCodec, decode_state
from ._typed_values import pairs, parse, plain
from .msgpack import pack

STATE_MARKER = "raftcs.state/1"
NS_PER_MS = 1_000_000
DEADLINE_MAX_MS = 9_000_000_000_000
TIMERS_PER_CALL_MAX = 1000
RESULT_BYTES_MAX = 16 << 20
SENTENCE_BYTES_MAX = 65_536
PART_BYTES = 1 << 20
NO_SUCH_METHOD = (Refused.NO_SUCH_METHOD, b"no such method")
BAD_RESULT = (Refused.BAD_RESULT,
              b"the method ran, but its result is too large or not of the declared type")
When = Union[datetime.timedelta, datetime.datetime]
A = TypeVar("A")
B = TypeVar("B")
C = TypeVar("C")
D = TypeVar("D")


class Timers:
    def __init__(self) -> None:
        self.deadlines: Dict[str, int] = {}
        self._heap: List[Tuple[int, str]] = []  # also holds cancelled and replaced timers

    def set(self, name: str, deadline_ms: int) -> None:
        self.deadlines[name] = deadline_ms
        heapq.heappush(self._heap, (deadline_ms, name))
        if len(self._heap) > 2 * len(self.deadlines) + 64:
            self._heap = sorted((at_ms, each) for each, at_ms in self.deadlines.items())

    def first(self) -> Optional[Tuple[int, str]]:
        while self._heap and self.deadlines.get(self._heap[0][1]) != self._heap[0][0]:
            heapq.heappop(self._heap)
        return self._heap[0] if self._heap else None


class Context:
    """What a command or a hook knows and may do. Valid during that call only.

    `index` is that of the log entry, which several commands can share, and 0 in hooks. `session`
    is 0 in on_timer. `now_ms` is cluster time, not the time of day. `version` is the behaviour
    version in force.

    Once a command has read `session`, the caller's client does not replace that session
    silently."""

    __slots__ = ("index", "session", "now_ms", "version", "_replica")

    def __init__(self, replica: Replica, version: int, time_ns: int, session: int = 0,
                 index: int = 0) -> None:
        self._replica = replica
        self.version = version
        self.now_ms = time_ns // NS_PER_MS
        self.session = session
        self.index = index

    def after(self, delay_ms: Union[datetime.timedelta, int], name: str) -> None:
        """Sets or replaces a timer: on_timer(ctx, name) runs after the delay."""
        if type(name) is not str or not hasattr(self._replica.state, "on_timer"):
            raise TypeError("after() needs a string as the name, and a method on_timer(ctx, name)")
        deadline_ms = self.now_ms + max(milliseconds(delay_ms), 1)
        self._replica.timers.set(name, int(min(deadline_ms, DEADLINE_MAX_MS)))

    def at(self, when: Union[datetime.datetime, float], name: str) -> None:
        """As after(), for a datetime with a time zone, or a Unix time. Table services only."""
        raise TypeError("only a table service can set a timer for a time of day; use after()")

    # A ParamSpec would allow no `name` beside the arguments.
    @overload
    def schedule(self, when: When, task: Callable[[Context], None],
                 /, *, name: Optional[str] = None) -> None: ...

    @overload
    def schedule(self, when: When, task: Callable[[Context, A], None], a: A,
                 /, *, name: Optional[str] = None) -> None: ...

    @overload
    def schedule(self, when: When, task: Callable[[Context, A, B], None], a: A, b: B,
                 /, *, name: Optional[str] = None) -> None: ...

    @overload
    def schedule(self, when: When, task: Callable[[Context, A, B, C], None], a: A, b: B, c: C,
                 /, *, name: Optional[str] = None) -> None: ...

    @overload
    def schedule(self, when: When, task: Callable[[Context, A, B, C, D], None], a: A, b: B, c: C,
                 d: D, /, *, name: Optional[str] = None) -> None: ...

    @overload
    def schedule(self, when: When, task: Callable[..., None], a: Any, b: Any, c: Any, d: Any,
                 e: Any, /, *more: Any, name: Optional[str] = None) -> None: ...

    def schedule(self, when: When, task: Callable[..., None], /, *arguments: Any,
                 name: Optional[str] = None) -> None:
        """Runs a @raftcs.task once, after a timedelta or at a datetime with a time zone. With a
        `name`, it replaces the timer of that name, and cancel() takes it. Table services only."""
        self._schedule(when, task, arguments, name)

    def _schedule(self, when: When, task: Any, arguments: Tuple[Any, ...],
                  name: Optional[str]) -> None:
        raise TypeError("only a table service can schedule a task; use after() and on_timer")

    @property
    def capabilities(self) -> Dict[str, str]:
        """The session's client.capabilities. Only in on_session_start of a table service."""
        raise TypeError("only a table service learns the capabilities of a session")

    @property
    def caller(self) -> str:
        """The name of the caller's key; empty without keys. Table services only."""
        raise TypeError("only a table service learns the name of its caller's key")

    @property
    def user(self) -> str:
        """The user for whom a gateway vouches; otherwise the caller. Table services only."""
        raise TypeError("only a table service learns its user")

    def cancel(self, name: str) -> None:
        """Removes a timer, if it exists."""
        self._replica.timers.deadlines.pop(name, None)

    def push(self, session: int, name: str, *values: Any) -> bool:
        """Sends [name, values...] to a session. False: its window is full, or this is too large."""
        # A negative number may come from a client. As in C++, it names no session.
        return self._replica.push(session % (1 << 64), pack([name, *plain(values)]))


class Replica:
    def __init__(self, definition: Definition, push: Callable[[int, bytes], bool]) -> None:
        self.state: Any = definition.cls()
        self.timers = Timers()
        self.push = push
        self._definition = definition
        self._classes = ChainMap(
            getattr(sys.modules.get(definition.cls.__module__), "__dict__", {}),
            *(inspect.unwrap(each.function).__globals__ for each in definition.methods.values()))
        # From a second instance, so that a random initial value shows in snapshots.
        self.codec = None if hasattr(self.state, "write_snapshot") else StateCodec(
            definition.cls(), self._classes)

    def call(self, payload: bytes, version: int, context: Optional[Context]) -> Tuple[int, bytes]:
        """The app_code and the reply. Without a context, the call is a query."""
        name = name_of_call(payload)
        method = self._definition.methods.get(name or b"")
        if method is not None and (method.since > version or method.is_query != (context is None)):
            method = None
        if method is None and (name != b"$methods" or context is not None):
            return NO_SUCH_METHOD
        try:
            call = parse_call(payload)
        except ValueError:
            return NO_SUCH_METHOD
        if method is None:
            if len(call) > 1:
                return NO_SUCH_METHOD
            return 0, pack(self._definition.describe(version))
        try:
            if len(call) != 1 + len(method.readers):
                raise ValueError("wrong number of arguments")
            arguments = [read(value) for read, value in zip(method.readers, islice(call, 1, None))]
        except (ValueError, Refused):  # also from a dataclass that validates itself
            return Refused.WRONG_ARGUMENTS, method.wrong_arguments.encode()
        try:
            if context is None:
                result = method.function(self.state, *arguments)
            else:
                result = method.function(self.state, context, *arguments)
        except Refused as refusal:
            if not 1 <= refusal.code <= Refused.CODE_MAX:
                raise ValueError("the code of Refused must be from 1 to 999999") from refusal
            return int(refusal.code), refusal.text.encode()[:SENTENCE_BYTES_MAX]
        try:
            reply = method.encode_result(result)
        except ValueError:
            return BAD_RESULT
        return (0, reply) if len(reply) <= RESULT_BYTES_MAX else BAD_RESULT

    def next_timer_ns(self) -> Optional[int]:
        first = self.timers.first()
        return None if first is None else first[0] * NS_PER_MS

    def run_timers(self, context: Context) -> None:
        for _ in range(TIMERS_PER_CALL_MAX):
            first = self.timers.first()
            if first is None or first[0] > context.now_ms:
                return
            context.cancel(first[1])
            self.state.on_timer(context, first[1])

    def write_snapshot(self, out: BinaryIO, is_digest: bool = False) -> None:
        head = b"\x93" + pack(STATE_MARKER) + pack(dict(sorted(self.timers.deadlines.items())))
        fields = pack(None)
        if self.codec:
            fields = (self.codec.encode_for_digest if is_digest else self.codec.encode)(self.state)
        out.write((len(head) + len(fields)).to_bytes(8, "little") + head)
        out.write(fields)
        if self.codec is None:
            self.state.write_snapshot(out)

    def read_snapshot(self, source: BinaryIO, snapshot_version: int) -> None:
        size = int.from_bytes(_read_exactly(source, 8), "little")
        marker, timers, fields = parse(_read_exactly(source, size), PARSE_DEPTH_MAX, decode=True)
        if marker != STATE_MARKER:
            raise ValueError("the snapshot's header is malformed")
        for name, at_ms in pairs(timers):
            if type(name) is not str or type(at_ms) is not int or not 0 <= at_ms <= DEADLINE_MAX_MS:
                raise ValueError("the snapshot's timers are malformed")
            self.timers.set(name, at_ms)
        if fields is None:
            self.state.read_snapshot(source, snapshot_version)
        else:
            decode_state(fields, self.state, self._classes)
        if source.read(1):
            raise ValueError("the snapshot has unread bytes at its end")


def _read_exactly(source: BinaryIO, size: int) -> bytes:
    """In parts, so that a corrupt size allocates nothing."""
    parts = []
    while size > 0:
        parts.append(source.read(min(size, PART_BYTES)))
        if not parts[-1]:
            raise ValueError("the snapshot ends too early")
        size -= len(parts[-1])
    return b"".join(parts)
