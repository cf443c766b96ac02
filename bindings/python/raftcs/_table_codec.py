"""Generates the conversions of keys, rows and results by position, once for each type.

They handle the usual values, and leave all others and every error to the type's own functions."""
from __future__ import annotations

import math
import struct
from itertools import groupby
from keyword import iskeyword
from typing import Any, Dict, Iterable, List, Optional, Tuple

from ._table_records import Record
from ._table_values import Convert, TableValue
from ._typed_codec import Encoder, encoder_of, extension
from .msgpack import pack

_head = struct.Struct(">BI").pack
_STR_32, _ARRAY_32, _MAP_32, _INT_64 = 0xDB, 0xDD, 0xDF, 0xD3
_TEXT_HEADS = [bytes([0xA0 + size] if size < 32 else [0xD9, size]) for size in range(256)]
# The conditions on a value of each type that the package msgpack does not check.
_CHECKS = {"bool": "", "str": "", "bytes": "", "int": " and {} < 1 << 63",
           "float": " and isfinite({})"}
_PAGE_ROWS_MIN = 4  # fewer do not pay for creating a Packer


def generate(parameters: str, lines: List[str], scope: Dict[str, Any]) -> Any:
    """A function with this body, whose globals are `scope`."""
    source = "\n    ".join([f"def generated({parameters}):", *lines])
    exec(compile(source, "<raftcs>", "exec"), scope)
    return scope["generated"]


def listed(items: Iterable[str]) -> str:
    """The source of a tuple."""
    return "(" + "".join(each + ", " for each in items) + ")"


def variables(kind: TableValue) -> str:
    return listed(f"v{i}" for i in range(len(kind.parts)))


def takes_positions(record: Record) -> bool:
    """Whether a generated constructor takes exactly the fields, in their order."""
    code = (record.cls.__new__ if issubclass(record.cls, tuple) else record.cls.__init__).__code__
    return list(code.co_varnames[1:code.co_argcount]) == record.names


def arguments_of(record: Record, values: List[str]) -> str:
    """The source of the arguments for a generated constructor. Positions are faster than names."""
    if takes_positions(record):
        return listed(values)
    return listed(f"{name}={value}" for name, value in zip(record.names, values))


def needs_pickle(kind: TableValue) -> bool:
    """For a scan. The package msgpack interns a map's keys, which Python 3.12 never frees."""
    return extension is None or kind.shape == "map" or any(map(needs_pickle, kind.parts))


def unpack_batch(raw: bytes, count: int) -> Any:
    """The values of a scan that needs no pickle."""
    return extension.unpackb(_head(_ARRAY_32, count) + raw,
                             unicode_errors="surrogatepass")  # as pickle does


def plain_class_of(kind: TableValue) -> Optional[type]:
    """The class for which loader_of(kind) only does cls(*values), if there is one."""
    record = kind.record
    if record is None or record.has_code or issubclass(record.cls, dict):
        return None
    is_plain = takes_positions(record) and all(part.is_basic for part in kind.parts)
    return record.cls if is_plain else None


def loader_of(kind: TableValue) -> Convert:
    """As kind.read, for what the library has checked and pickled."""
    record, loaders = kind.record, list(map(loader_of, kind.parts))
    if kind.is_basic:
        return lambda value: value
    if kind.shape == "optional":
        return lambda value: None if value is None else loaders[0](value)
    if kind.shape == "list":
        return lambda value: kind.make(map(loaders[0], value))
    if kind.shape == "tuple" and all(part.is_basic for part in kind.parts):
        return tuple
    if record is None or record.has_code or issubclass(record.cls, dict):
        return kind.read
    arguments = arguments_of(record, [f"v{i}" if part.is_basic else f"load[{i}](v{i})"
                                      for i, part in enumerate(kind.parts)])
    load: Convert = generate("values", [f"{variables(kind)} = values", f"return cls{arguments}"],
                             {"cls": record.cls, "load": loaders})
    return load


def value_encoder_of(kind: TableValue) -> Encoder:
    """The library shortens what this writes."""
    general, parts = encoder_of(kind.write), list(map(value_encoder_of, kind.parts))

    def encode_list(value: Any) -> bytes:
        if type(value) is not list:
            return general(value)
        return _head(_ARRAY_32, len(value)) + b"".join(map(parts[0], value))

    def encode_map(value: Any) -> bytes:
        if type(value) is not dict:
            return general(value)
        return _head(_MAP_32, len(value)) + b"".join(
            [parts[0](key) + parts[1](item) for key, item in value.items()])

    if kind.shape == "optional":
        return lambda value: b"\xc0" if value is None else parts[0](value)
    if has_attributes(kind):
        return _record_encoder(kind, parts, general)
    if extension is not None and kind.shape == "list" and _is_flat_record(kind.parts[0]):
        return _page_encoder(kind.parts[0], encode_list)
    return {"list": encode_list, "map": encode_map}.get(kind.shape, general)


