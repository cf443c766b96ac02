"""Generated programs give the same results, errors and final contents on raftcs as on SQLite.

They run through the Python drivers and the C library, or with `--runner COMMAND...` through the
driver of that language's runner (see ../cases).
They avoid the differences listed in docs/use/sql.md. RAFTCS_SEED and RAFTCS_PROGRAMS choose more.
"""
import asyncio
import ctypes
import ctypes.util
import os
import random
import sqlite3
import subprocess
import sys
import unittest
from contextlib import closing
from typing import Any, List, Tuple
from urllib.parse import unquote

from raftcs import aio_sql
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
    "replace into c(id, n) values (0, {a})",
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
    "pragma foreign_keys = 0; begin; delete from p where n = {a}; commit; pragma foreign_keys = 1",
    "begin; savepoint a; delete from c; rollback to a; insert into c(n) values ({a}); end; /* open",
    "begin immediate; delete from w where n = {a}; commit; begin; delete from c where n = {b}; end",
    "savepoint a; insert into c(n) values ({a}); release a; insert into missing values (1)",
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
            # For RETURNING, an older sqlite3 module reports the previous statement's count.
            is_stale = sys.version_info < (3, 11) and type(self.db) is sqlite3.Connection
            count = len(rows) if is_stale and "returning" in text else cursor.rowcount
            return 0, rows, count, adds_row and cursor.lastrowid
        except sqlite3.Error as error:
            return type(error).__name__, str(error)


class Awaited:
    """Makes a connection or cursor of raftcs.aio_sql blocking."""

    def __init__(self, target: Any, loop: asyncio.AbstractEventLoop) -> None:
        self.target, self.loop = target, loop

    def __getattr__(self, name: str) -> Any:
        member = getattr(self.target, name)

        def call(*arguments: Any, **options: Any) -> Any:
            found = self.loop.run_until_complete(member(*arguments, **options))
            is_async = isinstance(found, (aio_sql.AsyncConnection, aio_sql.AsyncCursor))
            return Awaited(found, self.loop) if is_async else found

        return call if callable(member) else member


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
        """See PythonDriver.call."""
        if how == "executemany":
            text = ";".join(text.replace("?", str(value)) for value, in values[0])
        if how == "executescript" and self.in_transaction():
            text = "commit;" + text
        rows: List[Any] = []
        add = self.ROW(lambda _, count, row, __: rows.append(row[:count]) or 0)
        if self.function("exec")(self.db, text.encode(), add, None, None):
            return (self.function("extended_errcode")(self.db),)
        if how == "executescript" or not text.startswith(("insert into c", "replace")):
            return 0, rows
        return 0, rows, *(self.function(name)(self.db) for name in ("changes", "last_insert_rowid"))


class RunnerDriver:
    """A connection in the runner of a language, with the results in the form of CDriver's."""

    def __init__(self, runner: Any, service: str) -> None:
        self.runner, self.service = runner, service
        print("open", file=runner.stdin, flush=True)
        assert runner.stdout.readline() == "ok\n"
        assert self.ask("sqlopen", service) == ["ok"]

    def ask(self, verb: str, text: str = "") -> List[str]:
        words = text.replace("%", "%25").replace(";", "%3B").split()
        print(verb, self.service, *words, file=self.runner.stdin, flush=True)
        answer = self.runner.stdout.readline().split()
        assert answer and answer[0] != "error", answer
        return list(answer)

    def in_transaction(self) -> bool:
        """Probes with BEGIN, because not every driver reports its transaction state."""
        return self.ask("sql", "begin")[0] == "refused" or not self.ask("sql", "rollback")

    def call(self, how: str, text: str, *values: Any) -> Tuple[Any, ...]:
        if how == "executemany":
            batch = " | ".join(text.replace("?", str(value)) for value, in values[0])
            return (0, []) if not batch or self.ask("sqltogether", batch) == ["ok"] else (1,)
        if how == "executescript" and self.in_transaction():
            text = "commit;" + text
        # Some runners read rows only if the text has this word.
        has_rows = how == "execute" and text.startswith("pragma")
        answer = self.ask("sql", text + " -- returning rows" * has_rows)
        if answer[0] == "refused":
            return (int(answer[1]),)
        rows = [] if answer[0] in ("changes", "none") else [
            [None if value == "-" else unquote(value[2:]).encode() for value in row.split(",")]
            for row in answer]
        if how == "executescript" or not text.startswith(("insert into c", "replace")):
            return 0, rows
        if rows:  # rows of RETURNING id, for which not every driver reports a count
            return 0, rows, len(rows), int(rows[-1][0] or 0)
        return 0, rows, int(answer[1]), int(self.ask("sqlid")[0])


