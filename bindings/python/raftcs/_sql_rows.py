"""Reads results out of replies. Rows are most of what comes, so they have a reader of their own: it
takes half the time of the general one.
"""
from __future__ import annotations

import struct
from typing import Callable, List, Optional, Sequence, Tuple, Union

from .msgpack import unpack_at

Value = Union[None, int, float, str, bytes]
Column = Tuple[str, Optional[str]]  # its name, and the type that it was declared with
Row = Tuple[Value, ...]
_real = struct.Struct(">d").unpack_from
_lengths = {0xDC: struct.Struct(">H"), 0xDD: struct.Struct(">I")}


class NotUtf8(bytes):
    """TEXT that is none: SQLite keeps whatever it is given."""


class Result:
    """What a statement gave, and what the program has looked at of that."""

    __slots__ = ("columns", "rows", "changes", "last_id", "more", "is_known", "fetched", "ended",
                 "saw_id", "saw_changes", "parts", "is_utf8", "before", "lacks_id", "lacks_changes")

    def __init__(self) -> None:
        self.columns: Sequence[Column] = ()
        self.rows: List[Row] = []
        self.before = 0  # rows that came in earlier parts, within a transaction
        self.changes = 0
        self.last_id = 0
        self.more: Optional[List[int]] = None  # where the next part begins
        self.is_utf8 = True
        self.is_known = False  # has the service said it?
        self.fetched = 0
        self.ended = False  # the program knows that there are no more rows
        self.saw_id = False
        self.saw_changes = False
        self.lacks_id = self.lacks_changes = False  # the committed value is unknown
        self.parts: List[Result] = []  # whose changes these are, if of several

    def waits(self) -> bool:
        """Is it one of a statement that was not sent yet?"""
        return not all(each.is_known for each in self.parts or (self,))

    def see_changes(self) -> int:
        """How many rows it has changed. The program knows that from now on."""
        for each in self.parts or (self,):
            each.saw_changes = True
        return sum(each.changes for each in self.parts or (self,))

    def read(self, raw: bytes, at: int) -> int:
        """Reads it; where it ends."""
        size, at = array_at(raw, at)
        self.columns, at = unpack_at(raw, at)
        count, at = array_at(raw, at)
        try:
            self.rows, at = _rows_at(raw, at, count, bytes.decode)
        except UnicodeDecodeError:
            self.rows, at = _rows_at(raw, at, count, _text_or_bytes)
            self.is_utf8 = False
        self.changes, at = unpack_at(raw, at)
        self.last_id, at = unpack_at(raw, at)
        self.more = None
        if size > 4:
            self.more, at = unpack_at(raw, at)
        self.is_known = True
        return at


def array_at(raw: bytes, at: int) -> Tuple[int, int]:
    """The number of its items, and where the first begins."""
    code = raw[at]
    if 0x90 <= code < 0xA0:
        return code & 0x0F, at + 1
    length = _lengths[code]
    return length.unpack_from(raw, at + 1)[0], at + 1 + length.size


def row_at(raw: bytes, at: int) -> Tuple[Row, int]:
    """One row, and where it ends. A TEXT that is no UTF-8 is as bytes."""
    rows, at = _rows_at(raw, at, 1, _text_or_bytes)
    return rows[0], at


def _text_or_bytes(raw: bytes) -> Union[str, NotUtf8]:
    try:
        return raw.decode()
    except UnicodeDecodeError:
        return NotUtf8(raw)


def _rows_at(raw: bytes, at: int, count: int,
             text: Callable[[bytes], Union[str, NotUtf8]]) -> Tuple[List[Row], int]:
    """The most frequent forms by itself, without a call for each."""
    rows: List[Row] = []
    for _ in range(count):
        width, at = array_at(raw, at)
        row: List[Value] = []
        put = row.append
        for _ in range(width):
            code = raw[at]
            at += 1
            if code < 0x80:
                put(code)
            elif 0xA0 <= code < 0xC0:
                end = at + code - 0xA0
                put(text(raw[at:end]))
                at = end
            elif code == 0xCB:
                put(_real(raw, at)[0])
                at += 8
            elif code == 0xC0:
                put(None)
            elif 0xD9 <= code < 0xDC:
                begin = at + (1 << code - 0xD9)
                at = begin + int.from_bytes(raw[at:begin], "big")
                put(text(raw[begin:at]))
            else:
                value, at = unpack_at(raw, at - 1)
                put(value)
        rows.append(tuple(row))
    return rows, at
