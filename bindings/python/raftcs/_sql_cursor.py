"""What cursors and connections of raftcs.sql and raftcs.aio_sql share: all that needs no waiting.

What must hold: a result knows what the program has looked at (Result.fetched and the like), also
that it has met the end. That is all that a transaction is held to when it commits.
"""
from __future__ import annotations

import sqlite3
from contextlib import suppress
from typing import Any, Callable, Generic, List, NoReturn, Optional, Tuple, TypeVar
from weakref import ref

from ._base import BaseClient
from ._sql_ffi import SQL_SAW_CHANGES, SQL_SAW_END, SQL_SAW_LAST_ID
from ._sql_protocol import Found, Talk
from ._sql_rows import Result
from ._sql_session import LEGACY_TRANSACTION_CONTROL, Session
from ._sql_text import statement_of
from ._sql_values import Description, Parameters, Plain, Reader, Row, plain

RowFactory = Optional[Callable[[Any, Any], Any]]
Owner = TypeVar("Owner", bound="BaseConnection")
ATTEMPTS = 30  # of a transaction that meets conflicts
LOCK_TIMEOUT_S = 5.0  # as long as sqlite3 waits
PAUSE_S = 0.002  # after the first of them
PAUSE_MAX_S = 0.5
LEVELS = ("", "DEFERRED", "IMMEDIATE", "EXCLUSIVE")
# By category: LENGTH, SQL_LENGTH, COLUMN, EXPR_DEPTH, COMPOUND_SELECT, VDBE_OP, FUNCTION_ARG,
# ATTACHED, LIKE_PATTERN_LENGTH, VARIABLE_NUMBER, TRIGGER_DEPTH, WORKER_THREADS.
LIMITS = (64 << 20, 1 << 20, 2000, 1000, 500, 250_000_000, 127, 0, 50_000, 32_766, 1000, 0)
_END = object()  # no more rows; None will not do, since a row_factory may return it


class BaseConnection:
    """The state of a connection, and what sqlite3 has beside statements."""

    Warning = sqlite3.Warning
    Error = sqlite3.Error
    InterfaceError = sqlite3.InterfaceError
    DatabaseError = sqlite3.DatabaseError
    InternalError = sqlite3.InternalError
    OperationalError = sqlite3.OperationalError
    ProgrammingError = sqlite3.ProgrammingError
    IntegrityError = sqlite3.IntegrityError
    DataError = sqlite3.DataError
    NotSupportedError = sqlite3.NotSupportedError

    _client: Optional[BaseClient] = None
    _peek: Optional[Tuple[ref[BaseCursor[Any]], Result]] = None  # of the last statement

    def __init__(self, service: str, timeout: Optional[float], detect_types: int,
                 isolation_level: Optional[str], lock_timeout: Optional[float],
                 late_errors: bool = False, stale: bool = False,
                 autocommit: int = LEGACY_TRANSACTION_CONTROL) -> None:
        if lock_timeout is None:
            lock_timeout = LOCK_TIMEOUT_S if timeout is None else timeout
        self.service = service
        # In sqlite3, 0 means "do not wait for the lock". No message could be that fast.
        self.timeout = timeout if timeout is not None and timeout > 0 else None
        self.stale = stale
        self.detect_types = detect_types
        self.text_factory: Callable[[bytes], Any] = str
        self._row_factory: RowFactory = None
        self._session = Session(checked_level(isolation_level), lock_timeout, late_errors)
        next(self._session.set_autocommit(autocommit), None)  # sends nothing

    def _check_initialized(self) -> None:
        if not hasattr(self, "_session"):
            raise sqlite3.ProgrammingError("Base Connection.__init__ not called.")

    def _check(self) -> None:
        if self._client is None:
            raise sqlite3.ProgrammingError("Cannot operate on a closed database.")

    def _flush(self) -> None:
        """Gets the results of statements that were to wait for the next one."""

    def _end_peek(self) -> Talk[None]:
        """Loads more of the last result, before another statement can change its rows."""
        if self._peek is None:
            return
        cursor, result = self._peek[0](), self._peek[1]
        self._peek = None
        if cursor is None or cursor._result is not result:
            self._session.abandon(result)
        elif cursor._is_peek():
            with suppress(sqlite3.Error):  # that cursor's next fetch tries again, and reports it
                yield from cursor._load()

    @property
    def row_factory(self) -> RowFactory:
        """Makes of a cursor and a tuple what the program gets; Row, for example."""
        return self._row_factory

    @row_factory.setter
    def row_factory(self, factory: RowFactory) -> None:
        # That one takes only cursors of sqlite3.
        self._row_factory = Row if factory is sqlite3.Row else factory

    @property
    def in_transaction(self) -> bool:
        """Has one begun that is not yet committed or rolled back?"""
        self._check_initialized()
        return self._session.in_transaction

    @property
    def total_changes(self) -> int:
        """How many rows all statements so far have changed, including triggers and cascades."""
        self._check()
        self._flush()
        return self._session.see_changes()

    def getlimit(self, category: int) -> int:
        """The service's value of an SQLITE_LIMIT_ category."""
        self._check()
        if not 0 <= category < len(LIMITS):
            raise sqlite3.ProgrammingError("'category' is out of bounds")
        return LIMITS[category]

    def _unsupported(self, *_: Any, **__: Any) -> NoReturn:
        """Not on a cluster: functions, collations and the like are those of the service."""
        self._check()
        raise sqlite3.NotSupportedError(
            "callbacks, extensions, blobopen, backup, serialize, setlimit and interrupt are not "
            "supported: SQL runs on the servers")

    create_function = create_aggregate = create_window_function = create_collation = _unsupported
    set_authorizer = set_progress_handler = set_trace_callback = _unsupported
    enable_load_extension = load_extension = blobopen = backup = serialize = _unsupported
    deserialize = setlimit = interrupt = _unsupported

    def _no_two_phases(self, *_: Any, **__: Any) -> NoReturn:
        """Nothing is locked between two phases, so the first could promise nothing."""
        raise sqlite3.NotSupportedError("two-phase commit is not supported")

    xid = tpc_begin = tpc_prepare = tpc_commit = tpc_rollback = tpc_recover = _no_two_phases


