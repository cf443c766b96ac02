"""Fails a read that changes an indexed field, because a lookup would miss that row."""
from __future__ import annotations

from decimal import Decimal
from typing import Any, Callable, Iterator, List, Tuple

from ._index import Index
from ._index_fields import leaf_paths, without_optional
from ._table import Table
from ._table_values import Convert, TableValue
from .msgpack import pack

_ROW_REPAIR = "Deploy the code without that index, store each row again, and then add the index"
_KEY_REPAIR = ("Deploy code whose key has plain types such as str, move the row to the corrected "
               "key, and then deploy this code again")


class _Leaf:
    """A scalar in a key or a row."""

    def __init__(self, kind: TableValue, path: Tuple[int, ...]) -> None:
        self._steps = []
        for position in path:
            kind = without_optional(kind)
            self._steps.append((kind.record, position))
            kind = kind.parts[position]
        self.kind = without_optional(kind)
        records = [record for record, _ in self._steps if record]
        is_flag = self.kind.text == "int" and not self.kind.is_basic  # it reads -1 as all its bits
        self.has_code = is_flag or self.kind.has_code or any(each.has_code for each in records)

    def differs(self, stored: Any, value: Any) -> bool:
        """Takes the pickled key or row, and the object that was read from it."""
        for record, position in self._steps:
            if stored is None or value is None:
                break
            stored, value = stored[position], (record.values(value) if record else value)[position]
        if stored is None or value is None:
            return stored is not value
        if self.kind.text == "decimal":
            return bool(Decimal(stored) != value)
        written = value if self.kind.has_code else self.kind.write(value)
        if type(written) is type(stored):
            return bool(written != stored)
        return pack(written) != pack(stored)  # a subclass may have its own ==


def _leaves_of(index: Index[Any, Any]) -> Iterator[Tuple[str, TableValue, _Leaf]]:
    """Each with the name of its field, and the type of the key or row that contains it."""
    for field in index._fields:
        whole = index._table._key if field.is_in_key else index._table._row
        for path in leaf_paths(field.kind):
            yield field.name, whole, _Leaf(whole, field.path + path)


def _checking(load: Convert, checks: List[Tuple[_Leaf, str]],
              fail: Callable[[str], None]) -> Convert:
    def load_and_check(stored: Any) -> Any:
        value = load(stored)
        for leaf, reason in checks:
            if leaf.differs(stored, value):
                fail(reason)
        return value

    return load_and_check if checks else load


def check_reads(table: Table[Any, Any], indexes: List[Index[Any, Any]]) -> None:
    """Makes a bound table fail a call that reads a key or row which a lookup would miss."""
    of_rows: List[Tuple[_Leaf, str]] = []
    of_keys = [(leaf, f"a key of table '{table._name}' is stored in another spelling than str() "
                      f"gives, so lookups miss its row. {_KEY_REPAIR}")
               for path in leaf_paths(table._key)
               if (leaf := _Leaf(table._key, path)).kind.has_spellings]
    for index in indexes:
        for field, whole, leaf in _leaves_of(index):
            checks, repair = ((of_keys, _KEY_REPAIR) if whole is table._key
                              else (of_rows, _ROW_REPAIR))
            if leaf.has_code:
                checks.append((leaf, f"in table '{table._name}', field '{field}' is read as "
                                     f"another value than the stored one in index '{index._name}'. "
                                     + repair))
    table._load_key = _checking(table._load_key, of_keys, table._call.fail)
    table._load_row = _checking(table._load_row, of_rows, table._call.fail)
    # The C extension would bypass the checks.
    table._key_codec = None if of_keys else table._key_codec
    table._row_codec = None if of_rows else table._row_codec
