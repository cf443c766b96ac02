"""raftcs.Watch and raftcs.AsyncWatch: the typed results of a live query."""
from __future__ import annotations

import contextlib
import copy
import threading
from typing import TYPE_CHECKING, Any, Dict, Generic, Mapping, Optional, Sequence, TypeVar

from . import _ffi, errors
from ._base import call_options
from ._declared import CALL_REPEAT
from ._events import Reply, deadline
from ._table_described import DESCRIBE, UndescribedField
from ._watch_source import WatchSource, watch_closed

if TYPE_CHECKING:
    from ._typed_client import Stub, Target

R = TypeVar("R", covariant=True)
READ_OPTIONS = ("timeout", "stale", "max_age", "min_index", "own_writes")
_OPTIONS = (*READ_OPTIONS, "repeat")
_AGAIN: Any = object()


class _LiveQuery:
    """A call by name needs the service's description. That is watched too, and not queried, so
    that it needs no session, and so that timeouts and close() apply to it."""

    def __init__(self, target: Target, name: str, values: Sequence[Any], named: Mapping[str, Any],
                 options: Mapping[str, Any]) -> None:
        for unknown in options.keys() - {*_OPTIONS, "_declared"}:
            raise TypeError(f"a watch has no option '{unknown}'; use {', '.join(_OPTIONS)}")
        self.index = 0
        self._target, self._name, self._arguments = target, name, (values, named)
        self._options: Dict[str, Any] = {"timeout": None, **options}
        self._options["declared"] = self._options.pop("_declared", None)
        self._flags = CALL_REPEAT if self._options.pop("repeat", False) else 0
        self._results: Optional[WatchSource] = None
        self._descriptions: Optional[WatchSource] = None
        self._newest_description: Optional[Reply] = None  # for the result that is being decoded
        self._is_closed = False
        self._reader = threading.Lock()
        if target.is_declared:
            self._start(target.stubs[name])
        else:
            with contextlib.suppress(TypeError):  # a view cannot be copied
                self._arguments = copy.deepcopy(self._arguments)  # they are encoded later
            self._descriptions = self._open(DESCRIBE)

    def close(self) -> None:
        """Ends the watch, and a loop over it. Any thread may call this, also twice."""
        self._is_closed = True
        for source in (self._results, self._descriptions):
            if source is not None:
                source.close()

    def _open(self, call: bytes, flags: int = 0, **options: Any) -> WatchSource:
        own = _ffi.CallOptions.from_buffer_copy(call_options(**{**self._options, **options}))
        own.flags |= flags
        source: WatchSource = self._target.client._open_watch_source(self._target.name, call, own)
        return source

    def _start(self, stub: Stub) -> None:
        if not stub.is_query:
            raise TypeError(f"cannot watch '{self._name}': it is a command. Watch a query that "
                            "reads what it changes")
        self._stub, self._results = stub, self._open(stub.encode(*self._arguments), self._flags)

    def _free_reader(self) -> threading.Lock:
        """The caller acquires it in a `with`, where Ctrl-C cannot leave it locked."""
        if self._reader.locked():
            raise errors.make(_ffi.ERR_BAD_STATE, "another thread or task is waiting for this "
                              "watch. Give each reader its own", _ffi.OUTCOME_NONE)
        return self._reader

    def _source(self) -> WatchSource:
        source = self._descriptions or self._results
        if self._is_closed or source is None:
            self.close()  # another thread may have missed a source that was being opened
            raise watch_closed()
        return source

    def _take(self, source: WatchSource, reply: Reply) -> Any:
        """The result in a reply of that source, or _AGAIN."""
        try:
            result = self._decode(reply) if source is self._results else self._learn(reply)
        except UndescribedField:
            self._descriptions = self._open(DESCRIBE, min_index=reply.index)
            return _AGAIN
        except Exception:  # but after Ctrl-C, the reply stays for the next call
            source.consume()
            raise
        source.consume()
        return result

    def _learn(self, description: Reply) -> Any:
        stub = self._target.learn(description, self._name)
        if self._results is None:
            self._start(stub)
        else:
            self._stub, self._newest_description = stub, description
        source, self._descriptions = self._descriptions, None
        assert source is not None
        source.close()
        return _AGAIN

    def _decode(self, reply: Reply) -> Any:
        self.index = reply.index
        description, self._newest_description = self._newest_description, None
        if description is None:
            return self._stub.result(reply)
        return self._target.reread(description, self._name, reply)


class Watch(_LiveQuery, Generic[R]):
    """The current result of a query, and then each different one (docs/extend/live-queries.md):

        for names in client.service(Jobs).next_up.watch(10):
            show(names)

    It can continue after any exception, and ends when it or its client is closed, or when it is
    dropped. `index` is the log index of the last result."""

    def next(self, timeout: Optional[float] = None) -> R:
        """Waits for the next result. Raises as the query does, errors.TimedOut after `timeout`
        seconds, and errors.Closed at the end."""
        end, result = deadline(timeout), _AGAIN
        with self._free_reader():
            while result is _AGAIN:
                source = self._source()
                result = self._take(source, source.peek(end))
        typed: R = result
        return typed

    def __iter__(self) -> Watch[R]:
        return self

    def __next__(self) -> R:
        try:
            return self.next()
        except errors.Closed:
            raise StopIteration from None

    def __enter__(self) -> Watch[R]:
        return self

    def __exit__(self, *_: Any) -> None:
        self.close()


class AsyncWatch(_LiveQuery, Generic[R]):
    """As Watch, for `async for` on an AsyncClient. Cancelling a wait loses no result."""

    async def next(self, timeout: Optional[float] = None) -> R:
        """As Watch.next."""
        end, result = deadline(timeout), _AGAIN
        with self._free_reader():
            while result is _AGAIN:
                source = self._source()
                result = self._take(source, await source.peek(end))
        typed: R = result
        return typed

    def __aiter__(self) -> AsyncWatch[R]:
        return self

    async def __anext__(self) -> R:
        try:
            return await self.next()
        except errors.Closed:
            raise StopAsyncIteration from None

    async def __aenter__(self) -> AsyncWatch[R]:
        return self

    async def __aexit__(self, *_: Any) -> None:
        self.close()
