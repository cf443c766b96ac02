"""SQLAlchemy on raftcs.sql: create_engine("raftcs://127.0.0.1:7001/shop"); shop is the service.

For asyncio it is create_async_engine("raftcs+aio://127.0.0.1:7001/shop"). More servers:
"raftcs:///shop?host=127.0.0.1:7001&host=127.0.0.1:7002". pip registers the dialects; where the
package came in another way, import this module first.

It is SQLite's dialect. What differs: each transaction begins with BEGIN, so what it only reads is
part of it, too. If others change that before its first write, which takes the write lock, it ends
with Conflict (`error.orig` of an OperationalError): run it again.
"""
from __future__ import annotations

from typing import Any, Callable, Dict, List, Optional, Tuple, cast

from sqlalchemy import exc, pool  # type: ignore[import]
from sqlalchemy.dialects import registry  # type: ignore[import]
from sqlalchemy.dialects.sqlite.pysqlite import SQLiteDialect_pysqlite  # type: ignore[import]
from sqlalchemy.util import await_only  # type: ignore[import]

from .. import _ffi, aio_sql, sql
from .._events import Reply
from .._sql_protocol import Ask
from .._sql_session import LOCKING

GONE = (_ffi.ERR_FORKED, _ffi.ERR_CLOSED)


class Dialect(SQLiteDialect_pysqlite):  # type: ignore[misc]
    """SQLite's dialect over the driver of this package."""

    driver = "raftcs"
    supports_statement_cache = True
    _isolation_lookup = {"SERIALIZABLE": "IMMEDIATE", "OPTIMISTIC": "", "AUTOCOMMIT": None}

    @classmethod
    def import_dbapi(cls) -> Any:
        """The driver."""
        return sql

    dbapi = import_dbapi  # its name before SQLAlchemy 2

    @classmethod
    def get_pool_class(cls, url: Any) -> Any:
        """Connections are kept, as each has a session with the cluster."""
        return pool.QueuePool

    def create_connect_args(self, url: Any) -> Tuple[List[Any], Dict[str, Any]]:
        """What connect() gets."""
        hosts = url.query.get("host", ())
        addresses = [hosts] if isinstance(hosts, str) else list(hosts)
        if url.host:
            addresses.append(f"{url.host}:{url.port}" if url.port else url.host)
        options: Dict[str, Any] = {"check_same_thread": False, "isolation_level": "IMMEDIATE"}
        if url.database:
            options["service"] = url.database
        if "timeout" in url.query:
            options["timeout"] = float(url.query["timeout"])
        return [addresses or None], options

    def on_connect(self) -> Optional[Callable[[Any], None]]:
        """Functions are the service's own."""
        if self.isolation_level is None:
            return None
        return lambda connection: self.set_isolation_level(connection, self.isolation_level)

    def get_isolation_level_values(self, dbapi_connection: Any) -> List[str]:
        """The levels that there are."""
        return list(self._isolation_lookup)

    def set_isolation_level(self, connection: Any, level: str) -> None:
        """SERIALIZABLE, OPTIMISTIC (the same without the write lock) or AUTOCOMMIT."""
        name = level.replace("_", " ").upper()
        if name not in self._isolation_lookup:
            raise exc.ArgumentError(f"the isolation levels are {', '.join(self._isolation_lookup)}")
        real = getattr(connection, "dbapi_connection", connection)
        real.isolation_level = self._isolation_lookup[name]

    def get_isolation_level(self, connection: Any) -> str:
        """That of a connection."""
        if connection.isolation_level is None:
            return "AUTOCOMMIT"
        return "SERIALIZABLE" if connection.isolation_level in LOCKING else "OPTIMISTIC"

    def do_begin(self, dbapi_connection: Any) -> None:
        """Costs no message."""
        connection = dbapi_connection.driver_connection
        if (connection.isolation_level is not None and connection.autocommit is not True
                and not connection.in_transaction):
            connection._session.begin_early()

    def _get_server_version_info(self, connection: Any) -> Tuple[int, ...]:
        version = connection.exec_driver_sql("select sqlite_version()").scalar()
        return tuple(map(int, version.split(".")))

    def is_disconnect(self, e: Any, connection: Any, cursor: Any) -> bool:
        """A forked process needs connections of its own."""
        return (isinstance(e, sql.ServiceError) and e.status in GONE
                or bool(super().is_disconnect(e, connection, cursor)))


class _Cursor(sql.Cursor):
    async def _async_soft_close(self) -> None:
        """SQLAlchemy awaits this when it has read all rows."""


class _Connection(sql.Connection):
    """Waits as SQLAlchemy has it: the caller is a greenlet, and the event loop resumes it later."""

    def cursor(self, factory: Callable[[sql.Connection], Any] = _Cursor) -> Any:
        return super().cursor(factory)

    def _take(self, config: Any) -> Any:
        return aio_sql.take(config)

    def _send(self, ask: Ask) -> Reply:
        self._check()
        return cast(Reply, await_only(aio_sql.send(self, cast(Any, self._client), ask)))

    def _let_go(self, wait: bool) -> None:
        client, self._client = self._client, None
        if wait and client is not None:
            await_only(aio_sql.give(cast(Any, client)))


class _Context(SQLiteDialect_pysqlite.execution_ctx_cls):  # type: ignore[misc]
    """A stream of rows needs no other cursor."""

    def create_server_side_cursor(self) -> Any:
        return self.create_default_cursor()


class AsyncDialect(Dialect):
    """For create_async_engine("raftcs+aio://...")."""

    driver = "aio"
    is_async = True
    supports_statement_cache = True
    supports_server_side_cursors = True
    execution_ctx_cls = _Context

    @classmethod
    def import_dbapi(cls) -> Any:
        """The driver. SQLAlchemy wants each class to say it."""
        return sql

    @classmethod
    def get_pool_class(cls, url: Any) -> Any:
        """Connections are kept, too."""
        return pool.AsyncAdaptedQueuePool

    def connect(self, *arguments: Any, **options: Any) -> Any:
        """A connection that does not block the event loop."""
        return _Connection(*arguments, **options)


registry.register("raftcs", __name__, "Dialect")
registry.register("raftcs.aio", __name__, "AsyncDialect")
