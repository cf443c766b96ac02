"""Faults that CPython's test_sqlite3 found (scripts/sql-suites.sh), and what programs expect of
`timeout` and of a restore."""
import os
import pathlib
import sqlite3
import unittest
from typing import Any, Iterator, Tuple
from unittest import mock

from rig.cluster import Cluster
from sql_service import OneServer
from cluster.sqlsuites import differences
from test_sql_differential import CDriver

import raftcs
from raftcs import sql

ROOT = pathlib.Path(__file__).parents[3]


class AsSqlite3(OneServer, unittest.TestCase):
    def setUp(self) -> None:
        self.db = self.connect(detect_types=sql.PARSE_COLNAMES, cached_statements=5)
        self.db.execute("create table t(x)")

    def test_the_module_has_the_names(self) -> None:
        constants = [name for name in vars(sqlite3) if name.startswith("SQLITE_")]
        for name in (*constants, "adapt", "adapters", "converters", "PrepareProtocol",
                     "complete_statement", "enable_callback_tracebacks"):
            self.assertIs(getattr(sql, name), getattr(sqlite3, name))

    def test_a_null_character(self) -> None:
        self.assertRaisesRegex(sql.ProgrammingError, "null char", self.db.execute, "select 1\0")
        self.assertRaises(ValueError, self.db.executescript, "select 1;\0")

    def test_a_subclass_that_forgets_init(self) -> None:
        db, cursor = sql.Connection.__new__(sql.Connection), sql.Cursor.__new__(sql.Cursor)
        for call in (db.cursor, db.close, lambda: db.isolation_level, lambda: db.total_changes,
                     lambda: db.in_transaction, cursor.close, cursor.fetchone,
                     lambda: cursor.execute("select 1")):
            self.assertRaisesRegex(sql.ProgrammingError, "__init__ not called", call)

    def test_the_isolation_level_is_in_capitals(self) -> None:
        self.db.isolation_level = "immediate"
        self.assertEqual(self.db.isolation_level, "IMMEDIATE")

    def test_a_factory_must_return_a_real_cursor(self) -> None:
        self.assertRaises(TypeError, self.db.cursor, lambda _: mock.Mock(spec=sql.Cursor))

    def test_parameters_must_not_use_their_cursor(self) -> None:
        cursor = self.db.cursor()

        def rows() -> Iterator[Tuple[int]]:
            cursor.execute("insert into t values (1)")
            yield (2,)

        with self.assertRaisesRegex(sql.ProgrammingError, "Recursive"):
            cursor.executemany("insert into t values (?)", rows())
        self.assertEqual(cursor.execute("select * from t").fetchall(), [])

    def test_values_are_converted_as_by_sqlite3(self) -> None:
        ours = self.connect(detect_types=sqlite3.PARSE_COLNAMES)
        theirs = sqlite3.connect(":memory:", detect_types=sqlite3.PARSE_COLNAMES)
        self.addCleanup(theirs.close)
        query = 'select ?1, typeof(?1), ?1 as "bytes [RAW]"'
        with mock.patch.dict(sqlite3.converters, RAW=bytes):
            for value in (1e20, 1e-7, 1.5e300, 0.1 + 0.2, 3.0, -0.0, float("inf"), float("-inf"),
                          float("nan"), 2**63 - 1, -2**63, True, "9" * 20, "1e999", "", b"", None):
                with self.subTest(value):
                    self.assertEqual(repr(ours.execute(query, [value]).fetchall()),
                                     repr(theirs.execute(query, [value]).fetchall()))

    def test_a_converter_must_not_use_its_cursor(self) -> None:
        cursor = self.db.cursor()
        for use in (cursor.close, cursor.fetchall, lambda: cursor.__init__(self.db)):
            with mock.patch.dict(sqlite3.converters, USE=lambda _, use=use: use()):
                cursor.execute('select 1 as "x [use]"')
                self.assertRaisesRegex(sql.ProgrammingError, "Recursive", cursor.fetchall)

    def test_an_adapter_that_empties_the_parameters(self) -> None:
        class Clears:
            def __conform__(self, _: Any) -> int:
                parameters.clear()
                return 1

        parameters = [Clears(), 2]
        self.assertRaises(IndexError, self.db.execute, "select ?, ?", parameters)

    def test_a_column_name_ends_before_its_type(self) -> None:
        cursor = self.db.execute('select 1 as "a[b]", 2 as "c d [e]"')
        self.assertEqual([column[0] for column in cursor.description], ["a", "c d"])

    def test_text_is_decoded_when_it_is_fetched(self) -> None:
        cursor = self.db.execute("select 'a' as word union all select cast(x'ff' as text)")
        self.db.text_factory = bytes
        self.assertEqual(cursor.fetchone(), (b"a",))
        self.db.text_factory = str
        self.assertRaisesRegex(sql.OperationalError, "column 'word'", cursor.fetchone)


