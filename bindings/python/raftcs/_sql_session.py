"""What a connection of raftcs.sql does, without a way to send: both kinds of connection run it.

Each function that needs the service is a generator. It gives what is to be sent and gets the reply,
or the exception if there is none.

A statement outside a transaction is a query if it only reads, else a command. Within a transaction
nothing is changed and nothing is locked: each statement is tried after all those before it. COMMIT
sends them all as one command, which takes effect if the program would have seen the same.

What must hold
 1 Once COMMIT is sent the transaction is over here, whatever comes back. Sent again it could count
   twice, unless the service has refused it.
 2 A statement that was refused stays in the transaction: the program has seen that.
 3 After a conflict nothing more is done in that transaction. Else a program that goes on would
   commit its second half alone.
"""
from __future__ import annotations

import itertools
import os
from sqlite3 import IntegrityError, OperationalError, ProgrammingError
from typing import Dict, Iterable, List, Optional, Sequence, Tuple, Union
from weakref import WeakKeyDictionary

from . import _sql_lock as lock, _sql_text as text, _sql_wire as wire
from ._base import name_of_part
from ._events import Reply
from ._sql_commit import commit
from ._sql_errors import BUSY, Conflict
from ._sql_rows import Result
from ._sql_text import Kind, kind_of
from ._sql_wire import Ask, Plain, Refused, Run, Step, Talk

_turns = itertools.count(1)
ENDS = frozenset(("COMMIT", "END", "ROLLBACK"))
LOCKING = frozenset(("IMMEDIATE", "EXCLUSIVE"))  # levels
NOT_COMPILED = 1  # SQLITE_ERROR: sqlite3 begins no transaction for such a statement
LOCKED_FROM = 3  # attempts that others may disturb; those behind them take the lock


def next_part(run: Run, result: Result) -> Talk[Result]:
    """More rows of a large result; Conflict if the database has changed since the first."""
    return results_of((yield Ask(False, run.packed(result.more))))[-1]


def results_of(reply: Reply) -> List[Result]:
    """Those of statements outside a transaction."""
    try:
        return wire.results(reply)
    except Refused as refused:
        raise refused.reason from None


class Transaction:
    """Statements, and the names of savepoints."""

    def __init__(self, settings: Iterable[str], of_savepoint: bool = False) -> None:
        self.steps = [Step(setting, []) for setting in settings]
        self.writes = False
        self.is_implicit = False  # begun for a statement that has not been tried yet
        self.has_id = False  # a step has set last_insert_rowid()
        self.failed: Optional[Exception] = None
        self.savepoints: List[str] = []
        self.of_savepoint = of_savepoint  # ends with its RELEASE
        self.is_locked = False  # until its end, or until it has had its time
        self.turn = next(_turns)
        self.size = 0  # of the steps that were tried
        self.kept_from = wire.KEPT_FROM
        # For each live cursor, the results behind its rowcount and lastrowid.
        self.readable: WeakKeyDictionary[object, List[Result]] = WeakKeyDictionary()


