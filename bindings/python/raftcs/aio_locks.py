"""Locks and elections of the kv service for asyncio. raftcs.kv exports them too.

As in locks.py, each object has its own client, and the service decides who holds the lock.

If a task fails or is cancelled, its session ends, which releases the lock or its place in the
queue. An attempt that fails does not wait for a server to confirm that.
"""
from __future__ import annotations

import asyncio
from contextlib import suppress
from types import TracebackType
from typing import Any, List, Optional, Set, Type, TypeVar, Union

from . import _ffi, errors, msgpack
from ._base import Source, bytes_of, for_this_process
from ._key_paths import with_absolute_key_paths
from ._kv_recipe import Recipe
from ._library import api
from .aio import AsyncClient
from .locks import answer_of, end_of, left_until, not_in_time

Self = TypeVar("Self", bound="AsyncLock")
_ending: Set["asyncio.Task[None]"] = set()  # the loop keeps only weak references to tasks


def leave(client: AsyncClient) -> None:
    """Starts closing the session at once, because the loop may stop before a task could run."""
    api.raftcs_client_close(client._handle(), 0)
    task = asyncio.ensure_future(client.close())
    _ending.add(task)
    task.add_done_callback(_ending.discard)


class AsyncLock:
    """`async with AsyncLock(config, "name") as lock:` waits for the lock. `lock.fence` is the
    fencing token: it is higher than that of every earlier grant, so other systems can refuse older
    holders. `timeout` covers the whole attempt, even if no server answers, and then TimedOut is
    raised."""

    _give_back = "unlock"

    def __init__(self, config: Source, name: Union[bytes, str], *, service: str = "kv",
                 timeout: Optional[float] = None) -> None:
        self.name = bytes_of(name)
        self.service = service
        self.fence = 0  # 0: not held
        self._config = with_absolute_key_paths(config)
        self._timeout = timeout
        self._client: Optional[AsyncClient] = None
        self._losses = 0  # how many sessions the client had lost when the lock was granted
        self._is_used = False

    async def acquire(self, timeout: Optional[float] = None) -> int:
        """Waits for the lock, and returns the fencing token. A `timeout` of None is the object's,
        and 0 does not wait for another holder."""
        if self._is_used:
            raise RuntimeError("this object holds the lock or waits for it; "
                               "create one object per contender")
        self._is_used = True
        client: Optional[AsyncClient] = None
        try:
            client = for_this_process(AsyncClient(self._config))
            self.fence = await self._wait(client, self._timeout if timeout is None else timeout)
            self._client = client
        except BaseException:
            self._is_used = False
            if client is not None:
                leave(client)
            raise
        return self.fence

    async def _wait(self, client: AsyncClient, timeout: Optional[float]) -> int:
        end, waits = end_of(timeout)
        try:
            grant = await self._recipe().run_async(client, lambda: left_until(end), waits)
        except asyncio.TimeoutError:
            raise not_in_time("the lock has another holder") from None
        except errors.TimedOut as error:
            raise not_in_time(error.args[0]) from None
        self._losses = grant.sessions_lost
        return int(grant.number)

    def _recipe(self) -> Recipe:
        return Recipe.lock(self.service, self.name)

    async def _run(self, client: AsyncClient, command: List[Any]) -> Any:
        reply = await client.submit(self.service, msgpack.pack(command))
        return answer_of(reply, self.service)

    def held(self) -> bool:
        """Whether this client still believes that it holds the lock. After a pause, that may be
        wrong for a moment, so protect other systems with the fencing token."""
        if self._client is None:
            return False
        self._client._drain()  # handles the events that have arrived
        return self._client._sessions_lost == self._losses

    async def release(self) -> None:
        """Raises SessionExpired or KvError when the lock was lost before."""
        client, fence = self._client, self.fence
        if client is None:
            raise RuntimeError("the lock is not held")
        self._client, self.fence = None, 0
        try:
            await self._run(client, [self._give_back, self.name, fence])
        finally:
            self._is_used = False
            await asyncio.shield(client.close())

    async def __aenter__(self: Self) -> Self:
        await self.acquire(self._timeout)
        return self

    async def __aexit__(self, kind: Optional[Type[BaseException]], value: Optional[BaseException],
                        trace: Optional[TracebackType]) -> None:
        if kind is None:
            await self.release()
            return
        with suppress(errors.RaftcsError):  # the body's exception takes precedence
            await self.release()


class AsyncElection(AsyncLock):
    """`async with AsyncElection(config, "name", "me") as leader:` waits until this candidate leads.
    While it does, the key `name` has its value, which others can read with AsyncKv.get or
    AsyncKv.watch."""

    _give_back = "resign"

    def __init__(self, config: Source, name: Union[bytes, str], value: Union[bytes, str], *,
                 service: str = "kv", timeout: Optional[float] = None) -> None:
        super().__init__(config, name, service=service, timeout=timeout)
        self.value = bytes_of(value)

    def _recipe(self) -> Recipe:
        return Recipe.lock(self.service, self.name, self.value)

    async def proclaim(self, value: Union[bytes, str]) -> None:
        """Changes the leader's value. This candidate must be the leader."""
        if self._client is None:
            raise RuntimeError("this candidate is not the leader")
        self.value = bytes_of(value)
        command = ["campaign", self.name, self.value]
        if not self.held() or (await self._run(self._client, command))[0] != self.fence:
            raise errors.make(_ffi.ERR_SESSION_EXPIRED)
