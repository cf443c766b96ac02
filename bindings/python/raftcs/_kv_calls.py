"""The calls of the kv service: how each payload is encoded, and how its reply is read. Both kinds
of client use them, and raftcs.kv exports them.

"No such key" and "compare failed" are results of a call. Every other nonzero code raises KvError:
the command was applied, and the service refused it.
"""
from __future__ import annotations

import math
import operator
from typing import Any, Callable, List, Mapping, NamedTuple, Optional, Sequence, Tuple, Union

from . import _kv_commands as commands, msgpack
from ._base import bytes_of as _bytes
from ._events import Reply, ServerRequest
from ._kv_commands import COMPARE_FAILED, FORGOTTEN, MALFORMED, NOT_FOUND, OK, SINCE
from ._kv_refusals import KvError, ServiceTooOld, VersionForgotten

Text = Union[bytes, str]
# ("value", key, value or None), ("version", key, version), ("lock" or "election", name, fence).
Comparison = Tuple[str, Text, Union[Text, int, None]]


class Change(NamedTuple):
    """A change of a watched key. `event` is "put", "del" (`value` is None) or "lost". "lost" means
    that the watch has ended because its session fell behind; watch(key, prefix) restarts it, with
    the current values first. `prefix` is always False for "put" and "del"."""

    event: str
    key: bytes
    value: Optional[bytes]
    version: int
    prefix: bool = False


class Entry(NamedTuple):
    """A key with its value."""

    key: bytes
    value: bytes
    version: int


class Holder(NamedTuple):
    """The holder of a lock or election: its fencing token, its value, and the number of waiters."""

    fence: int
    value: Optional[bytes]
    waiting: int


class Range(NamedTuple):
    """Part of a range of keys. `more` is True if further keys follow."""

    entries: List[Tuple[bytes, bytes]]
    more: bool


def _maybe(value: Optional[Text]) -> Optional[bytes]:
    return None if value is None else _bytes(value)


def read_change(request: ServerRequest) -> Change:
    """Decodes the change that a watch has pushed."""
    event, key, value, version = msgpack.unpack(request.data)[:4]
    name = event.decode() if isinstance(event, bytes) else str(event)
    return Change(name, key, value if isinstance(value, bytes) else None, version, value is True)


class Call(NamedTuple):
    """A payload, and the function that reads its reply."""

    payload: bytes
    read: Callable[[Reply], Any]


def _answer(reply: Reply, *results: int) -> Any:
    if reply.app_code != OK and reply.app_code not in results:
        raise KvError(reply.app_code)
    return msgpack.unpack(reply.data) if reply.data else None


def _no_answer(reply: Reply) -> None:
    _answer(reply)


def _first(reply: Reply) -> int:
    return int(_answer(reply)[0])


def _found(reply: Reply) -> Optional[bytes]:
    value = _answer(reply, NOT_FOUND)
    return bytes(value[0]) if reply.app_code == OK else None


def _existed(reply: Reply) -> bool:
    _answer(reply, NOT_FOUND)
    return reply.app_code == OK


def _swapped(reply: Reply) -> bool:
    _answer(reply, COMPARE_FAILED, NOT_FOUND)
    return reply.app_code == OK


def _entries(reply: Reply) -> Range:
    more, rows = _answer(reply)
    return Range([(row[0], row[1]) for row in rows], bool(more))


def _page(reply: Reply) -> Tuple[List[Entry], bool]:
    more, rows = _answer(reply)
    return [Entry(*row[:3]) for row in rows], bool(more)


def _check_version(reply: Reply, command: str) -> None:
    if reply.app_code == MALFORMED:
        raise ServiceTooOld(version=SINCE[command])


def _first_since_2(reply: Reply) -> int:
    if reply.app_code == MALFORMED:
        raise ServiceTooOld()
    return _first(reply)


def _holder(reply: Reply) -> Optional[Holder]:
    _check_version(reply, "holder")
    found = _answer(reply, NOT_FOUND)
    return Holder(*found[:3]) if reply.app_code == OK else None


def _watched_from(reply: Reply) -> None:
    _check_version(reply, "watch_from")
    if reply.app_code == FORGOTTEN:
        raise VersionForgotten(*msgpack.unpack(reply.data))
    _answer(reply)


def _latest(reply: Reply) -> int:
    _check_version(reply, "version")
    return int(_answer(reply)[1])


def _transacted(reply: Reply) -> bool:
    if reply.app_code == COMPARE_FAILED:
        return False
    return _first_since_2(reply) > 0


def _deleted(reply: Reply) -> Tuple[int, bool]:
    _first_since_2(reply)
    _, count, more = _answer(reply)
    return int(count), bool(more)


def _entry(reply: Reply) -> Optional[Tuple[bytes, int]]:
    found = _answer(reply, NOT_FOUND)
    return (bytes(found[0]), int(found[1])) if reply.app_code == OK else None


