"""Generates a function that builds a result straight from its bytes, once for each type.

It accepts what a service of the same type sends: every field, in the declared order. It leaves all
other input, and every error, to the general decoder."""
from __future__ import annotations

import itertools
import math
import struct
from typing import Any, Callable, Dict, List, NamedTuple, Optional, Sequence, Tuple

from ._table_codec import arguments_of, generate, listed
from ._table_formats import FORMATS
from ._table_records import Record
from ._table_values import Convert, TableValue
from ._typed_codec import Decoder, extension
from .msgpack import pack

_DEPTH_MAX = 16  # Python compiles at most 20 nested loops
_NUMBERS = {name: struct.Struct(">x" + form).unpack_from for name, form in dict(
    u16="H", u32="I", i8="b", i16="h", i32="i", i64="q", f64="d").items()}
# For each encoding: a condition on its first byte, its value, and its size unless that moves `at`.
_SCALARS = {
    "str": [("0xA0 <= code < 0xC0", "raw[at + 1:(at := at + (code - 0x9F))].decode()", 0),
            ("code == 0xD9", "raw[at + 2:(at := at + 2 + raw[at + 1])].decode()", 0),
            ("code == 0xDA", "raw[at + 3:(at := at + 3 + u16(raw, at)[0])].decode()", 0),
            ("code == 0xDB", "raw[at + 5:(at := at + 5 + u32(raw, at)[0])].decode()", 0)],
    "int": [("code < 0x80", "code", 1),
            ("code == 0xCE", "u32(raw, at)[0]", 5),
            ("code == 0xCD", "u16(raw, at)[0]", 3),
            ("code == 0xCC", "raw[at + 1]", 2),
            ("code == 0xCF and raw[at + 1] < 0x80 or code == 0xD3", "i64(raw, at)[0]", 9),
            ("code >= 0xE0", "code - 256", 1),
            ("code == 0xD0", "i8(raw, at)[0]", 2),
            ("code == 0xD1", "i16(raw, at)[0]", 3),
            ("code == 0xD2", "i32(raw, at)[0]", 5)],
    "float": [("code == 0xCB and isfinite(number := f64(raw, at)[0])", "number", 9)],
    "bool": [("code == 0xC2", "False", 1), ("code == 0xC3", "True", 1)],
    "bytes": [("code == 0xC4", "raw[at + 2:(at := at + 2 + raw[at + 1])]", 0),
              ("code == 0xC5", "raw[at + 3:(at := at + 3 + u16(raw, at)[0])]", 0),
              ("code == 0xC6", "raw[at + 5:(at := at + 5 + u32(raw, at)[0])]", 0)]}
_ANY_SCALAR = list(itertools.chain(*_SCALARS.values()))
_COUNTS = {name: [(f"{short} <= code < {short + 16}", f"code - {short}", 1),
                  (f"code == {long}", "u16(raw, at)[0]", 3),
                  (f"code == {long + 1}", "u32(raw, at)[0]", 5)]
           for name, short, long in (("list", 0x90, 0xDC), ("map", 0x80, 0xDE))}


class Layout(NamedTuple):
    """What a declared type and a described one have in common."""

    shape: str  # optional, list, map, tuple, record, a key of _SCALARS, or empty for any scalar
    parts: Sequence[Layout] = ()
    convert: Optional[Convert] = None  # applied last
    names: Sequence[str] = ()  # of a record's fields
    record: Optional[Record] = None  # None for a dict


class Unsupported(Exception):
    """Only the general decoder can read this type."""


def declared_layout(kind: TableValue) -> Layout:
    if kind.has_code:  # a constructor must not run again in the general decoder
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


def _indented(lines: List[str]) -> List[str]:
    return ["    " + each for each in lines]


def _choice(encodings: Sequence[Tuple[str, str, int]], target: str) -> List[str]:
    return ["code = raw[at]",
            *(f"{'elif' if i else 'if'} {test}: {target} = {value}" + f"; at += {size}" * (size > 0)
              for i, (test, value, size) in enumerate(encodings)),
            "else: raise ValueError"]


def _expect(constant: bytes) -> str:
    return f"if raw[at:(at := at + {len(constant)})] != {constant!r}: raise ValueError"