def plain_sqlite() -> CDriver:
    return CDriver(ctypes.util.find_library("sqlite3"), "sqlite3_", ":memory:")


class Programs(OneServer, unittest.TestCase):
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


class Differential(Programs):
    def test_python(self) -> None:
        self.compare_python(self.connect)

    def test_asyncio(self) -> None:
        with closing(asyncio.new_event_loop()) as loop:
            self.compare_python(lambda **options: Awaited(aio_sql, loop).connect(
                self.cluster.endpoints, self.create(), **options))

    def compare_python(self, connect: Any) -> None:
        for seed in range(FIRST_SEED, FIRST_SEED + PROGRAMS):
            level: Any = (None, "", "IMMEDIATE")[seed % 3]
            ours = PythonDriver(connect(isolation_level=level))
            theirs = PythonDriver(sqlite3.connect(":memory:", isolation_level=level))
            with self.subTest(seed), closing(ours), closing(theirs):
                self.compare(seed, ours, theirs)

    def test_c_library(self) -> None:
        for seed in range(FIRST_SEED, FIRST_SEED + PROGRAMS):
            ours = CDriver(os.environ["RAFTCS_LIBRARY"], "raftcs_sql_", self.cluster.endpoints,
                           self.create())
            theirs = plain_sqlite()
            with self.subTest(seed), closing(ours), closing(theirs):
                self.compare(seed, ours, theirs)


