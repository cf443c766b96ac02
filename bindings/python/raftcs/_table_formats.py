"""Converts the scalar types of docs/extend/value-types.md to and from their canonical forms."""
from __future__ import annotations

import datetime
import decimal
import enum
import json
import math
import operator
import uuid
from typing import Any, Callable, Dict, NamedTuple

from ._typed_values import expect

DECIMAL_DIGITS_MAX = 1000
JSON_DEPTH_MAX = 64
_MICROSECOND = datetime.timedelta(microseconds=1)


def _comparison(name: str) -> Any:
    def compare(self: Any, other: Any) -> Any:
        coarse = super(_Nanoseconds, self)
        if coarse.__eq__(other) is True:
            return getattr(operator, name)(self.nanosecond, getattr(other, "nanosecond", 0))
        return getattr(coarse, name)(other)
    return compare


class _Nanoseconds:
    """Keeps what a time has below a microsecond. Two keys that differ only there stay apart."""

    nanosecond = 0
    __eq__, __ne__, __lt__, __le__, __gt__, __ge__ = map(
        _comparison, ("__eq__", "__ne__", "__lt__", "__le__", "__gt__", "__ge__"))

    def __hash__(self) -> int:
        return super().__hash__()

    def __reduce_ex__(self, protocol: Any) -> Any:
        return (*super().__reduce_ex__(protocol)[:2], vars(self))


class _Timestamp(_Nanoseconds, datetime.datetime):
    pass


class _Duration(_Nanoseconds, datetime.timedelta):
    pass


def _read_timestamp(text: str) -> datetime.datetime:
    if text[26:] == "000Z":
        return datetime.datetime.fromisoformat(text[:26] + "+00:00")
    value = _Timestamp.fromisoformat(text[:26] + "+00:00")
    value.nanosecond = int(text[26:29])
    return value


def _write_timestamp(value: Any) -> str:
    if expect(value, datetime.datetime).utcoffset() is None:
        raise ValueError("a datetime needs a time zone, because the members' own may differ; "
                         "use datetime.now(timezone.utc)")
    try:
        text = datetime.datetime.isoformat(value.astimezone(datetime.timezone.utc),
                                           timespec="microseconds")
    except OverflowError:
        raise ValueError("expected a time in the years 1 to 9999, in UTC") from None
    return f"{text[:26]}{getattr(value, 'nanosecond', 0):03}Z"


def _write_date(value: Any) -> str:
    if isinstance(value, datetime.datetime):
        raise ValueError("expected a date, not a datetime, whose time would be lost")
    return str(expect(value, datetime.date).isoformat())


def _read_duration(ns: int) -> datetime.timedelta:
    if ns % 1000 == 0:
        return datetime.timedelta(microseconds=ns // 1000)
    value = _Duration(microseconds=ns // 1000)
    value.nanosecond = ns % 1000
    return value


def _write_duration(value: Any) -> int:
    ns: int = expect(value, datetime.timedelta) // _MICROSECOND * 1000
    ns += getattr(value, "nanosecond", 0)
    if not -1 << 63 <= ns < 1 << 63:
        raise ValueError("expected a timedelta of at most 292 years")
    return ns


def _read_decimal(text: str) -> decimal.Decimal:
    try:
        return decimal.Decimal(text)
    except decimal.InvalidOperation:
        raise ValueError("expected a decimal number") from None


def _write_decimal(value: Any) -> str:
    number = decimal.Decimal(value) if type(value) is int else expect(value, decimal.Decimal)
    if not number.is_finite() or abs(number.adjusted()) > DECIMAL_DIGITS_MAX:
        raise ValueError("expected a finite Decimal of at most 1,000 digits")
    return format(number or number.copy_abs(), "f")


def write_decimal_key(value: Any) -> str:
    """1.50 and 1.5 are one key, and so must give one object for their row."""
    text = _write_decimal(value)
    return text.rstrip("0").rstrip(".") if "." in text else text


class _JsonFloat(float):
    """A number that Python would write with other digits."""

    text: str


def _read_json_float(text: str) -> float:
    if repr(float(text)) == text:
        return float(text)
    value = _JsonFloat(text)
    value.text = text
    return value


_json_scalar = json.JSONEncoder(ensure_ascii=False).encode


def _write_json(value: Any, depth: int = 1) -> str:
    """json.dumps() would turn other keys into strings, and round a _JsonFloat."""
    if isinstance(value, float):
        if not math.isfinite(value):
            raise ValueError("expected a finite number")
        return value.text if isinstance(value, _JsonFloat) else float.__repr__(value)
    if value is None or isinstance(value, (str, int)):
        return _json_scalar(value)
    if not isinstance(value, (dict, list, tuple)):
        raise ValueError(f"expected a JSON value, not {type(value).__name__}")
    if depth > JSON_DEPTH_MAX:
        raise ValueError("a JSON value is nested more than 64 deep")
    if isinstance(value, dict):
        return "{" + ",".join(f"{_json_scalar(expect(key, str))}:{_write_json(item, depth + 1)}"
                              for key, item in value.items()) + "}"
    return "[" + ",".join(_write_json(item, depth + 1) for item in value) + "]"


class Conversion(NamedTuple):
    """Both functions raise ValueError for a value of another type."""

    cls: type
    basic: type
    read: Callable[[Any], Any]
    write: Callable[[Any], Any]


FORMATS: Dict[str, Conversion] = {
    "timestamp": Conversion(datetime.datetime, str, _read_timestamp, _write_timestamp),
    "date": Conversion(datetime.date, str, datetime.date.fromisoformat, _write_date),
    "duration": Conversion(datetime.timedelta, int, _read_duration, _write_duration),
    "uuid": Conversion(uuid.UUID, str, uuid.UUID, lambda value: str(expect(value, uuid.UUID))),
    "decimal": Conversion(decimal.Decimal, str, _read_decimal, _write_decimal),
    "json": Conversion(object, str, json.JSONDecoder(parse_float=_read_json_float).decode,
                       _write_json),
}


def choice_of(member: Any) -> Any:
    """What stands for a member of an Enum or a Literal. The numbers of a plain Enum are not used,
    because auto() changes them when a member is inserted."""
    if not isinstance(member, enum.Enum):
        return member
    has_strings = all(type(each.value) is str for each in type(member))
    return member.value if has_strings or isinstance(member, (int, enum.Flag)) else member.name
