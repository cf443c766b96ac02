"""An SQLite database on a cluster, for programs that know Python's sqlite3 (PEP 249).

    with sql.connect("127.0.0.1:7001", service="shop") as db:
        db.execute("update stock set n = n - 1 where item = ? and n > 0", ["tea"])

The service is one of org.raftcs.sql (plugins/sql/README.md). raftcs.aio_sql has the same for
asyncio.
"""
from __future__ import annotations

import random
import sqlite3
import threading
import time
from sqlite3 import (PARSE_COLNAMES, PARSE_DECLTYPES, Binary, DatabaseError, DataError, Date, Error,
                     IntegrityError, InterfaceError, InternalError, NotSupportedError,
                     OperationalError, PrepareProtocol, ProgrammingError, Time, Timestamp, Warning,
                     adapt, adapters, complete_statement, converters, enable_callback_tracebacks,
                     register_adapter, register_converter, sqlite_version, sqlite_version_info)
from types import TracebackType
from typing import (Any, Callable, Iterable, Iterator, List, Optional, Type, TypeVar, Union, cast)

from ._base import Source
from ._events import Reply
from ._key_paths import with_absolute_key_paths
from ._sql_clients import clients
from ._sql_cursor import ATTEMPTS, BaseConnection, BaseCursor, checked_level, pause_s
from ._sql_errors import Conflict, OutcomeUnknown, ServiceError
from ._sql_protocol import Ask, Talk
from ._sql_session import LEGACY_TRANSACTION_CONTROL
from ._sql_stream import Change
from ._sql_values import Parameters, Row
from .client import Client
from .sql_followers import Follower

__all__ = ["Binary", "Change", "Conflict", "Connection", "Cursor", "DataError", "DatabaseError",
           "Date", "DateFromTicks", "Error", "Follower", "IntegrityError",
           "InterfaceError", "InternalError", "LEGACY_TRANSACTION_CONTROL",
           "NotSupportedError", "OperationalError",
           "OutcomeUnknown", "PARSE_COLNAMES", "PARSE_DECLTYPES", "PrepareProtocol",
           "ProgrammingError",
           "Row", "ServiceError", "Time", "TimeFromTicks", "Timestamp",
           "TimestampFromTicks", "Warning", "adapt", "adapters", "apilevel", "complete_statement",
           "connect", "converters", "enable_callback_tracebacks", "paramstyle",
           "register_adapter", "register_converter", "sqlite_version",
           "sqlite_version_info", "threadsafety"]

apilevel = "2.0"
paramstyle = "qmark"
threadsafety = 1  # threads may share the module, but not connections
# Result codes and limit categories, as far as this Python's sqlite3 has them.
globals().update(item for item in vars(sqlite3).items() if item[0].startswith("SQLITE_"))


def DateFromTicks(ticks: float) -> Date:
    """The day at so many seconds since 1970, in local time."""
    return Date.fromtimestamp(ticks)


def TimeFromTicks(ticks: float) -> Time:
    """The time of that day."""
    return TimestampFromTicks(ticks).replace(microsecond=0).time()


def TimestampFromTicks(ticks: float) -> Timestamp:
    """Both."""
    return Timestamp.fromtimestamp(ticks)


Found = TypeVar("Found")
Self = TypeVar("Self", bound="Connection")


class Cursor(BaseCursor["Connection"]):
    """Runs statements and reads their rows."""

    def execute(self, sql: str, parameters: Parameters = (), *,
                name: Optional[str] = None) -> "Cursor":
        """Runs one statement. Values go into parameters: a sequence for `?`, a mapping for `:name`.

        With a `name`, such as "order-4711-pay", it takes effect at once, without a transaction, and
        runs once, whoever runs it again, from any process: each gets the first result, for a
        day."""
        self._check()
        self.connection._talk(self._execute(sql, parameters, name))
        return self

    def executemany(self, sql: str, parameters: Iterable[Parameters], *,
                    name: Optional[str] = None) -> "Cursor":
        """Runs one statement that changes rows with each of the parameters. For `name` see
        execute."""
        self._check()
        self.connection._talk(self._execute_many(sql, parameters, name))
        return self

    def executescript(self, script: str, *, name: Optional[str] = None) -> "Cursor":
        """Runs several statements without parameters. Those that are not between BEGIN and COMMIT
        take effect together, too. For `name` see execute."""
        self._check()
        self.connection._talk(self._execute_script(script, name))
        return self

    def fetchone(self) -> Any:
        """The next row; None if there is none."""
        self._check()
        while self._is_cut():
            self.connection._talk(self._load())
        return self._next()

    def fetchmany(self, size: Optional[int] = None) -> List[Any]:
        """At most `size` rows, or `arraysize`."""
        return self._fetch(self.arraysize if size is None else size)

    def fetchall(self) -> List[Any]:
        """All rows that are left."""
        return self._fetch(None)

    def _fetch(self, limit: Optional[int]) -> List[Any]:
        self._check()
        if self._is_peek():
            self.connection._talk(self._load())
        rows = self._rest(limit)
        while self._is_cut() and (limit is None or len(rows) < limit):
            self.connection._talk(self._load())
            rows += self._rest(None if limit is None else limit - len(rows))
        return rows

    def close(self) -> None:
        """Forgets the result."""
        self._check_idle()
        self.connection._check_thread()
        self._is_closed, self._result = True, None

    def __iter__(self) -> "Cursor":
        return self

    def __next__(self) -> Any:
        if self._is_peek():
            self._check()
            self.connection._talk(self._load())
        row = self.fetchone()
        if row is None and self._has_ended():
            raise StopIteration
        return row


