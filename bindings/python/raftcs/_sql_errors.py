"""Exceptions of raftcs.sql. Most are those of Python's own sqlite3, the very same classes, so a
program catches what it always did. Only a cluster has Conflict, ServiceError and OutcomeUnknown.

What must hold: what may have happened is never an OperationalError. Many programs answer that one
by running the transaction again.
"""
from __future__ import annotations

import sqlite3
from typing import Dict, Mapping, Optional, Type

from . import _ffi, errors

# SQLite's primary result codes, in their order, and extended ones that statements end with.
_PRIMARY = """OK ERROR INTERNAL PERM ABORT BUSY LOCKED NOMEM READONLY INTERRUPT IOERR CORRUPT
              NOTFOUND FULL CANTOPEN PROTOCOL EMPTY SCHEMA TOOBIG CONSTRAINT MISMATCH MISUSE NOLFS
              AUTH FORMAT RANGE NOTADB NOTICE WARNING""".split()
_EXTENDED = {
    "ERROR": "MISSING_COLLSEQ RETRY SNAPSHOT",
    "ABORT": "- ROLLBACK",
    "BUSY": "RECOVERY SNAPSHOT TIMEOUT",
    "CORRUPT": "VTAB SEQUENCE INDEX",
    "CONSTRAINT": "CHECK COMMITHOOK FOREIGNKEY FUNCTION NOTNULL PRIMARYKEY TRIGGER UNIQUE VTAB "
                  "ROWID PINNED DATATYPE",
}
NAMES: Dict[int, str] = {code: f"SQLITE_{name}" for code, name in enumerate(_PRIMARY)}
NAMES.update({_PRIMARY.index(name) | number << 8: f"SQLITE_{name}_{more}"
              for name, extended in _EXTENDED.items()
              for number, more in enumerate(extended.split(), 1)})

# The classes that sqlite3 raises for them; DatabaseError for all others.
_CLASSES: Mapping[str, Type[Exception]] = {
    **dict.fromkeys(("INTERNAL", "NOTFOUND"), sqlite3.InternalError),
    **dict.fromkeys(("ERROR", "PERM", "ABORT", "BUSY", "LOCKED", "READONLY", "INTERRUPT", "IOERR",
                     "FULL", "CANTOPEN", "PROTOCOL", "EMPTY", "SCHEMA"), sqlite3.OperationalError),
    **dict.fromkeys(("CONSTRAINT", "MISMATCH"), sqlite3.IntegrityError),
    "MISUSE": sqlite3.ProgrammingError,
    "RANGE": sqlite3.ProgrammingError,  # too many parameters, or too few
    "TOOBIG": sqlite3.DataError,
}
BUSY = _PRIMARY.index("BUSY")


class Conflict(sqlite3.OperationalError):
    """What the transaction has read has changed before its end. Nothing of it has happened: roll it
    back and run it again from its beginning, or let Connection.transaction() do that."""

    sqlstate = "40001"  # where programs look that know other databases
    sqlite_errorcode = 517
    sqlite_errorname = NAMES[sqlite_errorcode]


class ServiceError(errors.RaftcsError, sqlite3.OperationalError):
    """The service has not done it: no server was reached in time, there is no such service, and the
    like. `status` and `safe_to_retry` say more; the cause is the client's own exception."""


class OutcomeUnknown(errors.OutcomeUnknown, sqlite3.DatabaseError):
    """The statement, or the transaction with all that it has done, may have happened, at most once.
    Look before you repeat it. Deliberately no OperationalError."""


def of_client(error: errors.RaftcsError, command: bool) -> sqlite3.DatabaseError:
    """An exception of the client, as one of this module. What only asks has never happened."""
    unknown = command and error.outcome == _ffi.OUTCOME_UNKNOWN
    return (OutcomeUnknown if unknown else ServiceError)(
        str(error.args[0]), status=error.status, retry_after_ms=error.retry_after_ms,
        outcome=error.outcome if command else _ffi.OUTCOME_NOT_APPLIED)


def of_library(code: int, outcome: int, sentence: str,
               failure: Optional[errors.RaftcsError]) -> Exception:
    """The exception for a code of the C library. `failure` is what the client has raised."""
    if code > 0:
        is_conflict = code == Conflict.sqlite_errorcode
        return Conflict(sentence) if is_conflict else of_sqlite(code, sentence)
    if failure is None or failure.status != code:
        failure = errors.make(code, sentence)
    # APPLIED: the reply to a command was unreadable.
    error = (ServiceError if outcome == _ffi.OUTCOME_NOT_APPLIED else OutcomeUnknown)(
        str(failure.args[0]), status=code, retry_after_ms=failure.retry_after_ms, outcome=outcome)
    error.__cause__ = failure
    return error


def of_sqlite(code: int, sentence: str) -> Exception:
    """What sqlite3 would raise for an extended result code."""
    name = _PRIMARY[code & 0xFF] if code & 0xFF < len(_PRIMARY) else ""
    error = _CLASSES.get(name, sqlite3.DatabaseError)(sentence)
    vars(error).update(sqlite_errorcode=code, sqlite_errorname=NAMES.get(code, f"SQLITE_{name}"))
    return error
