"""Reads results out of replies. Rows are most of what comes, so they have a reader of their own: it
takes half the time of the general one.
"""
from __future__ import annotations

import struct
from typing import Any, Callable, List, Mapping, Optional, Sequence, Tuple, Union

from .msgpack import unpack_at

Value = Union[None, int, float, str, bytes]
Column = Tuple[str, Optional[str]]  # its name, and the type that it was declared with
Row = Tuple[Value, ...]
_real = struct.Struct(">d").unpack_from
_lengths = {0xDC: struct.Struct(">H"), 0xDD: struct.Struct(">I")}


class NotUtf8(bytes):
    """TEXT that is none: SQLite keeps whatever it is given."""


class Result:
    """What a statement or a batch returned, and what the program has read of it."""

    columns: Sequence[Column] = ()
    rows: Sequence[Row] = ()
    before = 0  # rows that came in earlier parts
    changes = 0
    last_id = 0
    has_id = False  # a last_id of 0 means the row 0
    more: Optional[List[int]] = None  # where the next part begins
    peeked: Optional[bytes] = None  # the packed statement, while only the first part is here
    is_utf8 = True
    writes = False
    waits = False  # the statement is deferred
    fetched = 0
    saw = 0  # flags of raftcs_sql_saw
    lacks_id = lacks_changes = False  # the service has not confirmed the value

    def __init__(self, number: int = 0, count: int = 0) -> None:
        self.number = number  # the library's, of the first statement
        self.count = count  # of statements
        self._counts: List[int] = []  # the changes of each

    def correct(self, committed: Mapping[Any, Sequence[Any]]) -> None:
        """Applies (changes, last_id) by result number."""
        for i in range(self.count):
            if self.number + i not in committed:
                continue
            changes, last_id = committed[self.number + i]
            self.lacks_id, self.last_id = last_id is None, last_id or 0
            self.lacks_changes |= changes is None
            if not self.lacks_changes:
                self.changes += changes - self._counts[i]

    def read(self, raw: bytes, at: int) -> int:
        """Reads the results of its statements, and returns where they end."""
        last_id = 0
        for _ in range(self.count):
            at = self._read_one(raw, at)
            self._counts.append(self.changes)
            last_id = self.last_id or last_id
        self.changes, self.last_id, self.waits = sum(self._counts), last_id, False
        return at

    def _read_one(self, raw: bytes, at: int) -> int:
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
