"""Fails a call that changes a built-in container in an attribute of its table service.

An attribute that a method visibly changes is replaced by a subclass that refuses changes during a
call. All others stay the user's own objects. Comparing those with a copy takes time in each call,
so only the harness and `raftcs dev` do it."""
from __future__ import annotations

import contextlib
import copy
import functools
import inspect
import sys
import types
from collections import Counter, OrderedDict, defaultdict, deque
from datetime import timedelta
from numbers import Number
from operator import is_
from threading import get_ident
from typing import Any, Dict, Iterable, Iterator, List, Set, Tuple

from ._table import Call
from ._table_records import slots_of
from ._table_source import (functions_from, is_a, is_library_file, members_of, parameters_of,
                            source_of)

Place = Tuple[Any, str]  # an instance or a class, and the name of its attribute
_CONTAINERS = {dict, list, set, bytearray, deque, defaultdict, OrderedDict, Counter}
_SCALARS = str, bytes, Number, timedelta
_CHANGES = """__setitem__ __delitem__ __iadd__ __iand__ __imul__ __ior__ __isub__ __ixor__ add
    append appendleft clear difference_update discard extend extendleft insert intersection_update
    move_to_end pop popitem popleft remove reverse rotate setdefault sort subtract
    symmetric_difference_update update""".split()
_ACCESSORS = {"__getattr__", "__getitem__", "__iter__", "get", "items", "values", "__next__"}
ADVICE = ("A table service keeps its state in its tables, and anything else would be lost at the "
          "next deployment or failover. Use a table, or end the name of a cache with '_cache'")
_calls: List[Call] = []  # of all services, since they can share a base class


def is_cache(name: str) -> bool:
    return name.lower().endswith("cache")


def _refusal(name: str) -> TypeError:
    return TypeError(f"cannot change '{name}'. {ADVICE}. To work on a constant, copy it with "
                     "copy.deepcopy()")


class _Frozen:
    """Constructors and tests may still change it, since they run outside a call."""

    __slots__ = ()
    _attribute: str

    def __reduce_ex__(self: Any, protocol: Any) -> Any:
        return copy.copy, (self.copy(),)

    def __repr__(self: Any) -> str:
        return repr(self.copy())


def _guarded(method: Any) -> Any:
    def change(self: _Frozen, /, *values: Any, **named: Any) -> Any:
        if any(call.thread == get_ident() for call in _calls):
            raise _refusal(self._attribute)
        return method(self, *values, **named)
    return change


def _missing(self: Any, key: Any) -> Any:
    """Reading a defaultdict is no mistake, but changing the value that it creates is one."""
    if self.default_factory is None:
        raise KeyError(key)
    return dict.setdefault(self, key, _frozen(self.default_factory(), self._attribute, {}))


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


def _fill(container: Any, original: Any, items: Iterable[Any]) -> None:
    """Gives a container, which may be frozen, these items, under the keys that `original` has."""
    base: Any = type(original)
    if isinstance(original, dict):
        base.clear(container)
        for key, item in zip(original, items):
            base.__setitem__(container, key, item)
    elif base is deque:
        deque.__init__(container, items, original.maxlen)
    else:
        base.__init__(container, items)


def _frozen(value: Any, name: str, made: Dict[int, Any]) -> Any:
    """A deep copy of its containers. `made` has the copies so far, by the id() of the originals."""
    base: Any = type(value)
    if base is tuple:
        return tuple(_frozen(each, name, made) for each in value)
    if base in _CONTAINERS and id(value) not in made:
        frozen = made[id(value)] = base.__new__(_frozen_class(base))
        frozen._attribute = name
        if base is defaultdict:
            frozen.default_factory = value.default_factory
        _fill(frozen, value, [_frozen(each, name, made) for each in _items(value)])
    return made.get(id(value), value)


def _is_container(value: Any) -> bool:
    return type(value) in _CONTAINERS or type(value) is tuple or is_a(value, _Frozen)


def _containers_in(value: Any, seen: Set[int]) -> Iterator[Any]:
    pending = [value]
    while pending:
        if _is_container(each := pending.pop()) and id(each) not in seen:
            seen.add(id(each))
            pending += _items(each)
            yield each


def _is_data(value: Any) -> bool:
    """Whether a visible change of it must hit a built-in container, and not, say, a table in it."""
    return _is_container(value) and all(
        _is_container(item) or is_a(item, frozenset, *_SCALARS)
        or members_of(item).keys().isdisjoint([*_CHANGES, *_ACCESSORS])
        for each in _containers_in(value, set()) for item in _items(each))


def _is_default(value: Any, fresh: Any) -> bool:
    """Whether reads alone could have made `value` of the result of a defaultdict's factory."""
    if value is fresh or type(value) is not type(fresh):
        return value is fresh
    if type(value) in (dict, defaultdict, OrderedDict, Counter):
        return (all(key in value and _is_default(value[key], fresh[key]) for key in fresh)
                and _has_defaults(value, value.keys() - fresh.keys()))
    if type(value) in (list, tuple, deque):
        return len(value) == len(fresh) and all(map(_is_default, value, fresh))
    return not is_a(value, set, bytearray, *_SCALARS) or value == fresh or value != value