class BaseCursor(Generic[Owner]):
    """The result of a statement, and how far it has been read."""

    _result: Optional[Result] = None
    _is_converting = False  # an adapter, a converter or a generator of parameters is running

    def __init__(self, connection: Owner) -> None:
        if self._is_converting:
            self._check_idle()
        if not isinstance(connection, BaseConnection):
            raise TypeError(f"a connection is expected, not {type(connection).__name__}")
        connection._check()
        self.connection = connection
        self.arraysize = 1
        self.row_factory = connection.row_factory
        self.description: Optional[Description] = None
        self._result = None
        self._at = 0  # in the rows that are here
        self._is_at_end = False
        self._reader = Reader()
        self._sql = ""
        self._id_of: Optional[Result] = None
        self._last_id = 0  # before that
        self._is_closed = False

    def _check_idle(self) -> None:
        if not hasattr(self, "connection"):
            raise sqlite3.ProgrammingError("Base Cursor.__init__ not called.")
        if self._is_converting:
            raise sqlite3.ProgrammingError("Recursive use of cursors not allowed.")

    def _convert(self, function: Callable[..., Found], *arguments: Any) -> Found:
        """Runs code of the program, which must not replace this cursor's result meanwhile."""
        self._is_converting = True
        try:
            return function(*arguments)
        finally:
            self._is_converting = False

    def _check(self) -> None:
        self._check_idle()
        self.connection._check()
        if self._is_closed:
            raise sqlite3.ProgrammingError("Cannot operate on a closed cursor.")

    def _execute(self, sql: str, parameters: Parameters, name: Optional[str]) -> Talk[None]:
        self._begin(sql)
        session = self.connection._session
        before = session.last_id
        values = self._convert(plain, parameters, sql)
        yield from self.connection._end_peek()
        result = yield from session.execute(sql, values, name)
        if result.peeked:
            self.connection._peek = ref(self), result
        self._id_of = result
        self._last_id = before if session.last_id else 0
        self._show(result)
        self.description = self._reader.description
        self._register([result])

    def _execute_many(self, sql: str, many: Any, name: Optional[str]) -> Talk[None]:
        self._begin(sql)
        yield from self.connection._end_peek()
        values = (plain(each, sql) for each in many)

        def take() -> Optional[Plain]:
            return next(values, None)

        self._result = yield from self.connection._session.execute_many(
            sql, iter(lambda: self._convert(take), None), name)
        self._register([self._result, self._id_of] if self._id_of else [self._result])

    def _execute_script(self, script: str, name: Optional[str]) -> Talk[None]:
        self._begin(script)
        yield from self.connection._end_peek()
        yield from self.connection._session.execute_script(script, name)

    def _register(self, results: List[Result]) -> None:
        session = self.connection._session
        if session.in_transaction:
            session.readable[self] = results

    def _begin(self, sql: str) -> None:
        self._check()
        if not isinstance(sql, str):
            raise TypeError(f"a statement must be a str, not {type(sql).__name__}")
        self._sql, self._result, self.description, self._at = sql, None, None, 0
        self._is_at_end = False

    @property
    def rowcount(self) -> int:
        """How many rows the statement has changed; -1 if it is none that changes rows."""
        if self._result is None or not statement_of(self._sql).changes:
            return -1
        if self._result.lacks_changes:
            raise _unconfirmed("rowcount")
        if self._result.waits:
            self.connection._flush()
        self.connection._session.see(self._result, SQL_SAW_CHANGES)
        return self._result.changes

    @property
    def lastrowid(self) -> Optional[int]:
        """The number of the row that was inserted last."""
        if self._id_of is None:
            return None
        if self._id_of.lacks_id:
            raise _unconfirmed("lastrowid")
        if self._id_of.waits:
            self.connection._flush()
        self.connection._session.see(self._id_of, SQL_SAW_LAST_ID)
        return self._id_of.last_id or (0 if self._id_of.has_id else self._last_id)

    def _next(self, end: Any = None) -> Any:
        """A row of those that are here, or `end`."""
        result = self._result
        if result is None:
            return end
        if self._at == len(result.rows):
            if result.more is None:
                self._is_at_end = True
                self.connection._session.see(result, SQL_SAW_END)
            return end
        row, text_factory = result.rows[self._at], self.connection.text_factory
        if self._reader.converts or text_factory is not str:
            row = self._convert(self._reader.row, row, text_factory)
        self._at += 1
        result.fetched = result.before + self._at
        self.connection._session.see(result, 0)
        return row if self.row_factory is None else self.row_factory(self, row)

    def _has_ended(self) -> bool:
        """Has a fetch gone past the last row?"""
        return self._result is None or self._is_at_end

    def _is_cut(self) -> bool:
        """Are there more rows, and none of them here?"""
        return (self._result is not None and self._result.more is not None
                and self._at == len(self._result.rows))

    def _is_peek(self) -> bool:
        """Is only the first part here? It is meant for a single fetchone()."""
        return self._result is not None and self._result.peeked is not None

    def _load(self) -> Talk[None]:
        """The next part of a large result, unless another task has loaded it meanwhile."""
        result, session = self._result, self.connection._session
        if result is not None and result.peeked is not None:
            yield from session.add_second_part(result, result.peeked)
            if self._result is result:
                self._show(result, self._at)
                self.description = self._reader.description
        elif result is not None and self._is_cut():
            yield from session.next_part(result)
            self._show(result)

    def _show(self, result: Result, at: int = 0) -> None:
        self._result, self._at = result, at
        self._reader = Reader(result.columns, self.connection.detect_types, result.is_utf8)

    def _rest(self, limit: Optional[int]) -> List[Any]:
        """Of the rows that are here."""
        rows: List[Any] = []
        while limit is None or len(rows) < limit:
            row = self._next(_END)
            if row is _END:
                break
            rows.append(row)
        return rows

    def setinputsizes(self, sizes: Any) -> None:
        """Does nothing, as PEP 249 allows."""

    def setoutputsize(self, size: Any, column: Any = None) -> None:
        """Does nothing, as PEP 249 allows."""


def _unconfirmed(attribute: str) -> Exception:
    return sqlite3.ProgrammingError(f"the service did not confirm this {attribute}: read it right "
                                    "after the statement, before commit()")


def pause_s(attempt: int) -> float:
    """The longest pause before a transaction is run again, after so many attempts before this."""
    return min(PAUSE_S * 2.0 ** attempt, PAUSE_MAX_S)


def checked_level(level: Optional[str]) -> Optional[str]:
    """A value of isolation_level."""
    if level is None:
        return None
    if not isinstance(level, str):
        raise TypeError("isolation_level must be str or None")
    level = str.upper(level)
    if level not in LEVELS:
        raise ValueError("isolation_level string must be '', 'DEFERRED', 'IMMEDIATE', or "
                         "'EXCLUSIVE'")
    return level
