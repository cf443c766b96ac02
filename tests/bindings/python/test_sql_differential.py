"""Generated programs give the same results, errors and final contents on raftcs as on SQLite.

They run through the Python driver, and through the C library, on which the other drivers are built.
They avoid the differences listed in docs/use/sql.md. RAFTCS_SEED and RAFTCS_PROGRAMS choose more.
"""
import ctypes
import ctypes.util
import os
import random
import sqlite3
import unittest
from contextlib import closing
from typing import Any, List, Tuple

from sql_service import OneServer

FIRST_SEED = int(os.environ.get("RAFTCS_SEED", 1))
PROGRAMS = int(os.environ.get("RAFTCS_PROGRAMS", 3))
CALLS = 150

SCHEMA = """
    pragma foreign_keys = on;
    create table p(id integer primary key autoincrement, n unique check (n < 18), t,
                   is_a as (t glob 'a*'));
    create table c(id integer primary key, p references p(n) on delete cascade, n not null);
    create table w(k primary key, n) without rowid;
    create virtual table f using fts4(t);
"""
CONTENTS = ("select * from p", "select * from c", "select * from w", "select docid, t from f")
WRITES = (
    "insert into p(n, t) values ({a}, 'a{b}')",
    "insert or ignore into p(n, t) values ({a}, 'B')",
    "insert or rollback into p(n) values ({a})",
    "replace into p(n, t) values ({a}, 'A')",
    "insert into p(n) values ({a}) on conflict(n) do update set t = 'again'",
    "insert into c(p, n) values ({a}, nullif({b}, 3))",
    "insert into c(n) values ({a}), ({b})",
    "insert into c(n) values ({a}) returning id",
    "insert into w values ({a} % 4, {b})",
    "replace into f(docid, t) values ({a} + 1, 'word{b}')",
    "update p set t = 'b' where n > {a}",
    "update or ignore p set n = n + 1 where n = {a}",
    "delete from p where n % 5 = {a} % 5",
    "delete from w where n < {a}",
    "insert into missing values (1)")
OTHERS = (
    "begin", "begin immediate", "commit", "commit", "rollback",
    "savepoint s{on}", "release s{on}", "rollback to s{on}",
    "select n from p where t like 'a%' order by n",
    "select docid from f where f match 'word{a}'",
    "pragma foreign_keys = {on}", "pragma foreign_keys",
    "pragma case_sensitive_like = {on}", "pragma ignore_check_constraints({on})",
    "pragma recursive_triggers = {on} select 1",
    "pragma busy_timeout = {a}000", "pragma cache_size = {a}00",
    "pragma user_version = {a}", "pragma user_version",
    "create index if not exists i on c(n)", "drop index i")
KEEPS_ROWS = "insert or fail into w values ({a} + 4, 0), ({b} % 4, 0), ({b} % 4, 0)"
SCRIPTS = (
    "begin; delete from c; rollback; insert into c(n) values ({a})",
    "begin; pragma foreign_keys = {on}; delete from p where n = {a}; commit",
    "pragma foreign_keys = {on}; pragma synchronous = off; delete from p where n = {a}",
    "insert into c(n) values ({a}); begin; update c set n = {b}")


class PythonDriver:
    """A connection of sqlite3 or raftcs.sql."""

    def __init__(self, connection: Any) -> None:
        self.db = connection
        self.close = connection.close

    def in_transaction(self) -> bool:
        return bool(self.db.in_transaction)

    def call(self, how: str, text: str, *values: Any) -> Tuple[Any, ...]:
        """The error code, and what the program can see of the result."""
        try:
            cursor = getattr(self.db, "execute" if how == "commit" else how)(text, *values)
            rows = cursor.fetchall()
            if how == "commit":  # before rowcount and lastrowid are read
                self.db.commit()
            adds_row = text.startswith(("insert into c", "replace"))
            return 0, rows, cursor.rowcount, adds_row and cursor.lastrowid
        except sqlite3.Error as error:
            return type(error).__name__, str(error)