class Counters(OneServer, unittest.TestCase):
    """total_changes and lastrowid."""

    SCHEMA = """
        pragma foreign_keys = on;
        create table t(id integer primary key autoincrement, n);
        create table child(t references t on delete cascade);
        create table w(k primary key on conflict fail) without rowid;
        create view v as select n from t;
        create trigger adds after insert on t begin insert into child values (new.id); end;
        create trigger passes instead of insert on v begin insert into t(n) values (new.n); end;
    """
    CALLS: Tuple[Tuple[Any, ...], ...] = (
        ("execute", "insert into t(n) values (?)", [1]),
        ("execute", "insert into w values (0)"),
        ("execute", "insert into t values (?, ?)", [7, 0]),
        ("execute", "insert into t values (?, ?)", [0, 0]),
        ("execute", "select last_insert_rowid(), changes()"),
        ("execute", "insert into t(n) values (2)"),
        ("execute", "insert into t values (0, 1) on conflict do update set n = 1"),
        ("execute", "replace into t values (0, 3)"),
        ("execute", "insert into v values (4)"),
        ("executemany", "replace into t values (:id, 1)", [{"id": 20}, {"id": 0}]),
        ("execute", "delete from t where id < 8"),
        ("executescript", "insert into t(n) values (5); delete from t; -- all"),
        ("execute", "with one as (select 1) insert into t(n) select * from one"))
    MORE_SCHEMA = """
        create table u(id integer primary key, n unique);
        create table zero(id integer primary key);
        create trigger u_adds after insert on u begin insert into child values (null); end;
        create trigger w_adds after insert on w begin replace into zero values (0); end;
    """
    DRAWN = (
        "begin", "begin immediate", "commit", "rollback", "savepoint s", "rollback to s",
        "release s", "select last_insert_rowid()", "insert into missing values (1)",
        "insert into u values ({a}, {b})", "replace into main.U values ({a}, {b})",
        "insert into u values ({a}, {a}), ({b}, {b})", "insert into u(n) values ({a})",
        "insert or fail into u values ({a}, {a}), ({b}, {b})",
        "insert or rollback into u values ({a}, {a}), ({b}, {b})",
        "insert or ignore into u select {a}, {b}", "update u set n = {a}", "delete from u",
        "insert into u values ({a}, 9) on conflict do update set n = null",
        "replace into w values ({a})", "insert into v values ({a})",
        "replace into t values ({a}, {b}) returning n", "delete from t where n = {a}")

    def observe(self, db: Any, commits: bool, watches: bool) -> List[Any]:
        seen: List[Any] = []
        with closing(db):
            db.executescript(self.SCHEMA)
            for how, *arguments in self.CALLS:
                cursor = getattr(db, how)(*arguments)
                seen.append((cursor.fetchall(), cursor.lastrowid, watches and db.total_changes))
                del cursor  # the commit must count without a live cursor
                if commits:
                    db.commit()
            db.commit()
            seen.append(db.total_changes)
            with self.assertRaises(sqlite3.IntegrityError):
                db.execute("insert into w values (1), (0)")
            return [*seen, db.execute("select * from w").fetchall()]

    def test_they_equal_those_of_sqlite3(self) -> None:
        level: Any
        for level, commits in ((None, False), ("", False), ("", True)):
            for watches in (False, True):
                with self.subTest(level=level, commits=commits, watches=watches):
                    ours = self.connect(isolation_level=level)
                    theirs = sqlite3.connect(":memory:", isolation_level=level)
                    self.assertEqual(self.observe(ours, commits, watches),
                                     self.observe(theirs, commits, watches))

    def compare(self, calls: List[Tuple[Any, ...]], level: Any) -> None:
        ours = PythonDriver(self.connect(isolation_level=level))
        theirs = PythonDriver(sqlite3.connect(":memory:", isolation_level=level))
        calls = [("executescript", self.SCHEMA + self.MORE_SCHEMA), *calls]
        with closing(ours), closing(theirs):
            for i, call in enumerate(calls, 1):
                found, wanted = ((each.call(*call), each.db.total_changes,
                                  each.db.execute("select 1").lastrowid) for each in (ours, theirs))
                self.assertEqual(found, wanted, [each[:2] for each in calls[:i][-8:]])

    def draw(self, seed: int) -> List[Tuple[Any, ...]]:
        draw = random.Random(seed)
        return [("execute", text.format(a=draw.randrange(3), b=draw.randrange(3)))
                for text in draw.choices(self.DRAWN, k=CALLS)]

    def test_failures_and_rollbacks(self) -> None:
        for seed in range(FIRST_SEED, FIRST_SEED + PROGRAMS):
            with self.subTest(seed):
                self.compare(self.draw(seed), (None, "", "IMMEDIATE")[seed % 3])

    def test_batches_and_scripts_that_fail(self) -> None:
        for level in (None, ""):
            with self.subTest(level=level):
                self.compare([
                    ("executemany", "insert into u values (?, null)", [(5,), (0,), (5,)]),
                    ("executescript", "begin; insert into v values (1); rollback"),
                    ("executescript", "insert into u values (7, 7); insert into u values (7, 7)")
                ], level)

    def test_row_zero_of_a_virtual_table(self) -> None:
        for module in ("rtree(id, a, b)", "fts4(a, b)", "fts4(a, b, _rowid_)",
                       "fts5(a, b, content='', columnsize=0)"):
            key = "id" if "rtree" in module else "rowid"
            with self.subTest(module), closing(self.connect(isolation_level=None)) as db:
                db.execute(f"create virtual table x using {module}")
                insert = f"insert into X({key}, a, b) select ?, 1, 2 where ?"
                self.assertEqual([db.execute(insert, each).lastrowid
                                  for each in ((7, True), (0, False), (0, True))], [7, 7, 0])

    def test_row_zero_with_late_errors(self) -> None:
        def observe(db: Any, ids: Tuple[int, ...], commits: bool) -> List[int]:
            with closing(db):
                db.executescript(self.SCHEMA + "insert into t values (7, 7)")
                cursors = [db.execute("update t set n = 1")]
                db.execute("savepoint s")
                cursors += [db.execute("insert into t values (?, 1)", [each]) for each in ids]
                if commits:
                    db.commit()
                return [cursor.lastrowid for cursor in cursors]

        for case in (((0,), False), ((0,), True), ((0, 5), False), ((5, 0), False)):
            with self.subTest(case):
                self.assertEqual(observe(self.connect(late_errors=True), *case),
                                 observe(sqlite3.connect(":memory:"), *case))

    def test_a_deferred_foreign_key_that_fails(self) -> None:
        self.compare([
            ("execute", "create table d(t references t deferrable initially deferred)"),
            ("execute", "insert into d values (8), (9)"),
            ("execute", "create trigger e after insert on d begin insert into v values (1); end"),
            ("execute", "insert into d values (8), (9)"),
            ("executescript", "insert into d values (9)")], None)
        for db in (self.connect(), sqlite3.connect(":memory:")):
            with closing(db):
                db.executescript(
                    self.SCHEMA + "create table d(t references t deferrable initially deferred)")
                with self.assertRaises(sqlite3.IntegrityError):
                    db.executescript("begin; insert into d values (9); commit")
                self.assertEqual(db.total_changes, 1)

    def test_or_fail_with_a_deferred_foreign_key_that_fails(self) -> None:
        self.compare([
            ("execute", "create table d(t references t deferrable initially deferred, n unique)"),
            ("execute", "insert or fail into d values (99, 1), (98, 1)"),
            ("execute", "insert or fail into d values (null, 1), (98, 1)")], None)

    def test_columns_with_the_names_of_the_row_id(self) -> None:
        for table in ("(_rowid_ integer primary key, a, b) without rowid",
                      "(_rowid_, rowid, oid primary key) without rowid",
                      "(a integer primary key not null, _rowid_, b)"):
            with self.subTest(table):
                self.compare([("execute", "create table x" + table),
                              ("execute", "insert into t values (7, 7)"),
                              ("execute", "insert into x values (0, 0, 0)")], None)

    def test_total_changes_of_full_text_tables(self) -> None:
        def observe(db: Any, module: str) -> List[int]:
            totals = []
            with closing(db):
                for text in (f"create virtual table x using {module}(a)",
                             "insert into x values ('a b')", "insert into x values ('c')",
                             "update x set a = 'd'", "delete from x where rowid = 1",
                             "begin; insert into x values ('e'); create table y(a); commit"):
                    (db.executescript if ";" in text else db.execute)(text)
                    totals.append(db.total_changes)
            return totals

        with closing(self.connect()) as db:
            version, = db.execute("select sqlite_version()").fetchone()
        if version != sqlite3.sqlite_version:  # The counts include the modules' internal writes.
            self.skipTest(f"the service has SQLite {version}, and Python {sqlite3.sqlite_version}")
        level: Any
        for module in ("fts4", "fts5"):
            for level in (None, ""):
                with self.subTest(module, level=level):
                    theirs = sqlite3.connect(":memory:", isolation_level=level)
                    self.assertEqual(observe(self.connect(isolation_level=level), module),
                                     observe(theirs, module))

    def test_a_large_transaction(self) -> None:
        rows = [(i, str(i) * 20_000) for i in range(99, -1, -1)]
        self.compare([("executemany", "insert into t values (?, ?)", rows),
                      ("executemany", "insert into u values (? + 1, ?)", rows + rows[:1]),
                      ("execute", "commit")], "")

    def test_the_last_row_id_of_the_c_library(self) -> None:
        ours = CDriver(os.environ["RAFTCS_LIBRARY"], "raftcs_sql_", self.cluster.endpoints,
                       self.create())
        with closing(ours), closing(plain_sqlite()) as theirs:
            for call in [("execute", self.SCHEMA + self.MORE_SCHEMA), *self.draw(FIRST_SEED)]:
                found, wanted = ((each.call(*call), each.function("last_insert_rowid")(each.db))
                                 for each in (ours, theirs))
                self.assertEqual(found, wanted, call)


class OtherLanguage(Programs):
    def test_runner(self) -> None:
        environment = {**os.environ, "RAFTCS_ENDPOINTS": self.cluster.endpoints,
                       "LD_LIBRARY_PATH": os.path.dirname(os.environ["RAFTCS_LIBRARY"])}
        for seed in range(FIRST_SEED, FIRST_SEED + PROGRAMS):
            with self.subTest(seed), closing(plain_sqlite()) as theirs, subprocess.Popen(
                    sys.argv[2:], env=environment, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                    text=True) as runner:
                self.compare(seed, RunnerDriver(runner, self.create()), theirs)


if __name__ == "__main__":
    if sys.argv[1:2] == ["--runner"]:
        unittest.main(defaultTest="OtherLanguage", argv=sys.argv[:1])
    else:
        unittest.main(defaultTest=["Differential", "Counters"])
