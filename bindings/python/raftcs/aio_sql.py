"""raftcs.sql for asyncio, in the manner of aiosqlite.

    async with aio_sql.connect("127.0.0.1:7001", service="shop") as db:
        async with db.execute("select item, n from stock where n < ?", [10]) as cursor:
            async for item, n in cursor:
                print(item, n)

What must hold: one statement at a time. Tasks that share a connection share its transaction, and a
statement is tried after those that were tried before it.
"""
from __future__ import annotations

import asyncio
import random
from types import TracebackType
from typing import (Any, Awaitable, Callable, Coroutine, Dict, Generator, Generic, Iterable, List,
                    Optional, Type, TypeVar, Union, cast)
from weakref import WeakKeyDictionary

from ._base import Source, for_this_process
from ._events import Reply
from ._key_paths import with_absolute_key_paths
from ._sql_clients import Shared, name_of, with_renewal
from ._sql_cursor import ATTEMPTS, BaseConnection, BaseCursor, checked_level, pause_s
from ._sql_errors import Conflict
from ._sql_protocol import Ask, Talk
from ._sql_session import LEGACY_TRANSACTION_CONTROL
from ._sql_values import Parameters
from .aio import AsyncClient
from .config import Config
from .sql import ProgrammingError
from .sql_followers import AsyncFollower

__all__ = ["AsyncConnection", "AsyncCursor", "AsyncFollower", "connect"]

Found = TypeVar("Found")


class _Opening(Generic[Found]):
    """Can be awaited, or used with `async with`, which closes at its end."""

    def __init__(self, opening: Coroutine[Any, Any, Found]) -> None:
        self._opening = opening
        self._opened: Optional[Found] = None

    def __await__(self) -> Generator[Any, None, Found]:
        return self._opening.__await__()

    async def __aenter__(self) -> Found:
        self._opened = await self._opening
        return self._opened

    async def __aexit__(self, kind: Optional[Type[BaseException]], value: Optional[BaseException],
                        trace: Optional[TracebackType]) -> None:
        await cast(Any, self._opened).close()


class AsyncCursor(BaseCursor["AsyncConnection"]):
    """Runs statements and reads their rows."""

    async def execute(self, sql: str, parameters: Parameters = (), *,
                      name: Optional[str] = None) -> "AsyncCursor":
        """Runs one statement. Values go into parameters: a sequence for `?`, a mapping for `:name`.
        With a `name` it runs once, whoever runs it again; see Cursor.execute."""
        await self.connection._talk(self._execute(sql, parameters, name))
        return self

    async def executemany(self, sql: str, parameters: Iterable[Parameters], *,
                          name: Optional[str] = None) -> "AsyncCursor":
        """Runs one statement that changes rows with each of the parameters."""
        await self.connection._talk(self._execute_many(sql, parameters, name))
        return self

    async def executescript(self, script: str, *, name: Optional[str] = None) -> "AsyncCursor":
        """Runs several statements without parameters; see Cursor.executescript."""
        await self.connection._talk(self._execute_script(script, name))
        return self

    async def fetchone(self) -> Any:
        """The next row; None if there is none."""
        self._check()
        while self._is_cut():
            await self.connection._talk(self._load())
        return self._next()

    async def fetchmany(self, size: Optional[int] = None) -> List[Any]:
        """At most `size` rows, or `arraysize`."""
        return await self._fetch(self.arraysize if size is None else size)

    async def fetchall(self) -> List[Any]:
        """All rows that are left."""
        return await self._fetch(None)

    async def _fetch(self, limit: Optional[int]) -> List[Any]:
        self._check()
        if self._is_peek():
            await self.connection._talk(self._load())
        rows = self._rest(limit)
        while self._is_cut() and (limit is None or len(rows) < limit):
            await self.connection._talk(self._load())
            rows += self._rest(None if limit is None else limit - len(rows))
        return rows

    async def close(self) -> None:
        """Forgets the result."""
        self._is_closed, self._result = True, None

    def __aiter__(self) -> "AsyncCursor":
        return self

    async def __anext__(self) -> Any:
        if self._is_peek():
            self._check()
            await self.connection._talk(self._load())
        row = await self.fetchone()
        if row is None and self._has_ended():
            raise StopAsyncIteration
        return row

    async def __aenter__(self) -> "AsyncCursor":
        return self

    async def __aexit__(self, kind: Optional[Type[BaseException]], value: Optional[BaseException],
                        trace: Optional[TracebackType]) -> None:
        await self.close()


