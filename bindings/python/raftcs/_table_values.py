"""The types of a table service, derived from annotations (docs/extend/table-reference.md)."""
from __future__ import annotations

import collections
import dataclasses
import datetime
import enum
import types
import typing
from collections import abc
from typing import Annotated, Any, Callable, Dict, List, NamedTuple, Optional, Sequence, Tuple

from ._table_formats import FORMATS, Conversion, choice_of, write_decimal_key
from ._typed_hints import hints_of
from ._typed_values import SCALARS, checked_name, default_of, expect, pairs
from .msgpack import pack

FORMER_NAMES = "raftcs.renamed_from"
MISSING: Any = dataclasses.MISSING
Convert = Callable[[Any], Any]
_NONE = type(None)
_UNIONS = (typing.Union, getattr(types, "UnionType", typing.Union))
_QUALIFIERS = ("Final", "Required", "NotRequired", "ReadOnly")
_SEQUENCES = (list, abc.Sequence, abc.MutableSequence, abc.Collection, abc.Iterable)
_SETS = (set, frozenset, abc.Set, abc.MutableSet)
_MAPPINGS = (dict, abc.Mapping, abc.MutableMapping, collections.OrderedDict, collections.Counter)
_INTEGERS = ("int8", "int16", "int32", "uint8", "uint16", "uint32", "uint64")


@dataclasses.dataclass(frozen=True)
class Format:
    """Narrows a float, an int or bytes in a table service: Annotated[bytes, Format("bytes[16]")].

    The names are float32, int8, int16, int32, uint8, uint16, uint32, uint64 and bytes[LENGTH]."""

    name: str


Float32 = Annotated[float, Format("float32")]


class TableValue(NamedTuple):
    """The conversions raise ValueError for a value of another type."""

    text: str  # for messages
    declaration: str  # for the library: also with defaults, former names and doc comments
    read: Convert  # from the result of parse()
    write: Convert  # to the argument of msgpack.pack(), in the form that the library gives out
    is_mutable: bool = False
    write_key: Optional[Convert] = None  # only of a type that has an order
    elements: Tuple[TableValue, ...] = ()  # of a tuple


def _literal(text: str) -> str:
    return '"' + text.replace("\\", "\\\\").replace('"', '\\"').replace("\n", "\\n") + '"'


def doc_bytes(doc: Optional[str]) -> bytes:
    return (doc or "").replace("\0", " ").encode(errors="replace")


def declare_doc(doc: Optional[str]) -> str:
    return " @" + _literal(doc_bytes(doc).decode()) if doc else ""


def declare_field(name: str, annotation: Any, kind: TableValue, default: Any) -> str:
    """A field or an argument. Its doc comment is a string or a Doc in its Annotated."""
    text = f"{name}: {kind.declaration}"
    try:
        text += "" if default is MISSING else f" = #{pack(kind.write(default)).hex()}"
    except ValueError as error:
        raise TypeError(f"the default of '{name}' is not of its type: {error}") from None
    while _qualifier(annotation):
        annotation = typing.get_args(annotation)[0]
    notes = [getattr(each, "documentation", each)
             for each in getattr(annotation, "__metadata__", ())]
    return text + declare_doc(next((each for each in notes if isinstance(each, str)), None))


def _qualifier(annotation: Any) -> Optional[str]:
    name = getattr(typing.get_origin(annotation), "_name", None)
    return name if name in _QUALIFIERS else None


def _scalar(name: str, read: Convert, write: Convert) -> TableValue:
    has_order = name not in ("bool", "float", "float32", "json")
    return TableValue(name, name, read, write, name == "json",
                      write_decimal_key if name == "decimal" else write if has_order else None)


def _converted(name: str, conversion: Conversion) -> TableValue:
    basic, read = SCALARS[conversion.basic].read, conversion.read
    return _scalar(name, lambda value: read(basic(value)), conversion.write)


def _generic(name: str, parts: Sequence[TableValue], read: Convert, write: Convert) -> TableValue:
    return TableValue(f"{name}[{', '.join(part.text for part in parts)}]",
                      f"{name}[{', '.join(part.declaration for part in parts)}]", read, write, True)


def _optional(item: TableValue) -> TableValue:
    if item.text.startswith("optional["):
        return item
    return _generic("optional", [item], lambda value: None if value is None else item.read(value),
                    lambda value: None if value is None else item.write(value)
                    )._replace(is_mutable=item.is_mutable)


