"""The types of a table service, derived from annotations (docs/extend/tables-python.md)."""
from __future__ import annotations

import collections
import dataclasses
import datetime
import enum
import sys
import types
import typing
import warnings
from collections import abc
from typing import Annotated, Any, Callable, Dict, List, NamedTuple, Optional, Sequence, Set, Tuple

from ._table_attributes import CLOCK, INIT_VAR, fields_from
from ._table_defaults import constant_default, shared_default
from ._table_formats import FORMATS, Conversion, choice_of, write_decimal_key
from ._table_records import MISSING, Field, Record, former_names_in, record_of, without_constraints
from ._typed_values import SCALARS, ValueType, checked_name, expect, pairs, parse
from .msgpack import pack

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


class Role(enum.Enum):
    ROW = enum.auto()
    KEY = enum.auto()
    ARGUMENT = enum.auto()  # as the service declares and reads it
    SENT = enum.auto()  # an argument, as a client writes it
    RESULT = enum.auto()


class ConvertedTwice(ValueError):
    """The constructor of an argument would convert its own result again in the service."""


class TableValue(NamedTuple):
    """The conversions raise ValueError for a value of another type."""

    text: str  # for messages
    declaration: str  # for the library: also with defaults, former names and doc comments
    read: Convert  # from the result of parse(), or from what the library has pickled
    write: Convert  # to the argument of msgpack.pack(), in the form that the library gives out
    is_mutable: bool = False
    write_key: Optional[Convert] = None  # only of a type that has an order
    shape: str = ""  # list, set, map, optional, tuple or record; empty for a scalar
    parts: Tuple[TableValue, ...] = ()
    record: Optional[Record] = None
    make: Any = None  # the class of a list, set or map
    is_basic: bool = False  # a pickled value needs no conversion
    has_code: bool = False  # reading it runs a constructor that may reject or change a value
    has_spellings: bool = False  # stored as text, of which several forms are read as one value


def _literal(text: str) -> str:
    return '"' + text.replace("\\", "\\\\").replace('"', '\\"').replace("\n", "\\n") + '"'


def doc_bytes(doc: Optional[str]) -> bytes:
    return (doc or "").replace("\0", " ").encode(errors="replace")


def declare_doc(doc: Optional[str]) -> str:
    return " @" + _literal(doc_bytes(doc).decode()) if doc else ""


def declare_field(name: str, annotation: Any, kind: TableValue, default: Any,
                  is_computed: bool = False) -> str:
    """A field or an argument. Its doc comment is a string or a Doc in its Annotated."""
    text = f"{name}: {kind.declaration}"
    try:
        text += "" if default is MISSING else f" = #{pack(kind.write(default)).hex()}"
    except ValueError as error:
        raise TypeError(f"the default of '{name}' is not of its type: {error}") from None
    text += " computed" if is_computed else ""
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


def _exact_float(value: Any) -> Any:
    number = SCALARS[float].write(value)
    if number != value:
        raise ValueError(f"a float would round {value}; declare an int or a Decimal, or round it")
    return number


_BASIC: Dict[type, ValueType] = {**SCALARS, float: SCALARS[float]._replace(write=_exact_float)}


def _converted(name: str, conversion: Conversion) -> TableValue:
    basic, read = SCALARS[conversion.basic].read, conversion.read
    return _scalar(name, lambda value: read(basic(value)), conversion.write)


def _composed(shape: str, parts: Sequence[TableValue], kind: TableValue) -> TableValue:
    return kind._replace(shape=shape, parts=tuple(parts),
                         has_code=kind.has_code or any(part.has_code for part in parts))


def _generic(name: str, parts: Sequence[TableValue], read: Convert, write: Convert) -> TableValue:
    return _composed(name, parts, TableValue(
        f"{name}[{', '.join(part.text for part in parts)}]",
        f"{name}[{', '.join(part.declaration for part in parts)}]", read, write, True))


