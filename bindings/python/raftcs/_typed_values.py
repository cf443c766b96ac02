"""The types of docs/extend/calling-convention.md, derived from annotations."""
from __future__ import annotations

import dataclasses
import math
import re
import struct
import types
import typing
from typing import Any, Callable, Dict, Iterator, List, NamedTuple, Tuple

from ._typed_hints import hints_of
from .msgpack import pack

DEPTH_MAX = 32


@dataclasses.dataclass
class Extension:
    """A MessagePack extension: its type byte, then its data."""

    raw: bytes


_CONSTANTS = {0xC0: None, 0xC2: False, 0xC3: True}
# The number that follows a code: the value itself from 0xCA to 0xD3, otherwise a length.
_NUMBERS = {code: struct.Struct(">" + form) for code, form in
            [*enumerate("BHIBHIfdBHIQbhiq", 0xC4), *enumerate("BHIHIHI", 0xD9)]}


def parse(raw: bytes, depth_max: int = DEPTH_MAX, decode: bool = False) -> Any:
    """The one value in `raw`, or ValueError.

    Unlike msgpack.unpack it accepts all well-formed input, and leaves the rest to the types: a map
    is a flat tuple of keys and values, and a string stays bytes unless `decode` is set."""
    try:
        items, end = parse_items(raw, 0, 1, depth_max, decode)
    except (LookupError, struct.error):
        end = -1
    if end != len(raw):
        raise ValueError("not one MessagePack value")
    return items[0]


def parse_items(raw: bytes, at: int, count: int, depth: int,
                decode: bool) -> Tuple[List[Any], int]:
    if depth < 0:
        raise ValueError("nested too deeply")
    items: List[Any] = []
    for _ in range(count):
        code = raw[at]
        at += 1
        if code < 0x80:
            items.append(code)
            continue
        if code < 0xC0:
            size = code & (0x1F if code >= 0xA0 else 0x0F)
        elif code in _NUMBERS:
            number = _NUMBERS[code]
            size = number.unpack_from(raw, at)[0]
            at += number.size
            if 0xCA <= code <= 0xD3:
                items.append(size)
                continue
        elif 0xD4 <= code <= 0xD8:
            size = 1 << code - 0xD4
        else:
            items.append(code - 256 if code >= 0xE0 else _CONSTANTS[code])
            continue
        if 0xA0 <= code <= 0xC6 or 0xD9 <= code <= 0xDB:
            data = raw[at:at + size]
            at += size
            is_text = decode and not 0xC4 <= code <= 0xC6
            items.append(data.decode("utf-8", "surrogatepass") if is_text else data)
        elif code < 0x90 or code >= 0xDE:
            inner, at = parse_items(raw, at, 2 * size, depth - 1, decode)
            items.append(tuple(inner))
        elif code < 0xA0 or code >= 0xDC:
            inner, at = parse_items(raw, at, size, depth - 1, decode)
            items.append(inner)
        else:
            items.append(Extension(raw[at:at + size + 1]))
            at += size + 1
    return items, at


class ValueType(NamedTuple):
    """Both conversions raise ValueError for a value of another type."""

    description: Any
    text: str
    read: Callable[[Any], Any]  # from the result of parse()
    write: Callable[[Any], Any]  # to the argument of msgpack.pack()
    parts: Tuple[ValueType, ...] = ()
    cls: Any = None  # of a record


def expect(value: Any, *kinds: type) -> Any:
    if not isinstance(value, kinds):
        raise ValueError(f"expected {kinds[0].__name__}, not {type(value).__name__}")
    return value


def _integer(value: Any) -> int:
    if isinstance(value, int) and type(value) is not bool and -1 << 63 <= value < 1 << 63:
        return value
    if type(value) is float and value.is_integer() and abs(value) <= 1 << 53:
        return int(value)
    raise ValueError(f"expected an integer of 64 bits, not {type(value).__name__}"
                     if type(value) is not int else "expected an integer of 64 bits")


def _float(value: Any) -> float:
    try:
        if type(value) is not bool and math.isfinite(expect(value, float, int)):
            return float(value)
    except OverflowError:
        pass
    raise ValueError("expected a finite number")


def _read_string(value: Any) -> str:
    if type(value) is bytes:
        return value.decode()
    if type(value) is not str:  # as in the rows of a table
        raise ValueError("expected a string")
    return value


def _only(*kinds: type) -> Callable[[Any], Any]:
    return lambda value: value if isinstance(value, kinds) else expect(value, *kinds)


def _scalar(name: str, convert: Callable[[Any], Any]) -> ValueType:
    return ValueType(name, name, convert, convert)


NIL = _scalar("nil", _only(type(None)))
SCALARS: Dict[type, ValueType] = {
    bool: _scalar("bool", _only(bool)),
    int: _scalar("int", _integer),
    float: _scalar("float", _float),
    str: ValueType("str", "str", _read_string, _only(str)),
    bytes: _scalar("bytes", _only(bytes, bytearray)),
}


def _list(item: ValueType) -> ValueType:
    return ValueType(["list", item.description], f"list[{item.text}]",
                     lambda value: [item.read(each) for each in expect(value, list)],
                     lambda value: [item.write(each) for each in expect(value, list, tuple)],
                     (item,))