def _narrowed(kind: TableValue, name: str) -> TableValue:
    basic = "int" if name in _INTEGERS else "float" if name == "float32" else name.split("[")[0]
    if kind.text != basic:
        raise TypeError(f"the format '{name}' is unknown, or does not apply to {kind.text}")
    if name != "uint64":
        return kind._replace(text=name, declaration=name)

    def convert(value: Any) -> Any:
        if not isinstance(value, int) or type(value) is bool or not 0 <= value < 1 << 64:
            raise ValueError("expected an unsigned integer of 64 bits")
        return value

    return _scalar(name, convert, convert)


def _enumeration(members: Sequence[Any]) -> TableValue:
    by_choice = {choice_of(each): each for each in members}
    kinds = set(map(type, by_choice))
    if kinds not in ({str}, {int}):
        raise TypeError("an Enum or a Literal needs members, either all strings or all integers")
    basic = SCALARS[kinds.pop()]
    choices = {member: choice for choice, member in by_choice.items()}
    text = "enum[" + ", ".join(
        _literal(each) if isinstance(each, str) else str(each) for each in by_choice) + "]"

    def look_up(table: Dict[Any, Any], value: Any) -> Any:
        if type(value) is bool or not isinstance(value, abc.Hashable) or value not in table:
            raise ValueError(f"expected one of {list(table)}, not {value!r}")
        return table[value]

    return _scalar(text, lambda value: look_up(by_choice, basic.read(value)),
                   lambda value: look_up(choices, value))


def _sequence(item: TableValue, make: Convert) -> TableValue:
    def write(value: Any) -> Any:
        if type(value) is list:
            return list(map(item.write, value))
        # A deque's maxlen would be lost, and a string is not meant as its characters.
        if isinstance(value, (str, bytes, bytearray)) or getattr(value, "maxlen", None) is not None:
            raise ValueError(f"expected list, not {type(value).__name__}"
                             + " with a maxlen" * hasattr(value, "maxlen"))
        return [item.write(each) for each in expect(value, list, abc.Sequence, abc.MappingView)]

    return _generic("list", [item], lambda value: make(map(item.read, expect(value, list))), write)


def _set(item: TableValue, make: Convert) -> TableValue:
    """The library has sets only of key types. Other items are stored as a list."""
    def write(value: Any) -> Any:
        items = expect(value, set, abc.Set)
        if item.write_key is None:
            return sorted(map(item.write, items), key=pack)
        return [item.write(each) for each in sorted(items, key=item.write_key)]

    is_key = item.write_key is not None and not item.text.startswith("{")
    return _generic("set" if is_key else "list", [item],
                    lambda value: make(map(item.read, expect(value, list))), write)


def _map(key: TableValue, item: TableValue, make: Convert) -> TableValue:
    if key.write_key is None or key.elements or key.text.startswith("bytes"):
        raise TypeError(f"{key.text} cannot be the key of a dict: use a string, an integer, a "
                        "time, a UUID, a Decimal or an enumeration")
    return _generic("map", [key, item],
                    lambda value: make({key.read(k): item.read(v) for k, v in pairs(value)}),
                    lambda value: {key.write(k): item.write(v)
                                   for k, v in expect(value, dict, abc.Mapping).items()})


def _with_elements(kind: TableValue, parts: Sequence[TableValue]) -> TableValue:
    """As a key, a tuple is an array. The bound of a scan may be shorter, or one bare element."""
    writers = [part.write_key for part in parts if part.write_key and not part.elements]

    def write_key(value: Any) -> Any:
        values = value if isinstance(value, tuple) else (value,)
        if len(values) > len(parts):
            raise ValueError("too many elements")
        return [write(each) for write, each in zip(writers, values)]

    return kind._replace(is_mutable=any(part.is_mutable for part in parts), elements=tuple(parts),
                         write_key=write_key if parts and len(writers) == len(parts) else None)


def _tuple(parts: Sequence[TableValue]) -> TableValue:
    names = [f"_{i}" for i in range(len(parts))]

    def elements(value: Sequence[Any]) -> Any:
        if len(value) != len(parts):
            raise ValueError(f"expected a tuple of {len(parts)} elements")
        return zip(names, parts, value)

    def read(value: Any) -> Any:
        given = value if isinstance(value, list) else expect(value, tuple)[1::2]
        return tuple(part.read(each) for _, part, each in elements(given))

    return _with_elements(TableValue(
        f"({', '.join(part.text for part in parts)})",
        f"({', '.join(part.declaration for part in parts)})", read,
        lambda value: {name: part.write(each)
                       for name, part, each in elements(expect(value, tuple, list))}), parts)


