"""The changes that an embedded server applies to the tables of a service."""
from __future__ import annotations

import functools
import weakref
from collections.abc import Callable, Iterator
from ctypes import byref, c_char_p, c_int32, c_int64, c_size_t, c_uint64, c_void_p, string_at
from typing import Any, TypeVar, overload

from . import _ffi, errors
from ._events import Event, Life, Mailbox
from ._library import api, c_text
from ._table_values import table_key

K = TypeVar("K")

KIND_INT, KIND_TUPLE = 3, 10  # enum raftcs_kind


@functools.cache
def _function(name: str, result: Any, *further_arguments: Any) -> Any:
    """A function of raftcs_value.h."""
    function = api.library["raftcs_" + name]
    function.restype, function.argtypes = result, (c_void_p, *further_arguments)
    return function


def _read_key(value: int, name: bytes | None, kind: Any) -> Any:
    """The key as `kind.read` takes it. `kind` only decides how an integer is read."""
    found = _function("get_kind", c_int32, c_char_p)(value, name)
    if found == KIND_TUPLE:
        if _function("field_count", c_uint64)(value) != len(kind.parts):
            raise TypeError("it has another number of elements")
        return [_read_key(value, b"%d" % i, part) for i, part in enumerate(kind.parts)]
    if found == KIND_INT and kind.declaration.startswith("uint"):
        return _function("get_uint", c_uint64, c_char_p)(value, name)
    if found == KIND_INT:
        return _function("get_int", c_int64, c_char_p)(value, name)
    size = c_size_t()
    data = _function("get_bytes", c_void_p, c_char_p, c_void_p)(value, name, byref(size))
    return string_at(data, size.value)


class TableChanges:
    """What a node has applied since the previous item of a TableWatch.

    A stale query of that node sees at least the log index `index`. If `everything` is true,
    anything may have changed, and there are no keys. One thread at a time may use it."""

    def __init__(self, event: Event, handle: int) -> None:
        self.index = event.index
        self.everything = bool(event.app_code)
        self._event, self._handle = event, handle
        weakref.finalize(self, api.raftcs_event_destroy, handle).atexit = False

    @overload
    def keys(self, table: str, key_type: type[K]) -> list[K]: ...

    @overload
    def keys(self, table: str, key_type: object) -> list[Any]: ...

    def keys(self, table: str, key_type: Any) -> list[Any]:
        """The keys of the rows that were written or erased, in order. `key_type` is the type that
        the table declares, such as str or tuple[str, int]."""
        failure = f"cannot read the changed keys of table {table!r}; "
        if self.everything:
            raise errors.make(_ffi.ERR_BAD_STATE, failure + "test `everything` first",
                              _ffi.OUTCOME_NONE)
        items = api.raftcs_event_keys(self._handle, c_text("table", table.encode()))
        if not items:
            raise MemoryError(failure + "free some memory")
        kind, scan, found = _key_kind(key_type), _function("scan", c_void_p)(items), []
        try:
            while _function("next", c_int32)(scan):
                found.append(kind.read(_read_key(scan, None, kind)))
        except (TypeError, ValueError) as error:
            raise TypeError(f"{failure}a key is not of type {kind.text}: {error}") from None
        if status := _function("value_status", c_int32)(items):
            raise errors.make(status, failure + "check that the watch includes it, and the type "
                              "of its keys", _ffi.OUTCOME_NONE)
        return found


_key_kind = functools.lru_cache(maxsize=256)(table_key)


class TableWatch:
    """An iterator of TableChanges, from Server.watch_tables(). It ends when it is closed or the
    node stops. Use it as a context manager, or call close()."""

    def __init__(self, mail: Mailbox, life: Life, unwatch: Callable[[], None]) -> None:
        self._mail, self._life, self._unwatch = mail, life, unwatch
        self._next: TableChanges | None = None
        self._is_closed = False

    def next(self, timeout: float | None = None) -> TableChanges | None:
        """The next changes. None: `timeout` seconds brought none, or the watch has ended.

        Raises Unsupported if the name has become that of a deterministic service. The watch
        continues to follow the name."""
        changes = self._mail.wait(self._take, timeout)
        if not isinstance(changes, TableChanges):
            return None
        # The library merges further changes until now, so an unread watch takes bounded memory.
        api.raftcs_event_give(changes._handle)
        if error := changes._event.error():
            raise error
        return changes

    def close(self) -> None:
        """Ends the watch, and wakes the threads that wait for it."""
        self._unwatch()
        self._mail.between_events(lambda: setattr(self, "_is_closed", True))

    def _take(self) -> TableChanges | bool:
        if self._is_closed or self._life.closed or not self._life.handle:
            return True
        changes, self._next = self._next, None
        return changes or False

    def __iter__(self) -> Iterator[TableChanges]:
        return iter(self.next, None)

    def __enter__(self) -> TableWatch:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()