def _optional(item: TableValue) -> TableValue:
    if item.shape == "optional":
        return item
    return _generic("optional", [item], lambda value: None if value is None else item.read(value),
                    lambda value: None if value is None else item.write(value)
                    )._replace(is_mutable=item.is_mutable, is_basic=item.is_basic)


def _narrowed(kind: TableValue, name: str) -> TableValue:
    basic = "int" if name in _INTEGERS else "float" if name == "float32" else name.split("[")[0]
    if kind.text != basic:
        raise TypeError(f"the format '{name}' is unknown, or does not apply to {kind.text}")
    if name != "uint64":  # the members of a Flag stay
        return kind._replace(text=name, declaration=name + kind.declaration[len(kind.text):])

    def convert(value: Any) -> Any:
        if not isinstance(value, int) or type(value) is bool or not 0 <= value < 1 << 64:
            raise ValueError("expected an unsigned integer of 64 bits")
        return value

    return _scalar(name, convert, convert)


def _with_members(kind: TableValue, members: Sequence[Any]) -> TableValue:
    """The names let the library notice a member whose number changes."""
    named = ", ".join(f"{_literal(each.name)}: {int(each.value)}" for each in members
                      if isinstance(each, enum.Enum) and each.name
                      and -1 << 63 <= each.value < 1 << 63)
    return kind._replace(declaration=f"{kind.declaration}<{named}>") if named else kind


def _flags(cls: Any) -> TableValue:
    """A combination such as ALL is not named, because a new flag rightly changes its number."""
    kind = _converted("int", Conversion(cls, int, cls, lambda value: expect(value, cls).value))
    return _with_members(kind, [each for each in cls if isinstance(each.value, int)
                                and bin(each.value).count("1") == 1])


def _enumeration(members: Sequence[Any], takes_values: bool = False) -> TableValue:
    by_choice = {choice_of(each): each for each in members}
    kinds = set(map(type, by_choice))
    if kinds not in ({str}, {int}):
        raise TypeError("an Enum or a Literal needs members, either all strings or all integers")
    basic = SCALARS[kinds.pop()]
    choices = {member: choice for choice, member in by_choice.items()}
    if takes_values:
        choices.update({member.value: choice for choice, member in by_choice.items()})
    text = "enum[" + ", ".join(
        _literal(each) if isinstance(each, str) else str(each) for each in by_choice) + "]"

    def look_up(table: Dict[Any, Any], value: Any) -> Any:
        if type(value) is bool or not isinstance(value, abc.Hashable) or value not in table:
            raise ValueError(f"expected one of {list(table)}, not {value!r}")
        return table[value]

    kind = _scalar(text, lambda value: look_up(by_choice, basic.read(value)),
                   lambda value: look_up(choices, value))
    return _with_members(kind, members) if basic is SCALARS[int] else kind


def _sequence(item: TableValue, make: Convert) -> TableValue:
    def write(value: Any) -> Any:
        if type(value) is list:
            return list(map(item.write, value))
        # A deque's maxlen would be lost, and a string is not meant as its characters.
        if isinstance(value, (str, bytes, bytearray)) or getattr(value, "maxlen", None) is not None:
            raise ValueError(f"expected list, not {type(value).__name__}"
                             + " with a maxlen" * hasattr(value, "maxlen"))
        return [item.write(each) for each in expect(value, list, abc.Sequence, abc.MappingView)]

    kind = _generic("list", [item], lambda value: make(map(item.read, expect(value, list))), write)
    return kind._replace(make=make, is_basic=item.is_basic and make is list)


def list_of(item: TableValue) -> TableValue:
    return _sequence(item, list)


def _set(item: TableValue, make: Convert) -> TableValue:
    """The library has sets only of key types. Other items are stored as a list."""
    def write(value: Any) -> Any:
        items = expect(value, set, abc.Set)
        if item.write_key is None:
            return sorted(map(item.write, items), key=pack)
        return [item.write(each) for each in sorted(items, key=item.write_key)]

    is_key = item.write_key is not None and not item.text.startswith("{")
    kind = _generic("set" if is_key else "list", [item],
                    lambda value: make(map(item.read, expect(value, list))), write)
    return kind._replace(shape="set", make=make)


