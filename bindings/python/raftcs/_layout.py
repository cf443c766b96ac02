"""Describes a declared or a described type in one form, from which decoders are made."""
from __future__ import annotations

from typing import Any, NamedTuple, Optional, Sequence

from ._table_formats import FORMATS
from ._table_records import Record
from ._table_values import Convert, TableValue

_SCALARS = ("str", "int", "float", "bool", "bytes")


class Layout(NamedTuple):
    """What a declared type and a described one have in common."""

    shape: str  # optional, list, map, tuple, record, one of _SCALARS, or empty for any scalar
    parts: Sequence[Layout] = ()
    convert: Optional[Convert] = None  # applied last
    names: Sequence[str] = ()  # of a record's fields
    record: Optional[Record] = None  # None for a dict


class Unsupported(Exception):
    """Only the plain codec can convert this type."""


def declared_layout(kind: TableValue) -> Layout:
    if kind.has_code:  # a constructor must not run again in the plain codec
        raise Unsupported
    parts, record = list(map(declared_layout, kind.parts)), kind.record
    if record is not None:
        is_dict = issubclass(record.cls, dict)
        if is_dict and any(part.shape == "optional" for part in parts):  # nil may mean absent
            raise Unsupported
        return Layout("record", parts, None, record.names, None if is_dict else record)
    if kind.shape:
        return Layout("list" if kind.shape == "set" else kind.shape, parts,
                      None if kind.make in (list, dict) else kind.make)
    if kind.text in FORMATS and kind.text != "json":  # a union is JSON with a check of its own
        return described_layout(kind.text)
    is_plain = kind.is_basic and kind.text in _SCALARS
    return Layout(kind.text) if is_plain else Layout("", convert=kind.read)


def described_layout(kind: Any) -> Layout:
    """`kind` is a type with formats from a description."""
    name, *parts = [kind] if isinstance(kind, str) else kind
    if name == "record":
        return Layout(name, [described_layout(each["type"]) for each in parts[0]],
                      names=[each["name"] for each in parts[0]])
    if name == "set":
        return Layout("list", [described_layout(parts[0])], set)
    if name in ("optional", "list", "map", "tuple"):
        return Layout(name, list(map(described_layout, parts)))
    if name in FORMATS:
        return Layout(FORMATS[name].basic.__name__, convert=FORMATS[name].read)
    return Layout(name if name in _SCALARS else "")