def pairs(value: Any) -> Iterator[Tuple[Any, Any]]:
    """The keys and values of a parsed map."""
    items = iter(expect(value, tuple))
    return zip(items, items)


def _map(key: ValueType, item: ValueType) -> ValueType:
    return ValueType(
        ["map", key.description, item.description], f"map[{key.text}, {item.text}]",
        lambda value: {key.read(k): item.read(v) for k, v in pairs(value)},
        lambda value: {key.write(k): item.write(v) for k, v in expect(value, dict).items()},
        (key, item))


def _optional(item: ValueType) -> ValueType:
    return ValueType(["optional", item.description], f"optional[{item.text}]",
                     lambda value: None if value is None else item.read(value),
                     lambda value: None if value is None else item.write(value), (item,))


def _describe_field(name: str, kind: ValueType, default: Any) -> Dict[str, Any]:
    described = {"name": checked_name(name), "type": kind.description}
    try:
        value = kind.write(default)
        pack(value)  # fails for a lone surrogate
    except ValueError:  # there is no default, or a caller could not send it
        return described
    return {**described, "default": value}


def describe_fields(fields: Dict[str, ValueType],
                    defaults: Dict[str, Any]) -> Tuple[List[Any], str]:
    """The fields of a record or the arguments of a method: for $methods, and for a signature.

    The signature has no defaults, because it is part of replies, which replicas compare."""
    return ([_describe_field(name, kind, defaults[name]) for name, kind in fields.items()],
            ", ".join(f"{name}: {kind.text}" for name, kind in fields.items()))


def default_of(field: dataclasses.Field[Any]) -> Any:
    """Calls a factory only if it must always return the same: list, dict, or a function that uses
    no names, such as `lambda: [1]`. Clients would reuse one result of uuid4() or time()."""
    factory: Any = field.default_factory
    if isinstance(factory, types.FunctionType):
        code = factory.__code__
        is_constant = not (code.co_names or code.co_freevars or code.co_argcount
                           or any(isinstance(each, types.CodeType) for each in code.co_consts))
    else:
        is_constant = factory in (list, dict, set, frozenset, tuple, str, bytes, bytearray, int,
                                  float, bool)
    return factory() if is_constant else field.default


def checked_name(name: str) -> str:
    if not re.fullmatch(r"[A-Za-z_][A-Za-z0-9_]*", name):
        raise TypeError(f"the name {name!r} must consist of ASCII letters, digits and _")
    return name


def _record(cls: Any, outer: Tuple[type, ...]) -> ValueType:
    if cls in outer or not all(field.init for field in dataclasses.fields(cls)):
        raise TypeError(f"{cls.__name__} must not be recursive or have fields with init=False")
    hints = hints_of(cls)
    fields = {field.name: type_of(hints[field.name], (*outer, cls))
              for field in dataclasses.fields(cls)}

    def read(value: Any) -> Any:
        given = {}
        for key, item in pairs(value):
            if (name := _read_string(key)) not in fields:
                raise ValueError(f"unknown field of {cls.__name__}")
            given[name] = item
        return cls(**{name: kind.read(given.get(name)) for name, kind in fields.items()})

    def write(value: Any) -> Any:
        expect(value, cls)
        written = {}
        for name, kind in fields.items():
            try:
                written[name] = kind.write(getattr(value, name))
            except ValueError as error:
                raise ValueError(f"{cls.__name__}.{name}: {error}") from None
        return written

    description, text = describe_fields(
        fields, {field.name: default_of(field) for field in dataclasses.fields(cls)})
    return ValueType(["record", description], "{" + text + "}", read, write,
                     tuple(fields.values()), cls)


def type_of(annotation: Any, outer: Tuple[type, ...] = ()) -> ValueType:
    origin, parts = typing.get_origin(annotation), typing.get_args(annotation)
    if annotation in SCALARS:
        return SCALARS[annotation]
    if origin is list and len(parts) == 1:
        return _list(type_of(parts[0], outer))
    if origin is dict and len(parts) == 2 and parts[0] in (str, int):
        return _map(type_of(parts[0]), type_of(parts[1], outer))
    is_union = origin in (typing.Union, getattr(types, "UnionType", typing.Union))
    if is_union and len(parts) == 2 and type(None) in parts:
        return _optional(type_of(parts[1 - parts.index(type(None))], outer))
    if dataclasses.is_dataclass(annotation):
        return _record(annotation, outer)
    raise TypeError(f"{annotation!r} is not supported: use bool, int, float, str, bytes, list[T], "
                    "dict[str, T], dict[int, T], T | None or a dataclass. A class that declares a "
                    "raftcs.Table can use more types")


def plain(value: Any) -> Any:
    """A value without a declared type, for msgpack.pack(): dataclasses become maps."""
    if isinstance(value, (list, tuple)):
        return [plain(item) for item in value]
    if isinstance(value, dict):
        return {key: plain(item) for key, item in value.items()}
    return dataclasses.asdict(value) if dataclasses.is_dataclass(value) else value
