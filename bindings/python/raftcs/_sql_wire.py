"""Messages of the service org.raftcs.sql (plugins/sql/README.md): statements out, results in.

What must hold: a step says what the program has looked at, and nothing more. Each thing that it
says needlessly is a conflict that nobody needed.
"""
from __future__ import annotations

import itertools
import os
import time
from sqlite3 import DataError, ProgrammingError
from typing import (Any, Dict, Generator, Iterable, List, NamedTuple, NoReturn, Optional, Sequence,
                    Tuple, TypeVar, Union)

from . import msgpack
from ._events import Reply
from ._sql_errors import INTERRUPTED, Conflict, of_sqlite
from ._sql_rows import Result, Value, array_at
from ._sql_text import CHANGING, kind_of

OK, REFUSED, CONFLICT, CHANGED, MALFORMED, TOO_LARGE, TOO_MUCH_WORK, FORGOTTEN, LOST = range(9)

Plain = Union[List[Value], Dict[str, Value]]  # parameters as they travel
DIGEST = 8  # bytes
KEPT_FROM = 4096  # bytes of earlier steps: fewer are sent again each time
FULL = 512 * 1024  # bytes: a larger message may be refused
SHORT_SEED = 0xFFFFFFFF  # enough where the service adds a name or a log index
SHOWN_MAX = 80  # of a statement, in an exception


class Ask(NamedTuple):
    """What is to be sent: a command, or a query."""

    command: bool
    payload: bytes
    pause_s: float = 0.0  # before it is sent
    name: Optional[str] = None  # under which the command runs once
    same: Optional[bytes] = None  # what must be equal when the name comes again


Found = TypeVar("Found")
Talk = Generator[Ask, Reply, Found]


class Refused(Exception):
    """A statement was refused: the one with this number, for this reason. Has SQLite also ended the
    transaction?"""

    def __init__(self, number: int, reason: Exception, is_over: bool = False) -> None:
        super().__init__(number, reason, is_over)
        self.number = number
        self.reason = reason
        self.is_over = is_over


class Circumstances(NamedTuple):
    """What `'now'` and random() depend on, so that they give the same on all members."""

    time_ms: int
    seed: int