class Session:
    """The state of one connection."""

    def __init__(self, isolation_level: Optional[str], lock_timeout: float,
                 late_errors: bool) -> None:
        self.isolation_level = isolation_level
        self.lock_timeout = lock_timeout
        self.late_errors = late_errors
        self.transaction: Optional[Transaction] = None
        self.settings: Dict[str, str] = {}  # the PRAGMA of each
        self._name = os.urandom(16)  # for what the service has of its transactions
        self.changes = 0  # of all statements so far
        self.last_id = 0
        self._last_changes = 0  # of a statement outside a transaction

    # ---- statements

    def execute(self, sql: str, values: Plain,
                name: Optional[str] = None) -> Talk[Tuple[Result, Union[Run, Step, None]]]:
        """One statement, as sqlite3 does it; and what to ask again for more of a large result. With
        a name it takes effect by itself, whatever the isolation level is."""
        kind = kind_of(sql)
        if kind.busy_timeout is not None:
            sql = self._busy_timeout(kind.busy_timeout)
        if name is not None:
            sql = self._named(kind, sql)
        else:
            yield from self._begin_by_itself(kind)
        if kind.verb == "BEGIN":
            yield from self.begin(kind.locks)
        elif kind.verb in ENDS:
            if self.transaction is None:
                verb = "rollback" if kind.verb == "ROLLBACK" else "commit"
                raise OperationalError(f"cannot {verb} - no transaction is active")
            if kind.verb == "ROLLBACK":
                yield from self.rollback()
            else:
                yield from self.commit()
        elif kind.savepoint:
            yield from self._savepoint(kind, sql)
        elif kind.setting:
            self._set(kind.setting, sql)
        elif self.transaction is not None:
            step = Step(sql, values)
            yield from self._add(kind, [step])
            return step.result, step
        else:
            front = self._front(sql)
            run = Run([*front, (sql, values)])
            if not kind.reads:
                return (yield from self._command(run, len(front), name))[-1], run
            return results_of((yield Ask(False, run.packed())))[-1], run
        result = Result()
        result.is_known = True
        return result, None

    def _busy_timeout(self, digits: str) -> str:
        """Sets the lock timeout, and returns a statement with the result of that PRAGMA."""
        if digits:
            self.lock_timeout = int(digits) / 1000
        return f"SELECT {round(self.lock_timeout * 1000)} AS timeout"

    def _set(self, setting: str, sql: str) -> None:
        """SQLite ignores foreign_keys in a transaction. But there they are off until a program sets
        them, so a program that never has may rely on OFF."""
        if self.transaction is None or setting != "foreign_keys":
            self.settings[setting] = sql
        if self.transaction is not None:
            self._open().steps.append(Step(self.settings.get(setting, sql), []))

    def execute_many(self, sql: str, all_values: Iterable[Plain],
                     name: Optional[str] = None) -> Talk[Result]:
        """One statement with each of them. Outside a transaction many of them are one command, and
        a great many several, each with a name of its own."""
        kind = kind_of(sql)
        if kind.reads or kind.savepoint or kind.verb in ENDS or kind.verb == "BEGIN":
            raise ProgrammingError("executemany() can only execute DML statements.")
        if name is not None:
            sql = self._named(kind, sql)
        else:
            yield from self._begin_by_itself(kind)
        total = Result()
        if self.transaction is not None:
            steps = [Step(sql, values) for values in all_values]
            if steps:
                yield from self._add(kind, steps)
            total.parts = [step.result for step in steps]
            return total
        front = self._front(sql)
        run = Run(front)
        part = 1
        for values in all_values:
            run.add(sql, values)
            if run.size >= wire.FULL:
                total.parts += yield from self._command(run, len(front), name_of_part(name, part))
                run = Run(front)
                part += 1
        total.parts += yield from self._command(run, len(front), name_of_part(name, part))
        return total

    def execute_script(self, script: str, name: Optional[str] = None) -> Talk[None]:
        """What the script does not put between BEGIN and COMMIT takes effect together, too. With a
        name it is one command."""
        if name is not None:
            whole, count = self._named_script(script)
            front = self._front(whole)
            run = Run(front)
            run.add(whole, None if count > 1 else [])
            yield from self._command(run, len(front), name)
            return
        yield from self.commit()
        for together in text.runs(script, "foreign_keys" in self.settings):
            if kind_of(together[0]).verb == "BEGIN":  # without a COMMIT
                for statement in together:
                    yield from self.execute(statement, [])
                continue
            for digits in filter(None, (kind_of(each).busy_timeout for each in together)):
                self._busy_timeout(digits)
            settings = {kind_of(statement).setting: statement for statement in together}
            if settings.pop("", None):  # settings alone need no command
                front = self._front(script)
                own: List[Tuple[str, Plain]] = [(statement, []) for statement in together]
                yield from self._command(Run([*front, *own]), len(front))
            self.settings.update(settings)

    def _named(self, kind: Kind, sql: str) -> str:
        """The text of a statement that has a name."""
        if (self.transaction is not None or kind.reads or kind.savepoint or kind.setting
                or kind.verb in ENDS or kind.verb == "BEGIN"):
            raise ProgrammingError("a name is for a statement that changes something, outside of a "
                                   "transaction")
        return text.bare(sql)

    def _named_script(self, script: str) -> Tuple[str, int]:
        """The text of a script that has a name, as other languages send it, too; and how many
        statements it has."""
        together = text.runs(script)
        kinds = [kind_of(statement) for run in together for statement in run]
        if (self.transaction is not None or len(together) != 1 or all(kind.reads for kind in kinds)
                or any(kind.savepoint or kind.setting or kind.verb in ENDS or kind.verb == "BEGIN"
                       for kind in kinds)):
            raise ProgrammingError(
                "a name is for a script that changes something, outside of a transaction. BEGIN "
                "and COMMIT may only be around all of it, and settings go before it")
        first, last = together[0][0], together[0][-1]
        whole = script[script.index(first):script.rindex(last) + len(last)]
        return text.bare(whole), len(kinds)

    def _begin_by_itself(self, kind: Kind) -> Talk[None]:
        if kind.changes and self.isolation_level is not None and self.transaction is None:
            yield from self.begin(self.isolation_level.upper() in LOCKING)
            self._open().is_implicit = True

    def _front(self, sql: str) -> List[Tuple[str, Plain]]:
        """What is set before a statement: the service has no connections that would keep it."""
        return [(pragma, []) for pragma in (*self.settings.values(), *self._earlier_counts(sql))]

    def _earlier_counts(self, sql: str) -> List[str]:
        """The PRAGMA, if any, that restores what a statement may ask of earlier ones."""
        if self._last_changes and "changes(" in sql.lower():
            return [f"PRAGMA last_insert_rowid = '{self.last_id},{self._last_changes}'"]
        if self.last_id and "last_insert_rowid" in sql.lower():
            return [f"PRAGMA last_insert_rowid = {self.last_id}"]
        return []

    def _command(self, run: Run, passed: int, name: Optional[str] = None) -> Talk[List[Result]]:
        """The results of all but those that are passed over. Who had the name first may have had
        more of them, or fewer."""
        if len(run) == passed:
            return []
        if run.last_change is not None:
            self._last_changes = 0
        results = results_of((yield run.command(name, passed)))[passed - len(run):]
        if run.last_change is not None:
            self._last_changes = results[run.last_change - len(run)].changes
        return self._count(results)

    def _count(self, results: List[Result]) -> List[Result]:
        for result in results:
            self.changes += result.changes
            self.last_id = result.last_id or self.last_id
        return results

    # ---- within a transaction

    def _add(self, kind: Kind, steps: List[Step]) -> Talk[None]:
        now = self._open()
        if not now.has_id or self._last_changes:
            steps = [*(Step(pragma, []) for pragma in self._earlier_counts(steps[0].sql)), *steps]
        if kind.verb in text.CHANGING:
            self._last_changes = 0  # COMMIT may change another number of rows
        if kind.savepoint or self.late_errors and kind.waits:
            now.steps += steps
            now.has_id = now.has_id or kind.changes
        else:
            yield from self._try(now, steps)
        now.writes = now.writes or not (kind.reads or kind.savepoint)

    def _open(self) -> Transaction:
        now = self.transaction
        assert now is not None
        if now.failed is not None:
            raise now.failed.with_traceback(None)
        return now

    def _try(self, now: Transaction, new: Sequence[Step]) -> Talk[None]:
        steps = [*now.steps, *new]
        is_first, now.is_implicit = now.is_implicit and not now.writes, False
        reply = yield from self._attempt(now, steps)
        if reply.app_code == wire.TOO_LARGE and new and kind_of(new[-1].sql).reads:
            part = yield Ask(False, wire.attempt_part(steps, self._name, now.turn, new[-1]))
            reply = reply if part.app_code == wire.MALFORMED else part  # an earlier plugin
        try:
            now.has_id |= any(each.last_id for each in self._count(wire.tried(reply, steps)))
        except Refused as refused:
            if refused.number < len(now.steps):  # one that the program takes for done
                now.failed = refused.reason
            elif refused.is_over or (is_first and refused.number == len(now.steps) and
                                     getattr(refused.reason, "sqlite_errorcode") == NOT_COMPILED):
                yield from self.rollback()
            else:
                # OR FAIL keeps the rows before the one that breaks a constraint.
                if refused.number > len(now.steps) or isinstance(refused.reason, IntegrityError):
                    now.writes = True
                now.has_id |= refused.number > len(now.steps)
                now.steps = steps[:refused.number + 1]
                now.steps[-1].refused = getattr(refused.reason, "sqlite_errorcode")
                for step in now.steps[:-1]:
                    step.result.is_known = True  # nothing but that it was done
            raise refused.reason from None
        except Conflict as conflict:
            now.failed = conflict
            raise
        now.steps = steps
        now.size += sum(step.size for step in new)

    def _attempt(self, now: Transaction, steps: List[Step]) -> Talk[Reply]:
        """All steps each time would be the square of them. So a member is asked to go on after
        those that it has; the less often, the more often it has them no more."""
        known = sum(step.refused != 0 or step.result.is_known for step in steps)
        if now.size >= now.kept_from:
            reply = yield Ask(False, wire.attempt(steps, self._name, known, now.turn))
            if reply.app_code != wire.FORGOTTEN:
                return reply
            now.kept_from = 2 * now.size
        return (yield Ask(False, wire.attempt(steps, self._name, 0, now.turn)))

    def next_part(self, step: Step) -> Talk[Result]:
        """More rows of a large result. All that the program has read is of one state."""
        if self.transaction is None or step not in self.transaction.steps:
            raise ProgrammingError("the transaction is over: read its large results before that")
        yield from self.flush()
        now = self._open()
        reply = yield Ask(False, wire.attempt_part(now.steps, self._name, now.turn, step))
        try:
            wire.part_tried(reply, now.steps, step)
        except Refused as refused:
            raise refused.reason from None
        except Conflict as conflict:
            now.failed = conflict
            raise
        return step.result

    def flush(self) -> Talk[None]:
        """Tries what has waited, as the program wants to know what it gave."""
        if self.transaction is not None and any(step.result.waits()
                                                for step in self.transaction.steps):
            yield from self._try(self._open(), [])

    def see_changes(self) -> int:
        """How many rows all statements have changed. The program knows that from now on."""
        for step in self.transaction.steps if self.transaction else ():
            step.result.saw_changes = True
        return self.changes

    def _savepoint(self, kind: Kind, sql: str) -> Talk[None]:
        if self.transaction is None and kind.verb == "SAVEPOINT":
            self.transaction = Transaction(self.settings.values(), of_savepoint=True)
        now = self.transaction
        if now is None or kind.verb != "SAVEPOINT" and kind.savepoint not in now.savepoints:
            raise OperationalError(f"no such savepoint: {kind.savepoint}")
        if kind.verb == "RELEASE" and now.of_savepoint and kind.savepoint not in now.savepoints[1:]:
            yield from self.commit()
            return
        yield from self._add(kind, [Step(sql, [])])
        if kind.verb == "SAVEPOINT":
            now.savepoints.append(kind.savepoint)
            return
        while now.savepoints[-1] != kind.savepoint:
            now.savepoints.pop()
        if kind.verb == "RELEASE":
            now.savepoints.pop()

    # ---- transactions

    def begin(self, locks: bool = False) -> Talk[None]:
        """Without the lock it costs nothing: the first statement is what takes a view of the
        database."""
        if self.transaction is not None:
            raise OperationalError("cannot start a transaction within a transaction")
        is_locked = locks and (yield from lock.take(self._name, self.lock_timeout))
        self.transaction = Transaction(self.settings.values())
        self.transaction.is_locked = is_locked

    def begin_attempt(self, number: int) -> Talk[None]:
        """Of a transaction that runs again after conflicts, so many times already. Who does not get
        the lock in time tries without it."""
        try:
            yield from self.begin(number >= LOCKED_FROM)
        except OperationalError as error:
            if getattr(error, "sqlite_errorcode", None) != BUSY:
                raise
            yield from self.begin()

    def rollback(self) -> Talk[None]:
        """Nothing has happened, so there is nothing to tell but that the lock is free."""
        now, self.transaction = self.transaction, None
        if now is not None and now.is_locked:
            yield from lock.give_up(self._name)

    def commit(self) -> Talk[None]:
        """What only reads has read one state of the database, and needs no command. The command
        gives up the lock, too."""
        now = self.transaction
        if now is None:
            return
        if now.failed is not None or not now.writes:
            yield from self.rollback()
        self.transaction = None
        if now.failed is not None:
            raise now.failed.with_traceback(None)
        if now.writes:
            readable = {result for results in now.readable.values() for result in results}
            counted = sum(step.result.changes for step in now.steps)
            try:
                changes, last_id = yield from commit(now.steps, readable, self._name, now.turn)
            except Refused as refused:
                raise refused.reason from None
            if not any(step.result.waits() for step in now.steps):
                changes = sum(step.result.changes for step in now.steps)
            self.changes += changes - counted
            self.last_id = last_id or self.last_id
