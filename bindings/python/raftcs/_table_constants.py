"""Freezes the built-in containers in a table service's attributes, which a restart would reset.

Each is replaced by a subclass that refuses changes during a call. Reading it runs no code here."""
from __future__ import annotations

import copy
import functools
import inspect
import sys
import types
from collections import Counter, OrderedDict, defaultdict, deque
from threading import get_ident
from typing import Any, Container, Dict, Iterable, List, Set, Tuple

from ._table import Call
from ._table_records import slots_of
from ._table_source import (functions_from, is_a, is_library_file, members_of, parameters_of,
                            source_of)

_CONTAINERS = {dict, list, set, bytearray, deque, defaultdict, OrderedDict, Counter}
_WALKED = {tuple, *_CONTAINERS}
_LOOP_REFERENCES, = (sys.getrefcount(each) - 1 for each in [object()])  # without the list's
_CHANGES = """__setitem__ __delitem__ __iadd__ __iand__ __imul__ __ior__ __isub__ __ixor__ add
    append appendleft clear difference_update discard extend extendleft insert intersection_update
    move_to_end pop popitem popleft remove reverse rotate setdefault sort subtract
    symmetric_difference_update update""".split()
_ADVICE = ("A table service keeps its state in its tables, and anything else would be lost at the "
           "next deployment or failover. Use a table, or end the name of a cache with '_cache'")
_calls: List[Call] = []  # of all services, since they can share a base class


class _Frozen:
    """Constructors and tests may still change it, since they run outside a call."""

    __slots__ = ()
    _attribute: str

    def _check_change(self) -> None:
        if any(call.thread == get_ident() for call in _calls):
            raise TypeError(f"cannot change '{self._attribute}'. {_ADVICE}. To work on a constant, "
                            "copy it with copy.deepcopy()")

    def __reduce_ex__(self: Any, protocol: Any) -> Any:
        return copy.copy, (self.copy(),)

    def __repr__(self: Any) -> str:
        return repr(self.copy())


def _guarded(method: Any) -> Any:
    def change(self: _Frozen, /, *values: Any, **named: Any) -> Any:
        self._check_change()
        return method(self, *values, **named)
    return change


def _missing(self: Any, key: Any) -> Any:
    """Reading a defaultdict is no mistake, but changing the value that it creates is one."""
    if self.default_factory is None:
        raise KeyError(key)
    made = [self.default_factory()]
    frozen = _frozen_copies(made, [self._attribute], 1)
    return dict.setdefault(self, key, frozen.get(id(made[0]), made[0]))


@functools.lru_cache(maxsize=None)
def _frozen_class(base: Any) -> Any:
    members = {name: _guarded(getattr(base, name)) for name in _CHANGES if hasattr(base, name)}
    members["__slots__"] = ("_attribute",)
    # Copies are made with type(value)(...), also by dataclasses.asdict() and by pydantic.
    members["__new__"] = lambda _, /, *values, **named: base(*values, **named)
    if base is defaultdict:
        members["__missing__"] = _missing
    return type(base.__name__, (_Frozen, base), members)


def _items(value: Any) -> Iterable[Any]:
    items: Iterable[Any] = value.values() if isinstance(value, dict) else value
    return items


def _needs_freezing(value: Any) -> bool:
    kind = type(value)
    return kind in _CONTAINERS or (kind is tuple and not _WALKED.isdisjoint(map(type, value)))


def _frozen(value: Any, name: str, copies: Dict[int, Any]) -> Any:
    base: Any = type(value)
    items = [copies.get(id(each), each) for each in _items(value)]
    if base is tuple:
        return tuple(items)
    frozen = base.__new__(_frozen_class(base))
    frozen._attribute = name
    if base is defaultdict:
        frozen.default_factory = value.default_factory
    if base is OrderedDict:
        for key, item in zip(value, items):
            base.__setitem__(frozen, key, item)
    elif isinstance(value, dict):
        dict.update(frozen, zip(value, items))
    elif base is deque:
        deque.__init__(frozen, items, value.maxlen)
    else:
        base.__init__(frozen, items)
    return frozen


