"""The attributes of a service as bytes, and back: see "Snapshots" in calling-convention.md.

Not pickle, whose bytes depend on the identity of equal strings, and which runs code on load.
"""
from __future__ import annotations

import dataclasses
import enum
import math
from collections import deque
from typing import AbstractSet, Any, Dict, Iterable, List, Mapping, Set

from ._typed_values import Extension, pairs
from .msgpack import _length, pack

DEPTH_MAX = 100
PARSE_DEPTH_MAX = 3 * DEPTH_MAX + 8  # a shared dataclass takes three levels
TUPLE, SET, FROZENSET, DEQUE, BIG_INT, DATACLASS, ENUM, SHARED, REFERENCE = range(1, 10)

Classes = Mapping[str, Any]  # the globals of the service's module


def _array(items: List[bytes]) -> bytes:
    return _length(len(items), 0x90, 15, (None, 0xDC, 0xDD)) + b"".join(items)


def _map(entries: List[bytes]) -> bytes:
    return _length(len(entries), 0x80, 15, (None, 0xDE, 0xDF)) + b"".join(entries)


def _tagged(tag: int, *items: bytes) -> bytes:
    return _array([bytes((0xD4, 0, tag)), *items])


def _defaults(cls: Any) -> Dict[str, Any]:
    defaults = {}
    for field in dataclasses.fields(cls):
        if field.default is not dataclasses.MISSING:
            defaults[field.name] = field.default
        elif field.default_factory is not dataclasses.MISSING:
            defaults[field.name] = field.default_factory()
    return defaults


class _Encoder:
    """One pass. Its bytes are valid only if `shared` named every object that it found repeated."""

    def __init__(self, classes: Classes, shared: AbstractSet[int] = frozenset()) -> None:
        self.repeated: Set[int] = set()
        self._classes = classes
        self._shared = shared
        self._seen: Set[int] = set()
        self._numbers: Dict[int, int] = {}
        self._defaults: Dict[type, Dict[str, bytes]] = {}
        self._open_sets = 0

    def each_field(self, values: Mapping[str, Any], depth: int = 0) -> Dict[str, bytes]:
        encoded = {}
        for name in sorted(values):
            try:
                encoded[name] = self._value(values[name], depth)
            except TypeError as error:
                if depth > 0:
                    raise
                raise TypeError(f"cannot snapshot the attribute '{name}': {error}") from None
        return encoded

    def fields(self, values: Mapping[str, Any], initial: Dict[str, bytes], depth: int = 0) -> bytes:
        return _map([pack(name) + raw for name, raw in self.each_field(values, depth).items()
                     if raw != initial.get(name)])

    def _value(self, value: Any, depth: int) -> bytes:
        kind = type(value)
        if kind is str:
            raw: bytes = value.encode("utf-8", "surrogatepass")
            return _length(len(raw), 0xA0, 31, (0xD9, 0xDA, 0xDB)) + raw
        if kind is int and not -1 << 63 <= value < 1 << 64:
            return _tagged(BIG_INT, pack(hex(value)))
        if value is None or kind in (int, bytes, bool, float):
            return pack(value if value == value else math.nan)  # processors disagree on NaN's bits
        if depth >= DEPTH_MAX:
            raise TypeError(f"it nests more than {DEPTH_MAX} objects")
        if kind in (tuple, frozenset) or isinstance(value, enum.Enum) or (
                dataclasses.is_dataclass(kind) and value.__dataclass_params__.frozen
                and value.__dataclass_params__.eq):
            return self._object(value, depth + 1)
        return self._mutable(value, depth + 1)

    def _mutable(self, value: Any, depth: int) -> bytes:
        if self._open_sets:
            raise TypeError(f"a set cannot hold a {type(value).__name__}")
        identity = id(value)
        if identity in self._seen:
            self.repeated.add(identity)
            return _tagged(REFERENCE, pack(self._numbers.get(identity)))
        self._seen.add(identity)
        if identity not in self._shared:
            return self._object(value, depth)
        self._numbers[identity] = len(self._numbers)
        return _tagged(SHARED, self._object(value, depth))

    def _items(self, values: Iterable[Any], depth: int) -> List[bytes]:
        return [self._value(item, depth) for item in values]

    def _object(self, value: Any, depth: int) -> bytes:
        kind = type(value)
        if kind is dict:
            return _map([self._value(k, depth) + self._value(v, depth) for k, v in value.items()])
        if kind is list:
            return _array(self._items(value, depth))
        if kind is tuple:
            return _tagged(TUPLE, *self._items(value, depth))
        if kind is deque:
            return _tagged(DEQUE, pack(value.maxlen), *self._items(value, depth))
        if kind in (set, frozenset):
            self._open_sets += 1
            items = sorted(self._items(value, depth))
            self._open_sets -= 1
            return _tagged(SET if kind is set else FROZENSET, *items)
        if isinstance(value, enum.Enum) and value.name in type(value).__members__:
            return _tagged(ENUM, self._class_name(kind), pack(value.name))
        if dataclasses.is_dataclass(kind):
            return _tagged(DATACLASS, self._class_name(kind), self._dataclass(value, depth))
        raise TypeError(f"{kind.__name__} is not supported. Use dict, list, tuple, set, deque, "
                        "dataclasses and enums, or define write_snapshot and read_snapshot")

    def _class_name(self, cls: type) -> bytes:
        if self._classes.get(cls.__name__) is not cls:
            raise TypeError(f"define or import {cls.__name__} at the top of the service's module")
        return pack(cls.__name__)

    def _dataclass(self, value: Any, depth: int) -> bytes:
        cls = type(value)
        values = {field.name: getattr(value, field.name) for field in dataclasses.fields(cls)}
        if not getattr(value, "__dict__", values).keys() <= values.keys():
            raise TypeError(f"a {cls.__name__} has an attribute that is not one of its fields")
        if cls not in self._defaults:
            self._defaults[cls] = _Encoder(self._classes).each_field(_defaults(cls))
        return self.fields(values, self._defaults[cls], depth)


