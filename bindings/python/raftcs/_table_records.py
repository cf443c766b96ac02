"""Gives dataclasses, NamedTuples, TypedDicts and pydantic models one interface.

pydantic is never imported. Its versions 1 and 2 are recognized by their classes' attributes."""
from __future__ import annotations

import dataclasses
import datetime
import functools
import inspect
import types
import typing
from typing import Any, Dict, List, NamedTuple, Optional, Sequence, Tuple

from ._typed_hints import hints_of

FORMER_NAMES = "raftcs.renamed_from"
MISSING: Any = dataclasses.MISSING
_ANNOTATED: Any = typing.Annotated
_PYDANTIC_TYPES = {
    "EmailStr": str, "StrictBool": bool, "JsonValue": Any, "PastDate": datetime.date,
    "FutureDate": datetime.date, "AwareDatetime": datetime.datetime,
    "PastDatetime": datetime.datetime, "FutureDatetime": datetime.datetime}


def renamed(*former_names: str, **options: Any) -> Any:
    """A dataclasses.field() with these options, which rows may have stored under another name.

    In a record that is no dataclass, write Annotated[str, renamed("owner")]."""
    names: Dict[str, Any] = {FORMER_NAMES: former_names}
    # pydantic 2 accepts this field as a default, but keeps only the metadata that it knows.
    return dataclasses.field(metadata={**names, "json_schema_extra": names}, **options)


class Field(NamedTuple):
    name: str
    hint: Any
    default: Any = MISSING
    default_factory: Any = MISSING
    former_names: Sequence[str] = ()
    alias: Sequence[Any] = ()  # the path at which the constructor expects it, if not at its name


class Record:
    """A dataclass, and the base of the other kinds."""

    is_model = False
    holds_enum_values = False  # and not their members

    def __init__(self, cls: Any) -> None:
        self.cls = cls
        self.fields = self._fields()
        self.names = [each.name for each in self.fields]
        self.has_code = self._has_code()  # building one may validate, change or derive values

    def _fields(self) -> List[Field]:
        hints = hints_of(self.cls, extras=True)
        if not all(each.init for each in dataclasses.fields(self.cls)):
            raise TypeError(f"{self.cls.__name__} must not have fields with init=False")
        return [Field(each.name, hints.get(each.name, Any), each.default, each.default_factory,
                      each.metadata.get(FORMER_NAMES, ())) for each in dataclasses.fields(self.cls)]

    def _has_code(self) -> bool:
        cls = self.cls
        members = [inspect.getattr_static(cls, name, None) for name in self.names]
        return (not is_generated(cls.__init__) or hasattr(cls, "__post_init__")
                or bool(self.other_inputs) or cls.__new__ is not object.__new__
                or not (cls.__setattr__ is object.__setattr__ or cls.__dataclass_params__.frozen)
                or any(hasattr(each, "__set__") and not inspect.ismemberdescriptor(each)
                       for each in members))

    @functools.cached_property
    def other_inputs(self) -> List[str]:
        """The parameters of the constructor that are no fields, such as an InitVar."""
        if type(self) is not Record:
            return []
        _, *parameters = inspect.signature(self.cls.__init__).parameters.values()
        return [each.name for each in parameters if each.name not in self.names
                and each.kind not in (each.VAR_KEYWORD, each.VAR_POSITIONAL)]

    @functools.cached_property
    def may_derive_fields(self) -> bool:
        """Whether a read keeps what the constructor derives, as in `self.total = self.a + self.b`.

        A model does not, and a dataclass of pydantic 1 would reset its aliased fields."""
        return self.has_code and not (self.is_model or hasattr(self.cls, "__pydantic_model__"))

    @functools.cached_property
    def takes_fields(self) -> bool:
        try:
            inspect.signature(self.cls.__init__).bind(None, **dict.fromkeys(self.names))
        except TypeError:
            return False
        return True

    def build(self, values: Dict[str, Any]) -> Any:
        """Fields that have a default may be absent."""
        if not self.has_code or self.takes_fields:
            return self.cls(**values)
        computed = {each.name: each.default_factory() if each.default is MISSING else each.default
                    for each in self.fields if each.name not in values}
        return self.with_values(object.__new__(self.cls), {**values, **computed})

    def with_values(self, record: Any, values: Dict[str, Any]) -> Any:
        """Sets fields of a record that was just built, without validation."""
        for name, value in values.items():
            object.__setattr__(record, name, value)
        return record

    def values(self, record: Any) -> List[Any]:
        return [getattr(record, name) for name in self.names]

    def extras(self, record: Any) -> Dict[str, Any]:
        """Its attributes that are no fields, and so are not stored."""
        cls: Any = type(record)
        found = {name: getattr(record, name) for name in slots_of(cls) if hasattr(record, name)}
        found.update(getattr(record, "__dict__", ()))
        if self.is_model:
            found.update(getattr(record, "__pydantic_extra__", None) or ())
            found.update(getattr(record, "__pydantic_private__", None) or ())
        # A descriptor, such as a cached_property, computes its value again.
        return {name: found[name] for name in sorted(found.keys() - self.names)
                if not name.startswith("__") and (name in slots_of(cls) or not hasattr(
                    inspect.getattr_static(cls, name, None), "__get__"))}

    def unset(self, record: Any) -> List[str]:
        """The fields that a caller leaves out, so that `exclude_unset` works in the method."""
        if not self.is_model:
            return []
        given = getattr(record, "model_fields_set", None)
        given = record.__fields_set__ if given is None else given
        return [each.name for each in self.fields if each.name not in given
                and getattr(record, each.name) == (
                    each.default_factory() if each.default_factory in (list, dict, set)
                    else each.default)]


