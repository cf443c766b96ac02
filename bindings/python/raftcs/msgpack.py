"""The part of msgpack that the commands of the reference plugins need.

Own code instead of a package, as the binding needs nothing beyond the standard library. str and
bytes stay apart; no extension types. What must hold: every integer has its shortest form, so equal
values have equal bytes; damaged input raises ValueError and nothing else.
"""
from __future__ import annotations

import struct
from typing import Any, List, Tuple

DEPTH_MAX = 32


def pack(value: Any) -> bytes:
    """One value as msgpack."""
    out: List[bytes] = []
    _pack(value, out)
    return b"".join(out)


def _pack(value: Any, out: List[bytes]) -> None:
    kind = type(value)
    if kind is bytes or kind is str:  # most of what is sent
        heads = _BYTES if kind is bytes else _TEXTS
        raw = value if kind is bytes else value.encode()
        size = len(raw)
        out.append(heads[size] if size < len(heads) else
                   _length(size, 0, -1, _BYTE_CODES if kind is bytes else _TEXT_CODES))
        out.append(raw)
    elif value is None:
        out.append(b"\xc0")
    elif isinstance(value, bool):
        out.append(b"\xc3" if value else b"\xc2")
    elif isinstance(value, int):
        out.append(_integer(value))
    elif isinstance(value, float):
        out.append(struct.pack(">Bd", 0xCB, value))
    elif isinstance(value, str):
        raw = value.encode()
        out += [_length(len(raw), 0xA0, 31, _TEXT_CODES), raw]
    elif isinstance(value, (bytes, bytearray, memoryview)):
        raw = bytes(value)  # first: a view counts items, which need not be bytes
        out += [_length(len(raw), 0, -1, _BYTE_CODES), raw]
    elif isinstance(value, (list, tuple)):
        size = len(value)
        out.append(_ARRAYS[size] if size < 16 else _length(size, 0x90, 15, (None, 0xDC, 0xDD)))
        for item in value:
            _pack(item, out)
    elif isinstance(value, dict):
        out.append(_length(len(value), 0x80, 15, (None, 0xDE, 0xDF)))
        for key, item in value.items():
            _pack(key, out)
            _pack(item, out)
    else:
        raise TypeError(f"MessagePack cannot encode {type(value).__name__}")


_BYTE_CODES, _TEXT_CODES = (0xC4, 0xC5, 0xC6), (0xD9, 0xDA, 0xDB)
# What precedes the short ones.
_BYTES = tuple(bytes((0xC4, size)) for size in range(256))
_TEXTS = tuple(bytes((0xA0 | size,)) for size in range(32))
_ARRAYS = tuple(bytes((0x90 | size,)) for size in range(16))


def _integer(value: int) -> bytes:
    if -32 <= value < 128:
        return struct.pack(">b", value)
    forms = ((0xCC, ">BB"), (0xCD, ">BH"), (0xCE, ">BI"), (0xCF, ">BQ")) if value >= 0 else (
        (0xD0, ">Bb"), (0xD1, ">Bh"), (0xD2, ">Bi"), (0xD3, ">Bq"))
    for code, form in forms:
        try:
            return struct.pack(form, code, value)
        except struct.error:
            continue
    raise ValueError("the integer needs more than 64 bits")


def _length(size: int, short: int, short_max: int, codes: Tuple[Any, int, int]) -> bytes:
    if size <= short_max:
        return bytes((short | size,))
    if codes[0] is not None and size < 1 << 8:
        return struct.pack(">BB", codes[0], size)
    if size < 1 << 16:
        return struct.pack(">BH", codes[1], size)
    return struct.pack(">BI", codes[2], size)


def unpack(raw: bytes) -> Any:
    """The one value that `raw` holds."""
    value, end = unpack_at(raw, 0)
    if end != len(raw):
        raise ValueError("bytes after the value")
    return value


_FIXED = {0xC0: None, 0xC2: False, 0xC3: True}
_NUMBERS = {0xCA: ">f", 0xCB: ">d", 0xCC: ">B", 0xCD: ">H", 0xCE: ">I", 0xCF: ">Q",
            0xD0: ">b", 0xD1: ">h", 0xD2: ">i", 0xD3: ">q"}
_SIZED = {0xC4: ("bin", ">B"), 0xC5: ("bin", ">H"), 0xC6: ("bin", ">I"), 0xD9: ("str", ">B"),
          0xDA: ("str", ">H"), 0xDB: ("str", ">I"), 0xDC: ("array", ">H"),
          0xDD: ("array", ">I"), 0xDE: ("map", ">H"), 0xDF: ("map", ">I")}
_READERS = {code: struct.Struct(form) for code, form in
            [*_NUMBERS.items(), *((code, form) for code, (_, form) in _SIZED.items())]}


def unpack_at(raw: bytes, at: int, depth: int = 0) -> Tuple[Any, int]:
    """The value that begins at `at`, and where it ends."""
    if at >= len(raw):
        raise ValueError("the value is truncated")
    if depth > DEPTH_MAX:
        raise ValueError("nested too deeply")
    code = raw[at]
    at += 1
    if code < 0x80 or code >= 0xE0:
        return (code if code < 0x80 else code - 256), at
    if code < 0xC0:
        kind = "map" if code < 0x90 else "array" if code < 0xA0 else "str"
        return _sized(raw, at, depth, kind, code & (0x1F if kind == "str" else 0x0F))
    if code in _FIXED:
        return _FIXED[code], at
    if code not in _READERS:
        raise ValueError(f"msgpack code {code:#x} is not supported")
    reader = _READERS[code]
    end = at + reader.size
    if end > len(raw):
        raise ValueError("the value is truncated")
    number = reader.unpack_from(raw, at)[0]
    return (number, end) if code in _NUMBERS else _sized(raw, end, depth, _SIZED[code][0], number)


def _sized(raw: bytes, at: int, depth: int, kind: str, size: int) -> Tuple[Any, int]:
    if kind in ("bin", "str"):
        end = at + size
        if end > len(raw):
            raise ValueError("the value is truncated")
        return (raw[at:end] if kind == "bin" else raw[at:end].decode()), end
    items = []
    for _ in range(size if kind == "array" else 2 * size):
        item, at = unpack_at(raw, at, depth + 1)
        items.append(item)
    if kind == "array":
        return items, at
    try:
        return dict(zip(items[::2], items[1::2])), at
    except TypeError:
        raise ValueError("a map key that is a map or an array") from None
