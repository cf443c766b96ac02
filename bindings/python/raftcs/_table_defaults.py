"""Tells a constant default from a computed one (docs/extend/row-contract.md)."""
from __future__ import annotations

import collections
import decimal
import itertools
import random
import re
import sys
import types
from typing import Any, Callable, Iterable, List, Tuple

from ._table_records import MISSING, Field, record_of
from ._table_source import is_a, reachable, scope_of
from ._typed_values import default_of

_EMPTY = (collections.deque, collections.Counter, collections.OrderedDict, decimal.Decimal)
_IMPURE_NAME = re.compile(r"now|utcnow|today|uuid[1467]|urandom|getpid")
_IMPURE_MODULES = ("time", "random", "secrets")


def constant_default(field: Any) -> Any:
    """MISSING if it has no default, or if its factory may return different values."""
    factory = field.default_factory
    record = record_of(factory) if isinstance(factory, type) else None
    if factory in _EMPTY or (record and not record.has_code and all(
            constant_default(each) is not MISSING for each in record.fields)):
        return factory()
    return default_of(field)


def _varies(value: Any) -> bool:
    if is_a(value, types.ModuleType):
        return value.__name__ in _IMPURE_MODULES
    if is_a(value, types.FunctionType):
        modules = [each for each in scope_of(value).values() if is_a(each, types.ModuleType)]
        names = [value.__name__, *value.__code__.co_names]
        return (value.__module__ in _IMPURE_MODULES or any(map(_varies, modules))
                or any(map(_IMPURE_NAME.fullmatch, names)))
    if is_a(value, types.BuiltinFunctionType, types.ClassMethodDescriptorType):
        return bool(_IMPURE_NAME.fullmatch(value.__name__))
    return is_a(value, random.Random, itertools.count, itertools.cycle, types.GeneratorType)


def is_impure(roots: Iterable[Any], owner: type, attributes: Iterable[str] = ()) -> bool:
    """Whether they may use a clock or random numbers. Two samples of those can be equal."""
    return any(map(_varies, reachable(roots, owner, attributes)))


def _sample(factory: Callable[[], Any]) -> Tuple[Any, List[Any]]:
    """Its result and the built-in functions that it has called, through any wrapper or library."""
    inner = getattr(factory, "func", None)  # a profiler misses what functools.partial calls
    called: List[Any] = [inner] if is_a(inner, types.BuiltinFunctionType) else []
    previous: Any = sys.getprofile()
    sys.setprofile(lambda _, event, callee: called.append(callee) if event == "c_call" else None)
    try:
        return factory(), called
    finally:
        if hasattr(previous, "enable"):  # cProfile
            previous.enable()
        else:
            sys.setprofile(previous)


def shared_default(field: Field, owner: type, write: Callable[[Any], Any]) -> Any:
    """A value of the field's factory that existing rows can share, or MISSING if it varies."""
    try:
        first = field.default_factory()
        second, called = _sample(field.default_factory)
        return first if write(first) == write(second) and not is_impure(called, owner) else MISSING
    except Exception:  # the factory needs a running call, or in pydantic the other fields
        return MISSING