class _Decoder:
    def __init__(self, classes: Classes) -> None:
        self._classes = classes
        self._shared: List[Any] = []

    def fields(self, parsed: Any, target: Any, known: AbstractSet[str]) -> None:
        for name, item in pairs(parsed):
            if name not in known:
                raise ValueError(f"this build has no field '{name}' in {type(target).__name__}")
            object.__setattr__(target, name, self._value(item))

    def _value(self, parsed: Any, is_shared: bool = False) -> Any:
        if type(parsed) is tuple:
            made = self._new({}, is_shared)
            made.update([(self._value(key), self._value(item)) for key, item in pairs(parsed)])
            return made
        if type(parsed) is Extension:
            raise ValueError("a tag is out of place")
        if type(parsed) is not list:
            return parsed
        if parsed and type(parsed[0]) is Extension:
            return self._tagged(int.from_bytes(parsed[0].raw, "big"), parsed[1:], is_shared)
        made = self._new([], is_shared)
        made.extend(map(self._value, parsed))
        return made

    def _new(self, empty: Any, is_shared: bool) -> Any:
        """Numbers an object before it is filled, because its content may refer to it."""
        if is_shared:
            self._shared.append(empty)
        return empty

    def _tagged(self, tag: int, items: List[Any], is_shared: bool) -> Any:
        if tag in (TUPLE, SET, FROZENSET):
            kind: Any = {TUPLE: tuple, SET: set, FROZENSET: frozenset}[tag]
            return self._new(kind(map(self._value, items)), is_shared)
        if tag == DEQUE:
            made = self._new(deque(maxlen=items[0]), is_shared)
            made.extend(map(self._value, items[1:]))
            return made
        if tag == BIG_INT:
            return int(items[0], 16)
        if tag == SHARED:
            return self._value(items[0], True)
        if tag == REFERENCE:
            return self._shared[items[0]]
        cls: Any = self._classes.get(items[0])
        if tag == ENUM and isinstance(cls, enum.EnumMeta):
            return cls[items[1]]
        if tag == DATACLASS and dataclasses.is_dataclass(cls):
            return self._dataclass(self._new(object.__new__(cls), is_shared), items[1])
        raise ValueError(f"this build has no dataclass or enum {items[0]!r}")

    def _dataclass(self, made: Any, parsed: Any) -> Any:
        names = {field.name for field in dataclasses.fields(made)}
        for name, default in _defaults(made).items():
            object.__setattr__(made, name, default)
        self.fields(parsed, made, names)
        for name in names:
            if not hasattr(made, name):
                raise ValueError(f"the new field '{name}' of {type(made).__name__} needs a default")
        return made


def initial_fields(fresh: Any, classes: Classes) -> Dict[str, bytes]:
    return _Encoder(classes).each_field(vars(fresh))


def encode_state(state: Any, initial: Dict[str, bytes], classes: Classes) -> bytes:
    if vars(state).keys() != initial.keys():
        name = min(vars(state).keys() ^ initial.keys())
        raise TypeError(f"cannot snapshot the attribute '{name}': set it in __init__, and keep it")
    first = _Encoder(classes)
    raw = first.fields(vars(state), initial)
    return _Encoder(classes, first.repeated).fields(vars(state), initial) if first.repeated else raw


def decode_state(parsed: Any, fresh: Any, classes: Classes) -> None:
    _Decoder(classes).fields(parsed, fresh, set(vars(fresh)))