class CDriver:
    """A connection of sqlite3.h or raftcs_sql.h, whose functions differ in their prefix."""

    ROW = ctypes.CFUNCTYPE(ctypes.c_int, ctypes.c_void_p, ctypes.c_int,
                           ctypes.POINTER(ctypes.c_char_p), ctypes.c_void_p)

    def __init__(self, library: Any, prefix: str, *where: str) -> None:
        loaded = ctypes.CDLL(library)
        self.function = lambda name: getattr(loaded, prefix + name)
        self.db = ctypes.c_void_p()
        assert self.function("open")(*map(str.encode, where), ctypes.byref(self.db)) == 0

    def close(self) -> None:
        self.function("close")(self.db)

    def in_transaction(self) -> bool:
        return not self.function("get_autocommit")(self.db)

    def call(self, how: str, text: str, *values: Any) -> Tuple[Any, ...]:
        """As that of PythonDriver."""
        if how == "executemany":
            text = ";".join(text.replace("?", str(value)) for value, in values[0])
        if how == "executescript" and self.in_transaction():
            text = "commit;" + text
        rows: List[Any] = []
        add = self.ROW(lambda _, count, row, __: rows.append(row[:count]) or 0)
        if self.function("exec")(self.db, text.encode(), add, None, None):
            return (self.function("extended_errcode")(self.db),)
        if not text.startswith(("insert into c", "replace")):
            return 0, rows
        return 0, rows, *(self.function(name)(self.db) for name in ("changes", "last_insert_rowid"))


class Differential(OneServer, unittest.TestCase):
    def compare(self, seed: int, ours: Any, theirs: Any) -> None:
        draw = random.Random(seed)
        calls: List[str] = []

        def both(how: str, template: str, *values: Any) -> bool:
            text = template.format(a=draw.randrange(20), b=draw.randrange(20), on=draw.randrange(2))
            found, wanted = ((*each.call(how, text, *values), each.in_transaction())
                             for each in (ours, theirs))
            calls.append(f"{how} {text} {values} -> {wanted}")
            self.assertEqual(found, wanted, f"seed {seed}:\n" + "\n".join(calls[-12:]))
            return wanted[0] == 0

        both("executescript", SCHEMA)
        for _ in range(CALLS):
            kind = draw.randrange(20)
            if kind < 8:
                if both("execute", draw.choice(WRITES)) and kind < 3:
                    both("execute", "select changes()")
            elif kind == 8:
                both("commit", "insert into c(n) values ({a})")
                both("execute", "select last_insert_rowid()")
            elif kind == 9:
                both("executemany", "insert or ignore into w values (?, {a})",
                     [(draw.randrange(9),) for _ in range(draw.randrange(3))])
            elif kind == 10:
                both("executescript", draw.choice(SCRIPTS))
            elif kind == 11 and theirs.in_transaction():
                both("execute", KEEPS_ROWS)
            else:
                both("execute", draw.choice(OTHERS + CONTENTS))
        for statement in ("commit", *CONTENTS):
            both("execute", statement)

    def test_python(self) -> None:
        for seed in range(FIRST_SEED, FIRST_SEED + PROGRAMS):
            level: Any = (None, "", "IMMEDIATE")[seed % 3]
            ours = PythonDriver(self.connect(isolation_level=level))
            theirs = PythonDriver(sqlite3.connect(":memory:", isolation_level=level))
            with self.subTest(seed), closing(ours), closing(theirs):
                self.compare(seed, ours, theirs)

    def test_c_library(self) -> None:
        for seed in range(FIRST_SEED, FIRST_SEED + PROGRAMS):
            ours = CDriver(os.environ["RAFTCS_LIBRARY"], "raftcs_sql_", self.cluster.endpoints,
                           self.create())
            theirs = CDriver(ctypes.util.find_library("sqlite3"), "sqlite3_", ":memory:")
            with self.subTest(seed), closing(ours), closing(theirs):
                self.compare(seed, ours, theirs)


if __name__ == "__main__":
    unittest.main()