def _has_defaults(container: Any, keys: Iterable[Any]) -> bool:
    factory = getattr(container, "default_factory", None)
    return all(factory and _is_default(container[key], factory()) for key in keys)


def _is_equal(value: Any, original: Any) -> bool:
    """`original` is a shallow copy, so only the items that were replaced run their __eq__."""
    with contextlib.suppress(Exception):
        return bool(value == original)
    return False


def _has_changed(container: Any, original: Any) -> bool:
    if type(container) is defaultdict and _has_defaults(container, container.keys() - original):
        container = {key: item for key, item in container.items() if key in original}
    return not _is_equal(container, original)


def _changed_in_source(service: type, methods: Iterable[Any]) -> Set[str]:
    """The attributes that the methods visibly change in place."""
    members = [each.__func__ if is_a(each, classmethod) else each
               for each in members_of(service).values()]
    own = {id(inspect.unwrap(each)) for each in members if is_a(each, types.FunctionType)}
    classes, found = [each.__name__ for each in service.__mro__], set()
    for function in (each for each in functions_from(methods, service) if id(each) in own):
        source, roots = source_of(function), (*parameters_of(function)[:1], *classes)
        for node in source.nodes:
            path = [each for each in source.changed_by(node) if each != "__class__"]
            if len(path) == 2 and path[0] in roots:
                owner = function.__qualname__.rpartition(".")[0].rpartition(".")[2].lstrip("_")
                found.add(f"_{owner}{path[1]}" if path[1].startswith("__") else path[1])
    return found


def _places(instance: Any, service: type) -> List[Place]:
    def is_own(base: type) -> bool:
        file = getattr(sys.modules.get(base.__module__), "__file__", None) or ""
        return (base.__module__.partition(".")[0] == service.__module__.partition(".")[0]
                or not is_library_file(file))

    places = [(base, name) for base in filter(is_own, service.__mro__[:-1]) for name in vars(base)]
    places += [(instance, name) for name in (*vars(instance), *slots_of(service))]
    return [(owner, name) for owner, name in places if not name.startswith("__")]


def _value_at(owner: Any, name: str) -> Any:
    return vars(owner)[name] if name in vars(owner) else getattr(owner, name, None)


class Copies:
    """Shallow copies of the containers in some attributes, as they were before the running call."""

    def __init__(self, places: List[Place]) -> None:
        self.places = sorted(places, key=lambda place: not is_cache(place[1]))
        self._values: List[Any] = []
        self._names: List[str] = []
        self._containers: List[Any] = []
        self._originals: List[Any] = []

    def refresh(self) -> None:
        """Code outside of calls, such as a test's mock, may change or replace an attribute."""
        values = [_value_at(*place) for place in self.places]
        if (self._values and all(map(is_, values, self._values))
                and _is_equal(self._containers, self._originals)):
            return
        self._values, self._names, self._containers = values, [], []
        seen: Set[int] = set()
        for (_, name), value in zip(self.places, values):
            if is_cache(name):  # they come first, because a constant may refer to one
                seen.add(id(value))
            for each in _containers_in(value, seen):
                # heapq ignores the methods of a frozen list.
                if type(each) in _CONTAINERS or is_a(each, list):
                    self._names.append(name)
                    self._containers.append(each)
        self._originals = [each.copy() for each in self._containers]

    def check(self) -> None:
        """Undoes a change, so that a retry fails too."""
        if _is_equal(self._containers, self._originals):
            return
        changed = [each for each in zip(self._names, self._containers, self._originals)
                   if _has_changed(*each[1:])]
        for _, container, original in changed:
            _fill(container, original, _items(original))
        if changed:
            raise _refusal(changed[0][0])


class Constants:
    """The attributes of all instances of one service."""

    def __init__(self, service: type, methods: Iterable[Any]) -> None:
        self._service, self._in_source = service, _changed_in_source(service, methods)
        self._changed: Set[str] = set()

    def freeze(self, instance: Any, call: Call) -> Tuple[Copies, Copies]:
        """Returns what to compare in production, and what to compare in development."""
        _calls.append(call)
        places = _places(instance, self._service)
        changed = [(owner, name, value) for owner, name in places
                   if name in self._in_source and not is_cache(name)
                   and _is_data(value := _value_at(owner, name))]
        made: Dict[int, Any] = {}
        for owner, name, value in changed:
            self._changed.add(name)
            frozen = _frozen(value, name, made)
            if owner is not instance:
                type.__setattr__(owner, name, frozen)
            elif name in vars(instance):  # a property may have the same name
                vars(instance)[name] = frozen
            else:
                object.__setattr__(instance, name, frozen)
        lists = [(owner, name) for owner, name, value in changed if is_a(value, list)]
        return Copies(lists), Copies(places)

    def warnings(self) -> str:
        return "".join(f"{self._service.__name__}.{name} is frozen, so a call that changes it "
                       f"fails. {ADVICE}\n" for name in sorted(self._changed))
