"""Makes the plans by which the C extension converts keys, rows and results.

A type with a constructor of its own gets no plan, so a fallback never runs such code twice."""
from __future__ import annotations

import sys
import typing
from types import FunctionType
from typing import Any, NamedTuple, Optional, Tuple

from . import _extension
from ._layout import Layout, Unsupported, declared_layout
from ._page_decoder import map_head
from ._table_codec import (arguments_of, generate, has_attributes, loader_of, takes_positions,
                           value_encoder_of)
from ._table_records import Record
from ._table_values import Convert, TableValue
from ._typed_codec import Decoder, Encoder
from ._typed_values import parse
from .msgpack import pack

if typing.TYPE_CHECKING:
    from ._rows import Codec

_SCALARS = ("bool", "int", "float", "str", "bytes")
_SHAPES = ("", *_SCALARS, "optional", "list", "tuple", "record")  # as in extension/codec.h
_DEPTH_MAX = 16  # below the limit of the general decoder


class Plan(NamedTuple):
    shape: int
    parts: Tuple[Any, ...] = ()  # of plans
    cls: Any = None  # the exact class to encode, or what builds a record that is no dict
    convert: Optional[Convert] = None  # applied after decoding, or the encoder of the shape ""
    plain_init: Any = None  # see _plain_init()
    name: str = ""  # as a field
    prefix: bytes = b""  # what precedes the value of a field in the input


def _constructor(record: Record) -> Any:
    """It takes the fields by position."""
    if takes_positions(record):
        return record.cls
    values = [f"v{i}" for i in range(len(record.names))]
    return generate(", ".join(values), [f"return cls{arguments_of(record, values)}"],
                    {"cls": record.cls})


def _plain_init(record: Record) -> Any:
    """The class's __init__, if calling the class only creates an object and assigns its fields.
    The extension then does that itself. A __del__ could see an object that it has abandoned."""
    cls, new, init = record.cls, record.cls.__new__, record.cls.__init__
    if (type(cls) is not type or new is not object.__new__ or hasattr(cls, "__del__")
            or type(init) is not FunctionType or not takes_positions(record)):
        return None
    code = init.__code__
    receiver = code.co_varnames[0]
    plain = generate(", ".join([receiver, *record.names]),
                     [f"{receiver}.{name} = {name}" for name in record.names], {}).__code__
    is_same = all(getattr(code, each) == getattr(plain, each) for each in
                  ("co_code", "co_consts", "co_names", "co_varnames", "co_argcount"))
    return init if is_same else None


def _decoding_plan(layout: Layout, by_name: bool, depth: int = 0) -> Plan:
    if layout.shape not in _SHAPES or depth > _DEPTH_MAX:
        raise Unsupported
    parts = [_decoding_plan(part, by_name, depth + 1) for part in layout.parts]
    if layout.shape in ("tuple", "record"):
        count = len(parts)
        names = layout.names or [f"_{i}" for i in range(count)]
        if not parts or not all(isinstance(name, str) for name in names):
            raise Unsupported
        prefixes = [pack(name) if by_name else b"" for name in names]
        head = map_head(count) if by_name else pack([None] * count)[:-count]
        prefixes[0] = head + prefixes[0]
        parts = [part._replace(name=sys.intern(str(name)), prefix=prefix)
                 for part, name, prefix in zip(parts, names, prefixes)]
    record = layout.record
    return Plan(_SHAPES.index(layout.shape), tuple(parts), record and _constructor(record),
                layout.convert, record and _plain_init(record))


def _codec(plan: Plan, fallback: Convert) -> Codec:
    codec: Codec = _extension.compiled.Codec(plan, fallback)
    return codec


def result_decoder_of(layout: Layout, fallback: Decoder) -> Optional[Decoder]:
    """For a client, which gets records by name."""
    if _extension.compiled is None:
        return None
    try:
        return _codec(_decoding_plan(layout, by_name=True), fallback).decode
    except Unsupported:
        return None


def _has_json(kind: TableValue) -> bool:
    return kind.text == "json" or any(map(_has_json, kind.parts))


def stored_decoder_of(kind: TableValue) -> Optional[Codec]:
    """For a key or a row that the library gives out by position, without a pickle."""
    if _extension.compiled is None or _has_json(kind):
        return None
    try:
        plan = _decoding_plan(declared_layout(kind), by_name=False)
    except Unsupported:
        return None
    load = loader_of(kind)
    # Without maps, parsing gives the same values as the pickle would.
    return _codec(plan, lambda raw: load(parse(raw, decode=True)))


def _encoding_plan(kind: TableValue) -> Plan:
    if kind.is_basic and kind.text in _SCALARS:
        return Plan(_SHAPES.index(kind.text))
    if kind.shape in ("optional", "list"):
        return Plan(_SHAPES.index(kind.shape), (_encoding_plan(kind.parts[0]),))
    if kind.record is None or not (kind.parts and has_attributes(kind)):
        return Plan(_SHAPES.index(""), convert=value_encoder_of(kind))
    fields = (_encoding_plan(part)._replace(name=sys.intern(str(name)))
              for name, part in zip(kind.record.names, kind.parts))
    return Plan(_SHAPES.index("record"), tuple(fields), kind.record.cls)


def compiled_encoder_of(kind: TableValue, general: Encoder) -> Encoder:
    """For a row or a result. The library makes the same bytes of its output and of `general`'s."""
    if _extension.compiled is None or kind.has_code:
        return general
    plan = _encoding_plan(kind)
    return _codec(plan, general).encode if plan.parts else general
