"""The changes of tables as a stream; raftcs.sql and raftcs.aio_sql offer it too.

    with sql.Follower("127.0.0.1:7001", "orders", service="shop") as changes:
        for change in changes:
            print(change.kind, change.row)

Each object has a client, and so a session, of its own: who reads slowly keeps nobody else waiting.
It knows where it is among the changes, and goes on there after whatever happens to servers and
connections.
"""
from __future__ import annotations

import asyncio
import math
import time
from sqlite3 import ProgrammingError
from types import TracebackType
from typing import Optional, Type

from . import _ffi, errors
from ._base import Source, for_this_process
from ._events import ServerRequest, deadline
from ._sql_errors import of_client
from ._sql_stream import Change, Stream
from .aio import AsyncClient
from .aio_locks import leave
from .client import Client


class Follower:
    """The changes of these tables, or of all, from now on. With `since` each one after that
    version: the one of the last change that a program has dealt with. For one thread at a time."""

    def __init__(self, config: Source, *tables: str, since: Optional[int] = None,
                 service: str = "sql") -> None:
        self._stream = Stream(tables, since, service)
        self._service = service
        self._client = for_this_process(Client(config))
        self._is_closed = False

    @property
    def version(self) -> Optional[int]:
        """Where to go on later, with `since`."""
        return self._stream.version

    def begin(self, timeout: Optional[float] = None) -> None:
        """From now on no change is missed; without it that begins with the first one that is
        asked for."""
        end = deadline(timeout)
        while not self._stream.has_begun:
            try:
                self._step(end - time.monotonic())
            except errors.RaftcsError as error:
                raise of_client(error, False) from error

    def next(self, timeout: Optional[float] = None) -> Optional[Change]:
        """Waits for the next change; None: none came in `timeout` seconds."""
        if self._is_closed:
            raise ProgrammingError("Cannot operate on a closed follower.")
        end = deadline(timeout)
        while not self._stream.ready:
            left = end - time.monotonic()
            if left <= 0:
                return None
            try:
                self._step(left)
            except errors.RaftcsError as error:
                self._stream.fail(error)
                if error.status == _ffi.ERR_SESSION_EXPIRED:
                    self._client.reopen()
        return self._stream.take()

    def _step(self, left: float) -> None:
        ask = self._stream.ask()
        if self._stream.ready:
            return
        if ask is None:
            wait_s = min(left, max(self._stream.wait_s, 0))
            request = next(self._client.server_requests(wait_s), None)
            if request is None:
                return
            self._client._ack_internal(request)
            self._stream.hear()
            return
        time.sleep(min(ask.pause_s, left))
        timeout = None if left == math.inf else left
        if ask.command:
            reply = self._client.submit(self._service, ask.payload, timeout=timeout)
        else:
            reply = self._client.query(self._service, ask.payload, timeout=timeout)
        self._stream.answer(reply)

    def close(self) -> None:
        """Ends the stream, and waits for nothing."""
        self._is_closed = True
        self._client._leave()

    def __iter__(self) -> "Follower":
        return self

    def __next__(self) -> Change:
        change = self.next()
        if change is None:
            raise StopIteration
        return change

    def __enter__(self) -> "Follower":
        try:
            self.begin()
        except BaseException:
            self.close()
            raise
        return self

    def __exit__(self, kind: Optional[Type[BaseException]], value: Optional[BaseException],
                 trace: Optional[TracebackType]) -> None:
        self.close()


class AsyncFollower:
    """The same for asyncio: `async with AsyncFollower(config, "orders") as changes:` and then
    `async for change in changes:`. Make it while the loop runs."""

    def __init__(self, config: Source, *tables: str, since: Optional[int] = None,
                 service: str = "sql") -> None:
        self._stream = Stream(tables, since, service)
        self._service = service
        self._client = for_this_process(AsyncClient(config))

    @property
    def version(self) -> Optional[int]:
        """Where to go on later, with `since`."""
        return self._stream.version

    async def begin(self) -> None:
        """From now on no change is missed."""
        while not self._stream.has_begun:
            try:
                await self._step()
            except errors.RaftcsError as error:
                raise of_client(error, False) from error

    async def next(self) -> Change:
        """Waits for the next change."""
        while not self._stream.ready:
            try:
                await self._step()
            except errors.RaftcsError as error:
                self._stream.fail(error)
                if error.status == _ffi.ERR_SESSION_EXPIRED:
                    self._client.reopen()
        return self._stream.take()

    async def _step(self) -> None:
        ask = self._stream.ask()
        if self._stream.ready:
            return
        if ask is None:
            try:
                request = await asyncio.wait_for(self._news(), self._stream.wait_s)
            except asyncio.TimeoutError:
                return
            self._client._ack_internal(request)
            self._stream.hear()
            return
        await asyncio.sleep(ask.pause_s)
        if ask.command:
            reply = await self._client.submit(self._service, ask.payload)
        else:
            reply = await self._client.query(self._service, ask.payload)
        self._stream.answer(reply)

    async def _news(self) -> ServerRequest:
        async for request in self._client.server_requests():
            return request
        raise errors.make(_ffi.ERR_CLOSED, "the client is closed", _ffi.OUTCOME_NOT_APPLIED)

    def close(self) -> None:
        """Ends the stream, and waits for nothing."""
        leave(self._client)

    def __aiter__(self) -> "AsyncFollower":
        return self

    async def __anext__(self) -> Change:
        return await self.next()

    async def __aenter__(self) -> "AsyncFollower":
        try:
            await self.begin()
        except BaseException:
            self.close()
            raise
        return self

    async def __aexit__(self, kind: Optional[Type[BaseException]], value: Optional[BaseException],
                        trace: Optional[TracebackType]) -> None:
        self.close()
