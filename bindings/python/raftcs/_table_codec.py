"""Builds the keys and rows that the library has pickled, and generates code for a record type."""
from __future__ import annotations

from typing import Any, Dict, Iterable, List, Optional

from ._table_records import Record
from ._table_values import Convert, TableValue


def generate(parameters: str, lines: List[str], scope: Dict[str, Any]) -> Any:
    """A function with this body, whose globals are `scope`."""
    source = "\n    ".join([f"def generated({parameters}):", *lines])
    exec(compile(source, "<raftcs>", "exec"), scope)
    return scope["generated"]


def listed(items: Iterable[str]) -> str:
    """The source of a tuple."""
    return "(" + "".join(each + ", " for each in items) + ")"


def variables(kind: TableValue) -> str:
    return listed(f"v{i}" for i in range(len(kind.parts)))


def takes_positions(record: Record) -> bool:
    """Whether a generated constructor takes exactly the fields, in their order."""
    code = (record.cls.__new__ if issubclass(record.cls, tuple) else record.cls.__init__).__code__
    return list(code.co_varnames[1:code.co_argcount]) == record.names


def plain_class_of(kind: TableValue) -> Optional[type]:
    """The class for which loader_of(kind) only does cls(*values), if there is one."""
    record = kind.record
    if record is None or record.has_code or issubclass(record.cls, dict):
        return None
    is_plain = takes_positions(record) and all(part.is_basic for part in kind.parts)
    return record.cls if is_plain else None


def loader_of(kind: TableValue) -> Convert:
    """As kind.read, for what the library has checked and pickled."""
    record, loaders = kind.record, list(map(loader_of, kind.parts))
    if kind.is_basic:
        return lambda value: value
    if kind.shape == "optional":
        return lambda value: None if value is None else loaders[0](value)
    if kind.shape == "list":
        return lambda value: kind.make(map(loaders[0], value))
    if kind.shape == "tuple" and all(part.is_basic for part in kind.parts):
        return tuple
    if record is None or record.has_code or issubclass(record.cls, dict):
        return kind.read
    cls, names = record.cls, record.names
    if plain_class_of(kind):
        return lambda values: cls(*values)
    converted = [(i, load) for i, load in enumerate(loaders) if not kind.parts[i].is_basic]
    by_position = takes_positions(record)

    def load_record(pickled: Any) -> Any:
        values = list(pickled)
        for i, load in converted:
            values[i] = load(values[i])
        return cls(*values) if by_position else cls(**dict(zip(names, values)))

    return load_record
