"""Finds state that a table service may keep outside its tables, when it is loaded."""
from __future__ import annotations

import ast
import dataclasses
import inspect
import logging
import numbers
import threading
import types
from collections import abc
from typing import Any, Dict, Iterator, Set, Tuple

from ._index import Index
from ._table import Table
from ._table_changes import CONTAINERS
from ._table_records import is_pydantic
from ._table_source import (Path, Source, constructors_of, functions_from, is_a, is_own, members_of,
                            methods_of, parameters_of, scope_of, source_of, steps_of)
from ._table_values import TableValue
from ._typed_definition import Definition


def _is_state(value: Any) -> bool:
    cls: Any = type(value)
    if dataclasses.is_dataclass(cls):
        return not getattr(cls, "__dataclass_params__").frozen
    return is_pydantic(cls) or (not is_a(value, Table) and is_a(
        value, abc.MutableSequence, abc.MutableMapping, abc.MutableSet, abc.Iterator,
        types.SimpleNamespace))


def _shared_by_rows(kind: TableValue) -> Iterator[str]:
    """An unannotated `tags = []` in a dataclass is one list for all rows."""
    if kind.record is not None and not kind.record.is_model:
        for name, _ in inspect.getmembers(kind.record.cls, lambda it: isinstance(it, CONTAINERS)):
            if not name.startswith("_") and name not in kind.record.names:
                yield f"{kind.record.cls.__name__}.{name}"
    for part in kind.parts:
        yield from _shared_by_rows(part)


def _functions_of_rows(kind: TableValue) -> Iterator[Any]:
    if kind.record is not None:
        yield from methods_of(kind.record.cls)
        yield from functions_from(constructors_of(kind.record.cls), kind.record.cls)
    for part in kind.parts:
        yield from _functions_of_rows(part)


def _look_up(path: Path, scope: Dict[str, Any]) -> Tuple[str, Any, Path]:
    """Follows modules and classes. Returns a variable's name, its value and the path's rest."""
    value: Any = scope.get(path[0])
    name, rest = path[0], path[1:]
    while rest and is_a(value, type, types.ModuleType):
        if rest[0] != "__class__":
            name, value = f"{value.__name__}.{rest[0]}", members_of(value).get(rest[0])
        rest = rest[1:]
    return name, value, rest


def _changed_by_callee(call: ast.Call, source: Source, scope: Dict[str, Any],
                       cls: type) -> Iterator[Path]:
    """What a function of the program changes through its parameters, in the caller's terms."""
    path, arguments = source.path(call.func), list(map(source.path, call.args))
    _, callee, rest = _look_up(path or ("",), scope)
    if rest:
        callee = members_of(callee).get(rest[0])
    if rest or is_a(callee, classmethod) or (path[1:] and is_own(callee, cls)
                                             and scope.get(path[0]) is cls):
        arguments.insert(0, path[:-1])
    callee = callee.__func__ if is_a(callee, classmethod, staticmethod) else callee
    if is_own(callee, cls):
        passed = dict(zip(parameters_of(callee), arguments))
        passed.update({each.arg: source.path(each.value) for each in call.keywords if each.arg})
        for root, *attributes in source_of(callee).changes():
            if passed.get(root):
                yield (*passed[root], *attributes)


def _changed_outside(function: Any, cls: type) -> Iterator[str]:
    """The global variables and class attributes that it assigns, or changes in place."""
    code, source = function.__code__, source_of(function)
    yield from (step.argval for step in steps_of(code) if step.opname == "STORE_GLOBAL")
    # A variable of an enclosing function may be local to the call, and a default may be unused.
    scope = {name: value for name, value in scope_of(function).items()
             if is_a(value, type, types.ModuleType, types.FunctionType)
             or name not in code.co_freevars + code.co_varnames}
    if any(is_a(each, types.FunctionType) and inspect.unwrap(each) is function
           for each in members_of(cls).values()):
        scope.update(dict.fromkeys(parameters_of(function)[:1], cls))
    for node in source.nodes:
        paths = [source.changed_by(node)]
        if isinstance(node, ast.Call):
            paths += _changed_by_callee(node, source, scope, cls)
        for path in paths:
            if not path or path[0] not in scope:
                continue
            name, value, rest = _look_up(path, scope)
            if len(path) > 1 and path[0] in parameters_of(function) and path[1] != "__class__":
                if not (rest or _is_state(value)) or value is None:
                    continue  # an attribute of the instance, which cannot be assigned
            is_assigned = value is None or is_a(value, numbers.Number, str, bytes, tuple)
            if not is_a(value, Table, Index, logging.Logger, threading.local) and (
                    rest or is_assigned or isinstance(node, ast.Attribute) or _is_state(value)):
                yield name


def functions_of(definition: Definition) -> Set[Any]:
    """The program's functions that a call of the service may run."""
    return set(methods_of(definition.cls)).union(
        *(_functions_of_rows(table._row) for table in definition.tables.values()))


def warnings_of(definition: Definition, instance: Any) -> str:
    """One on each line."""
    cls: Any = definition.cls
    places = [f"{cls.__name__}.{name}" for name, value in vars(instance).items()
              if _is_state(value)]
    for table in definition.tables.values():
        places += _shared_by_rows(table._row)
    places = [each for each in places if not each.rpartition(".")[2].isupper()]
    advice = dict.fromkeys(places, "; name a constant in capitals")
    for function in functions_of(definition):
        advice.update(dict.fromkeys(_changed_outside(function, cls), ""))
    return "\n".join(
        f"'{place}' is not stored, so a change to it is lost at the next deployment or failover. "
        f"Keep it in a table. If it is a cache, put 'cache' in its name{advice[place]}"
        for place in sorted(advice) if "cache" not in place.rpartition(".")[2].lower())
