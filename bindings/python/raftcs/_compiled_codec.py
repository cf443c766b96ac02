"""Gives each type its encoder and decoder: the C extension's, or else the plain codec.

The plain codec is pack() and parse() with the type's own `write` and `read`. The extension follows
a plan, and leaves unusual values and every error to the plain codec, so replicas agree whether or
not they have it. Code of the user's own gets no plan, so a fallback never runs it twice."""
from __future__ import annotations

import dataclasses
import inspect
import sys
import typing
from types import FunctionType
from typing import Any, Callable, NamedTuple, Optional, Sequence, Tuple, Union

from . import _extension
from ._layout import Layout, Unsupported, declared_layout
from ._table_codec import loader_of, takes_positions
from ._table_records import Record, is_pydantic, slots_of
from ._table_values import Convert, TableValue
from ._typed_values import DEPTH_MAX, ValueType, parse
from .msgpack import _length, pack

if typing.TYPE_CHECKING:
    from ._rows import Codec

Encoder = Callable[[Any], bytes]
Decoder = Callable[[bytes], Any]
_SCALARS = ("bool", "int", "float", "str", "bytes")
_SHAPES = ("", *_SCALARS, "any", "optional", "list", "map", "tuple", "record",
           "argument record")  # as in extension/codec.h
_DEPTH_MAX = 16  # below the limit of parse()


class Plan(NamedTuple):
    shape: int
    parts: Tuple[Any, ...] = ()  # of plans
    cls: Any = None  # the exact class to encode, or what builds a record that is no dict
    convert: Optional[Convert] = None  # applied after decoding, or the encoder of the shape ""
    plain_init: Any = None  # see _plain_init()
    name: str = ""  # as a field
    prefix: bytes = b""  # what precedes the value of a field


def _plan(shape: str, parts: Sequence[Plan] = (), **others: Any) -> Plan:
    return Plan(_SHAPES.index(shape), tuple(parts), **others)


def _fields(parts: Sequence[Plan], names: Sequence[str], by_name: bool) -> Sequence[Plan]:
    """The parts of a record, or of a tuple if there are no names."""
    count = len(parts)
    names = names or [f"_{i}" for i in range(count)]
    if not parts or not all(isinstance(name, str) for name in names):
        raise Unsupported
    prefixes = [pack(name) if by_name else b"" for name in names]
    head = (_length(count, 0x80, 15, (None, 0xDE, 0xDF)) if by_name
            else pack([None] * count)[:-count])
    prefixes[0] = head + prefixes[0]
    return [part._replace(name=sys.intern(str(name)), prefix=prefix)
            for part, name, prefix in zip(parts, names, prefixes)]


def _codec(plan_of: Callable[[], Plan], fallback: Convert) -> Optional[Codec]:
    if _extension.compiled is None:
        return None
    try:
        codec: Codec = _extension.compiled.Codec(plan_of(), fallback)
    except Unsupported:
        return None
    return codec


def _encoder(plan_of: Callable[[], Plan], plain: Encoder) -> Encoder:
    codec = _codec(plan_of, plain)
    return codec.encode if codec else plain


def _decoder(plan_of: Callable[[], Plan], plain: Decoder) -> Decoder:
    codec = _codec(plan_of, plain)
    return codec.decode if codec else plain


def untyped_encoder(fallback: Encoder = pack) -> Encoder:
    """As pack(), for a value that consists only of built-in classes."""
    return _encoder(lambda: _plan("any"), fallback)


def untyped_decoder() -> Decoder:
    """As parse()."""
    return _decoder(lambda: _plan("any"), parse)


fast_pack, fast_parse = untyped_encoder(), untyped_decoder()


def _constructor(record: Record) -> Any:
    """It takes the fields by position."""
    if takes_positions(record):
        return record.cls
    return lambda *values: record.cls(**dict(zip(record.names, values)))


def _plain_init(record: Record) -> Any:
    """The class's __init__, if calling the class only creates an object and assigns its fields.
    The extension then does that itself. A __del__ could see an object that it has abandoned."""
    cls, new, init = record.cls, record.cls.__new__, record.cls.__init__
    if (type(cls) is not type or new is not object.__new__ or hasattr(cls, "__del__")
            or type(init) is not FunctionType or not takes_positions(record)):
        return None
    is_frozen = record.cls.__dataclass_params__.frozen
    if not is_frozen and record.cls.__setattr__ is not object.__setattr__:
        return None
    plain: Any = dataclasses.make_dataclass("Plain", record.names, repr=False, eq=False,
                                            frozen=is_frozen)
    is_same = all(getattr(init.__code__, each) == getattr(plain.__init__.__code__, each) for each in
                  ("co_code", "co_consts", "co_names", "co_varnames", "co_argcount"))
    return init if is_same else None


def _decoding_plan(layout: Layout, by_name: bool, depth: int = 0) -> Plan:
    if layout.shape not in _SHAPES or depth > _DEPTH_MAX:
        raise Unsupported
    parts: Sequence[Plan] = [_decoding_plan(part, by_name, depth + 1) for part in layout.parts]
    if layout.shape in ("tuple", "record"):
        parts = _fields(parts, layout.names, by_name)
    record = layout.record
    return _plan(layout.shape, parts, cls=record and _constructor(record), convert=layout.convert,
                 plain_init=record and _plain_init(record))


