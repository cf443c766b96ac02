"""Python values to those of SQLite and back, with the adapters and converters of Python's sqlite3:
what a program has registered there holds here too.
"""
from __future__ import annotations

import re
import sqlite3
import weakref
from functools import cached_property
from sqlite3 import PARSE_COLNAMES, PARSE_DECLTYPES, OperationalError, ProgrammingError
from typing import (Any, Callable, Dict, Iterator, List, Mapping, Optional, Sequence, Tuple, Union,
                    cast)

from ._sql_rows import Column, NotUtf8, Value

Plain = Union[List[Value], Dict[str, Value]]  # parameters as they are sent
Parameters = Union[Sequence[Any], Mapping[str, Any]]
Converter = Callable[[bytes], Any]
Description = Tuple[Tuple[str, None, None, None, None, None, None], ...]

_converters = cast(Dict[str, Converter], getattr(sqlite3, "converters"))
_adapters = cast(Dict[Tuple[type, type], Any], getattr(sqlite3, "adapters"))
_AS_IT_IS = frozenset((int, float, str, bytes, type(None)))
_NAMED = re.compile(r"[:@$](\w+)")


def plain(parameters: Parameters, sql: str) -> Plain:
    """What can travel, of what the program gives."""
    if not isinstance(parameters, (list, tuple)) and isinstance(parameters, Mapping):
        found = {}
        for name in _NAMED.findall(sql):
            try:
                found[name] = _plain(parameters[name], f":{name}")
            except KeyError:  # the service says so, if it is the name of a parameter
                pass
        return found
    if not hasattr(parameters, "__len__") or not hasattr(parameters, "__getitem__"):
        raise ProgrammingError("parameters are of unsupported type")
    return [_plain(parameters[number], number + 1) for number in range(len(parameters))]


def _plain(value: Any, name: Union[int, str]) -> Value:
    if type(value) not in _AS_IT_IS or (type(value), sqlite3.PrepareProtocol) in _adapters:
        if not isinstance(value, bytearray):
            value = sqlite3.adapt(value, sqlite3.PrepareProtocol, value)
        if not isinstance(value, (int, float, str, bytes, type(None))):
            try:
                value = bytes(memoryview(value))
            except TypeError:
                raise ProgrammingError(f"Error binding parameter {name}: type "
                                       f"'{type(value).__name__}' is not supported") from None
    if isinstance(value, int) and not -1 << 63 <= value < 1 << 63:
        raise OverflowError("Python int too large to convert to SQLite INTEGER")
    return cast(Value, value)


class Reader:
    """Makes Python values of the rows of one result."""

    def __init__(self, columns: Sequence[Column] = (), detect_types: int = 0,
                 is_utf8: bool = True) -> None:
        self._converters: List[Optional[Converter]] = []
        self._names: List[str] = []
        for name, declared in columns:
            converter = None
            if detect_types & PARSE_COLNAMES:
                bracketed = re.search(r"\[([^\]]*)\]", name)
                converter = _converters.get(bracketed[1].upper()) if bracketed else None
                name = re.split(r" ?\[", name, maxsplit=1)[0]
            if converter is None and detect_types & PARSE_DECLTYPES and declared:
                converter = _converters.get(re.split(r"[ (]", declared, maxsplit=1)[0].upper())
            self._converters.append(converter)
            self._names.append(name)
        self.converts = not is_utf8 or any(self._converters)  # even with the default text_factory
        self.description: Optional[Description] = tuple(
            (name, None, None, None, None, None, None) for name in self._names) or None

    def row(self, values: Tuple[Value, ...], text_factory: Converter) -> Tuple[Any, ...]:
        """One row."""
        return tuple([self._value(value, name, converter, text_factory)
                      for value, name, converter in zip(values, self._names, self._converters)])

    def _value(self, value: Value, name: str, converter: Optional[Converter],
               text_factory: Converter) -> Any:
        if value is None:
            return None
        if converter is not None:
            raw = bytes(value) if isinstance(value, bytes) else self._as_text(value).encode()
            return converter(raw) if raw else None
        if isinstance(value, NotUtf8):
            if text_factory is str:
                raise OperationalError(f"Could not decode to UTF-8 column '{name}' with text "
                                       f"'{value.decode(errors='replace')}'")
            return text_factory(bytes(value))
        if text_factory is not str and isinstance(value, str):
            return text_factory(value.encode())
        return value

    def _as_text(self, value: Value) -> str:
        """Asks SQLite to write a float, because the digits depend on its version."""
        if isinstance(value, float):
            return str(self._sqlite.execute("select cast(? as text)", (value,)).fetchone()[0])
        return str(value)

    @cached_property
    def _sqlite(self) -> sqlite3.Connection:
        database = sqlite3.connect(":memory:", check_same_thread=False)
        weakref.finalize(self, database.close)
        return database


def _folded(name: str) -> str:
    """As SQLite compares names: only ASCII letters are the same in both cases."""
    return name.lower() if name.isascii() else name


class Row(Sequence[Any]):
    """A row whose values have the names of their columns, too; for row_factory. Names are compared
    without regard to case."""

    __slots__ = ("_description", "_values")

    def __init__(self, cursor: Any, values: Tuple[Any, ...]) -> None:
        if not hasattr(cursor, "description"):
            raise TypeError(f"a cursor is expected, not {type(cursor).__name__}")
        if not isinstance(values, tuple):
            raise TypeError(f"a tuple is expected, not {type(values).__name__}")
        self._description: Description = cursor.description or ()
        self._values = values

    def keys(self) -> List[str]:
        """The names of the columns."""
        return [column[0] for column in self._description]

    def __getitem__(self, key: Any) -> Any:
        if isinstance(key, (int, slice)):
            return self._values[key]
        if not isinstance(key, str):
            raise IndexError("Index must be int or string")
        for column, value in zip(self._description, self._values):
            if column[0] == key or _folded(column[0]) == _folded(key):
                return value
        raise IndexError("No item with that key")

    def __len__(self) -> int:
        return len(self._values)

    def __iter__(self) -> Iterator[Any]:
        return iter(self._values)

    def __hash__(self) -> int:
        return hash((self._description, self._values))

    def __eq__(self, other: object) -> bool:
        if not isinstance(other, Row):
            return NotImplemented
        return (self._description, self._values) == (other._description, other._values)

    def __repr__(self) -> str:
        return f"<raftcs.sql.Row {dict(zip(self.keys(), self._values))}>"
