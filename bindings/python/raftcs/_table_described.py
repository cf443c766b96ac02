"""Converts values that have no annotation: those of a call by name, and those of a push."""
from __future__ import annotations

import dataclasses
import enum
import functools
import warnings
from collections import abc
from typing import Any, Callable, Optional, Sequence

from ._table_formats import FORMATS, choice_of
from ._table_records import is_pydantic, record_of
from ._table_values import ConvertedTwice, Role, table_value, unmerged
from .msgpack import pack

DESCRIBE = pack(["$methods"])


class UndescribedField(Exception):
    """A result is from other code than the description, so the type of a field is unknown."""


def _fields(value: Any, computed: Sequence[str] = ()) -> Any:
    """A record of any kind as a dict. A model omits the `computed` fields that were not set."""
    if dataclasses.is_dataclass(value):
        return {each.name: getattr(value, each.name) for each in dataclasses.fields(value)}
    cls: Any = type(value)
    if is_pydantic(cls) and (record := record_of(cls)):
        unset = set(record.unset(value)).intersection(computed)
        return {name: item for name, item in value if name not in unset}
    return value._asdict() if hasattr(value, "_asdict") else value


@functools.lru_cache(maxsize=1024)
def _sender_of(cls: Any) -> Optional[Callable[[Any], Any]]:
    """A typed client's conversion of a record, which notices one that would arrive changed."""
    if not (is_pydantic(cls) or dataclasses.is_dataclass(cls)):
        return None
    try:
        send = table_value(cls, Role.SENT).write
    except Exception:  # its annotations are unusable, so the service has another class
        return None

    def only_warn(value: Any) -> None:
        try:
            send(value)
        except ConvertedTwice as error:
            warnings.warn(f"if the service uses the same class, {error}", RuntimeWarning)
        except (ValueError, TypeError):  # the service's types apply, not those of this class
            pass

    return send if is_pydantic(cls) else only_warn


def _is_collection(value: Any) -> bool:
    return isinstance(value, abc.Collection) and not isinstance(
        value, (str, bytes, bytearray, memoryview, abc.Mapping))


def write_described(kind: Any, value: Any) -> Any:
    """`kind` is a type with formats from a description. A value that is not of the format's own
    class is sent as it is, and the service checks it. It cannot check the unit of a duration."""
    name, *parts = [kind] if isinstance(kind, str) else kind
    if name == "duration" and value is not None:
        return FORMATS[name].write(value)
    if name in FORMATS:
        return FORMATS[name].write(value) if isinstance(value, FORMATS[name].cls) else value
    if name == "optional" and value is not None:
        return write_described(parts[0], value)
    if name in ("list", "set") and _is_collection(value):
        items = [write_described(parts[0], each) for each in value]
        # A retry from another process must be the same call, whatever its hash seed.
        return sorted(items, key=repr) if isinstance(value, abc.Set) else items
    if name == "tuple" and isinstance(value, (list, tuple)) and len(value) == len(parts):
        return list(map(write_described, parts, value))
    if name == "map" and isinstance(value := _fields(value), abc.Mapping):
        return unmerged([(write_described(parts[0], key), write_described(parts[1], item))
                         for key, item in value.items()])
    if name == "record":
        if check := _sender_of(value.__class__):
            check(value)
        value = _fields(value, [each["name"] for each in parts[0] if each.get("computed")])
    if name == "record" and isinstance(value, abc.Mapping):
        kinds = {each["name"]: each["type"] for each in parts[0]}
        if not kinds.keys() >= value.keys():  # the service also takes former names
            kinds.update({old: each["type"] for each in parts[0] for old in each.get("was", ())})
        return {key: write_described(kinds.get(key, "unknown"), item)
                for key, item in value.items()}
    if isinstance(value, enum.Enum):
        return value.value if name == "enum" and value.value in parts[0] else choice_of(value)
    return value


def read_described(kind: Any, value: Any) -> Any:
    """`value` is unpacked. It may come from newer code than the description, which has `kind`."""
    name, *parts = [kind] if isinstance(kind, str) else kind
    if name in FORMATS and type(value) is FORMATS[name].basic:
        return FORMATS[name].read(value)
    if name == "optional":
        return read_described(parts[0], value)
    if name in ("list", "set") and isinstance(value, list):
        items = [read_described(parts[0], each) for each in value]
        return set(items) if name == "set" else items
    if not isinstance(value, dict):
        return value
    if name == "tuple" and len(value) == len(parts):
        return tuple(map(read_described, parts, value.values()))
    if name == "map":
        return {read_described(parts[0], key): read_described(parts[1], item)
                for key, item in value.items()}
    kinds = {each["name"]: each["type"] for each in parts[0]} if name == "record" else {}
    return {key: read_described(kinds.get(key, "unknown"), item) for key, item in value.items()}


def field_check_of(kind: Any) -> Optional[Callable[[Any], bool]]:
    """A test of whether `kind` describes each field of an unpacked value. None without records."""
    name, *parts = [kind] if isinstance(kind, str) else kind
    if name in ("record", "tuple"):
        kinds = ({each["name"]: each["type"] for each in parts[0]} if name == "record"
                 else {f"_{i}": part for i, part in enumerate(parts)})
        inner = [(key, check) for key, part in kinds.items() if (check := field_check_of(part))]
        knows = frozenset(kinds).issuperset
        return lambda value: type(value) is not dict or (
            knows(value) and (not inner or all(test(value.get(key)) for key, test in inner)))
    item = field_check_of(parts[-1]) if name in ("optional", "list", "map") else None
    if item is None or name == "optional":
        return item
    each_fits = functools.partial(map, item)
    # The records of a list have one shape, but a nested one may be present in only some of them.
    return lambda value: not isinstance(value, (list, dict)) or all(
        each_fits(value.values() if isinstance(value, dict) else value))


def write_untyped(value: Any) -> Any:
    """The basic form of a value, by its class."""
    if isinstance(value, enum.Enum):
        return choice_of(value)
    if value is None or isinstance(value, (str, bytes, int, float)):
        return value
    for name, conversion in FORMATS.items():
        if name != "json" and isinstance(value, conversion.cls):
            return conversion.write(value)
    if isinstance(value := _fields(value), abc.Mapping):
        return {write_untyped(key): write_untyped(item) for key, item in value.items()}
    return [write_untyped(each) for each in value] if _is_collection(value) else value
