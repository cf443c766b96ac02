"""The attributes of a service as bytes, and back: see "Snapshots" in calling-convention.md.

Not pickle, whose bytes depend on the identity of equal strings, and which runs code on load.
"""
from __future__ import annotations

import contextlib
import dataclasses
import enum
import functools
import math
import zlib
from collections import Counter, OrderedDict, defaultdict, deque
from types import MemberDescriptorType
from typing import AbstractSet, Any, Dict, Iterable, List, Mapping, Optional, Set, Tuple

from ._compiled_codec import fast_pack, untyped_encoder
from ._typed_library import IMMUTABLE, library_name, make_library_value
from ._typed_values import Extension, pairs, parse
from .msgpack import _length, pack

DEPTH_MAX = 100
PARSE_DEPTH_MAX = 3 * DEPTH_MAX + 8  # a shared dataclass takes three levels
(TUPLE, SET, FROZENSET, DEQUE, BIG_INT, DATACLASS, ENUM, SHARED, REFERENCE, LIBRARY, MAPPING,
 BYTEARRAY, NAMED_TUPLE, FLAG) = range(1, 15)
RECORD = "$record"  # the first key of a dataclass in a stored default
CONTAINERS = (dict, list, set, deque, bytearray)
SCALARS = frozenset({str, int, bytes, bool, float, type(None)})
MAPPINGS = {cls.__name__: cls for cls in (Counter, OrderedDict, defaultdict)}
FACTORIES = {cls.__name__: cls for cls in (*CONTAINERS, Counter, OrderedDict, int, float, str,
                                           bool, bytes, tuple)}

Classes = Mapping[str, Any]  # the globals of the service's module


def _array(items: List[bytes]) -> bytes:
    return _length(len(items), 0x90, 15, (None, 0xDC, 0xDD)) + b"".join(items)


def _map(entries: List[bytes]) -> bytes:
    return _length(len(entries), 0x80, 15, (None, 0xDE, 0xDF)) + b"".join(entries)


def _tagged(tag: int, *items: bytes) -> bytes:
    return _array([bytes((0xD4, 0, tag)), *items])


def _plain_scalar(value: Any) -> bytes:
    if type(value) is str:
        raw = value.encode("utf-8", "surrogatepass")
        return _length(len(raw), 0xA0, 31, (0xD9, 0xDA, 0xDB)) + raw
    if type(value) is int and not -1 << 63 <= value < 1 << 64:
        return _tagged(BIG_INT, pack(hex(value)))
    return pack(value if value == value else math.nan)  # processors disagree on NaN's bits


_scalar = untyped_encoder(_plain_scalar)


def _defaults(cls: Any) -> Dict[str, Any]:
    defaults = {}
    for field in dataclasses.fields(cls):
        if field.default is not dataclasses.MISSING:
            defaults[field.name] = field.default
        elif field.default_factory is not dataclasses.MISSING:
            defaults[field.name] = field.default_factory()
    return defaults


@functools.lru_cache(maxsize=None)
def _slots(cls: type) -> List[str]:
    return [name for base in cls.__mro__ if "__slots__" in vars(base)
            for name, member in vars(base).items() if type(member) is MemberDescriptorType]


@functools.lru_cache(maxsize=None)
def _field_names(cls: Any) -> List[str]:
    return [field.name for field in dataclasses.fields(cls)]


@functools.lru_cache(maxsize=None)
def _nature_of(cls: Any) -> Tuple[bool, Optional[str]]:
    """Whether the identity of its objects does not matter, and its name among IMMUTABLE."""
    is_value = cls is frozenset or issubclass(cls, (tuple, enum.Enum)) or (
        dataclasses.is_dataclass(cls) and cls.__dataclass_params__.frozen
        and cls.__dataclass_params__.eq)
    return is_value, library_name(cls)


def _attributes(owner: Any) -> Dict[str, Any]:
    """Like vars(), with the attributes in __slots__."""
    cls: type = type(owner)
    found: Dict[str, Any] = getattr(owner, "__dict__", {})
    if not (slots := _slots(cls)):
        return found
    return {**{name: getattr(owner, name) for name in slots if hasattr(owner, name)}, **found}


def _is_named_tuple(cls: Any) -> bool:
    return isinstance(cls, type) and issubclass(cls, tuple) and hasattr(cls, "_make")


def _agrees(stored: Any, own: Any) -> bool:
    """Whether two parsed defaults are equal, apart from fields that only one build has."""
    if type(stored) is not type(own) or type(own) not in (tuple, list):
        return repr(stored) == repr(own)  # unlike ==, this distinguishes 0, 0.0 and -0.0
    if stored[:1] == own[:1] == (RECORD,):
        fields = dict(pairs(own))
        return all(_agrees(item, fields[name]) for name, item in pairs(stored) if name in fields)
    return len(stored) == len(own) and all(map(_agrees, stored, own))


