"""Reads a list of flat records with the package msgpack, without building a dict for each.

A marker replaces the head and the first name of each record. That turns the page into one array,
of which every column is a slice. Those bytes may also occur inside a value. So the result counts
only if there was one replacement for each record, and each record begins with a marker."""
from __future__ import annotations

import math
import struct
from operator import countOf
from typing import Any, Callable, List, Optional, Sequence

from ._typed_codec import extension
from .msgpack import pack

_MARKER = 0xF8F9FAFBFCFDFEF7  # it has only one encoding, and equals no float
_PACKED_MARKER = pack(_MARKER)
_ARRAY_16, _ARRAY_32 = 0xDC, 0xDD
_FIELD_BYTES_MAX = 64  # on average; searching longer values costs more than it saves


def map_head(size: int) -> bytes:
    return bytes([0x80 + size]) if size < 16 else struct.pack(">BH", 0xDE, size)


def _is_of_type(column: List[Any], cls: type) -> bool:
    if countOf(map(type, column), cls) != len(column):
        return False
    if cls is int:
        return bool(max(column) < 1 << 63)
    return cls is not float or all(map(math.isfinite, column))


def page_decoder(names: Sequence[str], types: Sequence[type],
                 build: Callable[..., Any]) -> Callable[[bytes], Optional[List[Any]]]:
    """`build` takes the fields by position. The decoder returns None to leave a page to another."""
    beginning = map_head(len(names)) + pack(names[0])
    labels, width = [_MARKER, *names[1:]], 2 * len(names)

    def decode(raw: bytes) -> Optional[List[Any]]:
        if raw[0] not in (_ARRAY_16, _ARRAY_32):  # fewer than 16 records do not repay the setup
            return None
        head = raw[:3 if raw[0] == _ARRAY_16 else 5]
        count = int.from_bytes(head[1:], "big")
        if len(raw) > count * len(names) * _FIELD_BYTES_MAX or _PACKED_MARKER in raw:
            return None
        pieces = raw.split(beginning)
        if pieces[0] != head or len(pieces) != 1 + count:
            return None
        pieces[0] = struct.pack(">BI", _ARRAY_32, count * width)
        items = extension.unpackb(_PACKED_MARKER.join(pieces))
        columns = [items[at::width] for at in range(1, width, 2)]
        for i, label in enumerate(labels):
            if items[2 * i::width].count(label) != count or not _is_of_type(columns[i], types[i]):
                return None
        return list(map(build, *columns))

    return decode