def _frozen_copies(values: List[Any], names: List[str], holders: int,
                   changed: Container[str] = ()) -> Dict[int, Any]:
    """By the id() of each container in `values`, which have `holders` known references each.

    A container with other references, as from a module or a library's object, is left alone unless
    its attribute is in `changed`. A frozen copy would miss the updates of that other owner."""
    unexplained: Dict[int, int] = {}
    owned: List[Tuple[Any, str]] = []  # each comes after all that contain it

    def visit(items: Iterable[Any], name: str, references: int) -> None:
        for each in filter(_needs_freezing, items):
            left = unexplained.get(id(each), sys.getrefcount(each) - _LOOP_REFERENCES)
            unexplained[id(each)] = 0 if name in changed else left - references
            if left > 0 >= unexplained[id(each)]:
                owned.append((each, name))

    for i, name in enumerate(names):
        visit(map(values.__getitem__, [i]), name, holders)
    for value, name in owned:  # which grows meanwhile
        visit(_items(value), name, 1)
    copies: Dict[int, Any] = {}
    for value, name in reversed(owned):
        copies[id(value)] = _frozen(value, name, copies)
    return copies


def _is_data(value: Any) -> bool:
    """Whether it is a container that holds no object with methods to change it, such as a table."""
    pending, seen = [value], set()
    while pending:
        if id(each := pending.pop()) not in seen:
            seen.add(id(each))
            if type(each) in _WALKED or is_a(each, _Frozen):
                pending += _items(each)
            elif not (each is None or is_a(each, str, bytes, int, float)):
                return False
    return is_a(value, *_WALKED)


def _changed_in_source(service: type, methods: Iterable[Any]) -> Set[str]:
    """The attributes that the methods visibly change in place."""
    own = {id(inspect.unwrap(each)) for each in members_of(service).values()
           if is_a(each, types.FunctionType)}
    found = set()
    for function in (each for each in functions_from(methods, service) if id(each) in own):
        source, roots = source_of(function), (*parameters_of(function)[:1], service.__name__)
        for node in source.nodes:
            path = [each for each in source.changed_by(node) if each != "__class__"]
            if len(path) == 2 and path[0] in roots:
                found.add(path[1])
    return found


def _places(instance: Any, service: type) -> List[Tuple[Any, str]]:
    """The object and the name of each attribute that must stay constant."""
    def is_own(base: type) -> bool:
        file = getattr(sys.modules.get(base.__module__), "__file__", None) or ""
        return (base.__module__.partition(".")[0] == service.__module__.partition(".")[0]
                or not is_library_file(file))

    places = [(base, name) for base in filter(is_own, service.__mro__[:-1]) for name in vars(base)]
    places += [(instance, name) for name in (*vars(instance), *slots_of(service))]
    return [(owner, name) for owner, name in places
            if not name.startswith("__") and not name.lower().endswith("cache")]


class Constants:
    """The attributes of all instances of one service."""

    def __init__(self, service: type, methods: Iterable[Any]) -> None:
        self._service, self._in_source = service, _changed_in_source(service, methods)
        self._changed: Set[str] = set()
        # heapq ignores the methods of a subclass, so the lists in `_changed` are also compared.
        self.lists: List[Tuple[Any, List[Any]]] = []

    def freeze(self, instance: Any, call: Call) -> None:
        _calls.append(call)
        places = _places(instance, self._service)
        names = [name for _, name in places]
        values = [vars(owner)[name] if name in vars(owner) else getattr(owner, name, None)
                  for owner, name in places]
        self._changed.update(name for name, value in zip(names, values)
                             if name in self._in_source and _is_data(value))
        copies = _frozen_copies(values, names, 2, self._changed)
        for (owner, name), value in zip(places, values):
            if (frozen := copies.get(id(value))) is None:
                continue
            if owner is instance and name in vars(instance):  # a property may have the same name
                vars(instance)[name] = frozen
            elif owner is instance:
                object.__setattr__(instance, name, frozen)
            else:
                type.__setattr__(owner, name, frozen)
            if name in self._changed and type(value) is list:
                self.lists.append((frozen, frozen.copy()))

    def check_lists(self) -> None:
        for frozen, original in self.lists:
            if frozen != original:
                list.__init__(frozen, original)
                frozen._check_change()

    def warnings(self) -> str:
        return "".join(f"{self._service.__name__}.{name} is frozen, so a call that changes it "
                       f"fails. {_ADVICE}\n" for name in sorted(self._changed))
