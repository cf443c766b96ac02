"""What the driver has to know of a statement: what it begins with, and whether it only reads.

The service has the parser. A mistake here is never wrong, only slower: what is not known to read
goes as a command, which may read too.
"""
from __future__ import annotations

import re
from functools import lru_cache
from sqlite3 import complete_statement
from typing import Iterator, List, NamedTuple, Optional

CHANGING = frozenset(("INSERT", "UPDATE", "DELETE", "REPLACE"))
_READING = frozenset(("SELECT", "VALUES", "EXPLAIN"))
# Settings of a connection. They have no effect within a transaction.
SETTINGS = frozenset(("foreign_keys", "recursive_triggers", "legacy_alter_table",
                      "ignore_check_constraints", "case_sensitive_like"))
_ASKING = frozenset(("table_info", "table_xinfo", "table_list", "index_list", "index_info",
                     "index_xinfo", "foreign_key_list", "foreign_key_check", "integrity_check",
                     "quick_check"))

_BOM = "\ufeff"  # white space to SQLite's parser, but not to complete_statement
_BLANK = r"(?:[\s\ufeff]|--[^\n]*(?:\n|\Z)|/\*.*?(?:\*/|\Z))*"
_NAME = r"""("(?:[^"]|"")*"|'(?:[^']|'')*'|`(?:[^`]|``)*`|\[[^\]]*\]|\w+)"""
_VERB = re.compile(_BLANK + r"([A-Za-z]+)", re.S)
_TOKEN = re.compile(r"""'[^']*'|"[^"]*"|`[^`]*`|\[[^\]]*\]|--[^\n]*|/\*.*?\*/|[()]|\w+""", re.S)
_WORD = re.compile(r"[\s\ufeff]+|--[^\n]*|/\*.*?(?:\*/|\Z)|" + _NAME + "|(.)", re.S)
_SAVEPOINT = re.compile(_BLANK + r"(?:savepoint|release(?:\s+savepoint)?|"
                        r"rollback(?:\s+transaction)?\s+to(?:\s+savepoint)?)\s+" + _NAME,
                        re.S | re.I)
_LOCKED = re.compile(_BLANK + r"begin" + _BLANK + r"(?:immediate|exclusive)\b", re.S | re.I)
_PIECE = re.compile(r"""'[^']*'?|"[^"]*"?|`[^`]*`?|\[[^\]]*\]?|(--[^\n]*|/\*.*?\*/|[ \t-\r;]+|"""
                    r"""\ufeff)|[^-/ \t-\r;'"`\[]+|.""", re.S)
_VALUE = re.compile(rf"= (?:[-+] )?{_NAME}|\( (?:[-+] )?{_NAME} \)")
_RETURNING = re.compile(r"\breturning\b", re.I)


class Kind(NamedTuple):
    """What kind of statement a text is."""

    verb: str  # in capitals; of WITH the one that follows it; ROLLBACK TO is its own
    reads: bool
    changes: bool  # rows, as its first word says
    waits: bool = False  # may go along with the next one: it gives nothing to look at
    savepoint: str = ""
    setting: str = ""  # that a PRAGMA changes
    locks: bool = False  # BEGIN IMMEDIATE, or EXCLUSIVE
    busy_timeout: Optional[str] = None  # the digits that this PRAGMA sets; "" if it only asks


@lru_cache(maxsize=1024)
def kind_of(sql: str) -> Kind:
    """Programs have few texts, and run them often."""
    found = _VERB.match(sql)
    verb = found[1].upper() if found else ""
    if verb == "PRAGMA":
        return _pragma(sql)
    if verb in ("SAVEPOINT", "RELEASE", "ROLLBACK"):
        named = _SAVEPOINT.match(sql)
        if named:
            name = named[1] if named[1][0] not in "\"'`[" else named[1][1:-1]
            return Kind("ROLLBACK TO" if verb == "ROLLBACK" else verb, False, False, True,
                        name.lower())
    if verb == "BEGIN":
        return Kind(verb, False, False, locks=bool(_LOCKED.match(sql)))
    if verb == "WITH":
        verb = _after_with(sql)
        return Kind(verb, verb in _READING, False)
    # After a byte order mark, neither sqlite3 nor the service counts changes.
    changes = verb in CHANGING and not sql.startswith(_BOM)
    return Kind(verb, verb in _READING, changes, changes and not _RETURNING.search(sql))


def _after_with(sql: str) -> str:
    depth = 0
    for token in _TOKEN.findall(sql):
        depth += (token == "(") - (token == ")")
        if not depth and token.upper() in CHANGING | _READING:
            return str(token.upper())
    return ""


def _words(sql: str) -> List[str]:
    """Names and punctuation in lower case, without comments and final semicolons."""
    words = [(name or sign).lower() for name, sign in _WORD.findall(sql) if name or sign]
    while words and words[-1] == ";":
        words.pop()
    return words


def _pragma(sql: str) -> Kind:
    words = _words(sql)
    words = words[3:] if words[2:3] == ["."] else words[1:]  # without PRAGMA and the schema
    name, value = "".join(words[:1]).strip("\"'`[]"), words[1:]
    # A connection would keep a malformed setting, and every later statement would fail with it.
    found = _VALUE.fullmatch(" ".join(value))
    if name in SETTINGS and found:
        return Kind("PRAGMA", False, False, setting=name)
    digits = "".join(value).strip("=()'\"")
    if name == "busy_timeout" and (not value or found and digits.isdecimal()):
        return Kind("PRAGMA", True, False, busy_timeout=digits)
    return Kind("PRAGMA", not value or name in _ASKING, False)


def bare(sql: str) -> str:
    """Without the blanks, comments and semicolons around it, as raftcs_sql_first_statement gives
    it: so a text is the same in all languages."""
    begin = end = 0
    for piece in _PIECE.finditer(sql):
        if piece[1] is None:
            begin, end = begin if end else piece.start(), piece.end()
    return sql[begin:end]


def statements(script: str) -> Iterator[str]:
    """The statements of a script, one by one."""
    begin = 0
    for end in (found.end() for found in re.finditer(";", script)):
        if complete_statement(script[begin:end].replace(_BOM, " ")):
            yield script[begin:end]
            begin = end
    yield script[begin:]


def runs(script: str, has_set_keys: bool = False) -> List[List[str]]:
    """What of a script is to be done together: what stands between BEGIN and COMMIT, and what has
    no BEGIN before it. One that is rolled back or never committed keeps its BEGIN. Once a program
    has set foreign_keys, SQLite's rule applies that a transaction cannot change them."""
    together: List[List[str]] = [[]]
    begun = False
    for statement in statements(script):
        verb = kind_of(statement).verb
        if kind_of(statement).setting == "foreign_keys":
            if begun and has_set_keys:
                continue
            has_set_keys = not begun
        if verb == "BEGIN" and not begun:
            begun = True
            together.append([statement])
        elif verb in ("COMMIT", "END") and begun:
            begun = False
            together[-1] = together[-1][1:]
            together.append([])
        elif verb == "ROLLBACK" and begun:
            begun = False
            together[-1].append(statement)
            together.append([])
        elif verb or _words(statement):
            together[-1].append(statement)
    return [each for each in together if each]