def _json_union(classes: Tuple[type, ...]) -> TableValue:
    def check(value: Any) -> Any:
        if type(value) in classes or (type(value) is int and float in classes):
            return value
        raise ValueError(f"expected {' or '.join(each.__name__ for each in classes)}, "
                         f"not {type(value).__name__}")

    json = _converted("json", FORMATS["json"])
    return _scalar("json", lambda value: check(json.read(value)),
                   lambda value: json.write(check(value)))


def _class(cls: type) -> Optional[TableValue]:
    """A class whose values are scalars."""
    for name, conversion in FORMATS.items():
        if cls is conversion.cls:
            return _converted(name, conversion)
    if cls in SCALARS:
        return _scalar(SCALARS[cls].text, SCALARS[cls].read, SCALARS[cls].write)
    if issubclass(cls, enum.Flag):
        return _converted("int", Conversion(cls, int, cls, lambda value: expect(value, cls).value))
    if issubclass(cls, enum.Enum):
        return _enumeration(list(cls))
    if cls is bytearray:
        return _converted("bytes", Conversion(cls, bytes, cls, SCALARS[bytes].write))._replace(
            is_mutable=True)
    if cls is datetime.time or cls.__module__.split(".")[0] in ("ipaddress", "pathlib"):
        read = getattr(cls, "fromisoformat", cls)
        return _converted("str", Conversion(cls, str, read, lambda value: str(expect(value, cls))))
    for basic, kind in SCALARS.items():
        if issubclass(cls, basic):
            return _converted(kind.text, Conversion(cls, basic, cls, kind.write))
    return None


def _substituted(annotation: Any, arguments: Dict[Any, Any]) -> Any:
    if isinstance(annotation, typing.TypeVar):
        return arguments.get(annotation, Any)
    variables = getattr(annotation, "__parameters__", ()) if typing.get_origin(annotation) else ()
    return annotation[tuple(arguments.get(v, Any) for v in variables)] if variables else annotation


class _Field(NamedTuple):
    kind: TableValue
    declaration: str
    may_be_absent: bool  # a key of a TypedDict, which is then nil


def _record(cls: Any, fields: Dict[str, _Field], is_stored: bool) -> TableValue:
    readers = [(name, name.encode(), field.kind.read) for name, field in fields.items()]
    writers = [(name, field.kind.write) for name, field in fields.items()]
    absent = [name for name, field in fields.items() if field.may_be_absent]
    is_dict, is_tuple = issubclass(cls, dict), issubclass(cls, tuple)
    checks_names = is_stored and not hasattr(cls, "__post_init__")  # which may derive attributes

    def read(value: Any) -> Any:
        if is_tuple and isinstance(value, list):  # a key
            return cls(*(convert(each) for (_, _, convert), each in zip(readers, value)))
        # A client ignores the fields that a newer service has added.
        given = {name: item for name, item in pairs(value) if type(name) is bytes}
        values = {name: convert(given.get(raw)) for name, raw, convert in readers}
        for name in absent:
            if values[name] is None:
                del values[name]
        return cls(**values)

    def write(value: Any) -> Any:
        names = expect(value, dict) if is_dict else getattr(expect(value, cls), "__dict__", ())
        if is_dict or (checks_names and len(names) > len(fields)):
            for name in names.keys() - fields.keys():
                if is_dict or not (name.startswith("_") or hasattr(cls, name)):
                    raise ValueError(f"{cls.__name__} has no field '{name}', so it would be lost")
        written = {}
        for name, convert in writers:
            try:
                written[name] = convert(value.get(name) if is_dict else getattr(value, name))
            except ValueError as error:
                raise ValueError(f"{cls.__name__}.{name}: {error}") from None
        return written

    kind = TableValue(
        "{" + ", ".join(f"{name}: {field.kind.text}" for name, field in fields.items()) + "}",
        "{" + ", ".join(field.declaration for field in fields.values()) + "}", read, write, True)
    return _with_elements(kind, [each.kind for each in fields.values()]) if is_tuple else kind


