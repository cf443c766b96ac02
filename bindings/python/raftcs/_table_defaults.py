"""Tells a constant default from a computed one (docs/extend/row-contract.md)."""
from __future__ import annotations

import collections
import decimal
import dis
import functools
import re
import types
from typing import Any, Callable, List

from ._table_records import MISSING, Field, record_of
from ._typed_values import default_of

_EMPTY = (collections.deque, collections.Counter, collections.OrderedDict, decimal.Decimal)
_IMPURE_NAME = re.compile(r"now|utcnow|today|uuid[1467]|urandom|getpid|next|__next__")
_IMPURE_MODULES = ("time", "random", "secrets")


def constant_default(field: Any) -> Any:
    """MISSING if it has no default, or if its factory may return different values."""
    factory = field.default_factory
    record = record_of(factory) if isinstance(factory, type) else None
    if factory in _EMPTY or (record and not record.has_code and all(
            constant_default(each) is not MISSING for each in record.fields)):
        return factory()
    return default_of(field)


def _names_in(code: types.CodeType) -> List[str]:
    """Omits attributes: the `time` of datetime.time is not the module of that name."""
    return [each.argval for each in dis.get_instructions(code)
            if each.opname in ("LOAD_GLOBAL", "IMPORT_NAME")]


def is_impure(source: Any, seen: List[Any]) -> bool:
    """Whether it uses a clock or random numbers. Two samples of those can be equal."""
    if any(source is each for each in seen):
        return False
    seen.append(source)
    if isinstance(source, types.ModuleType):
        return source.__name__ in _IMPURE_MODULES
    names = [getattr(source, "__name__", "")]
    used: List[Any] = []
    if isinstance(source, functools.partial):
        used = [source.func]
    elif isinstance(source, type) and (record := record_of(source)):
        used = [each.default_factory for each in record.fields]
    elif isinstance(source, types.FunctionType):
        codes = [source.__code__]
        for code in codes:
            names += code.co_names
            codes += [each for each in code.co_consts if isinstance(each, types.CodeType)]
        used = [source.__globals__.get(name) for code in codes for name in _names_in(code)]
    return (getattr(source, "__module__", None) in _IMPURE_MODULES
            or any(map(_IMPURE_NAME.fullmatch, names))
            or any(is_impure(each, seen) for each in used))


def shared_default(field: Field, write: Callable[[Any], Any]) -> Any:
    """A value of the field's factory that existing rows can share, or MISSING if it varies."""
    try:
        if is_impure(field.default_factory, []):
            return MISSING
        first, second = field.default_factory(), field.default_factory()
        return first if write(first) == write(second) else MISSING
    except Exception:  # the factory needs a running call, or in pydantic the other fields
        return MISSING
