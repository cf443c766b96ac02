"""Reports assignments to chosen objects, so that those need not be compared again and again.

Until the command ends, the class of such an object has another __setattr__, and descriptors that
see object.__setattr__. Taking the object's __dict__ counts as an assignment, since no hook sees all
changes to a dict. Giving the object a subclass instead would change its type(), and the == of a
dataclass."""
from __future__ import annotations

import ast
import threading
from sys import getrefcount
from typing import Any, Callable, Dict, Iterator, Optional, Sequence, Set, Tuple

from ._table_source import constructors_of, functions_from, methods_of, scope_of, source_of
from ._table_values import TableValue

_lock = threading.Lock()
_barriers: Set[WriteBarrier] = set()  # those that observe an object
# What the hooks have replaced in each class, and their users.
_hooked: Dict[type, Tuple[Dict[str, Any], Set[WriteBarrier]]] = {}
_ABSENT: Any = object()
_DICT_CHANGES = "__setitem__ __delitem__ __ior__ clear pop popitem setdefault update".split()
_BYPASSES = (object.__getattribute__, *(getattr(dict, name) for name in _DICT_CHANGES))
LISTED_REFERENCES, = map(getrefcount, [object()])


def _vars(row: Any) -> Any:
    """As vars(), without a report."""
    return object.__getattribute__(row, "__dict__")


def shares_vars(row: Any) -> bool:
    """Whether anything but the object refers to its __dict__."""
    has_vars = type(row).__dictoffset__ != 0
    return has_vars and max(map(getrefcount, [_vars(row)])) > LISTED_REFERENCES + 1


def _functions_of_rows(kind: TableValue) -> Iterator[Any]:
    if kind.record is not None:
        yield from methods_of(kind.record.cls)
        yield from functions_from(constructors_of(kind.record.cls), kind.record.cls)
    for part in kind.parts:
        yield from _functions_of_rows(part)


def may_bypass(service: type, rows: Sequence[TableValue]) -> bool:
    """Whether the source shows a way around the hooks, such as dict.update(row, ...)."""
    functions = set(methods_of(service)).union(*map(_functions_of_rows, rows))
    # Every source is read now, because its file may be replaced while the worker runs.
    return any([_bypasses(each, source_of(each).nodes) for each in functions])


def _bypasses(function: Any, nodes: Sequence[ast.AST]) -> bool:
    return any(value is each for value in scope_of(function).values() for each in _BYPASSES) or any(
        node.attr == "__getattribute__"
        or (getattr(node.value, "id", "") == "dict" and node.attr in _DICT_CHANGES)
        for node in nodes if isinstance(node, ast.Attribute))


def _report(changing: object, has_changed: bool = False) -> None:
    for barrier in tuple(_barriers):
        for key in barrier.keys.pop(id(changing), ()):
            if not has_changed and key not in barrier.written:
                barrier.before_write(key)
            barrier.written[key] = None


def _reporting(method: Any) -> Any:
    def change(self: Any, /, *values: Any, **named: Any) -> Any:
        _report(self)
        try:
            return method(self, *values, **named)
        finally:
            _report(self, has_changed=True)  # an iterator among the values may have read an index
    return change


class ObservedDict(Dict[str, Any]):
    """A TypedDict with an indexed field. A plain dict takes no hook."""

    __slots__ = ()


for _name in _DICT_CHANGES:
    setattr(ObservedDict, _name, _reporting(getattr(dict, _name)))


class _Field:
    """Stands in front of a slot, or of an entry in __dict__."""

    def __init__(self, cls: type, name: str) -> None:
        self._name = name
        self._hidden = next((vars(each)[name] for each in cls.__mro__ if name in vars(each)),
                            _ABSENT)
        self._is_slot = hasattr(type(self._hidden), "__set__")

    def __get__(self, row: Any, owner: Optional[type] = None) -> Any:
        if self._is_slot:
            return self._hidden.__get__(row, owner)
        value = self._hidden if row is None else _vars(row).get(self._name, self._hidden)
        if value is _ABSENT:
            raise AttributeError(self._name)
        return value

    def __set__(self, row: Any, value: Any) -> None:
        _report(row)
        if self._is_slot:
            self._hidden.__set__(row, value)
        else:
            _vars(row)[self._name] = value

    def __delete__(self, row: Any) -> None:
        _report(row)
        if self._is_slot:
            self._hidden.__delete__(row)
        elif _vars(row).pop(self._name, _ABSENT) is _ABSENT:
            raise AttributeError(self._name)


def _replace(cls: Any, name: str, hook: Any) -> None:
    _hooked[cls][0][name] = vars(cls).get(name, _ABSENT)
    type.__setattr__(cls, name, hook)


def _hook(cls: Any) -> None:
    own, inner_get = vars(cls).get("__setattr__"), cls.__getattribute__

    def assign(self: Any, name: str, value: Any) -> None:
        if _barriers:
            _report(self)
        if own is None:
            super(cls, self).__setattr__(name, value)
        else:
            own(self, name, value)

    def get(self: Any, name: str) -> Any:
        if name == "__dict__":
            _report(self)
        return inner_get(self, name)

    _hooked[cls] = ({}, set())
    _replace(cls, "__getattribute__", get)
    _replace(cls, "__setattr__", assign)


def _unhook(cls: Any) -> None:
    for name, own in _hooked.pop(cls)[0].items():
        if own is _ABSENT:
            type.__delattr__(cls, name)
        else:
            type.__setattr__(cls, name, own)


class WriteBarrier:
    """Adds the key of a row to `written` at the next assignment to one of its objects."""

    def __init__(self, fields: Sequence[Tuple[type, str]],
                 before_write: Callable[[bytes], None]) -> None:
        self._fields, self.before_write = fields, before_write
        self.written: Dict[bytes, None] = {}
        self.keys: Dict[int, Set[bytes]] = {}  # by id(); a reused one only costs a comparison
        self._classes: Set[type] = set()

    def observe(self, key: bytes, objects: Sequence[Any]) -> bool:
        """False if one of the objects can change without a report."""
        _barriers.add(self)
        for each in objects:
            cls = type(each)
            if not (cls in self._classes or cls is ObservedDict or isinstance(each, tuple)):
                if isinstance(each, (dict, list, bytearray)):
                    return False
                self._add_class(cls)
            if shares_vars(each):
                return False
            self.keys.setdefault(id(each), set()).add(key)
        return True

    def _add_class(self, cls: type) -> None:
        with _lock:
            if cls not in _hooked:
                _hook(cls)
            replaced, users = _hooked[cls]
            users.add(self)
            self._classes.add(cls)
            for owner, name in self._fields:
                if owner in cls.__mro__ and name not in replaced:
                    _replace(cls, name, _Field(cls, name))

    def remove(self) -> None:
        _barriers.discard(self)
        self.keys.clear()
        self.written.clear()
        while self._classes:
            with _lock:
                cls = self._classes.pop()
                _, users = _hooked[cls]
                users.remove(self)
                if not users:
                    _unhook(cls)
