"""Transactions of raftcs.sql take no locks and are serializable."""
import os
import signal
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor
from typing import Any
from unittest import mock

import raftcs
from rig.cluster import Cluster
from raftcs import sql
from raftcs._events import Reply
from sql_service import OneServer


class Transactions(OneServer, unittest.TestCase):
    def setUp(self):
        self.db = self.connect()
        self.db.executescript("create table stock(item text primary key, n int check (n >= 0));"
                              "create table log(id integer primary key, text);"
                              "insert into stock values ('tea', 5), ('milk', 7)")
        self.other = self.connect(self.db.service, isolation_level=None)

    def stock(self):
        return dict(self.other.execute("select item, n from stock").fetchall())

    def messages(self, use):
        """Calls `use`, and returns how many commands the client submitted meanwhile."""
        before = self.client.info().submitted
        use()
        return self.client.info().submitted - before

    def test_begin_commit_rollback(self):
        self.assertFalse(self.db.in_transaction)
        self.db.execute("select * from stock")
        self.assertFalse(self.db.in_transaction)
        self.db.execute("update stock set n = 1")
        self.assertTrue(self.db.in_transaction)
        self.assertEqual(self.db.execute("select n from stock").fetchall(), [(1,), (1,)])
        self.assertEqual(self.stock(), {"tea": 5, "milk": 7})
        self.db.rollback()
        self.assertFalse(self.db.in_transaction)
        self.assertEqual(self.db.execute("select sum(n) from stock").fetchone(), (12,))
        with self.db:
            self.db.execute("update stock set n = n - 1")
        self.assertEqual(self.stock(), {"tea": 4, "milk": 6})
        with self.assertRaises(KeyError), self.db:
            self.db.execute("update stock set n = 0")
            raise KeyError
        self.assertEqual(self.stock(), {"tea": 4, "milk": 6})
        self.assertRaises(sql.OperationalError, self.db.execute, "commit")
        self.assertRaises(sql.OperationalError, self.db.execute, "rollback")
        self.db.execute("begin immediate")
        self.assertRaises(sql.OperationalError, self.db.execute, "begin")
        self.db.execute("delete from stock")
        self.db.isolation_level = None  # commits, as in sqlite3
        self.assertEqual(self.stock(), {})

    def test_what_was_read_and_has_changed_is_a_conflict(self):
        self.db.execute("begin")
        n, = self.db.execute("select n from stock where item = 'tea'").fetchone()
        self.db.execute("update stock set n = ? where item = 'tea'", [n - 1])
        self.other.execute("update stock set n = 9 where item = 'tea'")
        with self.assertRaises(sql.Conflict) as raised:
            self.db.commit()
        self.assertEqual(raised.exception.sqlstate, "40001")
        self.assertEqual(raised.exception.sqlite_errorname, "SQLITE_BUSY_SNAPSHOT")
        self.assertFalse(self.db.in_transaction)
        self.assertEqual(self.stock()["tea"], 9)

    def test_a_transaction_with_a_conflict_cannot_continue(self):
        self.db.execute("begin")
        self.db.execute("select n from stock where item = 'tea'").fetchone()
        self.other.execute("update stock set n = 9 where item = 'tea'")
        for _ in range(2):
            with self.assertRaises(sql.Conflict):
                self.db.execute("update stock set n = 0 where item = 'milk'")
        self.assertRaises(sql.Conflict, self.db.commit)
        self.assertRaisesRegex(sql.OperationalError, "earlier commit failed", self.db.commit)
        self.assertEqual(self.stock(), {"tea": 9, "milk": 7})

    def test_a_change_to_unread_rows_is_no_conflict(self):
        self.db.execute("begin")
        cursor = self.db.execute("select item from stock order by item")
        self.assertEqual(cursor.fetchone(), ("milk",))  # later rows are not read
        self.db.execute("update stock set n = n + 1")
        self.db.execute("insert into log(text) values ('up')")
        self.other.execute("insert into stock values ('rice', 1)")
        self.other.execute("insert into log(text) values ('new')")
        self.db.commit()
        self.assertEqual(self.stock(), {"tea": 6, "milk": 8, "rice": 2})

    def test_lastrowid_after_commit_is_the_committed_one(self) -> None:
        for insert in ("insert into log(text) values (?)", "insert into log values (null, ?)"):
            for count in (1, 3):
                with self.subTest(insert, count=count):
                    self.other.execute("delete from log")
                    cursors = [self.db.execute(insert, [i]) for i in range(count)]
                    self.db.execute("update stock set n = n + 1")
                    self.other.executemany(insert, [["other"]] * 20)
                    self.db.commit()
                    stored = dict(self.other.execute("select id, text from log"))
                    self.assertEqual([stored.get(cursor.lastrowid) for cursor in cursors],
                                     list(range(count)))
                    self.assertEqual(len(stored), 20 + count)

    def test_a_live_cursor_does_not_change_row_ids(self) -> None:
        with raftcs.Client(self.cluster.endpoints) as client:  # ids are reserved among sessions
            db = sql.connect(client, self.db.service)
            cursors = [db.execute("insert into log(text) values ('x')") for _ in range(3)]
            db.commit()
        self.assertEqual([cursor.lastrowid for cursor in cursors], [1, 2, 3])
        self.assertEqual(self.db.execute("select id from log").fetchall(), [(1,), (2,), (3,)])

    def test_lastrowid_when_another_insert_precedes_every_message(self) -> None:
        insert = "insert into log(text) values (?)"
        other = self.other

        class Disturbed(sql.Connection):
            def _send(self, ask: Any) -> Any:
                other.execute(insert, ["other"])
                return super()._send(ask)

        with raftcs.Client(self.cluster.endpoints) as client:
            db = Disturbed(client, self.db.service)
            cursors = [db.execute(insert, [i]) for i in range(3)]
            db.commit()
        self.assertEqual(other.execute("select text, id from log where text < 3").fetchall(),
                         [(i, cursor.lastrowid) for i, cursor in enumerate(cursors)])

    def test_rowcount_after_commit_is_the_committed_one(self) -> None:
        self.other.execute("create trigger sold after update on stock begin "
                           "insert into log(text) values (new.item); end")
        buy = "update stock set n = n - 5 where item = ? and n >= 5"
        buyers = [self.connect(self.db.service) for _ in range(3)]
        cursors = [buyers[0].execute(buy, ["tea"]), buyers[1].execute(buy, ["tea"]),
                   buyers[2].executemany(buy, [["tea"], ["milk"]])]
        self.assertEqual(self.messages(buyers[0].commit), 1)
        buyers[1].commit()
        buyers[2].commit()
        self.assertEqual([cursor.rowcount for cursor in cursors], [1, 0, 1])
        self.assertEqual(self.stock(), {"tea": 0, "milk": 2})

    def test_unread_rows_of_returning_are_the_committed_ones(self) -> None:
        cursor = self.db.execute("update stock set n = n + 1 where item = 'tea' returning n")
        self.other.execute("update stock set n = 50")
        self.assertRaises(sql.Conflict, self.db.commit)
        cursor = self.db.execute("insert into log(text) values ('x') returning id")
        self.db.commit()
        self.assertEqual(cursor.fetchall(), self.db.execute("select id from log").fetchall())

    def test_an_interrupted_statement_leaves_the_transaction_usable(self) -> None:
        self.db.execute("update stock set n = 1")
        with mock.patch.object(self.db, "_send", side_effect=KeyboardInterrupt):
            self.assertRaises(KeyboardInterrupt, self.db.execute, "delete from stock")
        # Commit in the middle of a statement, as a signal handler might.
        with mock.patch.object(self.client, "query", lambda *_, **__: self.db.commit() or Reply(
                b"", 0, 1, 1)):
            self.assertRaises(sql.ServiceError, self.db.execute, "delete from stock")
        self.assertEqual(self.stock(), {"tea": 1, "milk": 1})

    def test_a_failed_block_of_a_script_leaves_no_transaction(self) -> None:
        self.assertRaises(sql.IntegrityError, self.db.executescript,
                          "update stock set n = 1; begin immediate; update stock set n = 2;"
                          "savepoint a; update stock set n = -1; commit")
        self.assertFalse(self.db.in_transaction)
        self.assertEqual(self.stock(), {"tea": 1, "milk": 1})

    def test_a_rowcount_that_was_read_still_conflicts(self) -> None:
        unread = self.db.execute("update stock set n = 0")
        self.assertEqual(self.db.execute("delete from stock").rowcount, 2)
        self.other.execute("insert into stock values ('rice', 1)")
        self.assertRaises(sql.Conflict, unread.connection.commit)
        self.assertEqual(self.stock(), {"tea": 5, "milk": 7, "rice": 1})

    def test_rowcount_after_a_commit_near_the_size_limit(self) -> None:
        cursor = self.db.executemany("insert into log values (null, ?)", [["x" * 495]] * 2000)
        self.db.commit()
        self.assertEqual(cursor.rowcount, 2000)

    def test_an_unconfirmed_value_is_an_error_after_commit(self) -> None:
        late = self.connect(self.db.service, late_errors=True)
        first, last = (late.execute("insert into log(text) values ('x')") for _ in range(2))
        late.commit()
        self.assertEqual(last.lastrowid, 2)
        for attribute in ("rowcount", "lastrowid"):
            self.assertRaisesRegex(sql.ProgrammingError, "before commit", getattr, first, attribute)

    def test_the_end_of_the_rows_is_read_too(self):
        self.db.execute("begin")
        self.assertEqual(len(self.db.execute("select item from stock").fetchall()), 2)
        self.db.execute("insert into log(text) values ('two')")
        self.other.execute("insert into stock values ('rice', 1)")
        self.assertRaises(sql.Conflict, self.db.commit)

    def test_an_error_that_was_seen_is_part_of_it(self):
        self.db.execute("begin")
        with self.assertRaises(sql.IntegrityError):
            self.db.execute("insert into stock values ('tea', 1)")
        self.db.execute("update stock set n = n + 1 where item = 'tea'")
        self.db.commit()
        self.assertEqual(self.stock()["tea"], 6)
        self.db.execute("begin")
        with self.assertRaises(sql.IntegrityError):
            self.db.execute("insert into stock values ('tea', 1)")
        self.db.execute("update stock set n = n + 1 where item = 'tea'")
        self.other.execute("delete from stock where item = 'tea'")
        self.assertRaises(sql.Conflict, self.db.commit)

    def test_a_constraint_that_fails_only_at_the_end_is_named(self):
        self.db.execute("insert into stock values ('rice', 1)")
        self.other.execute("insert into stock values ('rice', 2)")
        with self.assertRaises(sql.IntegrityError) as raised:
            self.db.commit()
        self.assertEqual(raised.exception.sqlite_errorname, "SQLITE_CONSTRAINT_PRIMARYKEY")
        self.assertEqual(self.stock()["rice"], 2)

    def test_savepoints(self):
        self.db.isolation_level = None
        self.db.execute("begin")
        self.db.execute("savepoint a")
        self.db.execute("update stock set n = 0 where item = 'tea'")
        self.db.execute('rollback to "A"')
        self.db.execute("savepoint b")
        self.db.execute("update stock set n = 0 where item = 'milk'")
        self.db.execute("release a")
        self.assertRaises(sql.OperationalError, self.db.execute, "release b")
        self.db.execute("commit")
        self.assertEqual(self.stock(), {"tea": 5, "milk": 0})
        self.db.execute("savepoint outer")  # begins a transaction, and its release ends it
        self.db.execute("savepoint inner")
        self.db.execute("delete from stock")
        self.db.execute("release inner")
        self.assertTrue(self.db.in_transaction)
        self.db.execute("release outer")
        self.assertFalse(self.db.in_transaction)
        self.assertEqual(self.stock(), {})

    def test_a_statement_that_rolls_all_back(self):
        self.other.execute("create trigger never before delete on log begin "
                           "select raise(rollback, 'the log stays'); end")
        self.db.execute("insert into log(text) values ('x')")
        with self.assertRaisesRegex(sql.IntegrityError, "the log stays"):
            self.db.execute("delete from log")
        self.assertFalse(self.db.in_transaction)
        self.db.execute("update stock set n = 0")
        with self.assertRaises(sql.IntegrityError):
            self.db.execute("insert or rollback into stock values ('tea', 1)")
        self.assertFalse(self.db.in_transaction)
        self.assertEqual(self.stock(), {"tea": 5, "milk": 7})

    def test_executemany_that_fails_midway(self):
        with self.assertRaises(sql.IntegrityError):
            self.db.executemany("insert into stock values (?, 1)", [["a"], ["tea"], ["b"]])
        self.db.commit()  # the earlier statements took effect, as in sqlite3
        self.assertEqual(self.stock(), {"tea": 5, "milk": 7, "a": 1})

    def test_executemany_begins_before_it_takes_parameters(self) -> None:
        self.db.executemany("update stock set n = ?", ([self.db.in_transaction] for _ in range(1)))
        self.db.commit()
        self.assertEqual(self.stock(), {"tea": 1, "milk": 1})

    def test_time_and_random_values_are_the_same_at_commit(self):
        self.db.execute("begin")
        values = self.db.execute("select random(), strftime('%f', 'now')").fetchone()
        self.db.execute("insert into log(text) select random()")
        text = self.db.execute("select text from log").fetchone()
        self.db.commit()
        self.assertEqual(self.db.execute("select text from log").fetchone(), text)
        self.assertNotEqual(self.db.execute("select random()").fetchone()[0], values[0])

    def test_threads_share_a_transaction(self):
        db = self.connect(self.db.service, check_same_thread=False)
        db.execute("begin")
        threads = [threading.Thread(target=db.execute, args=("update stock set n = n + 1",))
                   for _ in range(20)]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
        db.executemany("insert into log(text) values (?)", db.execute("select item from stock"))
        db.commit()
        self.assertEqual(self.stock(), {"tea": 25, "milk": 27})
        self.assertEqual(db.execute("select count(*) from log").fetchone(), (2,))

    def test_late_errors_make_it_one_message(self):
        late = self.connect(self.db.service, late_errors=True)

        def write():
            with late:
                for _ in range(5):
                    late.execute("update stock set n = n - 1 where item = 'tea'")

        self.assertEqual(self.messages(write), 1)
        with self.assertRaises(sql.IntegrityError):
            write()
        self.assertEqual(self.stock()["tea"], 0)
        cursor = late.execute("insert into log(text) values ('x')")
        late.execute("update stock set n = 1")
        self.assertEqual((cursor.rowcount, cursor.lastrowid), (1, 1))
        late.execute("update stock set n = -1")
        late.execute("delete from log")
        with self.assertRaises(sql.IntegrityError):  # from the previous statement
            late.execute("select * from log")
        self.assertRaises(sql.IntegrityError, late.commit)
        self.assertEqual(self.stock()["tea"], 0)

    def test_a_read_only_transaction_sends_no_command(self):
        self.db.execute("begin")
        self.db.execute("select * from stock").fetchall()
        self.assertEqual(self.messages(self.db.commit), 0)

    def test_conflicts_are_tried_again(self):
        def take(db):
            n, = db.execute("select n from stock where item = 'milk'").fetchone()
            db.execute("update stock set n = ? where item = 'milk'", [n + 1])
            return n

        found = []

        def work():
            db = self.connect(self.db.service, check_same_thread=False)
            found.extend(db.transaction(take) for _ in range(25))

        threads = [threading.Thread(target=work) for _ in range(4)]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
        self.assertEqual(sorted(found), list(range(7, 107)))
        self.assertEqual(self.stock()["milk"], 107)

    def test_retries_of_conflicts_are_limited(self):  # ATTEMPTS
        calls = []

        def disturbed(db):
            calls.append(db.execute("select n from stock where item = 'tea'").fetchone())
            self.other.execute("update stock set n = n + 1 where item = 'tea'")
            db.execute("update stock set n = 0 where item = 'milk'")

        with self.assertRaises(sql.Conflict):
            self.db.transaction(disturbed, attempts=3)
        self.assertEqual(calls, [(5,), (6,), (7,)])
        with self.assertRaises(ZeroDivisionError):
            self.db.transaction(lambda db: 1 / 0)
        self.assertFalse(self.db.in_transaction)

    def test_the_number_of_a_new_row_stays_while_others_add_theirs(self):
        third = self.connect(self.db.service)
        with raftcs.Client(self.cluster.endpoints) as client:
            other = sql.connect(client, self.db.service, isolation_level=None)
            other.execute("insert into log(text) values ('before')")
            numbers = {}
            for db in (self.db, third):
                numbers[db] = db.execute("insert into log(text) values ('new')").lastrowid
                db.execute("insert into stock values (?, 1)", [f"of {numbers[db]}"])
            other.execute("insert into log(text) values ('of another')")
            third.commit()
            self.db.commit()
        self.assertEqual(self.db.execute("select id from log where text = 'new' order by id")
                         .fetchall(), [(number,) for number in sorted(numbers.values())])


