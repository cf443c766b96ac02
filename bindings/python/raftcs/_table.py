"""raftcs.Table: an ordered mapping whose rows the library keeps. This file only converts values."""
from __future__ import annotations

import copy
import functools
import struct
import typing
from ctypes import addressof, byref, c_uint64, sizeof, string_at
from itertools import chain, repeat, starmap
from operator import itemgetter
from pickle import loads
from threading import get_ident
from typing import (Any, Callable, Dict, ItemsView, Iterator, MutableMapping, Optional, Sequence,
                    Set, Tuple, Type, TypeVar, Union, ValuesView, overload)

from . import _extension, _ffi
from ._compiled_codec import fast_pack, key_encoder_of, row_encoder_of, stored_decoder_of
from ._direct import MEMORY, WORDS, word
from ._table_changes import Derived, check_row, is_simple, stale_fields_in, watcher_of
from ._table_codec import loader_of, plain_class_of
from ._table_ffi import (FETCH_KEYS, FETCH_ONE, FETCH_PICKLE, FETCH_ROWS, ORIGIN_NONE,
                         ORIGIN_UNKNOWN, Range, RowBatch, Txn)
from ._table_page import RowType, Scan, array_of
from ._table_values import Role, table_key, table_value
from ._typed_values import checked_name, parse

if typing.TYPE_CHECKING:
    from ._held_rows import HeldRows

K = TypeVar("K")
V = TypeVar("V")
_FIRST_BATCH_ROWS = 2
_BATCH_ROWS_MAX = 128  # larger batches would start the garbage collector
values_and_origin = struct.Struct("16xPN16xQ").unpack_from  # of a RowBatch


class CallFailed(Exception):
    """The library has failed the call, and knows the reason. Catching this does not undo that."""


def check(status: int) -> bool:
    """False for a missing row or a full push window."""
    if status not in (_ffi.OK, _ffi.ERR_NOT_FOUND, _ffi.ERR_BUSY):
        raise CallFailed(status)
    return status == _ffi.OK


def _next_batch_rows(rows: int) -> int:
    """Many scans stop after a page. What they have read beyond it is wasted."""
    return min(4 * rows, rows + 32, _BATCH_ROWS_MAX)


class Call:
    """The call that one instance of a service is running."""

    def __init__(self, service: type = object) -> None:
        self.service = service
        self.address: Any = None  # of its raftcs_txn_t, as a word()
        # Rows that a command may change in place, by table and key. One that was read has a
        # snapshot. One that was assigned has its encoding, and may have both. None in a query.
        self.tracked: Optional[Dict[Tuple[int, bytes],
                                    Tuple[Table[Any, Any], Any, Any, Optional[bytes]]]] = None
        self.derived: Derived = {}
        self.origins: Dict[int, Tuple[Any, int]] = {}  # by id(), which holding the row keeps unique
        # A batch is valid as long as its table has the same object here. A write removes that.
        self.versions: Dict[int, object] = {}
        self.held: Tuple[HeldRows, ...] = ()  # of the tables that have one
        self.saw_caller = False  # or its session or user
        self.saw_time = False
        self.saw_session = False
        self.has_pages = False  # so its result may hold one
        # 0 between calls. Any other thread could outlive the call, and write into the next.
        self.thread = 0
        self.row = RowBatch(sizeof(RowBatch), FETCH_ONE | FETCH_ROWS | FETCH_PICKLE, 1)
        self.row_pointer = byref(self.row)
        self.raw_row = RowBatch(sizeof(RowBatch), FETCH_ONE | FETCH_ROWS, 1)  # for the C extension
        self.raw_row_pointer = byref(self.raw_row)
        self.functions: Any = None

    def copy_functions(self, txn: Txn) -> Any:
        """They are the same in every call. Fields that the library lacks are null."""
        known = string_at(addressof(txn), txn.struct_size)
        copy = Txn.from_buffer_copy(known.ljust(sizeof(Txn), b"\0"))
        self.functions = type("Functions", (), {
            name: getattr(copy, name) for name, *_ in Txn._fields_[12:]})
        return self.functions

    def txn(self) -> Any:
        if self.thread != get_ident():
            raise RuntimeError("tables and the context work only inside a method of their service, "
                               "on the thread that runs it")
        return self.address

    def fail(self, reason: str) -> None:
        text = reason.encode()
        raise CallFailed(self.functions.fail(self.txn(), text, len(text)))

    def write_back(self) -> None:
        for (_, key), (table, row, snapshot, stored) in list((self.tracked or {}).items()):
            if not table._is_tracked:
                table._check_copied(row, snapshot)
                continue
            if snapshot is not None and table._is_unchanged(row, snapshot):
                continue
            encoded = table._encode_row(row)
            if table._needs_check(row):
                table._check_row(row)
            if encoded != stored:
                table._put(key, encoded, ORIGIN_UNKNOWN)  # it continues the row at its key

    def end(self) -> None:
        if self.held and self.tracked is not None:
            for rows in self.held:
                rows.end()
        self.thread, self.tracked = 0, None
        if self.derived or self.origins or self.versions:
            self.derived.clear()
            self.origins.clear()
            self.versions.clear()


