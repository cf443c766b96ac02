"""The rules of Python's sqlite3 on top of the library's protocol: implicit transactions,
executemany, executescript, and the values that cursors show."""
from __future__ import annotations

from sqlite3 import Error, OperationalError, ProgrammingError
from typing import Iterable, List, Optional, Set
from weakref import WeakKeyDictionary

from . import _ffi, _sql_ffi as ffi, msgpack
from ._base import name_of_part
from ._sql_errors import BUSY, Conflict, ServiceError
from ._sql_protocol import Protocol, Talk
from ._sql_rows import Result
from ._sql_text import Statement, statement_of, statements
from ._sql_values import Plain

LEGACY_TRANSACTION_CONTROL = -1  # as in sqlite3 from Python 3.12 on
LOCKING = frozenset(("IMMEDIATE", "EXCLUSIVE"))  # isolation levels
LOCKED_FROM = 3  # the attempt of a conflicting transaction that first takes the lock
BATCH_BYTES = 512 * 1024  # a larger command may be refused
_BEGINS = (ffi.SQL_KIND_BEGIN, ffi.SQL_KIND_BEGIN_LOCKED)
_COMMITS = (ffi.SQL_KIND_COMMIT, ffi.SQL_KIND_RELEASE)


def _batch(statement: Statement, all_values: List[bytes]) -> bytes:
    """[[text, values], [nil, values], ...]"""
    return b"".join((b"\xdd", len(all_values).to_bytes(4, "big"), b"\x92", statement.packed,
                     b"\x92\xc0".join(all_values)))


