"""raftcs.Table: an ordered mapping whose rows the library keeps. This file only converts values."""
from __future__ import annotations

import dataclasses
import struct
import typing
from ctypes import byref, c_uint64, sizeof
from threading import get_ident
from typing import (Any, Callable, Dict, ItemsView, Iterator, MutableMapping, Optional, Tuple, Type,
                    TypeVar, ValuesView, overload)

from . import _ffi
from ._direct import MEMORY, word
from ._table_ffi import Packed, Range, Txn
from ._table_values import FORMER_NAMES, table_key, table_value
from ._typed_codec import decoder_of, encoder_of
from ._typed_values import checked_name

K = TypeVar("K")
V = TypeVar("V")
_fields_of_packed = struct.Struct("PN").unpack_from


class CallFailed(Exception):
    """The library has failed the call, and knows the reason. Catching this does not undo that."""


def check(status: int) -> bool:
    """False for a missing row or a full push window."""
    if status not in (_ffi.OK, _ffi.ERR_NOT_FOUND, _ffi.ERR_BUSY):
        raise CallFailed(status)
    return status == _ffi.OK


def renamed(*former_names: str, **options: Any) -> Any:
    """A dataclasses.field() with these options, which rows may have stored under another name."""
    return dataclasses.field(metadata={FORMER_NAMES: former_names}, **options)


class Call:
    """The call that one instance of a service is running."""

    def __init__(self) -> None:
        self.address: Any = None  # of its raftcs_txn_t, as a word()
        # Rows that the method may have changed in place: each object, and its stored encoding.
        self.tracked: Optional[Dict[Tuple[int, bytes], Tuple[Table[Any, Any], Any, bytes]]] = None
        # 0 between calls. Any other thread could outlive the call, and write into the next.
        self.thread = 0
        self.key, self.row = Packed(), Packed()
        self.row_pointer = byref(self.row)
        self.functions: Any = None

    def copy_functions(self, txn: Txn) -> Any:
        """They are the same in every call."""
        copy = Txn.from_buffer_copy(txn)
        self.functions = type("Functions", (), {
            name: getattr(copy, name) for name, *_ in Txn._fields_[12:]})
        return self.functions

    def txn(self) -> Any:
        if self.thread != get_ident():
            raise RuntimeError("tables and the context work only inside a method of their service, "
                               "on the thread that runs it")
        return self.address

    def write_back(self) -> None:
        for (_, key), (table, row, stored) in (self.tracked or {}).items():
            encoded = table._encode_row(row)
            if encoded != stored:
                table._put(key, encoded)