def unmerged(entries: List[Tuple[Any, Any]]) -> Dict[Any, Any]:
    result = dict(entries)
    if len(result) != len(entries):
        raise ValueError("two keys of a map have the same value; keep one of them")
    return result


def _map(key: TableValue, item: TableValue, make: Convert) -> TableValue:
    if key.write_key is None or key.parts or key.text.startswith("bytes"):
        raise TypeError(f"{key.text} cannot be the key of a dict: use a string, an integer, a "
                        "time, a UUID, a Decimal or an enumeration")

    def read(value: Any) -> Any:
        entries = value.items() if type(value) is dict else pairs(value)
        return make(unmerged([(key.read(k), item.read(v)) for k, v in entries]))

    def write(value: Any) -> Any:
        entries = expect(value, dict, abc.Mapping).items()
        return unmerged([(key.write(k), item.write(v)) for k, v in entries])

    return _generic("map", [key, item], read, write)._replace(
        make=make, is_basic=key.is_basic and item.is_basic and make is dict)


def _with_elements(kind: TableValue, parts: Sequence[TableValue]) -> TableValue:
    """As a key, a tuple is an array. The bound of a scan may be shorter, or one bare element."""
    writers = [part.write_key for part in parts if part.write_key and not part.parts]

    def write_key(value: Any) -> Any:
        values = value if isinstance(value, tuple) else (value,)
        if len(values) > len(parts):
            raise ValueError("too many elements")
        return [write(each) for write, each in zip(writers, values)]

    return kind._replace(is_mutable=any(part.is_mutable for part in parts),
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

    return _with_elements(_composed("tuple", parts, TableValue(
        f"({', '.join(part.text for part in parts)})",
        f"({', '.join(part.declaration for part in parts)})", read,
        lambda value: {name: part.write(each)
                       for name, part, each in elements(expect(value, tuple, list))})), parts)


def _json_union(classes: Tuple[type, ...]) -> TableValue:
    def check(value: Any) -> Any:
        if type(value) in classes or (type(value) is int and float in classes):
            return value
        raise ValueError(f"expected {' or '.join(each.__name__ for each in classes)}, "
                         f"not {type(value).__name__}")

    json = _converted("json", FORMATS["json"])
    return _scalar("json", lambda value: check(json.read(value)),
                   lambda value: json.write(check(value)))


def _write_time(value: Any) -> str:
    if expect(value, datetime.time).tzinfo is not None and value.utcoffset() is None:
        raise ValueError("a time can keep only a fixed offset; store its zone in another field")
    return str(value)


def _as_text(conversion: Conversion) -> TableValue:
    """The library knows it only as a string, so an import may store it in another spelling."""
    # Earlier versions of Python accept leading zeros.
    is_strict = conversion.cls.__name__ == "IPv4Address" and sys.version_info >= (3, 9, 5)
    return _converted("str", conversion)._replace(has_spellings=not is_strict)


def _subclass(cls: type, basic: type, role: Role) -> TableValue:
    """Reading calls the constructor, which must accept a stored value as it is."""
    kind = _BASIC[basic]

    def write(value: Any) -> Any:
        written = kind.write(value)
        if role is Role.ROW:
            stored = pack(written)
            copy = cls(kind.read(parse(stored)))
            if pack(copy) != stored:
                raise ValueError(f"{value!r} would be read back as {copy!r}")
        return written

    return _converted(kind.text, Conversion(cls, basic, cls, write))._replace(has_code=True)


def _class(cls: type, role: Role, takes_enum_values: bool) -> Optional[TableValue]:
    """A class whose values are scalars."""
    for name, conversion in FORMATS.items():
        if cls is conversion.cls:
            return _converted(name, conversion)
    if cls in SCALARS:
        kind = _BASIC[cls]
        return _scalar(kind.text, kind.read, kind.write)._replace(is_basic=True)
    if issubclass(cls, enum.Flag):
        return _flags(cls)
    if issubclass(cls, enum.Enum):
        return _enumeration(list(cls), takes_enum_values)
    if cls is bytearray:
        return _converted("bytes", Conversion(cls, bytes, cls, SCALARS[bytes].write))._replace(
            is_mutable=True)
    if cls is datetime.time:
        return _as_text(Conversion(cls, str, datetime.time.fromisoformat, _write_time))
    if cls.__module__.split(".")[0] in ("ipaddress", "pathlib") or (
            cls.__module__.startswith("pydantic") and hasattr(cls, "unicode_string")):  # a URL
        return _as_text(Conversion(cls, str, cls, lambda value: str(expect(value, cls))))
    for basic in SCALARS:
        if issubclass(cls, basic):
            return _subclass(cls, basic, role)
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
    is_computed: bool


class _RecordConversion:
    def __init__(self, record: Record, fields: Dict[str, _Field], role: Role,
                 undone: Set[str]) -> None:
        self._record, self._fields, self._role, self._undone = record, fields, role, undone
        self._name = record.cls.__name__
        self._raw_names = [(name, name.encode(), each.is_computed) for name, each in fields.items()]
        # A constructor may normalize what a caller sends. Other values have passed it before.
        self._is_exact = role not in (Role.ARGUMENT, Role.SENT)

    def read(self, value: Any) -> Any:
        fields = self._fields
        if isinstance(value, list) and len(value) == len(fields):
            given = dict(zip(fields, value))
        else:  # A client ignores the fields that a newer service has added.
            named = {name: item for name, item in pairs(value) if type(name) is bytes}
            given = {name: named.get(raw) for name, raw, is_computed in self._raw_names
                     if raw in named or not is_computed}
        values = {name: fields[name].kind.read(item) for name, item in given.items()
                  if item is not None or not fields[name].may_be_absent}
        if self._record.has_code and (self._is_exact or self._record.other_inputs):
            return self._build_exactly(values, given)
        return self._record.build(values)

    def _settled(self, names: List[str], built: Any, given: Dict[str, Any]) -> List[str]:
        """Those fields to which the constructor gives the same value in every read, also after the
        record has been stored again. A conversion such as `self.cents *= 100` never settles."""
        def rebuilt(raw: Dict[str, Any]) -> Any:
            return self.write(self._record.build(
                {name: self._fields[name].kind.read(item) for name, item in raw.items()}))

        if not self._record.may_derive_fields:
            return []
        try:
            once, again = self.write(built), rebuilt(given)
            twice = rebuilt({name: parse(pack(item)) for name, item in once.items()})
        except Exception:  # it need not accept its own results
            return []
        unknown = fields_from(INIT_VAR, self._record, names) + [
            name for name in fields_from(CLOCK, self._record, names) if given[name] or once[name]]
        return [name for name in names
                if once[name] == again[name] == twice[name] and name not in unknown]

    def _build_exactly(self, values: Dict[str, Any], given: Dict[str, Any]) -> Any:
        """The constructor validates, derives and normalizes. Its other changes are undone."""
        fields = self._fields
        before = {name: fields[name].kind.write(item) for name, item in values.items()
                  if fields[name].kind.is_mutable}

        def is_kept(name: str) -> bool:
            item, write = getattr(built, name), fields[name].kind.write
            try:
                if name in before:
                    return repr(write(item)) == repr(before[name])  # == ignores the order of a map
                return item is values[name] or bool(write(item) == write(values[name]))
            except ValueError:
                return False

        try:
            built = self._record.build(values)
        except (KeyError, StopIteration) as error:  # would pass for a missing row
            raise ValueError(f"{self._name} rejects its values: {error!r}") from error
        changed = [name for name in values if not is_kept(name)]
        if not self._is_exact:
            absent = [name for name in fields if name not in values]
            changed = [name for name in fields_from(INIT_VAR, self._record, changed + absent)
                       if name in values]
            for name in changed if self._role is Role.ARGUMENT else ():
                warnings.warn(f"{self._name}.{name} keeps the value that was sent, although the "
                              "default of an InitVar would change it. Make the InitVar a field",
                              RuntimeWarning)
        for name in self._settled(changed, built, given) if changed and self._is_exact else ():
            changed.remove(name)
            if self._role is not Role.ROW:  # a row was checked when it was stored
                warnings.warn(f"the constructor of {self._name} changes the '{name}' that was "
                              "received. Keep it up to date, or use @property", RuntimeWarning)
        if changed:
            self._undone.update([f"{self._name}.{name}" for name in changed])
            built = self._record.with_values(
                built, {name: fields[name].kind.read(given[name]) for name in changed})
        for name in changed:
            if not is_kept(name):
                raise ValueError(f"{self._name}.{name} changes each time it is set, so it cannot "
                                 "be read back")
        return built

    def write(self, value: Any) -> Any:
        record = self._record
        if issubclass(record.cls, dict):
            for name in record.extras(expect(value, dict)):
                raise ValueError(f"{self._name} has no field '{name}', so it would be lost")
        else:
            generic = getattr(record.cls, "__pydantic_generic_metadata__", {}).get("origin")
            expect(value, generic or record.cls)
        written = {}
        for (name, field), item in zip(self._fields.items(), record.values(value)):
            try:
                written[name] = field.kind.write(item)
            except ValueError as error:
                raise ValueError(f"{self._name}.{name}: {error}") from None
        return written

    def send(self, value: Any) -> Any:
        written = self.write(value)
        for name in self._record.unset(value):
            if self._record.is_model or self._fields[name].is_computed:
                del written[name]
        for name in self._record.extras(value):
            if name.startswith("_"):
                continue
            if self._record.is_model and type(value) is self._record.cls:
                raise ValueError(f"{self._name} has no field '{name}', so it would be lost")
            if not self._is_derived(name, written):  # it may be meant only for the client
                warnings.warn(f"{self._name}.{name} is not a field, so its value is not sent. "
                              "Declare it as one, or begin its name with '_'", RuntimeWarning)
        if self._record.has_code and not self._is_exact:
            self._check_arrival(written)
        return written

    def _is_derived(self, name: str, sent: Dict[str, Any]) -> bool:
        try:
            return name in self._record.extras(self.read(parse(pack(sent))))
        except Exception:  # the service reports that
            return True

    def _check_arrival(self, sent: Dict[str, Any]) -> None:
        """The service builds an argument again, which must not apply a conversion twice."""
        def rebuilt(written: Any) -> Any:
            try:
                return self.write(self.read(parse(pack(written))))
            except Exception:  # the service reports that
                return written

        once = rebuilt(sent)
        for name in sent:
            if once[name] != sent[name]:
                text = (f"the constructor of {self._name} changes '{name}' again in the service. "
                        "Convert the value outside the constructor")
                if rebuilt(sent)[name] == once[name] != rebuilt(once)[name]:
                    raise ConvertedTwice(text)
                warnings.warn(text, RuntimeWarning)  # it may only normalize, or note the time


def _record(record: Record, fields: Dict[str, _Field], role: Role, undone: Set[str]) -> TableValue:
    conversion = _RecordConversion(record, fields, role, undone)
    parts = [each.kind for each in fields.values()]
    kind = _composed("record", parts, TableValue(
        "{" + ", ".join(f"{name}: {field.kind.text}" for name, field in fields.items()) + "}",
        "{" + ", ".join(field.declaration for field in fields.values()) + "}",
        conversion.read, conversion.send if role is Role.SENT else conversion.write,
        is_mutable=True, record=record, has_code=record.has_code))
    return _with_elements(kind, parts) if issubclass(record.cls, tuple) else kind


class _Reflection:
    """`outer` has the records and aliases that are being converted."""

    def __init__(self, role: Role, undone: Set[str], outer: Tuple[Any, ...] = ()) -> None:
        self._role, self._undone, self._outer = role, undone, outer
        self._takes_enum_values = False

    def of(self, annotation: Any) -> TableValue:
        if typing.get_origin(annotation) is None:
            annotation = without_constraints(annotation)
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
            found = (self._container(origin, parts) or self._record(origin, parts)
                     or _class(origin, self._role, self._takes_enum_values))
        if found is None:
            raise TypeError(f"{annotation!r} is not supported: use a dataclass, or another of the "
                            "types in docs/extend/tables-python.md")
        return found

    def _inside(self, named: Any) -> _Reflection:
        if named in self._outer:
            raise TypeError(f"{named.__name__} must not be recursive; use Any for JSON, or keep "
                            "a tree in a table, with keys for its links")
        return _Reflection(self._role, self._undone, (*self._outer, named))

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
        record = record_of(cls)
        if record is None:
            return None
        inner, fields = self._inside(cls), {}
        inner._takes_enum_values = record.holds_enum_values
        arguments = dict(zip(getattr(cls, "__parameters__", ()), parts))
        for field in record.fields:
            name, hint = field.name, _substituted(field.hint, arguments)
            kind = declared = inner.of(hint)
            # With postponed annotations, __optional_keys__ reflects only `total`.
            is_listed = name in getattr(cls, "__optional_keys__", ())
            mark = _qualifier(hint)
            if may_be_omitted := mark == "NotRequired" or (is_listed and mark != "Required"):
                kind = _optional(kind)
            names = " was ".join(
                map(checked_name, [name, *(field.former_names or former_names_in(hint))]))
            default, is_computed = self._default(record, field, kind)
            if may_be_omitted and kind is declared and self._role in (Role.ARGUMENT, Role.SENT):
                is_computed = True  # it then stays absent, so a patch can tell that from None
            fields[name] = _Field(kind, declare_field(names, hint, kind, default, is_computed),
                                  kind is not declared, is_computed)
        return _record(record, fields, self._role, self._undone)

    def _default(self, record: Record, field: Field, kind: TableValue) -> Tuple[Any, bool]:
        """The value to declare, and whether the code supplies the field if a caller omits it."""
        default = constant_default(field)
        varies = default is MISSING and field.default_factory is not MISSING
        if self._role is Role.ROW:
            return shared_default(field, record.cls, kind.write) if varies else default, varies
        if self._role in (Role.KEY, Role.RESULT):
            return default, False
        # A model applies all its defaults itself, and so knows which fields were set.
        # With an InitVar, a field that was sent is kept, and an omitted one may be derived.
        applies_defaults = record.is_model or bool(record.other_inputs)
        is_computed = varies or (applies_defaults and default is not MISSING)
        return MISSING if self._role is Role.SENT else default, is_computed


def table_value(annotation: Any, role: Role = Role.RESULT,
                undone: Optional[Set[str]] = None) -> TableValue:
    """Reading adds to `undone` each field that it restores after a constructor has changed it."""
    return _Reflection(role, set() if undone is None else undone).of(annotation)


def table_key(annotation: Any) -> TableValue:
    kind = table_value(annotation, Role.KEY)
    if kind.write_key is None:
        raise TypeError(f"{annotation!r} cannot be a table's key: use str, bytes, int, a time, a "
                        "UUID, a Decimal, an enumeration or a tuple of those")
    stored = _tuple(kind.parts) if kind.parts else kind
    text, declaration = stored.text, stored.declaration
    if kind.record is not None:  # the names let the library notice a changed order
        named = (f"{each.name}: {part.declaration}"
                 for each, part in zip(kind.record.fields, kind.parts))
        declaration = f"({', '.join(named)})"
    return kind._replace(text=text, declaration=declaration, write=kind.write_key)