class _Module:
    """The classes that a snapshot can name, and the constants that code may compare with `is`."""

    def __init__(self, classes: Classes) -> None:
        self.classes = classes
        self.constants: Dict[str, Any] = {}
        self._originals: Dict[int, Tuple[str, bytes]] = {}
        self.layout: List[str] = []
        for name in sorted(classes):
            value: Any = classes.get(name)
            self._add(name, value)
            if issubclass(type(value), type):
                for member, item in list(vars(value).items()):
                    self._add(f"{name}.{member}", item)
                if dataclasses.is_dataclass(value):
                    self.layout += [f"{name}.{field.name}" for field in dataclasses.fields(value)]

    def _add(self, name: str, value: Any) -> None:
        if dataclasses.is_dataclass(type(value)):
            with contextlib.suppress(TypeError):  # it is refused if the state ever holds it
                self._originals.setdefault(id(value), (name, self.content(value)))
                self.constants[name] = value

    def content(self, value: Any) -> bytes:
        return _Encoder(self, omits=False, names_constants=False).field("", value)

    def name_of(self, value: Any) -> Optional[str]:
        """None unless the value is a constant that no command has changed."""
        name, original = self._originals.get(id(value), (None, b""))
        return name if name and self.content(value) == original else None


class _Encoder:
    """One pass. Its bytes are valid only if `shared` named every object that it found repeated."""

    def __init__(self, module: _Module, shared: AbstractSet[int] = frozenset(), *,
                 omits: bool = True, names_constants: bool = True) -> None:
        self.repeated: Set[int] = set()
        self.omitted: Dict[str, bytes] = {}  # the defaults to store
        self._module = module
        self._shared = shared
        self._omits = omits
        self._names_constants = names_constants
        self._seen: Set[int] = set()
        self._numbers: Dict[int, int] = {}
        self._defaults: Dict[type, Dict[str, bytes]] = {}
        self._open_sets = 0
        self._heads: Dict[type, bytes] = {}  # the tag and name of each dataclass so far

    def field(self, name: str, value: Any, depth: int = 0) -> bytes:
        try:
            return self._value(value, depth)
        except TypeError as error:
            where = "in the field" if depth else "cannot snapshot the attribute"
            raise TypeError(f"{where} '{name}': {error}") from None

    def each_field(self, values: Mapping[str, Any], depth: int = 0) -> Dict[str, bytes]:
        return {name: _scalar(value) if type(value := values[name]) in SCALARS
                else self.field(name, value, depth) for name in sorted(values)}

    def changed_fields(self, values: Mapping[str, Any], initial: Dict[str, bytes],
                       prefix: str = "", depth: int = 0) -> Dict[str, bytes]:
        changed = {}
        for name, raw in self.each_field(values, depth).items():
            if raw != initial.get(name):
                changed[name] = raw
            elif prefix + name not in self.omitted:
                whole = _Encoder(self._module, omits=False).field(name, values[name])
                self.omitted[prefix + name] = whole
        return changed

    def _value(self, value: Any, depth: int) -> bytes:
        kind: type = type(value)
        if kind in SCALARS:
            return _scalar(value)
        if depth >= DEPTH_MAX:
            raise TypeError(f"it nests more than {DEPTH_MAX} objects")
        is_value, name = _nature_of(kind)
        if is_value:
            return self._object(value, depth + 1)
        if name:
            parts = IMMUTABLE[name].parts(value)
            return _tagged(LIBRARY, pack(name), *self._items(parts, depth + 1))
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
        return [_scalar(item) if type(item) in SCALARS else self._value(item, depth)
                for item in values]

    def _entries(self, value: Any, depth: int) -> bytes:
        return _map([self._value(k, depth) + self._value(v, depth) for k, v in value.items()])

    def _object(self, value: Any, depth: int) -> bytes:
        kind = type(value)
        if kind in self._heads:
            return self._dataclass(value, depth)
        if kind is dict:
            return self._entries(value, depth)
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
        if isinstance(value, enum.Flag):
            return _tagged(FLAG, self._class_name(kind), self._value(value.value, depth))
        if dataclasses.is_dataclass(kind) and not isinstance(value, (*CONTAINERS, tuple)):
            return self._dataclass(value, depth)
        if kind is bytearray:
            return _tagged(BYTEARRAY, pack(bytes(value)))
        is_plain = not getattr(value, "__dict__", None)
        if is_plain and kind in MAPPINGS.values():
            factory = self._factory_name(getattr(value, "default_factory", None))
            return _tagged(MAPPING, pack(kind.__name__), factory, self._entries(value, depth))
        if is_plain and _is_named_tuple(kind):
            return _tagged(NAMED_TUPLE, self._class_name(kind), *self._items(value, depth))
        raise TypeError(f"{kind.__name__} is not supported. Use dict, list, tuple, set, deque, "
                        "dataclasses and enums, or define write_snapshot and read_snapshot")

    def _class_name(self, cls: Any) -> bytes:
        if self._module.classes.get(cls.__name__) is not cls:
            raise TypeError(f"define or import {cls.__name__} at the top of the service's module")
        return pack(cls.__name__)

    def _factory_name(self, factory: Any) -> bytes:
        name = getattr(factory, "__name__", "")
        if factory is not None and self._module.classes.get(
                name, FACTORIES.get(name)) is not factory:
            raise TypeError("the factory of a defaultdict must be a built-in type, or a class or "
                            "function at the top of the service's module")
        return pack(name)

    def _dataclass(self, value: Any, depth: int) -> bytes:
        cls: Any = type(value)
        try:
            values = {name: getattr(value, name) for name in _field_names(cls)}
        except AttributeError as error:
            raise TypeError(f"a field is not set: {error}") from None
        if not (names := _attributes(value).keys()) <= values.keys():
            extra = min(names - values.keys())
            raise TypeError(f"the attribute '{extra}' is not a field of {cls.__name__}")
        if self._omits:
            if cls not in self._defaults:
                self._defaults[cls] = _Encoder(self._module).each_field(_defaults(cls), 1)
            fields = self.changed_fields(values, self._defaults[cls], cls.__name__ + ".", depth)
        else:
            fields = {RECORD: pack(None), **self.each_field(values, depth)}
        constant = self._names_constants and self._module.name_of(value)
        if cls not in self._heads:
            self._heads[cls] = bytes((0xD4, 0, DATACLASS)) + self._class_name(cls)
        raw = self._heads[cls] + _map(_entries_of(fields))
        return b"\x94" + raw + pack(constant) if constant else b"\x93" + raw