def has_attributes(kind: TableValue) -> bool:
    """Whether it is a record whose fields can be read as `row.name`."""
    return kind.record is not None and not (issubclass(kind.record.cls, dict)
                                            or any(map(iskeyword, kind.record.names)))


def _is_flat_record(kind: TableValue) -> bool:
    return has_attributes(kind) and not kind.has_code and all(
        part.is_basic and part.text in _CHECKS for part in kind.parts)


def _page_encoder(row: TableValue, general: Encoder) -> Encoder:
    """For a list of flat records, which the package msgpack writes in one call."""
    assert row.record is not None
    checks = [f"type(v{i} := row.{name}) is {part.text}" + _CHECKS[part.text].format(f"v{i}")
              for i, (name, part) in enumerate(zip(row.record.names, row.parts))]
    encode: Encoder = generate("rows", [
        f"if type(rows) is not list or len(rows) < {_PAGE_ROWS_MIN}: return general(rows)",
        "page = []",
        "try:",
        "    for row in rows:",
        f"        if not ({' and '.join(['type(row) is cls', *checks])}): raise ValueError",
        f"        page.append({variables(row)})",
        "    return Packer().pack(page)",
        "except (AttributeError, OverflowError, ValueError):",
        "    pass",
        "return general(rows)"],
        {"cls": row.record.cls, "general": general, "Packer": extension.Packer,
         "isfinite": math.isfinite})
    return encode


def _array_source(kind: TableValue, parts: List[Encoder], scope: Dict[str, Any]) -> Tuple[str, str]:
    """Two expressions in v0, v1...: a condition, and their encoding if that holds."""
    scope.update(encode=parts, heads=_TEXT_HEADS, head=_head)
    checks, pieces = ["True"], [repr(_head(_ARRAY_32, len(parts)))]
    basic = [part.text if part.is_basic else "" for part in kind.parts]
    for name, group in groupby(range(len(parts)), basic.__getitem__):
        run = list(group)
        if name in ("int", "str"):
            checks += [f"type(v{i}) is {name}" for i in run]
        if name == "int":  # adjacent integers take one call
            scope[f"pack{run[0]}"] = struct.Struct(">" + "Bq" * len(run)).pack
            pieces.append(f"pack{run[0]}" + listed(f"{_INT_64}, v{i}" for i in run))
        elif name == "str":
            pieces += [f"heads[size] if (size := len(text := v{i}.encode())) < 256 "
                       f"else head({_STR_32}, size), text" for i in run]
        else:
            pieces += [f"encode[{i}](v{i})" for i in run]
    is_short = len(pieces) == 2 and basic[0] == "int"
    return " and ".join(checks), " + ".join(pieces) if is_short else f"b''.join({listed(pieces)})"


def _record_encoder(kind: TableValue, parts: List[Encoder], general: Encoder) -> Encoder:
    assert kind.record is not None
    scope = {"cls": kind.record.cls, "general": general, "errors": (ValueError, struct.error)}
    is_usual, encoding = _array_source(kind, parts, scope)
    encode: Encoder = generate("row", [
        "if type(row) is cls:",
        *(f"    v{i} = row.{name}" for i, name in enumerate(kind.record.names)),
        f"    if {is_usual}:",
        "        try:",
        f"            return {encoding}",
        "        except errors:",
        "            pass",
        "return general(row)"], scope)
    return encode


def key_encoders_of(kind: TableValue) -> Tuple[Encoder, Encoder]:
    """For a key of the method, and for a pickled one. Equal keys get equal bytes from both."""
    general, count = encoder_of(kind.write), len(kind.parts)
    if not kind.parts or not all(part.is_basic for part in kind.parts):
        return general, general if kind.is_basic else pack
    scope: Dict[str, Any] = {"error": struct.error}
    is_usual, encoding = _array_source(kind, [encoder_of(part.write) for part in kind.parts], scope)
    encode_pickled = generate("key", [f"{variables(kind)} = key", f"return {encoding}"], scope)

    def encode_unusual(key: Any) -> Any:
        elements = kind.write(key)
        return encode_pickled(elements) if len(elements) == count else pack(elements)

    scope["encode_unusual"] = encode_unusual
    return generate("key", [
        f"if type(key) is tuple and len(key) == {count}:",
        f"    {variables(kind)} = key",
        f"    if {is_usual}:",
        "        try:",
        f"            return {encoding}",
        "        except error:",
        "            pass",
        "return encode_unusual(key)"], scope), encode_pickled
