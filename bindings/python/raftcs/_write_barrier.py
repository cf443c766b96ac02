"""Reports assignments to chosen objects, so that those need not be compared again and again.

The class of such an object has another __setattr__ until the command ends. Giving the object a
subclass instead would change its type(), and the == of a dataclass."""
from __future__ import annotations

import threading
from typing import Any, Dict, List, Sequence, Set, Tuple

_lock = threading.Lock()
_barriers: Set[WriteBarrier] = set()  # those that observe an object
_hooked: Dict[type, Tuple[Any, Set[WriteBarrier]]] = {}  # a class's own __setattr__, and the users


def _report(changed: object) -> None:
    for barrier in tuple(_barriers):
        barrier.written.extend(barrier.keys.pop(id(changed), ()))


def _reporting(method: Any) -> Any:
    def change(self: Any, /, *values: Any, **named: Any) -> Any:
        try:
            return method(self, *values, **named)
        finally:
            _report(self)
    return change


class ObservedDict(Dict[str, Any]):
    """A TypedDict with an indexed field, as a command reads it. A plain dict takes no hook."""

    __slots__ = ()


for _name in "__setitem__ __delitem__ __ior__ clear pop popitem setdefault update".split():
    setattr(ObservedDict, _name, _reporting(getattr(dict, _name)))


def _hook(cls: Any) -> None:
    own = vars(cls).get("__setattr__")

    def assign(self: Any, name: str, value: Any) -> None:
        if _barriers:
            _report(self)
        if own is None:
            super(cls, self).__setattr__(name, value)
        else:
            own(self, name, value)

    type.__setattr__(cls, "__setattr__", assign)
    _hooked[cls] = (own, set())


def _unhook(cls: Any) -> None:
    own, _ = _hooked.pop(cls)
    if own is None:
        type.__delattr__(cls, "__setattr__")
    else:
        type.__setattr__(cls, "__setattr__", own)


class WriteBarrier:
    """Adds the key of a row to `written` at the next assignment to one of its objects."""

    def __init__(self) -> None:
        self.written: List[bytes] = []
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
                with _lock:
                    if cls not in _hooked:
                        _hook(cls)
                    _hooked[cls][1].add(self)
                    self._classes.add(cls)
            self.keys.setdefault(id(each), set()).add(key)
        return True

    def remove(self) -> None:
        _barriers.discard(self)
        self.keys.clear()
        self.written.clear()
        while self._classes:
            with _lock:
                _, users = _hooked[cls := self._classes.pop()]
                users.remove(self)
                if not users:
                    _unhook(cls)