def put(key: Text, value: Text, bound: bool = False, ttl: Optional[float] = None) -> Call:
    """Sets a key. The result is its version."""
    if not bound and ttl is None:
        return Call(commands.put(_bytes(key), _bytes(value)), _first)
    ttl_ms = 0 if ttl is None else max(1, math.ceil(ttl * 1000))
    return Call(commands.put_passing(_bytes(key), _bytes(value), bound, ttl_ms), _first_since_2)


def _comparison(what: Text, key: Text, expected: Union[Text, int, None]) -> List[Any]:
    # The service has one code for a malformed command and for a command that it lacks.
    kind = what.decode(errors="replace") if isinstance(what, bytes) else what
    name, given = f"comparison {what!r} of {key!r}", type(expected).__name__
    if kind == "value":
        if expected is not None and not isinstance(expected, (str, bytes, bytearray, memoryview)):
            raise TypeError(f"{name} needs bytes, str or None, not {given}")
        return [what, _bytes(key), _maybe(expected)]
    if kind not in ("version", "lock", "election"):
        raise ValueError(f"unknown {name}: use 'value', 'version', 'lock' or 'election'")
    if not isinstance(expected, int) or isinstance(expected, bool):
        raise TypeError(f"{name} needs an int, not {given}")
    if not -2**63 <= expected < 2**63:
        raise ValueError(f"{name}: {expected} does not fit in a signed 64-bit integer")
    return [what, _bytes(key), expected]


def transact(comparisons: Sequence[Comparison], changes: Mapping[Text, Optional[Text]]) -> Call:
    """Applies all changes if all comparisons hold. The result says whether they did."""
    compared = [_comparison(what, key, value) for what, key, value in comparisons]
    changed = [["del", _bytes(key)] if value is None else ["put", _bytes(key), _bytes(value)]
               for key, value in changes.items()]
    return Call(commands.transact(compared, changed), _transacted)


def delete(key: Text) -> Call:
    """Deletes a key. The result says whether it existed."""
    return Call(commands.delete(_bytes(key)), _existed)


def delete_prefix(prefix: Text) -> Call:
    """Deletes keys with this prefix. The result is their number, and whether more remain."""
    return Call(commands.delete_prefix(_bytes(prefix)), _deleted)


def cas(key: Text, expected: Optional[Text], value: Optional[Text]) -> Call:
    """Compare-and-swap. The result says whether the value was swapped."""
    return Call(commands.cas(_bytes(key), _maybe(expected), _maybe(value)), _swapped)


def incr(key: Text, delta: int = 1) -> Call:
    """Adds to a number. The result is the new number."""
    return Call(commands.incr(_bytes(key), operator.index(delta)), _first)


def append(key: Text, value: Text) -> Call:
    """Appends to a value. The result is its version."""
    return Call(commands.append(_bytes(key), _bytes(value)), _first)


def watch(key: Text, prefix: bool = False, from_version: Optional[int] = None) -> Call:
    """Begins a watch. It has no result."""
    if from_version is None:
        return Call(commands.watch(_bytes(key), prefix), _no_answer)
    return Call(commands.watch_from(_bytes(key), prefix, from_version), _watched_from)


def unwatch(key: Text, prefix: bool = False) -> Call:
    """Ends a watch. It has no result."""
    return Call(commands.unwatch(_bytes(key), prefix), _no_answer)


def latest() -> Call:
    """The service's latest version."""
    return Call(commands.version(), _latest)


def get(key: Text) -> Call:
    """The value, or None."""
    return Call(commands.get(_bytes(key)), _found)


def get_entry(key: Text) -> Call:
    """The value and its version, or None."""
    return Call(commands.get(_bytes(key)), _entry)


def range_of(first: Text, end: Optional[Text], limit: int = 1000) -> Call:
    """Part of a range of keys."""
    return Call(commands.range(_bytes(first), _maybe(end), limit), _entries)


def page_of(first: Text, end: Optional[Text], limit: int = 0) -> Call:
    """One page of a range, with versions, and whether more keys follow."""
    return Call(commands.range(_bytes(first), _maybe(end), limit), _page)


def holder(lock: Text) -> Call:
    """The holder of a lock, or None."""
    return Call(commands.holder(_bytes(lock)), _holder)


def leader(election: Text) -> Call:
    """The leader of an election, or None."""
    return Call(commands.leader(_bytes(election)), _holder)


def end_of(key: Text, prefix: bool) -> Optional[bytes]:
    """The exclusive end of the range of this key or prefix. None: it has no upper bound."""
    if not prefix:
        return _bytes(key) + b"\0"
    start = _bytes(key).rstrip(b"\xff")
    return start[:-1] + bytes([start[-1] + 1]) if start else None
