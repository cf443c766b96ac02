"""Shortcuts through pack() and parse(), chosen once for each declared type.

A shortcut handles only values for which it gives exactly the same result. It leaves all others,
and every error, to pack() and parse(). So replicas agree whether or not they have the package
msgpack, whose C extension is one of the shortcuts.
"""
from __future__ import annotations

import gc
import importlib
import struct
from itertools import chain
from typing import Any, Callable, Dict, List, Tuple

from ._typed_values import DEPTH_MAX, NIL, SCALARS, parse
from .msgpack import pack

Convert = Callable[[Any], Any]
Encoder = Callable[[Any], bytes]
Decoder = Callable[[bytes], Any]


def _find_extension() -> Any:
    try:
        package = importlib.import_module("msgpack")
        is_usable = package.version >= (1, 0) and package.Packer.__module__ == "msgpack._cmsgpack"
    except (ImportError, AttributeError):  # also a module of the user's that has this name
        return None
    return package if is_usable else None


extension = _find_extension()


def pack_written(value: Any) -> bytes:
    """pack() of what a type's `write` has returned."""
    if extension is not None:
        try:
            packed: bytes = extension.Packer(strict_types=True).pack(value)
            return packed
        except (TypeError, ValueError, OverflowError):
            pass
    return pack(value)


def _flat(pairs: List[Tuple[Any, Any]]) -> Tuple[Any, ...]:
    return tuple(chain.from_iterable(pairs))


def _refuse_extension(*_: Any) -> None:
    raise ValueError("left to parse()")


def parse_trusted(raw: bytes) -> Any:
    """parse() of what a node or a service has encoded. Not for a client's call: the extension
    allocates what a truncated value claims to need."""
    if extension is None or len(raw) < 4:
        return parse(raw)
    try:
        value = extension.unpackb(raw, raw=True, strict_map_key=False, object_pairs_hook=_flat,
                                  max_ext_len=0, ext_hook=_refuse_extension)
    except (ValueError, MemoryError):
        return parse(raw)
    level = [value]
    for _ in range(DEPTH_MAX):  # the extension's own limit is higher
        level = gc.get_referents(*level)  # the items of its lists and tuples
        if not level:
            return value
    return parse(raw)


def _heads(sample: Any) -> Tuple[bytes, ...]:
    """What precedes a string, or bytes, of each length below _SHORT."""
    return tuple(pack(sample * size)[:-size or None] for size in range(_SHORT))


_SHORT = 256
_TEXT_HEADS, _BYTES_HEADS = _heads("x"), _heads(b"x")
_SMALL = tuple(bytes((number,)) for number in range(128))
_code_16, _code_32 = struct.Struct(">BH").pack, struct.Struct(">BI").pack
_write_str, _write_bytes, _write_int = (SCALARS[each].write for each in (str, bytes, int))
_read_str, _read_bytes, _read_int = (SCALARS[each].read for each in (str, bytes, int))


def _encode_str(value: Any) -> bytes:
    if type(value) is str:
        raw = value.encode()
        if len(raw) < _SHORT:
            return _TEXT_HEADS[len(raw)] + raw
    return pack(_write_str(value))


def _encode_bytes(value: Any) -> bytes:
    if type(value) is bytes:
        size = len(value)
        if size < 1 << 16:
            return (_BYTES_HEADS[size] if size < _SHORT else _code_16(0xC5, size)) + value
    return pack(_write_bytes(value))


def _encode_int(value: Any) -> bytes:
    if type(value) is int and 0 <= value < 1 << 32:
        if value < 256:
            return _SMALL[value] if value < 128 else bytes((0xCC, value))
        return _code_16(0xCD, value) if value < 1 << 16 else _code_32(0xCE, value)
    return pack_written(_write_int(value))


def _decode_str(raw: bytes) -> Any:
    if 0 < len(raw) <= 32 and raw[0] == 0x9F + len(raw):
        return raw[1:].decode()
    return _read_str(parse_trusted(raw))


def _decode_bytes(raw: bytes) -> Any:
    size = len(raw)
    if size > 2:
        if raw[0] == 0xC5 and raw[1] * 256 + raw[2] == size - 3:
            return raw[3:]
        if raw[0] == 0xC4 and raw[1] == size - 2:
            return raw[2:]
    return _read_bytes(parse_trusted(raw))


def _decode_int(raw: bytes) -> Any:
    size = len(raw)
    if size == 1 and raw[0] < 128:
        return raw[0]
    if (size == 2 and raw[0] == 0xCC or size == 3 and raw[0] == 0xCD
            or size == 5 and raw[0] == 0xCE):
        return int.from_bytes(raw[1:], "big")
    return _read_int(parse(raw))


def _encode_nil(value: Any) -> bytes:
    return b"\xc0" if value is None else pack(NIL.write(value))


def _decode_nil(raw: bytes) -> Any:
    return None if raw == b"\xc0" else NIL.read(parse(raw))


_ENCODERS: Dict[Convert, Encoder] = {_write_str: _encode_str, _write_bytes: _encode_bytes,
                                     _write_int: _encode_int, NIL.write: _encode_nil}
_DECODERS: Dict[Convert, Decoder] = {_read_str: _decode_str, _read_bytes: _decode_bytes,
                                     _read_int: _decode_int, NIL.read: _decode_nil}


def encoder_of(write: Convert) -> Encoder:
    """A function that does pack(write(value))."""
    return _ENCODERS.get(write) or (lambda value: pack_written(write(value)))


def decoder_of(read: Convert) -> Decoder:
    """A function that does read(parse(raw)), for what a node or a service has encoded."""
    return _DECODERS.get(read) or (lambda raw: read(parse_trusted(raw)))
