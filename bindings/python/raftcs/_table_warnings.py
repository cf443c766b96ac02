"""Finds state that a table service may keep outside its tables, when its code is loaded."""
from __future__ import annotations

import dataclasses
import dis
import inspect
import types
from collections import abc
from typing import Any, Iterator

from ._table import Table
from ._table_changes import CONTAINERS
from ._table_records import is_pydantic
from ._table_values import TableValue
from ._typed_definition import Definition


def _is_state(value: Any) -> bool:
    cls: Any = type(value)
    if dataclasses.is_dataclass(cls):
        return not getattr(cls, "__dataclass_params__").frozen
    return is_pydantic(cls) or (not isinstance(value, Table) and isinstance(value, (
        abc.MutableSequence, abc.MutableMapping, abc.MutableSet, abc.Iterator,
        types.SimpleNamespace)))


def _shared_by_rows(kind: TableValue) -> Iterator[str]:
    """An unannotated `tags = []` in a dataclass is one list for all rows."""
    if kind.record is not None and not kind.record.is_model:
        for name, _ in inspect.getmembers(kind.record.cls, lambda it: isinstance(it, CONTAINERS)):
            if not name.startswith("_") and name not in kind.record.names:
                yield f"{kind.record.cls.__name__}.{name}"
    for part in kind.parts:
        yield from _shared_by_rows(part)


def _assigned_outside(cls: type) -> Iterator[str]:
    """The global variables and class attributes that its methods assign."""
    for name, member in inspect.getmembers(cls, inspect.isroutine):
        code = getattr(inspect.unwrap(member), "__code__", None)
        for step in dis.get_instructions(code) if code and name != "__init__" else ():
            if step.opname == "STORE_GLOBAL":
                yield step.argval
            elif (step.opname == "STORE_ATTR" and code
                  and isinstance(getattr(cls, step.argval, None), (int, float, str))
                  and {cls.__name__, "type", "__class__", "cls"} & {
                      *code.co_names, *code.co_varnames, *code.co_freevars}):
                yield f"{cls.__name__}.{step.argval}"


def warnings_of(definition: Definition, instance: Any) -> str:
    """One on each line."""
    places = [f"{definition.cls.__name__}.{name}" for name, value in vars(instance).items()
              if _is_state(value)]
    for table in definition.tables.values():
        places += _shared_by_rows(table._row)
    places = [each for each in places if not each.rpartition(".")[2].isupper()]
    return "\n".join(
        f"'{place}' is not stored, so a change to it is lost at the next deployment or failover. "
        "Keep it in a table. If it is a cache, put 'cache' in its name; name a constant in capitals"
        for place in sorted({*places, *_assigned_outside(definition.cls)})
        if "cache" not in place.rpartition(".")[2].lower())
