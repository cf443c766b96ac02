"""raftcs.Index: finds the rows of a table by their fields. The library maintains it."""
from __future__ import annotations

import copy
from ctypes import byref, sizeof
from pickle import loads
from typing import Any, Generic, List, Optional, Tuple

from ._compiled_codec import fast_pack
from ._direct import MEMORY, word
from ._index_fields import IndexField, find_field
from ._table import K, Table, V, check, values_and_origin
from ._table_ffi import FETCH_KEYS, FETCH_ONE, FETCH_PICKLE, FETCH_ROWS, Range, RowBatch
from ._table_page import Scan
from ._typed_values import checked_name


class Index(Generic[K, V]):
    """An index of a table (docs/extend/indexes.md). Declare it as a class attribute:

        jobs = raftcs.Table(int, Job)
        by_name = raftcs.Index(jobs, "name", unique=True)
        by_state = raftcs.Index(jobs, "state", "due")

    A value of an index is a tuple of its leading fields, or the first field alone."""

    def __init__(self, table: Table[K, V], *fields: str, unique: bool = False) -> None:
        if not (isinstance(table, Table) and fields
                and all(isinstance(each, str) for each in fields)):
            raise TypeError("an index takes a raftcs.Table and the names of one or more fields: "
                            'raftcs.Index(jobs, "state", "due")')
        self._table, self._is_unique = table, unique
        self._fields = [find_field(table._key, table._row, each) for each in fields]
        self._row_key = IndexField("$key", table._key, False, True, ())
        self._name, self._number = "", 0

    def _bound(self, name: str, number: int, table: Table[K, V]) -> Index[K, V]:
        index = copy.copy(self)
        index._name, index._number, index._table = name, number, table
        return index

    def _row_paths(self) -> List[Tuple[int, ...]]:
        return [each.path for each in self._fields if not each.is_in_key]

    def _declaration(self, name: str, table: str) -> str:
        return (f"{checked_name(name)}: {'unique ' if self._is_unique else ''}index "
                f"{table}({', '.join(each.name for each in self._fields)})")

    def _encode(self, value: Any, is_exact: bool = False) -> bytes:
        fields, values = self._fields, value if isinstance(value, tuple) else (value,)
        # A first field that is a tuple may stand alone too, since its elements are scalars.
        if fields[0].kind.parts and values and not isinstance(values[0], (tuple, type(None))):
            values = (values,)
        try:
            if len(values) > len(fields) + 1 or (is_exact and len(values) != len(fields)):
                raise ValueError("wrong number of fields")
            return fast_pack(list(map(IndexField.write, (*fields, self._row_key), values)))
        except ValueError as error:
            wanted = ", ".join(f"{each.name}: {each.kind.text}" for each in fields)
            raise TypeError(f"a value of index '{self._name}' must have the fields ({wanted}), "
                            f"not {value!r}: {error}") from None

    def scan(self, start: Any = None, stop: Any = None, *, prefix: Any = (),
             reverse: bool = False) -> Scan[K, V]:
        """The keys and rows from `start` up to but not including `stop`, in the order of the
        index, or with `reverse` in the opposite one. The key of a row may follow a bound's fields.

        `prefix` selects the rows whose leading fields equal it, so None selects those whose first
        field is absent. The table may change during the scan, which yields no row twice."""
        wanted = Range(reverse=reverse)
        for name, value in (("start", start), ("stop", stop), ("prefix", prefix)):
            if value is not None or name == "prefix":
                raw = self._encode(value)
                setattr(wanted, name, raw)
                setattr(wanted, name + "_len", len(raw))
        rows, held = self._table._scan_rows(wanted, self._number), self._table._held
        if held is not None and self._table._call.tracked is not None:
            rows = held.flushing(rows)
        return Scan._of(rows, self._table, wanted, self._number)

    def get(self, value: Any) -> Optional[Tuple[K, V]]:
        """The key and the row that have this value in all fields of a unique index, or None."""
        if not self._is_unique:
            raise TypeError(f"index '{self._name}' is not unique, so it has no get(). Use "
                            "scan(prefix=...)")
        table, call = self._table, self._table._call
        txn, raw = call.txn(), self._encode(value, is_exact=True)
        if table._held is not None:
            table._held.flush()
        batch = RowBatch(sizeof(RowBatch), FETCH_ONE | FETCH_KEYS | FETCH_ROWS | FETCH_PICKLE, 1)
        if not check(call.functions.fetch(txn, self._number, None, raw, word(len(raw)),
                                          byref(batch))):
            return None
        start, size, origin = values_and_origin(batch)
        key, row = loads(MEMORY[start:start + size])
        return table._load_key(key), table._read(fast_pack(key), table._load_row, row, origin)

    def __repr__(self) -> str:
        return f"<raftcs.Index {self._name}: {', '.join(each.name for each in self._fields)}>"
