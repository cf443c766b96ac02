"""What the rules of Python's sqlite3 need to know of a statement. The library parses it."""
from __future__ import annotations

import re
from ctypes import byref, c_char_p, c_void_p, cast, sizeof, string_at
from functools import lru_cache
from sqlite3 import ProgrammingError
from typing import Iterator, NamedTuple, Tuple

from . import _sql_ffi as ffi, msgpack
from ._sql_protocol import api, check

_CHANGING = re.compile(r"(insert|update|delete|replace)\b", re.I)
_RETURNING = re.compile(r"\breturning\b", re.I)


class Statement(NamedTuple):
    """One statement."""

    packed: bytes  # its text as MessagePack
    kind: int  # raftcs_sql_kind
    changes: bool  # sqlite3 begins a transaction for it, and counts its rows
    can_wait: bool  # it returns no rows, so late_errors defers it
    sets_foreign_keys: bool


def statements(script: str) -> Iterator[Tuple[int, str]]:
    """The kind and the text of each statement."""
    raw = script.encode()
    found = ffi.SqlText(sizeof(ffi.SqlText))
    begin, at = cast(c_char_p(raw), c_void_p).value or 0, 0
    while at < len(raw):
        check(api.raftcs_sql_first_statement(c_char_p(begin + at), len(raw) - at, byref(found)))
        text = string_at(c_void_p.from_buffer(found, ffi.SqlText.text.offset), found.text_len)
        if not text or text.startswith(b"/*"):  # an unterminated comment
            return
        yield found.kind, text.decode()
        at += found.behind


@lru_cache(maxsize=1024)
def statement_of(sql: str) -> Statement:
    """Programs have few texts, and run them often."""
    if "\0" in sql:
        raise ProgrammingError("the query contains a null character")
    (kind, text), *others = list(statements(sql)) or [(ffi.SQL_KIND_COMMAND, "")]
    if others:
        raise ProgrammingError("You can only execute one statement at a time.")
    # sqlite3 does not recognize a verb after a byte order mark.
    changes = bool(_CHANGING.match(text)) and not sql.startswith("\ufeff")
    return Statement(msgpack.pack(text), kind, changes, changes and not _RETURNING.search(text),
                     kind == ffi.SQL_KIND_SETTING and "foreign_keys" in text.lower())