def _entries_of(fields: Mapping[str, bytes]) -> List[bytes]:
    return [fast_pack(name) + raw for name, raw in fields.items()]


def _parse(raw: bytes) -> Any:
    return parse(raw, PARSE_DEPTH_MAX, decode=True)


class _Decoder:
    def __init__(self, module: _Module, stored: Dict[str, bytes]) -> None:
        self._module = module
        self._shared: List[Any] = []
        self._stored = {key: _parse(raw) for key, raw in stored.items()}  # the writer's defaults
        self._compared: Set[str] = set()

    def fields(self, given: Dict[str, Any], target: Any, known: AbstractSet[str],
               prefix: str = "") -> None:
        """Takes a target whose fields have this build's defaults."""
        for name, item in given.items():
            if name in known:
                object.__setattr__(target, name, self._value(item))
            elif RECORD not in given:
                raise ValueError(f"this build has no field '{name}' in {type(target).__name__}")
        for name in known - given.keys():
            if self._has_other_default(prefix + name, target, name):
                object.__setattr__(target, name, self._value(self._stored[prefix + name]))

    def _has_other_default(self, key: str, target: Any, name: str) -> bool:
        if key in self._stored and key not in self._compared and hasattr(target, name):
            self._compared.add(key)
            with contextlib.suppress(TypeError):  # the service may write its own snapshots by now
                own = _Encoder(self._module, omits=False).field(name, getattr(target, name))
                if _agrees(self._stored[key], _parse(own)):
                    del self._stored[key]
        return key in self._stored

    def _value(self, parsed: Any, is_shared: bool = False) -> Any:
        if type(parsed) is tuple:
            return self._fill(self._new({}, is_shared), parsed)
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

    def _fill(self, mapping: Any, parsed: Any) -> Any:
        for key, item in [(self._value(key), self._value(item)) for key, item in pairs(parsed)]:
            mapping[key] = item
        return mapping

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
        if tag == LIBRARY:
            return make_library_value(items[0], list(map(self._value, items[1:])))
        if tag == MAPPING:
            return self._fill(self._new(self._mapping(items[0], items[1]), is_shared), items[2])
        if tag == BYTEARRAY:
            return self._new(bytearray(items[0]), is_shared)
        return self._instance(tag, items, is_shared)

    def _mapping(self, class_name: str, factory_name: str) -> Any:
        if not factory_name:
            return MAPPINGS[class_name]()
        factory = self._module.classes.get(factory_name, FACTORIES.get(factory_name))
        if factory is None:
            raise ValueError(f"this build has no factory {factory_name!r} for a defaultdict")
        return defaultdict(factory)

    def _instance(self, tag: int, items: List[Any], is_shared: bool) -> Any:
        cls: Any = self._module.classes.get(items[0])
        if tag in (ENUM, FLAG) and isinstance(cls, enum.EnumMeta):
            return cls[items[1]] if tag == ENUM else cls(self._value(items[1]))
        if tag == NAMED_TUPLE and _is_named_tuple(cls):
            return cls._make(map(self._value, items[1:]))
        if tag != DATACLASS or not dataclasses.is_dataclass(cls):
            raise ValueError(f"this build has no dataclass, named tuple or enum {items[0]!r}")
        number = len(self._shared)
        made = self._dataclass(self._new(object.__new__(cls), is_shared), items[1])
        constant = self._module.constants.get(items[2]) if items[2:] else None
        if constant is None or self._module.content(constant) != self._module.content(made):
            return made
        if is_shared:
            self._shared[number] = constant
        return constant

    def _dataclass(self, made: Any, parsed: Any) -> Any:
        names = {field.name for field in dataclasses.fields(made)}
        for name, default in _defaults(made).items():
            object.__setattr__(made, name, default)
        self.fields(dict(pairs(parsed)), made, names, type(made).__name__ + ".")
        for name in names:
            if not hasattr(made, name):
                raise ValueError(f"the new field '{name}' of {type(made).__name__} needs a default")
        return made