class AsyncConnection(BaseConnection):
    """A database; connect() makes it."""

    def __init__(self, config: Union[Source, AsyncClient], service: str, *,
                 timeout: Optional[float] = None, detect_types: int = 0,
                 isolation_level: Optional[str] = "", lock_timeout: Optional[float] = None,
                 stale: bool = False, autocommit: int = LEGACY_TRANSACTION_CONTROL) -> None:
        super().__init__(service, timeout, detect_types, isolation_level, lock_timeout, stale=stale,
                         autocommit=autocommit)
        if not isinstance(config, AsyncClient):
            config = with_absolute_key_paths(config)
        self._config = config
        self._turn = asyncio.Lock()
        self._is_borrowed = not isinstance(config, AsyncClient)
        self._client: Optional[AsyncClient] = (
            config if isinstance(config, AsyncClient) else take(config))

    async def _talk(self, talk: Talk[Found]) -> Found:
        async with self._turn:
            try:
                ask = next(talk)
                while True:
                    try:
                        reply = await self._send(ask)
                    except BaseException as error:
                        ask = talk.throw(error)
                    else:
                        ask = talk.send(reply)
            except StopIteration as end:
                return cast(Found, end.value)

    async def _send(self, ask: Ask) -> Reply:
        self._check()
        assert self._client is not None
        return await send(self, self._client, ask)

    # ---- statements

    def cursor(self) -> _Opening[AsyncCursor]:
        """A new cursor: await it, or use it with `async with`."""
        async def make() -> AsyncCursor:
            return AsyncCursor(self)
        return _Opening(make())

    def execute(self, sql: str, parameters: Parameters = (), *,
                name: Optional[str] = None) -> _Opening[AsyncCursor]:
        """Runs a statement on a new cursor: await it, or use it with `async with`."""
        return _Opening(AsyncCursor(self).execute(sql, parameters, name=name))

    def executemany(self, sql: str, parameters: Iterable[Parameters], *,
                    name: Optional[str] = None) -> _Opening[AsyncCursor]:
        """Runs a statement with each of the parameters, on a new cursor."""
        return _Opening(AsyncCursor(self).executemany(sql, parameters, name=name))

    def executescript(self, script: str, *,
                      name: Optional[str] = None) -> _Opening[AsyncCursor]:
        """Runs several statements on a new cursor."""
        return _Opening(AsyncCursor(self).executescript(script, name=name))

    async def execute_fetchall(self, sql: str, parameters: Parameters = ()) -> List[Any]:
        """Runs a statement; all its rows."""
        return await (await self.execute(sql, parameters)).fetchall()

    def follow(self, *tables: str, since: Optional[int] = None) -> AsyncFollower:
        """The changes of these tables: see Connection.follow. Use it with `async with`, or with
        `async for` alone: then it begins with the first change that is asked for."""
        self._check()
        if isinstance(self._config, AsyncClient):
            raise ProgrammingError("this connection uses your client, whose settings are "
                                   "unknown: create an AsyncFollower with them")
        return AsyncFollower(self._config, *tables, since=since, service=self.service)

    # ---- transactions

    @property
    def isolation_level(self) -> Optional[str]:
        """As in raftcs.sql, but it cannot change within a transaction."""
        return self._session.isolation_level

    @isolation_level.setter
    def isolation_level(self, level: Optional[str]) -> None:
        if self.in_transaction:
            raise ProgrammingError("isolation_level cannot change within a transaction")
        self._session.isolation_level = checked_level(level)

    @property
    def autocommit(self) -> int:
        """As in raftcs.sql, but it cannot change within a transaction."""
        self._check()
        return self._session.autocommit

    @autocommit.setter
    def autocommit(self, mode: int) -> None:
        self._check()
        if mode is not self._session.autocommit and (self.in_transaction or self._turn.locked()):
            raise ProgrammingError("autocommit cannot change within a transaction or statement: "
                                   'await execute("COMMIT") first')
        if not self.in_transaction:
            next(self._session.set_autocommit(mode), None)  # sends nothing

    async def commit(self) -> None:
        """Makes the transaction take effect, all of it or, if this raises, nothing; after
        OutcomeUnknown, or if it is cancelled, it is one of the two. It is over in any case, but
        another commit() sends it again or raises."""
        self._check()
        await self._talk(self._session.commit())

    async def rollback(self) -> None:
        """Forgets the transaction."""
        self._check()
        await self._talk(self._session.rollback())

    async def transaction(self, function: Callable[["AsyncConnection"], Awaitable[Found]], *,
                          attempts: int = ATTEMPTS) -> Found:
        """Runs `await function(connection)` as a transaction, again after each Conflict, and from
        the fourth time on as with BEGIN IMMEDIATE. No other task may use the connection
        meanwhile."""
        for attempt in range(attempts):
            self._check()
            await self._talk(self._session.begin_attempt(attempt))
            try:
                found = await function(self)
                self._check()
                await self._talk(self._session.commit(forced=True))
                return found
            except Conflict:
                await self._talk(self._session.rollback(forced=True))
                if attempt == attempts - 1:
                    raise
            except BaseException:
                await self._talk(self._session.rollback(forced=True))
                raise
            await asyncio.sleep(random.uniform(0, pause_s(attempt)))
        raise ValueError("attempts must be at least 1")

    async def close(self) -> None:
        """Ends the connection. A transaction that was not committed is forgotten."""
        try:
            await self._talk(self._session.rollback(forced=True))
        finally:
            client, self._client = self._client, None
            if client is not None and self._is_borrowed:
                await give(client)