def result_decoder_of(layout_of: Callable[[], Layout], plain: Decoder) -> Decoder:
    """As `plain`, for a client, which gets records by name."""
    return _decoder(lambda: _decoding_plan(layout_of(), by_name=True), plain)


def arguments_decoder_of(kinds: Sequence[TableValue]) -> Decoder:
    """For the array of arguments that the library has checked."""
    def plan() -> Plan:
        parts = [_decoding_plan(declared_layout(kind), by_name=True) for kind in kinds]
        return _plan("tuple", _fields(parts, (), by_name=False))

    def plain(raw: bytes) -> Any:
        return [kind.read(value) for kind, value in zip(kinds, parse_array(raw))]

    # Each argument may be nested as deeply as a value on its own.
    parse_array = _decoder(lambda: _plan("any"), lambda raw: parse(raw, DEPTH_MAX + 1))
    return _decoder(plan, plain)


def _needs_pickle(kind: TableValue) -> bool:
    return kind.text == "json" or kind.shape == "map" or any(map(_needs_pickle, kind.parts))


def stored_decoder_of(kind: TableValue) -> Optional[Codec]:
    """For a key or a row that the library gives out by position, without a pickle."""
    if _needs_pickle(kind):
        return None
    load = loader_of(kind)
    # Without maps, parsing gives the same values as the pickle would.
    return _codec(lambda: _decoding_plan(declared_layout(kind), by_name=False),
                  lambda raw: load(parse(raw, decode=True)))


def _plain_encoder(write: Convert) -> Encoder:
    encode = untyped_encoder()
    return lambda value: encode(write(value))


def has_plain_attributes(cls: Any, names: Sequence[str]) -> bool:
    """Whether reading a field runs none of the class's code."""
    members = [inspect.getattr_static(cls, name, None) for name in names]
    return not (any(hasattr(each, "__get__") and type(each).__name__ not in
                    ("member_descriptor", "_tuplegetter") for each in members)
                or cls.__getattribute__ not in (object.__getattribute__, tuple.__getattribute__)
                or (hasattr(cls, "__getattr__") and not is_pydantic(cls)))


def _with_plain_attributes(cls: Any, names: Sequence[str]) -> Any:
    if not has_plain_attributes(cls, names):
        raise Unsupported
    return cls


def _is_scalar(kind: TableValue) -> bool:
    return kind.is_basic and kind.text in _SCALARS


def _has_record(kind: TableValue) -> bool:
    return kind.record is not None or any(map(_has_record, kind.parts))


def _table_plan(kind: TableValue, is_argument: bool) -> Plan:
    """A client sends records by name, and warns of attributes that are not fields."""
    record = kind.record
    if _is_scalar(kind):
        return _plan(kind.text)
    if kind.has_code and is_argument:  # `write` checks what the service would build
        raise Unsupported
    if kind.shape in ("", "set") or (kind.shape == "map" and not _is_scalar(kind.parts[0])):
        if kind.has_code or (is_argument and _has_record(kind)):  # it must not run or warn twice
            raise Unsupported
        return _plan("", convert=_plain_encoder(kind.write))
    parts: Sequence[Plan] = [_table_plan(part, is_argument) for part in kind.parts]
    if kind.shape in ("tuple", "record"):
        parts = _fields(parts, record.names if record else (), by_name=is_argument)
    if record is None or issubclass(record.cls, dict):
        return _plan(kind.shape, parts)
    cls = _with_plain_attributes(record.cls, record.names)
    if is_argument and not set(slots_of(cls)) <= set(record.names):
        raise Unsupported
    return _plan("argument record" if is_argument and cls.__dictoffset__ else "record", parts,
                 cls=cls)


def _deterministic_plan(kind: ValueType) -> Plan:
    name, *details = [kind.text] if isinstance(kind.description, str) else kind.description
    if name not in _SHAPES:
        raise Unsupported
    parts = list(map(_deterministic_plan, kind.parts))
    if name != "record":
        return _plan(name, parts)
    names = [each["name"] for each in details[0]]
    return _plan(name, _fields(parts, names, by_name=True),
                 cls=_with_plain_attributes(kind.cls, names))


def encoder_of(kind: Union[ValueType, TableValue]) -> Encoder:
    """Does pack(kind.write(value)), for an argument or the result of a deterministic service."""
    return _encoder(lambda: _table_plan(kind, is_argument=True) if isinstance(kind, TableValue)
                    else _deterministic_plan(kind), _plain_encoder(kind.write))


def row_encoder_of(kind: TableValue) -> Encoder:
    """For a row or a table service's result. It may write records by position, of which the
    library makes the same bytes."""
    return _encoder(lambda: _table_plan(kind, is_argument=False), _plain_encoder(kind.write))


def key_encoder_of(kind: TableValue) -> Encoder:
    """Does pack(kind.write(key)), which writes a tuple or a NamedTuple as an array."""
    def plan() -> Plan:
        if not all(map(_is_scalar, kind.parts or [kind])):
            raise Unsupported
        return _table_plan(kind._replace(shape="tuple", record=None) if kind.parts else kind, False)

    return _encoder(plan, _plain_encoder(kind.write))