def circumstances() -> Circumstances:
    """Those of this moment."""
    return Circumstances(time.time_ns() // 1_000_000, int.from_bytes(os.urandom(8), "big") >> 1)


class _StepSeeds:
    """The service seeds random() with the connection's name, the time and one of these. A counter
    never repeats within a millisecond, which 32 random bits would."""

    def __init__(self) -> None:
        self._counter = itertools.count(circumstances().seed)
        os.register_at_fork(after_in_child=self._restart)

    def _restart(self) -> None:
        self._counter = itertools.count(circumstances().seed)

    def next(self) -> Circumstances:
        """Those of a new step."""
        return Circumstances(time.time_ns() // 1_000_000, next(self._counter) & SHORT_SEED)


_step_seeds = _StepSeeds()


class Step:
    """A statement of a transaction. It is run again at the end, so it takes its time and its seed
    for random numbers along."""

    __slots__ = ("sql", "_rest", "result", "digests", "refused")

    def __init__(self, sql: str, parameters: Plain) -> None:
        self.sql = sql
        self._rest = b"".join(map(msgpack.pack, (parameters, *_step_seeds.next())))
        self.result = Result()
        self.digests = b""
        self.refused = 0  # with this code

    @property
    def size(self) -> int:
        """About so many bytes."""
        return len(self._rest) + len(self.sql)

    def packed(self, before: Optional[str]) -> bytes:
        """After a step with the text `before`."""
        return b"".join((b"\x95", _text(self.sql, before), self._rest, msgpack.pack(self._seen())))

    def _seen(self) -> Optional[List[Any]]:
        """What the program has seen of it; None: it is new."""
        if self.refused:
            return [self.refused]
        result = self.result
        if not result.is_known:
            return None
        # Whoever reads what RETURNING gives has the number from there.
        saw_id = result.saw_id or result.fetched > 0 and kind_of(self.sql).changes
        if not (result.columns or saw_id or result.saw_changes):
            return []
        at = DIGEST * result.fetched
        seen: List[Any] = [result.fetched, result.ended, self.digests[at:at + DIGEST]]
        if saw_id or result.saw_changes:
            seen += [result.last_id if saw_id else None,
                     result.changes if result.saw_changes else None]
        return seen


def _text(sql: str, before: Optional[str]) -> bytes:
    return b"\xc0" if sql == before else msgpack.pack(sql)


def _packed(items: Sequence[Step]) -> bytes:
    texts = [None, *(item.sql for item in items)]
    return _array([item.packed(before) for item, before in zip(items, texts)])


def commit(items: Sequence[Step], name: bytes) -> bytes:
    """The payload that ends a transaction, and what members keep of it under this name."""
    return b"\x93\xa6commit" + _packed(items) + msgpack.pack(name)


def attempt(items: Sequence[Step], name: bytes, kept: int, turn: int) -> bytes:
    """The payload of `try`. The member keeps what the steps do under this name, and so many of them
    it has already. Each transaction of that name has another turn."""
    return b"\x93\xa3try" + _packed(items[kept:]) + msgpack.pack([name, kept, turn])


def attempt_part(items: Sequence[Step], name: bytes, turn: int, step: Step) -> bytes:
    """The same with all steps, for the rows of one of them that have not come yet."""
    rows = max(len(step.digests) // DIGEST - 1, 0)
    begin = [items.index(step), rows, step.digests[-DIGEST:] if rows else b""]
    return b"\x94" + attempt(items, name, 0, turn)[1:] + msgpack.pack(begin)


def _array(items: List[bytes]) -> bytes:
    """Of what is packed already."""
    head = msgpack.pack([None] * len(items))
    return head[:len(head) - len(items)] + b"".join(items)


class Run:
    """Statements outside a transaction."""

    def __init__(self, statements: Iterable[Tuple[str, Plain]] = ()) -> None:
        self._statements: List[bytes] = []
        self._at = circumstances()
        self._last: Optional[str] = None
        self.size = 0
        self.last_change: Optional[int] = None  # the position of the last INSERT, UPDATE or DELETE
        for sql, values in statements:
            self.add(sql, values)

    def add(self, sql: str, values: Optional[Plain]) -> None:
        """One more. None: the text is of several, which have no parameters."""
        if kind_of(sql).verb in CHANGING:
            self.last_change = len(self._statements)
        packed = _text(sql, self._last)
        self._statements.append(b"\x91" + packed if values is None else
                                b"\x92" + packed + msgpack.pack(values))
        self._last = sql
        self.size += len(self._statements[-1])

    def __len__(self) -> int:
        return len(self._statements)

    def command(self, name: Optional[str], own: int) -> Ask:
        """What runs them; those of the program are behind `own` others."""
        same = None if name is None else b"".join(self._statements[own:])
        self._at = Circumstances(self._at.time_ms, self._at.seed & SHORT_SEED)
        return Ask(True, self.packed(), name=name, same=same)

    def packed(self, more: Optional[List[int]] = None) -> bytes:
        """The payload. With `more` it asks for the rest of the rows."""
        return b"".join((b"\x95\xa3run", _array(self._statements),
                         *map(msgpack.pack, (more, *self._at))))


def results(reply: Reply) -> List[Result]:
    """Those of `run`."""
    _check(reply)
    count, at = array_at(reply.data, 0)
    found = [Result() for _ in range(count)]
    for result in found:
        at = result.read(reply.data, at)
    return found


def tried(reply: Reply, items: Sequence[Step]) -> List[Result]:
    """Gives the new ones among these steps of a `try` their results."""
    _check(reply, items)
    new = [step for step in items if not step.refused and not step.result.is_known]
    _, at = array_at(reply.data, 0)
    for step in new:
        at = step.result.read(reply.data, at + 1)  # in an array of two
        step.digests, at = msgpack.unpack_at(reply.data, at)
    return [step.result for step in new]


def part_tried(reply: Reply, items: Sequence[Step], step: Step) -> None:
    """Gives this step the next rows of its result in the place of those before."""
    _check(reply, items)
    result, last_id = step.result, step.result.last_id
    result.before += len(result.rows)
    at = result.read(reply.data, array_at(reply.data, 0)[1] + 1)  # in an array of two
    result.last_id = last_id
    step.digests += msgpack.unpack_at(reply.data, at)[0][DIGEST:]


def committed(reply: Reply, items: Sequence[Step]) -> Tuple[int, int]:
    """The changes of all steps, and the last row's number."""
    _check(reply, items)
    changes, last_id = msgpack.unpack(reply.data)
    return changes, last_id


def value(reply: Reply) -> Any:
    """What has no statements and no steps is answered with."""
    try:
        _check(reply)
    except Refused as refused:
        raise refused.reason from None
    return msgpack.unpack(reply.data)


def _check(reply: Reply, items: Sequence[Step] = ()) -> None:
    if reply.app_code != OK:
        _refuse(reply.app_code, msgpack.unpack(reply.data), items)


def _refuse(code: int, reply: List[Any], items: Sequence[Step]) -> NoReturn:
    if code == REFUSED:
        raise Refused(reply[0], of_sqlite(reply[1], reply[2]), len(reply) > 3)
    if code in (CONFLICT, CHANGED):
        what = items[reply[0]].sql if reply else "the result"
        raise Conflict("what was read has changed meanwhile; nothing has happened, run it again: "
                       + what[:SHOWN_MAX])
    if code == TOO_MUCH_WORK:
        raise of_sqlite(INTERRUPTED, reply[1])
    raise (DataError if code == TOO_LARGE else ProgrammingError)(reply[0])