_shared: "WeakKeyDictionary[asyncio.AbstractEventLoop, Dict[str, Shared[AsyncClient]]]" = (
    WeakKeyDictionary())


async def send(connection: BaseConnection, client: AsyncClient, ask: Ask) -> Reply:
    """The answer to a message of a connection."""
    service, timeout = connection.service, ask.timeout_s or connection.timeout
    if ask.pause_s:
        await asyncio.sleep(ask.pause_s)
    if ask.command:
        return await client.submit(service, ask.payload, timeout=timeout, name=ask.name,
                                   same=ask.same)
    stale = connection.stale and not connection.in_transaction
    return await client.query(service, ask.payload, timeout=timeout, stale=stale)


def take(source: Source) -> AsyncClient:
    """One for these settings, which connections of this loop share: see _sql_clients.py."""
    settings = with_renewal(source)
    if isinstance(settings, Config):
        return for_this_process(AsyncClient(settings))
    clients, name = _shared.setdefault(asyncio.get_running_loop(), {}), name_of(settings)
    if name not in clients:
        clients[name] = Shared(for_this_process(AsyncClient(settings)))
    shared = clients[name]
    shared.users += 1
    return shared.client


async def give(client: AsyncClient) -> None:
    """Ends its session if nobody else has it."""
    clients = _shared.get(asyncio.get_running_loop(), {})
    for name, shared in list(clients.items()):
        if shared.client is client:
            shared.users -= 1
            if shared.users:
                return
            del clients[name]
    await client.close()


def connect(config: Union[Source, AsyncClient] = None, service: str = "sql",
            **options: Any) -> _Opening[AsyncConnection]:
    """A connection: await it, or use it with `async with`, which closes it and forgets what was not
    committed. The arguments are those of raftcs.sql.connect, without late_errors; a client that is
    shared is an AsyncClient."""
    async def make() -> AsyncConnection:
        return AsyncConnection(config, service, **options)
    return _Opening(make())
