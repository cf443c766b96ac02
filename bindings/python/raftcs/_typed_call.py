"""Reads a call to a deterministic service without building more of it than its types accept.

One byte can be a list of 64 bytes in memory, so a large call of the wrong type could otherwise
exceed the service's memory limit, on every replica."""
from __future__ import annotations

import struct
from typing import Any, Iterator, Optional, Tuple

from ._compiled_codec import fast_parse
from ._typed_values import DEPTH_MAX, parse_items

EAGER_BYTES_MAX = 16 << 10
_ARRAYS = frozenset([*range(0x90, 0xA0), 0xDC, 0xDD])
_CONTAINERS = _ARRAYS | {*range(0x80, 0x90), 0xDE, 0xDF}


def _open(raw: bytes, at: int) -> Tuple[int, int]:
    """The number of values in the array or map at `at`, and where the first one begins."""
    code = raw[at]
    width = 0 if code < 0xA0 else 4 if code & 1 else 2
    size = int.from_bytes(raw[at + 1:at + 1 + width], "big") if width else code & 0x0F
    return size if code in _ARRAYS else 2 * size, at + 1 + width


def _skip(raw: bytes, count: int, at: int, depth: int = DEPTH_MAX) -> int:
    if depth < 0:
        raise ValueError("nested too deeply")
    for _ in range(count):
        code = raw[at]
        if code < 0x80:
            at += 1
        elif 0xA0 <= code < 0xC0:
            at += 1 + (code & 0x1F)
        elif code in _CONTAINERS:
            at = _skip(raw, *_open(raw, at), depth - 1)
        else:
            at = parse_items(raw, at, 1, 0, False)[1]
    return at


class _Lazy:
    """Stands for the list or tuple that parse() would give, but can only be iterated."""

    place: Tuple[bytes, int, int]

    def __len__(self) -> int:
        return self.place[1]

    def __iter__(self) -> Iterator[Any]:
        raw, count, at = self.place
        for left in reversed(range(count)):
            if raw[at] in _CONTAINERS:
                yield _lazy(raw, at)
                at = _skip(raw, 1, at) if left else at
            else:
                (item,), at = parse_items(raw, at, 1, 0, False)
                yield item


_LazyArray, _LazyMap = type("list", (_Lazy, list), {}), type("tuple", (_Lazy, tuple), {})


def _lazy(raw: bytes, at: int) -> Any:
    made = _LazyArray() if raw[at] in _ARRAYS else _LazyMap()
    made.place = (raw, *_open(raw, at))
    return made


def name_of_call(raw: bytes) -> Optional[bytes]:
    """Reads only the beginning. None: it is not an array that begins with a string."""
    if len(raw) > 1 and 0x90 < raw[0] < 0xA0 and 0xA0 <= raw[1] < 0xC0:  # nearly every call
        end = 2 + (raw[1] & 0x1F)
        return raw[2:end] if end <= len(raw) else None
    try:
        count, at = _open(raw, 0) if raw[0] in _ARRAYS else (0, 0)
        name = parse_items(raw, at, 1, 0, False)[0][0] if count else None
    except (LookupError, ValueError, struct.error):
        return None
    return name if type(name) is bytes else None


def parse_call(raw: bytes) -> Any:
    """As parse(). Requires: the call has a name."""
    if len(raw) <= EAGER_BYTES_MAX:
        return fast_parse(raw)
    try:
        if _skip(raw, 1, 0) == len(raw):
            return _lazy(raw, 0)
    except (LookupError, struct.error):
        pass
    raise ValueError("not one MessagePack value")
