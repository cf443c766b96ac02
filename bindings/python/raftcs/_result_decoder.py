"""Generates a function that builds a result straight from its bytes, once for each type.

It accepts what a service of the same type sends: every field, in the declared order. It leaves all
other input, and every error, to the general decoder."""
from __future__ import annotations

import io
import itertools
import math
import struct
from typing import Any, Callable, Dict, List, Optional, Sequence, Tuple

from ._compiled_codec import result_decoder_of
from ._layout import Layout, Unsupported
from ._page_decoder import map_head, page_decoder
from ._table_codec import arguments_of, generate, listed, takes_positions
from ._typed_codec import Decoder, extension
from .msgpack import pack

_DEPTH_MAX = 16  # Python compiles at most 20 nested loops
_NUMBERS = {name: struct.Struct(">" + form).unpack for name, form in dict(
    u16="H", u32="I", i8="b", i16="h", i32="i", i64="q", f64="d").items()}
# For each encoding: a condition on its first byte, and its value.
_SCALARS = {
    "str": [("code < 0xC0 and code >= 0xA0", "read(code - 0xA0).decode()"),
            ("code == 0xD9", "read(read(1)[0]).decode()"),
            ("code == 0xDA", "read(u16(read(2))[0]).decode()"),
            ("code == 0xDB", "read(u32(read(4))[0]).decode()")],
    "int": [("code < 0x80", "code"),
            ("code == 0xCE", "u32(read(4))[0]"),
            ("code == 0xCD", "u16(read(2))[0]"),
            ("code == 0xCC", "read(1)[0]"),
            ("code == 0xCF and (number := i64(read(8))[0]) >= 0", "number"),
            ("code >= 0xE0", "code - 256"),
            ("code == 0xD0", "i8(read(1))[0]"),
            ("code == 0xD1", "i16(read(2))[0]"),
            ("code == 0xD2", "i32(read(4))[0]"),
            ("code == 0xD3", "i64(read(8))[0]")],
    "float": [("code == 0xCB and isfinite(number := f64(read(8))[0])", "number")],
    "bool": [("code == 0xC2", "False"), ("code == 0xC3", "True")],
    "bytes": [("code == 0xC4", "read(read(1)[0])"),
              ("code == 0xC5", "read(u16(read(2))[0])"),
              ("code == 0xC6", "read(u32(read(4))[0])")]}
_CLASSES = {cls.__name__: cls for cls in (str, int, float, bool, bytes)}
_ANY_SCALAR = list(itertools.chain(*_SCALARS.values()))
_COUNTS = {name: [(f"{short} <= code < {short + 16}", f"code - {short}"),
                  (f"code == {long}", "u16(read(2))[0]"),
                  (f"code == {long + 1}", "u32(read(4))[0]")]
           for name, short, long in (("list", 0x90, 0xDC), ("map", 0x80, 0xDE))}


def _indented(lines: List[str]) -> List[str]:
    return ["    " + each for each in lines]


def _choice(encodings: Sequence[Tuple[str, str]], target: str) -> List[str]:
    return ["code = read(1)[0]",
            *(f"{'elif' if i else 'if'} {test}: {target} = {value}"
              for i, (test, value) in enumerate(encodings)),
            "else: raise ValueError"]


def _expect(constant: bytes) -> str:
    return f"if read({len(constant)}) != {constant!r}: raise ValueError"


def _read_fields(layout: Layout, target: str, scope: Dict[str, Any]) -> List[str]:
    names = layout.names or [f"_{i}" for i in range(len(layout.parts))]
    values = [f"{target}_{i}" for i in range(len(names))]
    head = map_head(len(names))
    lines = [] if names else [_expect(head)]
    for name, part, value in zip(names, layout.parts, values):
        lines += [_expect(head + pack(name)), *_read(part, value, scope)]
        head = b""
    return [*lines, f"{target} = {_built(layout, values, target, scope)}"]


def _built(layout: Layout, values: List[str], target: str, scope: Dict[str, Any]) -> str:
    if layout.record is not None:
        scope[f"class_{target}"] = layout.record.cls
        return f"class_{target}{arguments_of(layout.record, values)}"
    if layout.shape == "tuple":
        return listed(values)
    # The names may come from a server, so they appear only as literals.
    return "{" + ", ".join(f"{name!r}: {value}" for name, value in zip(layout.names, values)) + "}"


def _read(layout: Layout, target: str, scope: Dict[str, Any]) -> List[str]:
    """Statements that read the next value into the variable `target`.
    The variables of its parts are named target_0, target_1 and so on."""
    if target.count("_") > _DEPTH_MAX:
        raise Unsupported
    if layout.shape in ("record", "tuple"):
        return _read_fields(layout, target, scope)
    inner = _indented([line for i, part in enumerate(layout.parts)
                       for line in _read(part, f"{target}_{i}", scope)])
    if layout.shape == "optional":
        lines = [f"if raw[stream.tell()] == 0xC0: {target} = None; read(1)",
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
    if layout.shape != "list" or layout.convert is not None or not layout.parts[0].names:
        return False
    return all(each.shape in _SCALARS and each.convert is None for each in layout.parts[0].parts)


def _builder(row: Layout) -> Any:
    """A function of the fields, by position."""
    if row.record is not None and takes_positions(row.record):
        return row.record.cls
    scope: Dict[str, Any] = {}
    values = [f"v{i}" for i in range(len(row.parts))]
    return generate(", ".join(values), [f"return {_built(row, values, 'row', scope)}"], scope)


def _generated(layout: Layout) -> Decoder:
    """Reading a stream is cheaper than slicing. A truncated value consumes the added last byte."""
    scope: Dict[str, Any] = {**_NUMBERS, "isfinite": math.isfinite, "BytesIO": io.BytesIO}
    lines = ["stream = BytesIO(raw + b'.')", "read = stream.read", *_read(layout, "v", scope),
             "if read(2) != b'.': raise ValueError", "return v"]
    if extension is not None and _is_flat_page(layout):
        row, = layout.parts
        scope["decode_page"] = page_decoder(row.names, [_CLASSES[each.shape] for each in row.parts],
                                            _builder(row))
        lines.insert(0, "if page := decode_page(raw): return page")
    decode: Decoder = generate("raw", lines, scope)
    return decode


def _refuse(raw: bytes) -> Any:
    raise ValueError("left to the general decoder")


def result_decoder(layout_of: Callable[[], Layout], general: Decoder) -> Decoder:
    """As `general`. It is generated at its first call, because a client may use few methods."""
    usual: Optional[Decoder] = None

    def decode(raw: bytes) -> Any:
        nonlocal usual
        if usual is None:
            try:
                layout = layout_of()
                usual = result_decoder_of(layout, _refuse) or _generated(layout)
            except Unsupported:
                usual = general
        if usual is not general:
            try:
                return usual(raw)
            except Exception:  # the general decoder reads it, or says what is wrong
                pass
        return general(raw)

    return decode