class _Reflection:
    """`outer` has the records and aliases that are being converted."""

    def __init__(self, is_stored: bool, outer: Tuple[Any, ...] = ()) -> None:
        self._is_stored, self._outer = is_stored, outer

    def of(self, annotation: Any) -> TableValue:
        origin: Any = typing.get_origin(annotation) or annotation
        parts = typing.get_args(annotation)
        if origin is Annotated:
            kind = self.of(parts[0])
            for each in parts[1:]:
                kind = _narrowed(kind, each.name) if isinstance(each, Format) else kind
            return kind
        if _qualifier(annotation):
            return self.of(parts[0])
        if hasattr(origin, "__supertype__"):  # a NewType
            return self.of(origin.__supertype__)
        if type(origin).__name__ == "TypeAliasType":
            return self._inside(origin).of(
                _substituted(origin.__value__, dict(zip(origin.__type_params__, parts))))
        if origin is Any or getattr(origin, "_name", None) == "LiteralString":
            return self.of(object if origin is Any else str)
        found = None
        if origin in _UNIONS or origin is typing.Literal:
            found = self._union(parts if origin in _UNIONS else [annotation])
        elif isinstance(origin, type):
            found = self._container(origin, parts) or self._record(origin, parts) or _class(origin)
        if found is None:
            raise TypeError(f"{annotation!r} is not supported: use a dataclass, or another of the "
                            "types in docs/extend/table-reference.md")
        return found

    def _inside(self, named: Any) -> _Reflection:
        if named in self._outer:
            raise TypeError(f"{named.__name__} must not be recursive; use Any for JSON, or keep "
                            "a tree in a table, with keys for its links")
        return _Reflection(self._is_stored, (*self._outer, named))

    def _union(self, parts: Sequence[Any]) -> Optional[TableValue]:
        literals = [each for part in parts if typing.get_origin(part) is typing.Literal
                    for each in typing.get_args(part)]
        others = [part for part in parts
                  if part is not _NONE and typing.get_origin(part) is not typing.Literal]
        if not others:
            kind = _enumeration([each for each in literals if each is not None])
        elif len(others) == 1 and not literals:
            kind = self.of(others[0])
        elif not literals and all(each in (bool, int, float, str) for each in others):
            kind = _json_union(tuple(others))
        else:
            return None
        return _optional(kind) if _NONE in parts or None in literals else kind

    def _container(self, cls: type, parts: Tuple[Any, ...]) -> Optional[TableValue]:
        first, second, *_ = *parts, Any, Any
        if cls is tuple and parts and second is not ...:
            return _tuple([self.of(part) for part in parts])
        if cls in _SEQUENCES or cls in (tuple, collections.deque):
            return _sequence(self.of(first), list if cls in _SEQUENCES else cls)
        if cls in _SETS:
            return _set(self.of(first), frozenset if cls is frozenset else set)
        if cls in _MAPPINGS:
            make: Any = cls if issubclass(cls, dict) else dict
            return _map(self.of(first if parts else str),
                        self.of(int if cls is collections.Counter else second), make)
        return None

    def _record(self, cls: Any, parts: Tuple[Any, ...]) -> Optional[TableValue]:
        former: Dict[str, List[str]] = {}
        if dataclasses.is_dataclass(cls):
            defaults = {each.name: self._default(cls, each) for each in dataclasses.fields(cls)}
            former = {each.name: each.metadata.get(FORMER_NAMES, [])
                      for each in dataclasses.fields(cls)}
        elif issubclass(cls, tuple) and hasattr(cls, "_fields"):
            defaults = {name: cls._field_defaults.get(name, MISSING) for name in cls._fields}
        elif issubclass(cls, dict) and hasattr(cls, "__total__"):
            defaults = dict.fromkeys(cls.__annotations__, MISSING)
        else:
            return None
        inner, hints, fields = self._inside(cls), hints_of(cls, extras=True), {}
        arguments = dict(zip(getattr(cls, "__parameters__", ()), parts))
        for name, default in defaults.items():
            hint = _substituted(hints.get(name, Any), arguments)
            kind = declared = inner.of(hint)
            # With postponed annotations, __optional_keys__ reflects only `total`.
            is_listed = name in getattr(cls, "__optional_keys__", ())
            if _qualifier(hint) == "NotRequired" or (is_listed and _qualifier(hint) != "Required"):
                kind = _optional(kind)
            names = " was ".join(map(checked_name, [name, *former.get(name, ())]))
            fields[name] = _Field(kind, declare_field(names, hint, kind, default),
                                  kind is not declared)
        return _record(cls, fields, self._is_stored)

    def _default(self, cls: type, field: dataclasses.Field[Any]) -> Any:
        """Existing rows can share one value of any factory. Callers can only share a constant."""
        if not field.init:
            raise TypeError(f"{cls.__name__} must not have fields with init=False")
        factory: Any = field.default_factory
        return factory() if self._is_stored and factory is not MISSING else default_of(field)


def table_value(annotation: Any, is_stored: bool = False) -> TableValue:
    return _Reflection(is_stored).of(annotation)


def table_key(annotation: Any) -> TableValue:
    kind = table_value(annotation)
    if kind.write_key is None:
        raise TypeError(f"{annotation!r} cannot be a table's key: use str, bytes, int, a time, a "
                        "UUID, a Decimal, an enumeration or a tuple of those")
    text = _tuple(kind.elements).text if kind.elements else kind.text
    return kind._replace(text=text, declaration=text, write=kind.write_key)