class Connection(BaseConnection):
    """A database. The arguments are those of connect()."""

    _is_borrowed = False  # is the client one of those that connections share?
    _thread: Optional[int] = None

    def __init__(self, config: Union[Source, Client] = None, service: str = "sql", *,
                 timeout: Optional[float] = None, detect_types: int = 0,
                 isolation_level: Optional[str] = "", check_same_thread: bool = True,
                 lock_timeout: Optional[float] = None, late_errors: bool = False,
                 stale: bool = False, autocommit: int = LEGACY_TRANSACTION_CONTROL,
                 cached_statements: int = 0) -> None:
        super().__init__(service, timeout, detect_types, isolation_level, lock_timeout, late_errors,
                         stale, autocommit)
        if not isinstance(config, Client):
            config = with_absolute_key_paths(config)
        self._config = config
        self._thread = threading.get_ident() if check_same_thread else None
        # One statement at a time. Its parameters may come from another cursor.
        self._turn = threading.RLock()
        self._client: Optional[Client] = self._take(config)

    def _take(self, config: Union[Source, Client]) -> Client:
        if isinstance(config, Client):
            return config
        self._is_borrowed = True
        return clients.take(config)

    def _check_thread(self) -> None:
        self._check_initialized()
        if self._thread not in (None, threading.get_ident()):
            raise ProgrammingError(
                "SQLite objects created in a thread can only be used in that same thread. The "
                f"object was created in thread id {self._thread} and this is thread id "
                f"{threading.get_ident()}.")

    def _check(self) -> None:
        self._check_thread()
        super()._check()

    def _talk(self, talk: Talk[Found]) -> Found:
        with self._turn:
            try:
                ask = next(talk)
                while True:
                    try:
                        reply = self._send(ask)
                    except BaseException as error:
                        ask = talk.throw(error)
                    else:
                        ask = talk.send(reply)
            except StopIteration as end:
                return cast(Found, end.value)

    def _send(self, ask: Ask) -> Reply:
        self._check()
        assert self._client is not None
        if ask.pause_s:
            time.sleep(ask.pause_s)
        timeout = ask.timeout_s or self.timeout
        if ask.command:
            return self._client.submit(self.service, ask.payload, timeout=timeout, name=ask.name,
                                       same=ask.same)
        return self._client.query(self.service, ask.payload, timeout=timeout,
                                  stale=self.stale and not self.in_transaction)

    def _flush(self) -> None:
        self._talk(self._session.flush())

    # ---- statements

    def cursor(self, factory: Callable[["Connection"], Any] = Cursor) -> Any:
        """A new cursor; `factory` is a class that is derived from Cursor."""
        self._check()
        cursor = factory(self)
        if not issubclass(type(cursor), Cursor):
            raise TypeError(f"factory must return a cursor, not {type(cursor).__name__}")
        return cursor

    def execute(self, sql: str, parameters: Parameters = (), *,
                name: Optional[str] = None) -> Cursor:
        """Runs a statement on a new cursor; see Cursor.execute."""
        cursor = cast(Cursor, self.cursor())
        if name is None:  # which a program's own class of cursors need not know
            return cursor.execute(sql, parameters)
        return cursor.execute(sql, parameters, name=name)

    def executemany(self, sql: str, parameters: Iterable[Parameters], *,
                    name: Optional[str] = None) -> Cursor:
        """Runs a statement with each of the parameters, on a new cursor."""
        cursor = cast(Cursor, self.cursor())
        if name is None:
            return cursor.executemany(sql, parameters)
        return cursor.executemany(sql, parameters, name=name)

    def executescript(self, script: str, *, name: Optional[str] = None) -> Cursor:
        """Runs several statements on a new cursor."""
        cursor = cast(Cursor, self.cursor())
        if name is None:
            return cursor.executescript(script)
        return cursor.executescript(script, name=name)

    def iterdump(self) -> Iterator[str]:
        """The database as statements that make it again. It is asked table by table: what others
        write meanwhile may be in a part of it."""
        self._check()
        from sqlite3 import dump  # type: ignore[attr-defined]
        return cast(Iterator[str], dump._iterdump(self))

    def follow(self, *tables: str, since: Optional[int] = None) -> Follower:
        """The changes of these tables, or of all, as others commit them: `for change in
        db.follow("orders")`. From now on, or each one after the version `since`. It has a client of
        its own, with the settings of this connection."""
        self._check()
        if isinstance(self._config, Client):
            raise ProgrammingError("this connection uses your client, whose settings are "
                                   "unknown: create a raftcs.sql.Follower with them")
        changes = Follower(self._config, *tables, since=since, service=self.service)
        try:
            changes.begin(self.timeout)
        except BaseException:
            changes.close()
            raise
        return changes

    # ---- transactions

    @property
    def isolation_level(self) -> Optional[str]:
        """None: each statement takes effect by itself. Else a transaction begins before the first
        INSERT, UPDATE, DELETE or REPLACE; with IMMEDIATE or EXCLUSIVE it takes the lock. All levels
        are serializable."""
        self._check_initialized()
        return self._session.isolation_level

    @isolation_level.setter
    def isolation_level(self, level: Optional[str]) -> None:
        self._session.isolation_level = checked_level(level)
        if level is None and self.in_transaction:
            self.commit()

    @property
    def autocommit(self) -> int:
        """As in sqlite3. True: statements take effect by themselves, and commit() and rollback() do
        nothing. False: a transaction is always open. By default isolation_level decides."""
        self._check()
        return self._session.autocommit

    @autocommit.setter
    def autocommit(self, mode: int) -> None:
        self._check()
        self._talk(self._session.set_autocommit(mode))

    def commit(self) -> None:
        """Makes the transaction take effect, all of it or, if this raises, nothing; after
        OutcomeUnknown it is one of the two. It is over in any case, but another commit() sends it
        again or raises."""
        self._check()
        self._talk(self._session.commit())

    def rollback(self) -> None:
        """Forgets the transaction."""
        self._check()
        self._talk(self._session.rollback())

    def transaction(self, function: Callable[[Self], Found], *, attempts: int = ATTEMPTS) -> Found:
        """Runs `function(connection)` as a transaction, again after each Conflict, and from the
        fourth time on as with BEGIN IMMEDIATE. What it does elsewhere, such as sending a mail, it
        then does again too."""
        for attempt in range(attempts):
            self._check()
            self._talk(self._session.begin_attempt(attempt))
            try:
                found = function(cast(Self, self))
                self._check()
                self._talk(self._session.commit(forced=True))
                return found
            except Conflict:
                self._talk(self._session.rollback(forced=True))
                if attempt == attempts - 1:
                    raise
            except BaseException:
                self._talk(self._session.rollback(forced=True))
                raise
            time.sleep(random.uniform(0, pause_s(attempt)))
        raise ValueError("attempts must be at least 1")

    def close(self) -> None:
        """Ends the connection. A transaction that was not committed is forgotten."""
        self._check_thread()
        try:
            self._talk(self._session.rollback(forced=True))
        finally:
            self._let_go(True)

    def _let_go(self, wait: bool) -> None:
        client, self._client = self._client, None
        if client is not None and self._is_borrowed:
            clients.give(client, wait)

    def __del__(self) -> None:
        """Who forgets to close it leaves no session behind."""
        self._let_go(False)

    def __enter__(self: Self) -> Self:
        """The block is a transaction. The connection stays open after it."""
        return self

    def __exit__(self, kind: Optional[Type[BaseException]], value: Optional[BaseException],
                 trace: Optional[TracebackType]) -> None:
        if kind is not None:
            self.rollback()
            return
        try:
            self.commit()
        except Error:
            self.rollback()
            raise


def connect(config: Union[Source, Client] = None, service: str = "sql", *,
            factory: Type[Connection] = Connection, **options: Any) -> Connection:
    """A connection to the database of a service.

    `config` has settings of a client, or only the addresses of servers; without it they are those
    of the variable RAFTCS_ENDPOINTS. Connections with the same settings share a client. It may also
    be a raftcs.Client of your own. detect_types, isolation_level, autocommit, check_same_thread and
    factory are as in sqlite3; cached_statements is ignored.

    As in sqlite3, writes and BEGIN IMMEDIATE wait up to `timeout` seconds for the write lock, or 5.
    If positive, it also limits each message. `lock_timeout` sets the wait for the lock alone.

    With `stale` any member answers what only reads outside a transaction; what others have just
    written may be missing.

    With `late_errors` a statement of a transaction that only changes rows is not sent by itself: it
    goes along with the next one whose result is looked at, or with COMMIT. So a transaction that
    only writes is one message, and what is wrong with it is raised there."""
    return factory(config, service, **options)
