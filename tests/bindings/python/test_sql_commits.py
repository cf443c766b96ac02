"""commit() never returns without the rows: after a failed commit, and with `autocommit`."""
import asyncio
import itertools
import sqlite3
import sys
import unittest
from contextlib import closing
from typing import Any, List

from raftcs import aio_sql, sql
from sql_service import OneServer
from test_sql_differential import Awaited

CHILD = "insert into child values (1)"


class Commits(OneServer, unittest.TestCase):
    def open(self, service: str, **options: Any) -> Any:
        return self.connect(service, **options)

    def setUp(self) -> None:
        self.other = self.connect(isolation_level=None)
        self.other.executescript("""create table parent(id integer primary key);
            create table child(p references parent deferrable initially deferred)""")
        self.db = self.open(self.other.service, lock_timeout=0)
        self.addCleanup(self.db.close)

    def rows(self, table: str) -> List[int]:
        return [value for value, in self.other.execute(f"select * from {table} order by 1")]

    def fail_on_the_lock(self) -> None:
        self.db.execute("insert into parent values (?)", [1])
        self.other.execute("begin immediate")
        for _ in range(2):
            self.assertRaisesRegex(sql.OperationalError, "locked", self.db.commit)
        self.other.execute("commit")

    def fail_on_the_key(self) -> None:
        self.db.execute(CHILD)
        for _ in range(2):
            self.assertRaises(sql.IntegrityError, self.db.commit)

    def assert_lost(self) -> None:
        for _ in range(2):
            self.assertRaisesRegex(sql.OperationalError, "earlier commit failed", self.db.commit)
        self.db.rollback()
        self.db.commit()

    def test_a_locked_commit_is_sent_again(self) -> None:
        self.fail_on_the_lock()
        self.db.execute("pragma busy_timeout = 1000")
        self.db.commit()
        self.db.commit()
        self.assertEqual(self.rows("parent"), [1])

    def test_a_locked_transaction_cannot_continue(self) -> None:
        self.fail_on_the_lock()
        self.db.execute("insert into parent values (?)", [2])
        self.assert_lost()
        self.assertEqual(self.rows("parent"), [])

    def test_a_transaction_that_lacked_a_parent_cannot_continue(self) -> None:
        self.fail_on_the_key()
        self.db.execute("select * from parent")
        self.db.execute("insert into parent values (1)")
        self.assert_lost()
        self.assertEqual(self.rows("parent") + self.rows("child"), [])

    def test_another_connection_adds_the_parent(self) -> None:
        self.fail_on_the_key()
        self.other.execute("insert into parent values (1)")
        self.db.commit()
        self.assertEqual(self.rows("child"), [1])

    def test_a_transaction_may_run_again_without_a_rollback(self) -> None:
        self.fail_on_the_key()
        self.db.execute("insert into parent values (1)")
        self.db.execute(CHILD)
        self.db.commit()
        self.assertEqual(self.rows("child"), [1])

    def test_rollback_and_begin_start_afresh(self) -> None:
        for number, start in enumerate((self.db.rollback, lambda: self.db.execute("begin")), 2):
            self.fail_on_the_key()
            start()
            self.db.execute("insert into parent values (?)", [number])
            self.db.commit()
        self.assertEqual((self.rows("parent"), self.rows("child")), ([2, 3], []))

    def test_a_conflict_is_not_forgotten_by_another_commit(self) -> None:
        self.db.execute("insert into parent values (1)")
        self.db.execute("select * from parent").fetchall()
        self.other.execute("insert into parent values (2)")
        self.assertRaises(sql.Conflict, self.db.commit)
        self.assert_lost()

    def test_autocommit(self) -> None:
        self.assertEqual(self.db.autocommit, sql.LEGACY_TRANSACTION_CONTROL)
        db = getattr(self.db, "target", self.db)
        self.assertRaises(ValueError, setattr, db, "autocommit", 1)
        db.autocommit = True
        self.db.execute("insert into parent values (1)")
        self.db.rollback()
        self.assertEqual(self.rows("parent"), [1])

    def test_without_autocommit_a_transaction_is_always_open(self) -> None:
        self.db = self.open(self.other.service, lock_timeout=0, autocommit=False)
        self.fail_on_the_lock()
        self.assertTrue(self.db.in_transaction)
        self.db.commit()
        self.db.executescript("drop table child")
        self.db.close()
        self.assertEqual((self.rows("parent"), self.rows("child")), ([1], []))


class AsyncCommits(Commits):
    def open(self, service: str, **options: Any) -> Any:
        loop = asyncio.new_event_loop()
        self.addCleanup(loop.close)
        return Awaited(aio_sql, loop).connect(self.cluster.endpoints, service, **options)


class Blocks(OneServer, unittest.TestCase):
    def test_a_block_rolls_back_when_its_commit_fails(self) -> None:
        db = self.connect()
        db.executescript("""create table parent(id integer primary key);
            create table child(p references parent deferrable initially deferred)""")
        with self.assertRaises(sql.IntegrityError), db:
            db.execute(CHILD)
        with db:
            db.execute("insert into parent values (2)")

    def test_transaction_commits_in_every_mode(self) -> None:
        other = self.connect()
        other.execute("create table t(n)")
        for mode in (True, False):
            with closing(self.connect(other.service, autocommit=mode)) as db:
                db.transaction(lambda each: each.execute("insert into t values (1)"))
                self.assertEqual(db.in_transaction, not mode)
        self.assertEqual(other.execute("select count(*) from t").fetchone(), (2,))

    @unittest.skipIf(sys.version_info < (3, 12), "sqlite3 has autocommit from Python 3.12 on")
    def test_autocommit_is_that_of_sqlite3(self) -> None:
        calls = ("insert", "commit", "rollback", "script", "begin", True, False, -1)

        def call(db: Any, what: Any) -> Any:
            try:
                if what in ("commit", "rollback"):
                    getattr(db, what)()
                elif what == "script":
                    db.executescript("insert into t values (1)")
                elif isinstance(what, str):
                    db.execute("insert into t values (1)" if what == "insert" else what)
                else:
                    db.autocommit = what
            except sqlite3.OperationalError as error:
                return str(error)
            return db.in_transaction, db.execute("select count(*) from t").fetchone()

        with closing(sqlite3.connect(":memory:")) as plain, closing(self.connect()) as ours:
            for db in (plain, ours):
                db.execute("create table t(n)")
            for mode, *others in itertools.product(calls[-3:], calls, calls):
                for what in (mode, *others):
                    self.assertEqual(call(ours, what), call(plain, what), (mode, others, what))


if __name__ == "__main__":
    unittest.main(verbosity=2)