def _read_fields(layout: Layout, target: str, scope: Dict[str, Any]) -> List[str]:
    names = layout.names or [f"_{i}" for i in range(len(layout.parts))]
    values = [f"{target}_{i}" for i in range(len(names))]
    head = bytes([0x80 + len(names)]) if len(names) < 16 else struct.pack(">BH", 0xDE, len(names))
    lines = [] if names else [_expect(head)]
    for name, part, value in zip(names, layout.parts, values):
        lines += [_expect(head + pack(name)), *_read(part, value, scope)]
        head = b""
    if layout.record is not None:
        scope[f"class_{target}"] = layout.record.cls
        built = f"class_{target}{arguments_of(layout.record, values)}"
    elif layout.shape == "tuple":
        built = listed(values)
    else:  # The names may come from a server, so they appear only as literals.
        built = "{" + ", ".join(f"{name!r}: {value}" for name, value in zip(names, values)) + "}"
    return [*lines, f"{target} = {built}"]


def _read(layout: Layout, target: str, scope: Dict[str, Any]) -> List[str]:
    """Statements that assign the value at raw[at] to the variable `target`, and advance `at`.
    The variables of its parts are named target_0, target_1 and so on."""
    if target.count("_") > _DEPTH_MAX:
        raise Unsupported
    if layout.shape in ("record", "tuple"):
        return _read_fields(layout, target, scope)
    inner = _indented([line for i, part in enumerate(layout.parts)
                       for line in _read(part, f"{target}_{i}", scope)])
    if layout.shape == "optional":
        lines = [f"if raw[at] == 0xC0: {target} = None; at += 1",
                 "else:", *inner, f"    {target} = {target}_0"]
    elif layout.shape == "list":
        lines = [*_choice(_COUNTS["list"], "count"), f"{target} = []",
                 "for _ in range(count):", *inner, f"    {target}.append({target}_0)"]
    elif layout.shape == "map":
        lines = [*_choice(_COUNTS["map"], "count"), f"{target} = {{}}",
                 "for _ in range(count):", *inner,
                 f"    if {target}_0 in {target}: raise ValueError",
                 f"    {target}[{target}_0] = {target}_1"]
    else:
        lines = _choice(_SCALARS.get(layout.shape, _ANY_SCALAR), target)
    if layout.convert is not None:
        scope[f"convert_{target}"] = layout.convert
        lines.append(f"{target} = convert_{target}({target})")
    return lines


def _is_flat_page(layout: Layout) -> bool:
    if layout.shape != "list" or layout.convert is not None or layout.parts[0].shape != "record":
        return False
    return all(each.shape in _SCALARS and each.convert is None for each in layout.parts[0].parts)


def _unpack_page(row: Layout, scope: Dict[str, Any]) -> List[str]:
    """The package msgpack parses faster, and leaves only the checks. The limit on a map's size
    excludes a repeated field."""
    scope.update(unpackb=extension.unpackb, cls=row.record and row.record.cls)
    values = [f"v{i}" for i in range(len(row.parts))]
    limits = {"int": " and {} < 1 << 63", "float": " and isfinite({})"}
    checks = [f"type({value} := row[{name!r}]) is {part.shape}"
              + limits.get(part.shape, "").format(value)
              for value, name, part in zip(values, row.names, row.parts)]
    if row.record is None:  # a dict keeps the order of its keys
        checks.append(f"tuple(row) == {tuple(row.names)!r}")
    built = f"cls{arguments_of(row.record, values)}" if row.record else "row"
    return [f"rows = unpackb(raw, max_map_len={len(values)})",
            "if type(rows) is not list: raise ValueError",
            "page = []",
            "for row in rows:",
            f"    if not ({' and '.join(['type(row) is dict', *checks])}): raise ValueError",
            f"    page.append({built})",
            "return page"]


def _generated(layout: Layout) -> Decoder:
    scope: Dict[str, Any] = {**_NUMBERS, "isfinite": math.isfinite}
    if extension is not None and _is_flat_page(layout):
        lines = _unpack_page(layout.parts[0], scope)
    else:
        lines = ["at = 0", *_read(layout, "v", scope), "if at != len(raw): raise ValueError",
                 "return v"]
    decode: Decoder = generate("raw", lines, scope)
    return decode


def result_decoder(layout_of: Callable[[], Layout], general: Decoder) -> Decoder:
    """As `general`. It is generated at its first call, because a client may use few methods."""
    usual: Optional[Decoder] = None

    def decode(raw: bytes) -> Any:
        nonlocal usual
        if usual is None:
            try:
                usual = _generated(layout_of())
            except Unsupported:
                usual = general
        if usual is not general:
            try:
                return usual(raw)
            except Exception:  # the general decoder reads it, or says what is wrong
                pass
        return general(raw)

    return decode