class Unknown(OneServer, unittest.TestCase):
    def test_a_commit_with_an_unknown_outcome_is_never_run_again(self):
        service = self.create()
        with raftcs.Client(self.cluster.endpoints) as client:
            db = sql.connect(client, service, timeout=1)
            db.execute("create table counter(n int)")
            db.execute("insert into counter values (0)")
            db.commit()
            db.execute("update counter set n = n + 1")
            pid = self.cluster.pids[1]
            os.kill(pid, signal.SIGSTOP)
            os.waitpid(pid, os.WUNTRACED)  # until all its threads are stopped
            try:
                with self.assertRaises(sql.OutcomeUnknown) as raised:
                    db.commit()
                self.assertFalse(db.in_transaction)
                self.assertRaises(sql.ServiceError, db.execute, "select 1")
            finally:
                os.kill(pid, signal.SIGCONT)
            self.assertIsInstance(raised.exception, raftcs.OutcomeUnknown)
            self.assertIsInstance(raised.exception, sql.DatabaseError)
            self.assertNotIsInstance(raised.exception, sql.OperationalError)
            db.timeout = 20
            db.commit()  # no transaction is left to commit
            self.assertLess(db.execute("select n from counter").fetchone()[0], 2)


class LeaderKilled(unittest.TestCase):
    THREADS, EACH = 4, 30

    def test_transactions_count_once(self):
        with Cluster(3) as cluster, raftcs.Client(cluster.endpoints) as client:
            client.wait_connected()
            client.admin("service_create", {"name": "shop", "type": "org.raftcs.sql"})
            db = sql.connect(client, "shop", timeout=60)
            db.executescript("create table counter(n int); insert into counter values (0)")
            found, some = [], threading.Semaphore(0)

            def count(one):
                n, = one.execute("select n from counter").fetchone()
                one.execute("update counter set n = ?", [n + 1])
                return n

            def work():
                with sql.connect(cluster.endpoints, "shop", timeout=60) as one:
                    for _ in range(self.EACH):
                        found.append(one.transaction(count, attempts=1000))
                        some.release()
                one.close()

            threads = [threading.Thread(target=work) for _ in range(self.THREADS)]
            for thread in threads:
                thread.start()
            for _ in range(self.THREADS * self.EACH // 4):
                some.acquire()
            cluster.kill(client.admin("status")["leader"])
            for thread in threads:
                thread.join()
            self.assertEqual(sorted(found), list(range(self.THREADS * self.EACH)))
            self.assertEqual(db.execute("select n from counter").fetchone(), (len(found),))


class ConcurrentInserts(OneServer, unittest.TestCase):
    def test_writers_of_parents_and_children_get_ids_of_their_own(self) -> None:
        service = self.create()
        db = self.connect(service)
        db.executescript("create table parent(id integer primary key autoincrement, a);"
                         "create table child(id integer primary key autoincrement, parent)")

        def write(_: int) -> None:
            own = self.connect(service)
            for _ in range(15):
                with own:
                    parent = own.execute("insert into parent(a) values (1)").lastrowid
                    own.executemany("insert into child(parent) values (?)", [(parent,)] * 2)

        with ThreadPoolExecutor(8) as pool:
            list(pool.map(write, range(8)))
        self.assertEqual(db.execute("select count(distinct parent) from child").fetchone(), (120,))


if __name__ == "__main__":
    unittest.main()
