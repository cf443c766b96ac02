"""The changes of one key or prefix, as a stream. raftcs.kv exports these classes too.

Each watcher has its own client, and so its own session. The service sends a change only once to a
session, however many of its watches cover the key, and a slow reader must not delay the others.
A watcher tracks its position, and resumes there after losing its session or falling behind.
"""
from __future__ import annotations

import math
import time
from ctypes import string_at
from types import TracebackType
from typing import Optional, Type

from . import _ffi, errors
from ._base import Source, bytes_of, for_this_process
from ._events import deadline
from ._kv_calls import Change, Text
from ._kv_recipe import Recipe, Step
from .aio import AsyncClient
from .aio_locks import leave
from .client import Client


def _change_of(step: Step, prefix: bool) -> Change:
    key = string_at(step.key, step.key_len)
    if step.next == _ffi.KV_STEP_PUT:
        return Change("put", key, string_at(step.data, step.data_len), step.number)
    if step.next == _ffi.KV_STEP_DELETE:
        return Change("del", key, None, step.number)
    return Change("lost", key, None, 0, prefix)


class Watcher:
    """`with Watcher(config, "config/", prefix=True) as changes:` and then `for change in changes:`.
    The existing keys come first, or with `from_version` all changes from that version on. The event
    "lost" means that some changes are no longer available: discard your copy, because the existing
    keys follow again. It needs version 3 of the service. Use it from one thread at a time."""

    def __init__(self, config: Source, key: Text, prefix: bool = False, *,
                 from_version: Optional[int] = None, service: str = "kv") -> None:
        self._recipe = Recipe.watcher(service, bytes_of(key), prefix, from_version)
        self._prefix = prefix
        self._has_begun = False
        self._client = for_this_process(Client(config))

    def begin(self, timeout: Optional[float] = None) -> None:
        """Starts the watch, so that no later change is missed. Otherwise next() starts it."""
        if not self._has_begun:
            self._recipe.run(self._client, lambda: timeout)
            self._has_begun = True

    def next(self, timeout: Optional[float] = None) -> Optional[Change]:
        """Waits for the next change. Returns None if `timeout` seconds pass without one."""
        end = deadline(timeout)
        while True:
            try:
                step = self._recipe.run(self._client, lambda: end - time.monotonic())
            except errors.TimedOut:
                if end < math.inf:
                    return None
                continue
            self._has_begun = True
            if step is None:
                return None
            if step.next != _ffi.KV_STEP_READY:
                return _change_of(step, self._prefix)

    def close(self) -> None:
        """Ends the stream without waiting."""
        self._client._leave()

    def __iter__(self) -> "Watcher":
        return self

    def __next__(self) -> Change:
        change = self.next()
        if change is None:
            raise StopIteration
        return change

    def __enter__(self) -> "Watcher":
        try:
            self.begin()
        except BaseException:
            self.close()
            raise
        return self

    def __exit__(self, kind: Optional[Type[BaseException]], value: Optional[BaseException],
                 trace: Optional[TracebackType]) -> None:
        self.close()


class AsyncWatcher:
    """A Watcher for asyncio: `async with AsyncWatcher(config, "config/", prefix=True) as changes:`
    and then `async for change in changes:`. Create it while the event loop runs."""

    def __init__(self, config: Source, key: Text, prefix: bool = False, *,
                 from_version: Optional[int] = None, service: str = "kv") -> None:
        self._recipe = Recipe.watcher(service, bytes_of(key), prefix, from_version)
        self._prefix = prefix
        self._has_begun = False
        self._client = for_this_process(AsyncClient(config))

    async def begin(self, timeout: Optional[float] = None) -> None:
        """Starts the watch, so that no later change is missed."""
        if not self._has_begun:
            await self._recipe.run_async(self._client, lambda: timeout)
            self._has_begun = True

    async def next(self) -> Change:
        """Waits for the next change."""
        await self.begin(math.inf)
        step = await self._recipe.run_async(self._client, lambda: math.inf)
        return _change_of(step, self._prefix)

    def close(self) -> None:
        """Ends the stream without waiting."""
        leave(self._client)

    def __aiter__(self) -> "AsyncWatcher":
        return self

    async def __anext__(self) -> Change:
        return await self.next()

    async def __aenter__(self) -> "AsyncWatcher":
        try:
            await self.begin()
        except BaseException:
            self.close()
            raise
        return self

    async def __aexit__(self, kind: Optional[Type[BaseException]], value: Optional[BaseException],
                        trace: Optional[TracebackType]) -> None:
        self.close()