class Limits(OneServer, unittest.TestCase):
    def test_timeout_is_the_wait_for_the_lock(self) -> None:
        for options, wait_ms in (({}, 5000), ({"timeout": 30}, 30_000),
                                 ({"timeout": 30, "lock_timeout": 0}, 0)):
            db = self.connect(**options)
            self.assertEqual(db.execute("pragma busy_timeout").fetchone(), (wait_ms,))

    def test_a_timeout_of_zero_only_means_not_to_wait_for_the_lock(self) -> None:
        holder = self.connect(isolation_level=None)
        holder.execute("create table impatient(x)")
        for timeout in (0, -1):
            db = self.connect(holder.service, timeout=timeout, isolation_level=None)
            for _ in range(20):
                db.execute("insert into impatient values (1)")
            holder.execute("begin immediate")
            with self.assertRaisesRegex(sql.OperationalError, "database is locked"):
                db.execute("insert into impatient values (2)")
            holder.execute("commit")

    def test_too_many_parameters(self) -> None:
        db = self.connect()
        for begin in ("select 1", "begin"):
            db.execute(begin)
            for count in (32_767, 40_000):
                with self.assertRaisesRegex(sql.OperationalError, f"too many.*{count}.*32766"):
                    db.execute(f"select ?{count}", [1] * count)
            self.assertEqual(db.execute("select ?32766", [1] * 32_766).fetchone(), (1,))


class Restore(unittest.TestCase):
    def test_connections_continue_in_the_restored_cluster(self) -> None:
        with Cluster(1) as cluster:
            db = sql.connect(cluster.endpoints, timeout=60)
            self.addCleanup(db.close)
            db.executescript("create table t(x); insert into t values (1)")
            in_c = CDriver(os.environ["RAFTCS_LIBRARY"], "raftcs_sql_", cluster.endpoints, "sql")
            self.addCleanup(in_c.close)
            before = in_c.call("execute", "select * from t")
            backup = cluster.back_up()
            with raftcs.Client(cluster.endpoints) as client:
                old_id = client.admin("status")["cluster"].replace("-", "")
            bound = [sql.connect({"client.endpoints": cluster.endpoints, name: value}, timeout=60)
                     for name, value in (("client.cluster_id", old_id), ("client.expiry", "renew"))]
            for other in bound:
                self.addCleanup(other.close)
                other.execute("select 1")
            db.executescript("insert into t values (2)")
            db.execute("begin")
            self.assertEqual(db.execute("select count(*) from t").fetchone(), (2,))
            cluster.restore(backup)
            self.assertRaises(sql.Conflict, db.execute, "insert into t values (3)")
            db.rollback()
            self.assertEqual(in_c.call("execute", "select * from t"), before)
            db.executescript("insert into t values (4)")
            self.assertEqual(db.execute("select * from t").fetchall(), [(1,), (4,)])
            for other in bound:
                self.assertRaisesRegex(sql.ServiceError, "WRONG_CLUSTER", other.execute, "select 1")


class ListOfDifferences(unittest.TestCase):
    def test_the_manual_has_each_reason_with_its_counts(self) -> None:
        page = (ROOT / "docs/use/sql-from-python.md").read_text()
        table = page.split("| reason | Django | CPython |")[1].split("\n\n")[0].splitlines()[2:]
        rows = [[cell.strip() for cell in row.split("|")[1:4]] for row in table]
        listed = [(line.reason, line.suite) for line in differences.read()]
        self.assertEqual(
            {reason: [int(count or 0) for count in counts] for reason, *counts in rows},
            {reason: [listed.count((reason, suite)) for suite in ("django", "cpython")]
             for reason, _ in listed})

    def test_the_comparison_finds_unlisted_and_outdated_lines(self) -> None:
        listed = [differences.Difference("cpython", name, "")
                  for name in ("known", "fixed", "gone")]
        theirs = dict.fromkeys(("known", "fixed", "new", "hidden", "lost"), "passed")
        ours = {"known": "failed", "fixed": "passed", "new": "failed", "hidden": "skipped"}
        found = differences.surprises(listed, theirs, ours, True)
        self.assertEqual([line.split(": ")[1].split()[0] for line in found],
                         ["hidden", "lost", "new", "fixed", "gone"])


if __name__ == "__main__":
    unittest.main()
