"""The changes of one key, or of all that begin alike, as a stream of their own; raftcs.kv offers
them too.

Each object has a client, and so a session, of its own: the service tells a change once to a
session, however many of its watches cover the key, and who reads slowly keeps nobody else waiting.
It knows where it is among the changes, so that it goes on there when its session was lost, or its
watch for being slow.
"""
from __future__ import annotations

import math
import time
from ctypes import string_at
from types import TracebackType
from typing import Optional, Type

from . import _ffi, errors
from ._base import Source, bytes_of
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
    What is there comes first, or with `from_version` each change that has it or a later one. The
    event "lost" says that some changes are not remembered any more: forget what you have, as what
    is there comes next. Since version 3 of the service; for one thread at a time."""

    def __init__(self, config: Source, key: Text, prefix: bool = False, *,
                 from_version: Optional[int] = None, service: str = "kv") -> None:
        self._recipe = Recipe.watcher(service, bytes_of(key), prefix, from_version)
        self._prefix = prefix
        self._has_begun = False
        self._client = Client(config)

    def begin(self, timeout: Optional[float] = None) -> None:
        """From now on no change is missed; without it that begins with the first one that is
        asked for."""
        if not self._has_begun:
            self._recipe.run(self._client, lambda: timeout)
            self._has_begun = True

    def next(self, timeout: Optional[float] = None) -> Optional[Change]:
        """Waits for the next change; None: none came in `timeout` seconds."""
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
        """Ends the stream, and waits for nothing."""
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
    """The same for asyncio: `async with AsyncWatcher(config, "config/", prefix=True) as changes:`
    and then `async for change in changes:`. Make it while the loop runs."""

    def __init__(self, config: Source, key: Text, prefix: bool = False, *,
                 from_version: Optional[int] = None, service: str = "kv") -> None:
        self._recipe = Recipe.watcher(service, bytes_of(key), prefix, from_version)
        self._prefix = prefix
        self._has_begun = False
        self._client = AsyncClient(config)

    async def begin(self, timeout: Optional[float] = None) -> None:
        """From now on no change is missed."""
        if not self._has_begun:
            await self._recipe.run_async(self._client, lambda: timeout)
            self._has_begun = True

    async def next(self) -> Change:
        """Waits for the next change."""
        await self.begin(math.inf)
        step = await self._recipe.run_async(self._client, lambda: math.inf)
        return _change_of(step, self._prefix)

    def close(self) -> None:
        """Ends the stream, and waits for nothing."""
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