class _NamedTuple(Record):
    def _fields(self) -> List[Field]:
        hints = hints_of(self.cls, extras=True)
        return [Field(name, hints.get(name, Any), self.cls._field_defaults.get(name, MISSING))
                for name in self.cls._fields]

    def _has_code(self) -> bool:
        return "_fields" not in vars(self.cls)  # only a subclass can have its own constructor

    def with_values(self, record: Any, values: Dict[str, Any]) -> Any:
        return record._replace(**values)


class _TypedDict(Record):
    def _fields(self) -> List[Field]:
        return [Field(name, hint) for name, hint in hints_of(self.cls, extras=True).items()]

    def _has_code(self) -> bool:
        return False

    def values(self, record: Any) -> List[Any]:
        return [record.get(name) for name in self.names]

    def unset(self, record: Any) -> List[str]:
        return [name for name in self.names if name not in record]

    def extras(self, record: Any) -> Dict[str, Any]:
        return {name: record[name] for name in record.keys() - self.names}


class _Pydantic(Record):
    """A model, or a dataclass of pydantic."""

    def _fields(self) -> List[Field]:
        cls = self.cls
        self.is_model = not dataclasses.is_dataclass(cls)
        found = self._fields_2() if hasattr(cls, "__pydantic_validator__") else self._fields_1()
        if self.is_model:
            return list(found.values())
        return [found.get(each.name, each)._replace(hint=each.hint, former_names=each.former_names)
                for each in super()._fields()]

    def _fields_1(self) -> Dict[str, Field]:
        model = getattr(self.cls, "__pydantic_model__", self.cls)
        self.holds_enum_values = model.__config__.use_enum_values
        hints, found = hints_of(self.cls, extras=True), {}
        for name, info in model.__fields__.items():
            hint = hints.get(name, info.outer_type_)
            if info.allow_none and hint is not Any:
                hint = Optional[hint]
            found[name] = Field(name, _ANNOTATED[hint, info.field_info.description],
                                MISSING if info.required or info.default_factory else info.default,
                                info.default_factory or MISSING,
                                former_names_in(hints.get(name)), [info.alias] * self.is_model)
        return found

    def _fields_2(self) -> Dict[str, Field]:
        cls, found = self.cls, {}
        if self.is_model:
            cls.model_rebuild()  # resolves forward references
        config = cls.model_config if self.is_model else getattr(cls, "__pydantic_config__", {})
        self.holds_enum_values = config.get("use_enum_values", False)
        for name, info in (cls.model_fields if self.is_model else cls.__pydantic_fields__).items():
            alias = config.get("validate_by_alias", True) and info.validation_alias or name
            alias = getattr(alias, "choices", [alias])[0]
            extra = info.json_schema_extra if isinstance(info.json_schema_extra, dict) else {}
            found[name] = Field(
                name, _ANNOTATED[(info.annotation, *info.metadata, info.description)],
                MISSING if info.is_required() or info.default_factory else info.default,
                info.default_factory or MISSING, extra.get(FORMER_NAMES, ()),
                getattr(alias, "path", [alias]))
        return found

    def _has_code(self) -> bool:
        return True

    def build(self, values: Dict[str, Any]) -> Any:
        arguments: Dict[str, Any] = {}
        for field in self.fields:
            if field.name in values:
                *path, last = field.alias or [field.name]
                place = arguments
                for step in path:
                    place = place.setdefault(step, {})
                place[last] = values[field.name]
        return self.cls(**arguments)


def is_generated(constructor: Any) -> bool:
    code = getattr(constructor, "__code__", None)
    return bool(code and code.co_filename == "<string>" and code.co_flags & inspect.CO_NESTED)


def is_pydantic(cls: type) -> bool:
    return (hasattr(cls, "__pydantic_validator__") or hasattr(cls, "__pydantic_model__")
            or (hasattr(cls, "__config__") and hasattr(cls, "__fields__")))


@functools.lru_cache(maxsize=1024)
def record_of(cls: Any) -> Optional[Record]:
    if is_pydantic(cls):
        return _Pydantic(cls)
    if dataclasses.is_dataclass(cls):
        return Record(cls)
    if issubclass(cls, tuple) and hasattr(cls, "_fields"):
        return _NamedTuple(cls)
    return _TypedDict(cls) if issubclass(cls, dict) and hasattr(cls, "__total__") else None


@functools.lru_cache(maxsize=1024)
def slots_of(cls: Any) -> Tuple[str, ...]:
    return tuple(name for base in cls.__mro__ for name, member in vars(base).items()
                 if inspect.ismemberdescriptor(member) and not name.startswith("__"))


def former_names_in(hint: Any) -> List[str]:
    return [name for each in getattr(hint, "__metadata__", ())
            if isinstance(each, dataclasses.Field) for name in each.metadata.get(FORMER_NAMES, ())]


def without_constraints(hint: Any) -> Any:
    """The type for which one of pydantic's stands. The model checks the constraints itself."""
    bases = hint.__mro__ if isinstance(hint, type) else [hint]
    own = [each for each in bases if str(getattr(each, "__module__", "")).endswith(
        ("pydantic.types", "pydantic.networks", "pydantic.v1.types", "pydantic.v1.networks"))]
    if not own:
        return hint
    if (name := getattr(hint, "__name__", "")) in _PYDANTIC_TYPES:
        return _PYDANTIC_TYPES[name]
    if hasattr(hint, "item_type"):
        return types.GenericAlias(hint.__origin__, hint.item_type)
    base = getattr(own[-1], "__base__", object)
    return hint if base.__name__ in ("object", "ABC", "Generic") else base
