"""Scans and their pages. A query can return a page without decoding its rows."""
from __future__ import annotations

from functools import cached_property
from inspect import GEN_CREATED, getgeneratorstate
from itertools import chain, islice
from operator import index
from typing import TYPE_CHECKING, Any, Callable, Generic, Optional, Sequence, TypeVar, overload

from ._compiled_codec import has_plain_attributes, row_encoder_of, stored_decoder_of
from ._table_codec import loader_of
from ._table_values import TableValue, list_of
from ._typed_values import parse

if TYPE_CHECKING:
    from ._table import Table
    from ._table_ffi import Range, RowBatch

K = TypeVar("K")
V = TypeVar("V")
_EXACT_FORMATS = ("timestamp", "date", "duration", "uuid", "decimal", "uint64", "enum[")


def array_of(count: int, encoded: Sequence[bytes]) -> bytes:
    return b"".join([b"\xdd", count.to_bytes(4, "big"), *encoded])


def _round_trips(kind: TableValue) -> bool:
    """Whether reading and then writing gives the same value, and runs none of the user's code."""
    record = kind.record
    if kind.has_code or kind.shape in ("set", "map"):
        return False
    if not kind.shape:
        return kind.is_basic or kind.text.startswith(_EXACT_FORMATS)
    if record and not issubclass(record.cls, dict) and not (
            type(record.cls) is type and has_plain_attributes(record.cls, record.names)):
        return False
    return all(map(_round_trips, kind.parts))


class RowType:
    """What the pages of one table share."""

    def __init__(self, kind: TableValue) -> None:
        self._kind = kind
        self.round_trips = _round_trips(kind)

    def is_item_of(self, result: TableValue) -> bool:
        if result.shape != "list":
            return False
        ours, item = self._kind, result.parts[0]
        return item.text == ours.text and (item.record and item.record.cls) is (
            ours.record and ours.record.cls)

    @cached_property
    def decode_list(self) -> Callable[[bytes], Any]:
        kind = list_of(self._kind)
        codec, load = stored_decoder_of(kind), loader_of(kind)
        return codec.decode if codec else lambda raw: load(parse(raw, decode=True))


class Page(Sequence[V], Generic[K, V]):
    """The result of Scan.page(). A method may return it wherever its result has a list."""

    def __init__(self, rows: list[V], last_key: Optional[K]) -> None:
        self._rows: Optional[list[V]] = rows
        self.last_key = last_key  # None if the page is empty

    @property
    def rows(self) -> list[V]:
        """Changing this list changes the page."""
        assert self._rows is not None
        return self._rows

    @overload
    def __getitem__(self, at: int) -> V: ...

    @overload
    def __getitem__(self, at: slice) -> list[V]: ...

    def __getitem__(self, at: Any) -> Any:
        return self.rows[at]

    def __iter__(self) -> Any:
        return iter(self.rows)

    def __len__(self) -> int:
        return len(self.rows)

    def __eq__(self, other: object) -> bool:
        return self.rows == (other.rows if isinstance(other, Page) else other)

    def __repr__(self) -> str:
        return f"Page({self.rows!r}, {self.last_key!r})"

    def __reduce__(self) -> Any:
        return Page, (self.rows, self.last_key)

    def _encoded_as(self, result: TableValue) -> Optional[bytes]:
        return None


class _StoredPage(Page[K, V]):
    """It decodes its rows when the method first looks at one."""

    def __init__(self, row_type: RowType, encoded: bytes, last_key: Optional[K]) -> None:
        self._row_type, self._encoded, self._rows, self.last_key = row_type, encoded, None, last_key

    @property
    def rows(self) -> list[V]:
        if self._rows is None:
            self._rows = self._row_type.decode_list(self._encoded)
        return self._rows

    def __len__(self) -> int:
        return int.from_bytes(self._encoded[1:5], "big") if self._rows is None else len(self._rows)

    def _encoded_as(self, result: TableValue) -> Optional[bytes]:
        return self._encoded if self._rows is None and self._row_type.is_item_of(result) else None


class Scan(chain[tuple[K, V]]):
    """An iterator over keys and rows. As a chain, it runs no Python code of its own for a step."""

    _steps: list[Any]  # The chain takes this one generator at its first step.
    _table: Table[K, V]
    _range: Range
    _index: int
    _position: Optional[tuple[RowBatch, bytes]] = None  # after the pages so far

    @classmethod
    def _of(cls, generator: Any, table: Table[K, V], wanted: Range, number: int) -> Scan[K, V]:
        steps = [generator]
        scan: Scan[K, V] = cls.from_iterable(steps)  # type: ignore[assignment]
        scan._steps, scan._table, scan._range, scan._index = steps, table, wanted, number
        return scan

    def close(self) -> None:
        self._steps[0].close()

    def page(self, count: int) -> Page[K, V]:
        """The next rows, at most `count`, and the key of the last one."""
        table, count = self._table, index(count)
        table._call.has_pages = True
        if count <= 0:
            return Page([], None)
        # A command tracks its rows, and a running scan has fetched some ahead.
        if (table._call.tracked is not None or not table._row_type.round_trips
                or getgeneratorstate(self._steps[0]) != GEN_CREATED):
            pairs = list(islice(self, count))
            return Page([row for _, row in pairs], pairs[-1][0] if pairs else None)
        encoded, last_key, self._position = table._copy_rows(self._range, self._index, count,
                                                             self._position)
        if self._position is None:
            self.close()
        else:
            self._steps[0] = table._walk(self._range, True, self._index, *self._position)
        return _StoredPage(table._row_type, encoded, last_key)


class ResultEncoder:
    """Copies the stored rows of a page that is a result, or a part of its records and tuples."""

    def __init__(self, kind: TableValue) -> None:
        self._kind = kind

    @cached_property
    def _encode_plainly(self) -> Callable[[Any], bytes]:
        return row_encoder_of(self._kind)

    @cached_property
    def _parts(self) -> list[ResultEncoder]:
        return list(map(ResultEncoder, self._kind.parts))

    def _items_of(self, value: Any) -> Any:
        record = self._kind.record
        if record is not None:
            return record.values(value) if type(value) is record.cls else ()
        is_tuple = self._kind.shape == "tuple" and type(value) is tuple
        return value if is_tuple and len(value) == len(self._kind.parts) else ()

    def encode(self, value: Any) -> bytes:
        if isinstance(value, Page):
            return value._encoded_as(self._kind) or self._encode_plainly(value.rows)
        items = self._items_of(value)
        if not any(isinstance(each, Page) for each in items):
            return self._encode_plainly(value)
        try:
            return array_of(len(items), list(map(ResultEncoder.encode, self._parts, items)))
        except ValueError:
            return self._encode_plainly(value)  # names the field at fault