class Table(MutableMapping[K, V]):
    """A table of a service, ordered by key. Declare it as a class attribute:

        accounts = raftcs.Table(str, Account)

    In a command, changing a row that was read changes the table, as with a dict."""

    # mypy cannot infer K from the expression tuple[str, int], nor anything from Optional[int].
    @overload
    def __init__(self: Table[Any, V], key: Type[Tuple[Any, ...]], row: Type[V]) -> None: ...
    @overload
    def __init__(self, key: Type[K], row: Type[V]) -> None: ...
    @overload
    def __init__(self: Table[Any, Any], key: object, row: object) -> None: ...

    def __init__(self, key: Any, row: Any) -> None:
        self._key = table_key(key)
        self._row = table_value(row, is_stored=True)
        self._key_encoder, self._row_encoder = map(encoder_of, (self._key.write, self._row.write))
        self._key_decoder, self._row_decoder = map(decoder_of, (self._key.read, self._row.read))
        self._is_mutable = self._row.is_mutable
        self._name, self._number, self._call = "", 0, Call()

    def _bound(self, name: str, number: int, call: Call) -> Table[K, V]:
        table: Table[K, V] = object.__new__(type(self))
        for attribute, value in vars(self).items():  # faster to read than an updated __dict__
            setattr(table, attribute, value)
        table._name, table._number, table._call = name, number, call
        return table

    def _declaration(self, name: str) -> str:
        return f"{checked_name(name)}: {self._key.declaration} -> {self._row.declaration}"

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

    def _put(self, key: bytes, row: bytes) -> None:
        call = self._call
        txn = call.txn()
        if status := call.functions.put(txn, self._number, key, word(len(key)), row,
                                        word(len(row))):
            check(status)

    def _read(self, key: bytes) -> Any:
        """The row that the library has just given out, or the object that stands for it."""
        tracked = self._call.tracked if self._is_mutable else None
        if tracked is not None and (self._number, key) in tracked:
            return tracked[self._number, key][1]
        packed = self._call.row
        start = packed.data
        stored = MEMORY[start:start + packed.len]
        row = self._row_decoder(stored)
        if tracked is not None:
            tracked[self._number, key] = (self, row, stored)
        return row

    def __getitem__(self, key: K) -> V:
        call, raw = self._call, self._encode_key(key)
        txn = call.address if call.thread == get_ident() else call.txn()
        if status := call.functions.get(txn, self._number, raw, word(len(raw)), call.row_pointer):
            check(status)
            raise KeyError(key)
        if call.tracked is None:  # a query; this saves a call of _read()
            start, size = _fields_of_packed(call.row)
            row: V = self._row_decoder(MEMORY[start:start + size])
        else:
            row = self._read(raw)
        return row

    def __contains__(self, key: object) -> bool:
        txn, raw = self._call.txn(), self._encode_key(key)
        return check(self._call.functions.get(txn, self._number, raw, word(len(raw)), None))

    def __setitem__(self, key: K, row: V) -> None:
        raw, encoded = self._encode_key(key), self._encode_row(row)
        self._put(raw, encoded)
        if self._is_mutable and self._call.tracked is not None:
            self._call.tracked[self._number, raw] = (self, row, encoded)

    def __delitem__(self, key: K) -> None:
        txn, raw = self._call.txn(), self._encode_key(key)
        if not check(self._call.functions.erase(txn, self._number, raw, len(raw))):
            raise KeyError(key)
        (self._call.tracked or {}).pop((self._number, raw), None)

    def __len__(self) -> int:
        txn, count = self._call.txn(), c_uint64()
        check(self._call.functions.count(txn, self._number, count))
        return count.value

    def _walk(self, wanted: Range, with_rows: bool) -> Iterator[Tuple[K, Any]]:
        call, key = self._call, b""
        wanted.struct_size = sizeof(wanted)
        while True:
            txn = call.txn()
            if not check(call.functions.scan(txn, self._number, wanted, key or None, len(key),
                                             call.key, call.row if with_rows else None)):
                return
            key = MEMORY[call.key.data:call.key.data + call.key.len]
            yield self._key_decoder(key), self._read(key) if with_rows else None

    def scan(self, start: Any = None, stop: Any = None, *, prefix: Any = None,
             reverse: bool = False) -> Iterator[Tuple[K, V]]:
        """The keys and rows from `start` up to but not including `stop`, or down from there.

        `prefix` is the beginning of a string key, or the leading elements of a tuple key. The
        bounds of a tuple key may be shorter tuples. The table may change during the scan."""
        wanted = Range(reverse=reverse)
        for name, value in (("start", start), ("stop", stop), ("prefix", prefix)):
            if value is not None:
                raw = self._encode_key(value)
                setattr(wanted, name, raw)
                setattr(wanted, name + "_len", len(raw))
        return self._walk(wanted, with_rows=True)

    def __iter__(self) -> Iterator[K]:
        return (key for key, _ in self._walk(Range(), with_rows=False))

    def __reversed__(self) -> Iterator[K]:
        return (key for key, _ in self._walk(Range(reverse=True), with_rows=False))

    def items(self) -> ItemsView[K, V]:
        return typing.cast(ItemsView[K, V], _Items(self))

    def values(self) -> ValuesView[V]:
        return typing.cast(ValuesView[V], _Values(self))

    def clear(self) -> None:
        for key in self:
            del self[key]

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

    def __iter__(self) -> Iterator[Any]:
        return (row for _, row in self._scan())

    def __reversed__(self) -> Iterator[Any]:
        return (row for _, row in self._scan(reverse=True))