class Session:
    """The state of one connection."""

    def __init__(self, isolation_level: Optional[str], lock_timeout: float,
                 late_errors: bool) -> None:
        self.isolation_level = isolation_level
        self.autocommit: int = LEGACY_TRANSACTION_CONTROL  # or True or False
        self.late_errors = late_errors
        self._protocol = Protocol()
        self._turn = self._protocol.turn
        # Of the open transaction:
        self._seen: Set[Result] = set()  # read by the program since the last statement
        self.readable: WeakKeyDictionary[object, List[Result]] = WeakKeyDictionary()  # by cursor
        self._deferred: List[Result] = []
        self._is_early = False  # sqlite3 would not have begun it yet
        timeout_ms = round(min(max(lock_timeout * 1000, 0), 2 ** 31 - 1))
        next(self._control(f"PRAGMA busy_timeout = {timeout_ms}"), None)  # sends nothing

    @property
    def last_id(self) -> int:
        """The connection's last_insert_rowid()."""
        return int(self._turn.last_id)

    @property
    def in_transaction(self) -> bool:
        """Is a transaction open?"""
        return bool(self._turn.in_transaction)

    # ---- statements

    def execute(self, sql: str, values: Plain, name: Optional[str] = None) -> Talk[Result]:
        """One statement. With a name it commits by itself, whatever the isolation level is."""
        statement = statement_of(sql)
        if statement.kind in _COMMITS and name is None:
            return self._commit(sql, ffi.SQL_MODE_PARTIAL)
        if self._is_early and statement.sets_foreign_keys and name is None:
            return self._set_between_transactions(sql)
        return self._execute(statement, [msgpack.pack(values)], name)

    def execute_many(self, sql: str, all_values: Iterable[Plain],
                     name: Optional[str] = None) -> Talk[Result]:
        """Outside a transaction a large batch is several commands, each with a name of its own."""
        statement = statement_of(sql)
        if statement.kind not in (ffi.SQL_KIND_COMMAND, ffi.SQL_KIND_SETTING):
            raise ProgrammingError("executemany() can only execute DML statements.")
        if self.in_transaction or name is None and self._begins(statement):
            result = yield from self._execute(statement, map(msgpack.pack, all_values), name)
        else:
            result = yield from self._execute_in_parts(statement, all_values, name)
        result.columns = result.rows = ()
        return result

    def _execute_in_parts(self, statement: Statement, all_values: Iterable[Plain],
                          name: Optional[str]) -> Talk[Result]:
        batch: List[bytes] = []
        size, part, before = 0, 1, 0
        for values in all_values:
            batch.append(msgpack.pack(values))
            size += len(batch[-1]) + 2
            if size + len(statement.packed) > BATCH_BYTES:
                done = yield from self._execute(statement, batch, name_of_part(name, part))
                batch, size, part, before = [], 0, part + 1, before + done.changes
        result = yield from self._execute(statement, batch, name_of_part(name, part))
        result.changes += before
        return result

    def execute_script(self, script: str, name: Optional[str] = None) -> Talk[None]:
        """With a name the script is one command."""
        if "\0" in script:
            raise ValueError("embedded null character")
        if name is None:
            if self._is_legacy and self.in_transaction:
                yield from self.commit()
            self._is_early = False
            yield from self._run(msgpack.pack(script))
            return
        kinds = [kind for kind, _ in statements(script)]
        if kinds and kinds[0] in _BEGINS and kinds[-1] == ffi.SQL_KIND_COMMIT:
            kinds = kinds[1:-1]
        if self.in_transaction or set(kinds) - {ffi.SQL_KIND_QUERY} != {ffi.SQL_KIND_COMMAND}:
            raise ProgrammingError(
                "an idempotency key needs a script that writes, outside of a transaction. BEGIN "
                "and COMMIT may only enclose the whole script; run PRAGMA settings before it")
        yield from self._run(msgpack.pack([[script, []]]), name)

    def _begins(self, statement: Statement) -> bool:
        return (self._is_legacy and self.isolation_level is not None and statement.changes
                and not self.in_transaction)

    def _execute(self, statement: Statement, packed: Iterable[bytes],
                 name: Optional[str]) -> Talk[Result]:
        if name is not None and (self.in_transaction or statement.kind != ffi.SQL_KIND_COMMAND):
            raise ProgrammingError("an idempotency key needs a write statement outside of a "
                                   "transaction")
        if self._is_early and statement.changes and self.isolation_level in LOCKING:
            yield from self.begin(True, ffi.SQL_MODE_IMPLICIT)
        if statement.changes or statement.kind >= ffi.SQL_KIND_BEGIN:
            self._is_early = False
        begins = name is None and self._begins(statement)
        if begins:
            yield from self.begin(self.isolation_level in LOCKING, ffi.SQL_MODE_IMPLICIT)
        all_values = list(packed)  # after BEGIN, because a generator may read the database
        if not all_values:
            return Result()
        batch = _batch(statement, all_values)
        if self.late_errors and statement.can_wait and self.in_transaction:
            yield from self._protocol.run(batch, ffi.SQL_MODE_DEFERRED)
            result = Result(self._turn.result, len(all_values))
            result.waits = True
            self._deferred.append(result)
        elif statement.kind == ffi.SQL_KIND_QUERY and not self.in_transaction:
            result = yield from self._run(batch, mode=ffi.SQL_MODE_PEEK)
            result.peeked = batch if result.more else None
        else:
            try:
                result = yield from self._run(batch, name)
            except OperationalError:
                # sqlite3 begins no transaction for a statement that does not compile.
                if begins and self._turn.code == ffi.SQL_ERROR and self._turn.statement == 0:
                    yield from self.rollback()
                raise
        result.writes = statement.kind == ffi.SQL_KIND_COMMAND
        return result

    def _run(self, batch: bytes, name: Optional[str] = None,
             mode: int = ffi.SQL_MODE_PARTIAL) -> Talk[Result]:
        turn = self._turn
        if turn.in_transaction:
            self._report_seen()
        try:
            data = yield from self._protocol.run(batch, mode, name)
        finally:
            # A refusal loses the results of the deferred statements before it.
            if self._deferred and (turn.code and turn.result or not turn.in_transaction):
                for result in self._deferred:
                    result.waits, result.lacks_id, result.lacks_changes = False, True, True
                self._deferred.clear()
            if self._seen and not turn.in_transaction:
                self._seen.clear()
            self._is_early = self._is_early and self.in_transaction
        results = []
        if turn.result:  # else nothing was sent
            results, self._deferred = self._deferred, []
        earlier = sum(result.count for result in results) if results else 0
        results.append(Result(turn.result + earlier, turn.count - earlier))
        at = 0
        number = turn.result  # not result.number: a gap can follow deferred statements
        for result in results:
            at = result.read(data, at)
            result.has_id = result.last_id == 0 and 0 < turn.first_with_id <= number
            number += result.count
        return results[-1]

    def _control(self, sql: str, mode: int = ffi.SQL_MODE_PARTIAL) -> Talk[Result]:
        return self._run(_batch(statement_of(sql), [b"\x90"]), mode=mode)

    def next_part(self, result: Result) -> Talk[None]:
        """Replaces the rows of a large result with the next ones."""
        yield from self.flush()
        self._report_seen()
        data = yield from self._protocol.more(result.number)
        last_id = result.last_id
        result.before += len(result.rows)
        result.read(data, 0)
        result.last_id = last_id

    def add_second_part(self, result: Result, batch: bytes) -> Talk[None]:
        """Extends the rows of a peek. If its state is gone and none was fetched, it runs again."""
        first, last_id = result.rows, result.last_id
        try:
            data = yield from self._protocol.more(result.number)
        except Conflict:
            if result.fetched or self.in_transaction:
                raise
            data = yield from self._protocol.run(batch, ffi.SQL_MODE_ATOMIC)
            if result.fetched:  # by another task or thread
                raise
            self.abandon(result)
            first, result.number = (), self._turn.result
        result.read(data, 0)
        result.rows, result.last_id, result.peeked = [*first, *result.rows], last_id, None

    def abandon(self, result: Result) -> None:
        """Nobody will ask for its next part."""
        self._protocol.saw(result.number, 0, ffi.SQL_SAW_ENOUGH)

    # ---- what the program has read

    def _report_seen(self) -> None:
        while self._seen:
            result = self._seen.pop()
            if result.count == 1:
                self._protocol.saw(result.number, result.fetched, result.saw)
            elif result.saw & ffi.SQL_SAW_CHANGES:
                self._protocol.saw(result.number, result.count,
                                   ffi.SQL_SAW_BATCH | ffi.SQL_SAW_CHANGES)

    def see(self, result: Result, flag: int) -> None:
        """Notes a read. The library learns of it later, which saves a call for each row."""
        result.saw |= flag
        if self._turn.in_transaction:
            self._seen.add(result)

    def see_changes(self) -> int:
        """How many rows all statements have changed. The program knows that from now on."""
        self._protocol.saw(1, 1 << 63, ffi.SQL_SAW_BATCH | ffi.SQL_SAW_CHANGES)
        return int(self._turn.total_changes)

    def flush(self) -> Talk[None]:
        """Gets the results of deferred statements, which travel with any other."""
        if self._deferred:
            yield from self._control("SELECT 1")

    # ---- transactions

    @property
    def _is_legacy(self) -> bool:
        return self.autocommit == LEGACY_TRANSACTION_CONTROL

    def set_autocommit(self, mode: int) -> Talk[None]:
        """True commits an open transaction, and False begins one."""
        if not isinstance(mode, int) or (not isinstance(mode, bool)
                                         and mode != LEGACY_TRANSACTION_CONTROL):
            raise ValueError("autocommit must be True, False, or LEGACY_TRANSACTION_CONTROL")
        self.autocommit = mode
        if mode is True and self.in_transaction:
            yield from self.commit(forced=True)
        self.keep_open()

    def keep_open(self) -> None:
        """With autocommit=False a transaction is always open."""
        if self.autocommit is False and not self.in_transaction and not self._turn.next:
            next(self.begin(mode=ffi.SQL_MODE_IMPLICIT), None)

    def begin(self, locks: bool = False, mode: int = ffi.SQL_MODE_PARTIAL) -> Talk[Result]:
        """Without the lock this sends nothing."""
        return self._control("BEGIN IMMEDIATE" if locks else "BEGIN", mode)

    def begin_early(self) -> None:
        """Begins a transaction for a program that expects none before its first change of rows.
        If the isolation level asks for the lock, that change takes it."""
        next(self.begin(), None)
        self._is_early = True

    def _set_between_transactions(self, sql: str) -> Talk[Result]:
        """The program relies on this PRAGMA, which a transaction would ignore."""
        yield from self._commit("COMMIT", ffi.SQL_MODE_IMPLICIT)
        result = yield from self._control(sql)
        self.begin_early()
        return result

    def begin_attempt(self, number: int) -> Talk[None]:
        """After `number` conflicts. If the lock is not free in time, it continues without it."""
        if self.autocommit is False:  # a conflict must not roll back earlier statements
            try:
                yield from self._commit("COMMIT", ffi.SQL_MODE_IMPLICIT)
            except Error:
                self.keep_open()
                raise
        try:
            yield from self.begin(number >= LOCKED_FROM)
        except OperationalError as error:
            if getattr(error, "sqlite_errorcode", None) != BUSY:
                raise
            yield from self.begin()

    def rollback(self, forced: bool = False) -> Talk[None]:
        """Harmless outside a transaction. Does nothing with autocommit=True, unless `forced`."""
        if self.autocommit is True and not forced:
            return
        try:
            yield from self._control("ROLLBACK", ffi.SQL_MODE_IMPLICIT)
            self.keep_open()
        except ServiceError as error:
            if error.status != _ffi.ERR_FORKED:  # then the transaction is the parent's
                raise

    def commit(self, forced: bool = False) -> Talk[None]:
        """As rollback. After a failed commit, the library sends it again or refuses."""
        if self.autocommit is True and not forced:
            return
        try:
            yield from self._commit("COMMIT", ffi.SQL_MODE_IMPLICIT)
        except ServiceError as error:
            if error.status != _ffi.ERR_FORKED or self.in_transaction:  # else nothing is lost
                raise
        finally:
            self.keep_open()

    def _commit(self, sql: str, mode: int) -> Talk[Result]:
        """Runs COMMIT or RELEASE, and corrects the values that live cursors can still show."""
        readable = {result for results in self.readable.values() for result in results}
        for result in (*readable, *self._deferred[-1:]):
            if result.writes and result.columns and not result.saw & ffi.SQL_SAW_END:
                result.fetched = len(result.rows)  # unread rows of RETURNING must stay true
                self.see(result, ffi.SQL_SAW_END)
            flag = ffi.SQL_SAW_LAST_ID_LATER if result.count == 1 else ffi.SQL_SAW_BATCH
            self._protocol.saw(result.number, result.count if result.count != 1 else 0,
                               flag | ffi.SQL_SAW_CHANGES_LATER)
        done = yield from self._control(sql, mode)
        if not self.in_transaction:
            self.readable.clear()
            corrected = {row[0]: row[1:] for row in done.rows}
            for result in readable if corrected else ():
                result.correct(corrected)
                result.has_id |= 0 < self._turn.first_with_id <= result.number
        return Result()