class Table(MutableMapping[K, V]):
    """A table of a service, ordered by key. Declare it as a class attribute:

        accounts = raftcs.Table(str, Account)

    In a command, changing a row that was read changes the table, as with a dict.

    `was` gives the table's former names. With `skip_unreadable`, scans pass over rows that hold an
    enum value which this code lacks."""

    # mypy cannot infer K from the expression tuple[str, int], nor anything from Optional[int].
    @overload
    def __init__(self: Table[Any, V], key: Type[Tuple[Any, ...]], row: Type[V], *,
                 was: Union[str, Sequence[str]] = (), skip_unreadable: bool = False) -> None: ...

    @overload
    def __init__(self, key: Type[K], row: Type[V], *,
                 was: Union[str, Sequence[str]] = (), skip_unreadable: bool = False) -> None: ...

    @overload
    def __init__(self: Table[Any, Any], key: object, row: object, *,
                 was: Union[str, Sequence[str]] = (), skip_unreadable: bool = False) -> None: ...

    def __init__(self, key: Any, row: Any, *,
                 was: Union[str, Sequence[str]] = (), skip_unreadable: bool = False) -> None:
        self._former_names = (was,) if isinstance(was, str) else tuple(was)
        self._options = " skip_unreadable" if skip_unreadable else ""
        self._key = table_key(key)
        self._undone: Set[str] = set()
        self._examined: Set[str] = set()  # each of those fields is examined once
        self._row = table_value(row, Role.ROW, self._undone)
        self._key_encoder, self._row_encoder = key_encoder_of(self._key), row_encoder_of(self._row)
        # Each is None unless the C extension can decode that type.
        self._key_codec, self._row_codec = map(stored_decoder_of, (self._key, self._row))
        self._load_key, self._load_row = loader_of(self._key), loader_of(self._row)
        self._plain_class, self._row_type = plain_class_of(self._row), RowType(self._row)
        self._snapshot, self._is_unchanged, self._needs_check = watcher_of(self._row)
        self._is_tracked = self._row.is_mutable or (self._row.has_code and bool(self._row.parts))
        # Then comparing with a snapshot is cheaper than encoding a new row a second time.
        self._is_flat = is_simple(self._row) and all(
            part.text in ("bool", "int", "float", "str") for part in self._row.parts)
        self._name, self._number, self._call = "", 0, Call()
        self._held: Optional[HeldRows] = None  # if an indexed field can change in place

    def _bound(self, name: str, number: int, call: Call) -> Table[K, V]:
        table: Table[K, V] = object.__new__(type(self))
        for attribute, value in vars(self).items():  # faster to read than an updated __dict__
            setattr(table, attribute, value)
        table._name, table._number, table._call = name, number, call
        if self._row.has_code:
            table._load_row = functools.partial(table._load_and_examine, self._load_row)
        return table

    def _declaration(self, name: str) -> str:
        names = " was ".join(map(checked_name, (name, *self._former_names)))
        return f"{names}: {self._key.declaration} -> {self._row.declaration}{self._options}"

    def _encode_key(self, key: Any) -> bytes:
        try:
            return self._key_encoder(key)
        except ValueError as error:
            raise TypeError(f"a key of table '{self._name}' must be of type {self._key.text}, "
                            f"not {key!r}: {error}") from None

    def _encode_row(self, row: Any) -> bytes:
        try:
            return self._row_encoder(row)
        except ValueError as error:
            raise TypeError(f"a row of table '{self._name}': {error}") from None

    def _warn(self, warning: str) -> None:
        text = f"a row of table '{self._name}': {warning}".encode()
        self._call.functions.note(self._call.txn(), text, len(text))

    def _load_and_examine(self, load: Callable[[Any], Any], values: Any) -> Any:
        self._undone.clear()  # concurrent calls share it, which at worst loses a warning
        row = load(values)
        if not self._undone <= self._examined:
            self._examined.update(self._undone)
            for warning in stale_fields_in(self._row, row):
                self._warn(warning)
        return row

    def _check_copied(self, row: Any, as_stored: Any) -> None:
        """Only a warning, because the method may be reusing a buffer."""
        if row != as_stored:
            name = type(row).__name__
            self._warn(f"a {name} was changed after it was stored, but the table keeps an "
                       f"immutable copy. Store it again, or declare the row as a {name}")

    def _check_row(self, row: Any) -> None:
        try:
            if self._held is not None:
                self._held.check_storable(row)
            for warning in check_row(self._row, row, self._call.derived):
                self._warn(warning)
        except (ValueError, TypeError, AssertionError) as error:
            raise TypeError(f"a row of table '{self._name}': {error}") from error

    def _check_key(self, raw: bytes) -> None:
        key = self._key.read(parse(raw))
        if self._encode_key(key) != raw:
            raise TypeError(f"a key of table '{self._name}' would be read back as {key!r}")

    def _put(self, key: bytes, row: bytes, origin: int) -> None:
        call = self._call
        txn = call.address if call.thread == get_ident() else call.txn()
        if call.versions:
            call.versions.pop(self._number, None)
        try:
            key_size, row_size, source = WORDS[len(key)], WORDS[len(row)], WORDS[origin]
        except IndexError:
            key_size, row_size, source = word(len(key)), word(len(row)), word(origin)
        if status := call.functions.put_row(txn, self._number, key, key_size, row, row_size,
                                            source):
            check(status)

    def _read(self, key: bytes, load: Callable[[Any], Any], values: Any, origin: int) -> Any:
        """The object for a row that the library has given out. A command has one for each key."""
        call = self._call
        if call.tracked is None or not self._is_tracked:
            row = load(values)
        elif (place := (self._number, key)) in call.tracked:
            row = call.tracked[place][1]
            if self._held is not None:
                self._held.read_again(key)
        else:
            row = load(values)
            if self._held is not None:
                row = self._held.loaded(key, row)
            call.tracked[place] = (self, row, self._snapshot(row, call.derived), None)
        if origin and row is not None:
            call.origins.setdefault(id(row), (row, origin))
        return row

    def __getitem__(self, key: K) -> V:
        call = self._call
        try:
            raw = self._key_encoder(key)
        except ValueError:
            raw = self._encode_key(key)  # explains the error
        txn = call.address if call.thread == get_ident() else call.txn()
        key_size = WORDS[len(raw)] if len(raw) < 1024 else word(len(raw))
        codec = self._row_codec
        if status := call.functions.fetch(txn, self._number, None, raw, key_size,
                                          call.raw_row_pointer if codec else call.row_pointer):
            check(status)
            raise KeyError(key)
        start, size, origin = values_and_origin(call.raw_row if codec else call.row)
        values = MEMORY[start:start + size]
        row: V = (self._read(raw, codec.decode, values, origin) if codec
                  else self._read(raw, self._load_row, loads(values)[0], origin))
        return row

    def __contains__(self, key: object) -> bool:
        txn, raw = self._call.txn(), self._encode_key(key)
        return check(self._call.functions.get(txn, self._number, raw, word(len(raw)), None))

    def __setitem__(self, key: K, row: V) -> None:
        call = self._call
        try:
            raw, encoded = self._key_encoder(key), self._row_encoder(row)
        except ValueError:
            raw, encoded = self._encode_key(key), self._encode_row(row)  # explains the error
        if self._key.has_code:
            self._check_key(raw)
        origin = ORIGIN_NONE
        if call.origins:  # an object that was not read may be a copy of one that was
            _, origin = call.origins.get(id(row), (row, ORIGIN_UNKNOWN))
        self._put(raw, encoded, origin)
        if call.tracked is None:
            return
        if self._is_tracked:
            snapshot = self._snapshot(row, call.derived) if self._is_flat else None
            if self._held is not None:
                self._held.check_unchanged(raw)
                self._held.stored(raw, row)
            call.tracked[self._number, raw] = (self, row, snapshot, encoded)
        elif type(row) is list or type(row) is bytearray:  # read back as a tuple or bytes
            call.tracked[self._number, raw] = (self, row, row[:], encoded)
        else:
            if self._row.record and type(row) is not self._row.record.cls:  # a NamedTuple
                self._check_row(row)
            if call.tracked:
                call.tracked.pop((self._number, raw), None)

    def __delitem__(self, key: K) -> None:
        txn, raw = self._call.txn(), self._encode_key(key)
        if not check(self._call.functions.erase(txn, self._number, raw, len(raw))):
            raise KeyError(key)
        self._call.versions.pop(self._number, None)
        if self._held is not None:
            self._held.check_unchanged(raw)
            self._held.deleted(raw)
        (self._call.tracked or {}).pop((self._number, raw), None)

    def __len__(self) -> int:
        txn, count = self._call.txn(), c_uint64()
        check(self._call.functions.count(txn, self._number, count))
        return count.value

    def _walk(self, wanted: Range, with_rows: bool, index: int = 0,
              batch: Optional[RowBatch] = None, after: bytes = b"") -> Iterator[Tuple[K, Any]]:
        """Builds a row only when the method reaches it, so that no other can fail the call.
        `index` is the number of the index to scan, which is never 0. `batch` and `after` continue
        a scan that the C extension has begun."""
        call, number, versions = self._call, self._number, self._call.versions
        load_key, load_row, is_basic = self._load_key, self._load_row, self._key.is_basic
        wanted.struct_size = sizeof(wanted)
        batch = batch or RowBatch(sizeof(RowBatch), 0, _FIRST_BATCH_ROWS)
        batch.flags = FETCH_KEYS | FETCH_PICKLE | FETCH_ROWS * with_rows
        while True:
            txn = call.txn()
            if not check(call.functions.fetch(txn, index or number, byref(wanted), after or None,
                                              word(len(after)), byref(batch))):
                return
            start, size, origin = values_and_origin(batch)
            values = iter(loads(MEMORY[start:start + size]))
            version = versions.setdefault(number, object())
            is_watched = origin or (self._is_tracked and call.tracked is not None)
            rows, is_built = values if with_rows else repeat(None), not with_rows
            if with_rows and not is_watched and self._plain_class is not None:
                rows, is_built = starmap(self._plain_class, values), True
            for key, row in zip(values, rows):  # keys and rows alternate in `values`
                if not is_built:
                    row = (self._read(fast_pack(key), load_row, row, origin) if is_watched
                           else load_row(row))
                    origin = origin and origin + 1
                yield key if is_basic else load_key(key), row
                if versions.get(number) is not version:
                    batch.rows_max = 1
                    break
            else:
                if batch.has_ended:
                    return
                batch.rows_max = _next_batch_rows(batch.rows_max)
            after = fast_pack(key)

    def _has_compiled_scans(self) -> bool:
        """A command's scan tracks each row for writing it back, which only _walk() does."""
        return bool(self._row_codec and self._key_codec) and self._call.tracked is None

    def _compiled_batches(self, wanted: Range, index: int,
                          with_keys: bool) -> Iterator[Iterator[Any]]:
        """Fetches as _walk() does, and leaves the rest of the scan to it at an unusual row."""
        call, number, versions = self._call, self._number, self._call.versions
        wanted.struct_size = sizeof(wanted)
        batch = RowBatch(sizeof(RowBatch), FETCH_KEYS | FETCH_ROWS, _FIRST_BATCH_ROWS)
        after, range_pointer, batch_pointer = b"", byref(wanted), byref(batch)
        while call.tracked is None:
            txn = call.address if call.thread == get_ident() else call.txn()
            size = WORDS[len(after)] if len(after) < 1024 else word(len(after))
            if status := call.functions.fetch(txn, index or number, range_pointer, after or None,
                                              size, batch_pointer):
                check(status)
                return
            start, size, _ = values_and_origin(batch)  # a query has no origins
            version = versions.setdefault(number, object())
            rows = _extension.compiled.Batch(
                self._key_codec, self._row_codec, MEMORY[start:start + size], with_keys, versions,
                number, version)
            yield rows
            last_key, is_complete = rows.progress()
            after = last_key or after
            if not is_complete or versions.get(number) is not version:
                break
            if batch.has_ended:
                return
            batch.rows_max = _next_batch_rows(batch.rows_max)
        rest = self._walk(wanted, True, index, batch, after)
        yield rest if with_keys else map(itemgetter(1), rest)

    def _copy_rows(self, wanted: Range, index: int, rows_max: int,
                   position: Optional[Tuple[RowBatch, bytes]]
                   ) -> Tuple[bytes, Optional[K], Optional[Tuple[RowBatch, bytes]]]:
        """For a query: an encoded list of rows, their last key, and the position after them, which
        is None if the scan has ended."""
        call, parts, count = self._call, [], 0
        batch, after = position or (RowBatch(sizeof(RowBatch), FETCH_ROWS), b"")
        wanted.struct_size, has_ended = sizeof(wanted), False
        while count < rows_max and not has_ended:
            batch.rows_max, txn = min(rows_max - count, _BATCH_ROWS_MAX), call.txn()
            has_ended = not check(call.functions.fetch(
                txn, index or self._number, byref(wanted), after or None, word(len(after)),
                byref(batch)))
            if not has_ended:
                parts.append(MEMORY[batch.values:batch.values + batch.values_len])
                after = MEMORY[batch.last_key:batch.last_key + batch.last_key_len]
                count, has_ended = count + batch.count, batch.has_ended
        last_key = None
        if count:
            last_key = (self._key_codec.decode(after) if self._key_codec
                        else self._load_key(parse(after, decode=True)))
        return array_of(count, parts), last_key, None if has_ended else (batch, after)

    def _scan_rows(self, wanted: Range, index: int = 0) -> Iterator[Tuple[K, Any]]:
        """Always a generator, because a method may call its close()."""
        if not self._has_compiled_scans():
            return self._walk(wanted, True, index)
        return (pair for rows in self._compiled_batches(wanted, index, True) for pair in rows)

    def scan(self, start: Any = None, stop: Any = None, *, prefix: Any = None,
             reverse: bool = False) -> Scan[K, V]:
        """The keys and rows from `start` up to but not including `stop`. With `reverse` the
        same rows come in descending order, so `start` is still the lower bound.

        `prefix` is the beginning of a string key, or the leading elements of a tuple key. The
        bounds of a tuple key may be shorter tuples. The table may change during the scan."""
        wanted = Range(reverse=reverse)
        for name, value in (("start", start), ("stop", stop), ("prefix", prefix)):
            if value is not None:
                raw = self._encode_key(value)
                setattr(wanted, name, raw)
                setattr(wanted, name + "_len", len(raw))
        return Scan._of(self._scan_rows(wanted), self, wanted, 0)

    def __iter__(self) -> Iterator[K]:
        return (key for key, _ in self._walk(Range(), with_rows=False))

    def __reversed__(self) -> Iterator[K]:
        return (key for key, _ in self._walk(Range(reverse=True), with_rows=False))

    def items(self) -> ItemsView[K, V]:
        return typing.cast(ItemsView[K, V], _Items(self))

    def values(self) -> ValuesView[V]:
        return typing.cast(ValuesView[V], _Values(self))

    def popitem(self) -> Tuple[K, V]:
        """Removes the readable row with the lowest key."""
        if not self._options:
            return super().popitem()
        for key, _ in self.items():
            return key, self.pop(key)
        raise KeyError("the table has no readable row")

    def clear(self) -> None:
        for key in self:
            del self[key]

    def __copy__(self) -> Dict[K, V]:
        """A dict of the same rows. The default would give a second handle on this table."""
        return dict(self.items())

    def __deepcopy__(self, memo: Dict[int, Any]) -> Dict[K, V]:
        return copy.deepcopy(dict(self.items()), memo)

    def __repr__(self) -> str:
        return f"<raftcs.Table {self._name}: {self._key.text} -> {self._row.text}>"


class _Items(ItemsView[Any, Any]):
    def __init__(self, table: Table[Any, Any]) -> None:
        super().__init__(table)
        self._scan: Callable[..., Iterator[Tuple[Any, Any]]] = table.scan

    def __iter__(self) -> Iterator[Tuple[Any, Any]]:
        return self._scan()

    def __reversed__(self) -> Iterator[Tuple[Any, Any]]:
        return self._scan(reverse=True)


class _Values(ValuesView[Any]):
    def __init__(self, table: Table[Any, Any]) -> None:
        super().__init__(table)
        self._scan: Callable[..., Iterator[Tuple[Any, Any]]] = table.scan
        self._table = table

    def __iter__(self) -> Iterator[Any]:
        table = self._table
        if table._has_compiled_scans() and getattr(self._scan, "__func__", None) is Table.scan:
            return chain.from_iterable(table._compiled_batches(Range(), 0, False))
        return map(itemgetter(1), self._scan())

    def __reversed__(self) -> Iterator[Any]:
        return map(itemgetter(1), self._scan(reverse=True))
