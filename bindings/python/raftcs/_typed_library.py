"""The classes of the standard library that a snapshot holds, as the parts that rebuild them.

Their modules are imported only to restore a value, so that a service starts quickly.
"""
from __future__ import annotations

import functools
import importlib
from typing import Any, Callable, Dict, NamedTuple, Optional, Sequence


class LibraryClass(NamedTuple):
    parts: Callable[[Any], Sequence[Any]]
    make: Callable[..., Any] = lambda cls, *parts: cls(*parts)


def _attributes(names: str) -> Callable[[Any], Sequence[Any]]:
    return lambda value: [getattr(value, name) for name in names.split()]


def _with_fold(cls: Any, fold: int, *parts: Any) -> Any:
    return cls(*parts, fold=fold)


def _zone_key(zone: Any) -> Sequence[Any]:
    if zone.key is None:
        raise TypeError("a ZoneInfo that was read from a file is not supported")
    return [zone.key]


_TIME = "hour minute second microsecond tzinfo"
# The names are stored in snapshots.
IMMUTABLE: Dict[str, LibraryClass] = {
    "builtins.complex": LibraryClass(_attributes("real imag")),
    "datetime.date": LibraryClass(_attributes("year month day")),
    "datetime.datetime": LibraryClass(_attributes("fold year month day " + _TIME), _with_fold),
    "datetime.time": LibraryClass(_attributes("fold " + _TIME), _with_fold),
    "datetime.timedelta": LibraryClass(_attributes("days seconds microseconds")),
    "datetime.timezone": LibraryClass(lambda value: list(value.__getinitargs__())),
    "decimal.Decimal": LibraryClass(lambda value: [str(value)]),
    "fractions.Fraction": LibraryClass(_attributes("numerator denominator")),
    "uuid.UUID": LibraryClass(_attributes("hex")),
    "zoneinfo.ZoneInfo": LibraryClass(_zone_key),
}


@functools.lru_cache(maxsize=None)
def library_name(cls: type) -> Optional[str]:
    name = f"{cls.__module__}.{cls.__qualname__}"
    return name if name in IMMUTABLE else None


def make_library_value(name: str, parts: Sequence[Any]) -> Any:
    if name not in IMMUTABLE:
        raise ValueError(f"this version of raftcs cannot restore a {name}")
    module, _, cls = name.partition(".")
    return IMMUTABLE[name].make(getattr(importlib.import_module(module), cls), *parts)