class StateCodec:
    """Takes a new instance of the service, before any command has run."""

    def __init__(self, fresh: Any, classes: Classes) -> None:
        self._module = _Module(classes)
        self._initial = _Encoder(self._module).each_field(_attributes(fresh))
        self._first_name = next(iter(_attributes(fresh)), "")
        self._spare = dict(_attributes(fresh))  # a command can change only what is shared
        self._spare_bytes = {name: self._encode_spare(name) for name in self._spare}

    def _encode_spare(self, name: str) -> Optional[bytes]:
        try:
            return self._module.content(self._spare[name])
        except (TypeError, RuntimeError):  # changed to an unsupported value, or by another thread
            return None

    def new_warnings(self) -> List[str]:
        """Reports each attribute once whose initial value is shared, and has changed."""
        changed = [name for name, raw in self._spare_bytes.items()
                   if self._encode_spare(name) != raw]
        for name in changed:
            del self._spare_bytes[name]
        return [f"the initial value of the attribute '{name}' is shared, and has changed. A "
                "restore from a snapshot sets only the attribute, so other references to that "
                "value are stale on a restored replica. Copy the value in __init__"
                for name in changed]

    def layout_hash(self) -> int:
        """Changes with the names of the fields, as the digest of an equal state does."""
        return zlib.crc32(" ".join([*self._initial, *self._module.layout]).encode())

    def _fields(self, state: Any, is_digest: bool) -> Tuple[Dict[str, bytes], Dict[str, bytes]]:
        """The fields to write, and the defaults to store."""
        values = _attributes(state)
        if values.keys() != self._initial.keys():
            name = min(values.keys() ^ self._initial.keys())
            raise TypeError(f"cannot snapshot the attribute '{name}': set it in __init__, and "
                            "keep it")
        if isinstance(state, CONTAINERS) and len(state) > 0:
            raise TypeError(f"cannot snapshot the items of {type(state).__name__} itself: keep "
                            "them in an attribute")
        shared: AbstractSet[int] = frozenset()
        while True:  # twice if objects are shared
            encoder = _Encoder(self._module, shared, omits=not is_digest,
                               names_constants=not is_digest)
            fields = encoder.changed_fields(values, {} if is_digest else self._initial)
            if shared or not encoder.repeated:
                return fields, encoder.omitted
            shared = encoder.repeated

    def encode_for_digest(self, state: Any) -> bytes:
        """All fields, so that builds with different defaults agree."""
        return _map(_entries_of(self._fields(state, is_digest=True)[0]))

    def encode(self, state: Any) -> bytes:
        fields, omitted = self._fields(state, is_digest=False)
        if not omitted:
            return _map(_entries_of(fields))
        # The defaults go under a repeated key, the only place that release 0.4 skips.
        fields = fields or {self._first_name: self._initial[self._first_name]}
        defaults = pack(next(iter(fields))) + pack(pack(dict(sorted(omitted.items()))))
        return _map([defaults, *_entries_of(fields)])


def decode_state(parsed: Any, fresh: Any, classes: Classes) -> None:
    entries, stored = list(pairs(parsed)), {}
    if len(entries) > 1 and entries[0][0] == entries[1][0]:
        stored = dict(pairs(_parse(entries[0][1])))
    given = {name: item for name, item in entries if name not in stored}
    _Decoder(_Module(classes), stored).fields(given, fresh, _attributes(fresh).keys())
