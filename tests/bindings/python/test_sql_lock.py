"""BEGIN IMMEDIATE of raftcs.sql serializes transactions, whatever happens to the lock's holder."""
import threading
import time
import unittest
from unittest import mock

from rig.cluster import Cluster
from raftcs import _sql_protocol, aio_sql, sql
from raftcs._events import Reply
from sql_service import OneServer

SHORT_MS = 600


def with_hold_ms(hold_ms):
    """How long the programs of this test may have the lock."""
    return mock.patch.object(_sql_protocol, "HOLD_MS", hold_ms)


def add_one(db):
    """A read-modify-write that conflicts with every concurrent one."""
    n, = db.execute("select n from counter").fetchone()
    db.execute("update counter set n = ?", [n + 1])


class Locks(OneServer, unittest.TestCase):
    def setUp(self):
        self.db = self.connect()
        self.db.executescript("create table counter(n int); insert into counter values (0)")
        self.other = self.connect(self.db.service)

    def counted(self):
        return self.other.execute("select n from counter").fetchone()[0]

    def assert_locked(self, locked=True):
        """Whether another connection gets the lock at once."""
        with self.connect(self.db.service, lock_timeout=0) as third:
            if not locked:
                third.execute("begin immediate")
                third.rollback()
                return
            with self.assertRaises(sql.OperationalError) as raised:
                third.execute("begin immediate")
            self.assertEqual(raised.exception.sqlite_errorname, "SQLITE_BUSY")
            self.assertIn("database is locked", str(raised.exception))
            self.assertFalse(third.in_transaction)

    def test_transactions_with_the_lock_never_conflict(self):
        failures = []

        def work(isolation_level):
            db = self.connect(self.db.service, isolation_level=isolation_level,
                              check_same_thread=False)
            try:
                for _ in range(20):
                    if isolation_level is None:
                        db.execute("begin exclusive")
                    else:
                        db.execute("update counter set n = n")  # begins by itself
                    add_one(db)
                    db.commit()
            except Exception as error:  # pylint: disable=broad-except
                failures.append(error)

        threads = [threading.Thread(target=work, args=(level,)) for level in (None, "IMMEDIATE")]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
        self.assertEqual((failures, self.counted()), ([], 40))

    def test_the_lock_is_free_after_each_transaction(self):
        for end in ("commit", "rollback"):
            for use in (lambda: None, lambda: add_one(self.db),
                        lambda: self.db.execute("select n from counter").fetchall()):
                self.db.execute("begin immediate")
                use()
                self.assert_locked()
                self.db.execute(end)
                self.assert_locked(False)
        self.db.execute("begin immediate")
        add_one(self.db)
        self.other.execute("pragma busy_timeout = 0")
        self.other.execute("update counter set n = 50")
        self.assertRaisesRegex(sql.OperationalError, "locked", self.other.commit)
        self.db.commit()
        self.assert_locked(False)
        self.db.execute("begin immediate")
        with self.assertRaises(sql.OperationalError):
            self.db.execute("insert or rollback into nothing values (1)")
        self.assertTrue(self.db.in_transaction)
        self.db.close()
        self.assert_locked(False)

    def test_when_sqlite_has_ended_the_transaction(self):
        self.db.execute("create table one(a unique)")
        self.db.commit()
        self.db.execute("begin immediate")
        self.db.execute("insert into one values (1)")
        with self.assertRaises(sql.IntegrityError):
            self.db.execute("insert or rollback into one values (1)")
        self.assertFalse(self.db.in_transaction)
        self.assert_locked(False)

    def test_a_holder_that_stays_idle(self):  # HOLD_MS
        with with_hold_ms(SHORT_MS):
            self.other = self.connect(self.db.service)
            self.other.execute("begin immediate")
            begin = time.monotonic()
            self.db.execute("begin immediate")
            self.assertGreater(time.monotonic() - begin, SHORT_MS / 1000 * 0.5)
            add_one(self.db)
            self.db.commit()
        self.assertEqual(self.counted(), 1)

    def test_a_holder_that_is_too_slow(self):
        with with_hold_ms(SHORT_MS):
            self.other = self.connect(self.db.service)
            self.other.execute("begin immediate")
            add_one(self.other)
            self.db.execute("begin immediate")  # after that time
            add_one(self.db)
            self.db.commit()
            self.assertRaises(sql.Conflict, self.other.commit)
        self.assertEqual(self.counted(), 1)

    def test_a_transaction_takes_the_lock_after_repeated_conflicts(self):
        locked = []

        def disturbed(db):
            if len(locked) < 3:
                add_one(db)
                self.assert_locked(False)
                self.other.execute("update counter set n = n + 1")
                self.other.commit()
            else:
                self.assert_locked()
                add_one(db)
            locked.append(len(locked) >= 3)

        self.db.transaction(disturbed)
        self.assertEqual((locked, self.counted()), ([False, False, False, True], 4))
        self.assert_locked(False)

    def test_a_transaction_continues_without_the_lock(self):
        self.db = self.connect(self.db.service, lock_timeout=0.01)
        attempts = []

        def disturbed(db):
            attempts.append(db)
            self.other.rollback()
            add_one(db)
            if len(attempts) < 5:
                self.connect(self.db.service, isolation_level=None).execute(
                    "update counter set n = n + 1")
                self.other.execute("begin immediate")  # until the next attempt has begun
                add_one(db)  # conflicts

        self.db.transaction(disturbed)
        self.assertEqual((len(attempts), self.counted()), (5, 5))

    def test_an_older_behaviour_version_has_no_lock(self):
        unknown = Reply(b"\x91\xb8there is no such command", 4, 1, 1)
        with mock.patch.object(self.db, "_send", return_value=unknown):
            self.db.execute("begin immediate")
        self.assertTrue(self.db.in_transaction)


class Asyncio(OneServer, unittest.IsolatedAsyncioTestCase):
    async def test_begin_immediate(self):
        service = self.create()
        async with aio_sql.connect(self.cluster.endpoints, service) as db, \
                aio_sql.connect(self.cluster.endpoints, service, lock_timeout=0.05) as other:
            await db.execute("begin immediate")
            with self.assertRaises(sql.OperationalError) as raised:
                await other.execute("begin immediate")
            self.assertEqual(raised.exception.sqlite_errorname, "SQLITE_BUSY")
            await db.rollback()
            await other.execute("begin immediate")
            await other.rollback()
            other.isolation_level = "EXCLUSIVE"
            await db.execute("create table t(a)")
            await other.execute("insert into t values (1)")
            db.isolation_level = "IMMEDIATE"
            insert = db.execute("insert into t values (2)")
            await other.commit()
            await insert
            await db.commit()


class DyingLeader(unittest.TestCase):
    def test_the_lock_is_where_it_was(self):
        with with_hold_ms(60_000), Cluster(3) as cluster, \
                sql.connect(cluster.endpoints, "shop", timeout=30) as db:
            db._client.wait_connected()
            db._client.admin("service_create", {"name": "shop", "type": "org.raftcs.sql"})
            db.executescript("create table counter(n int); insert into counter values (0)")
            with sql.connect(cluster.endpoints, "shop", lock_timeout=60,
                             check_same_thread=False) as other:
                done = threading.Event()

                def wait():
                    other.execute("begin immediate")
                    add_one(other)
                    other.commit()
                    done.set()

                db.execute("begin immediate")
                add_one(db)
                waiting = threading.Thread(target=wait)
                waiting.start()
                status = db._client.admin("status")
                cluster.kill(status["leader"])
                self.assertFalse(done.wait(1))
                db.commit()
                self.assertTrue(done.wait(30))
                waiting.join()
            self.assertEqual(db.execute("select n from counter").fetchone(), (2,))


if __name__ == "__main__":
    unittest.main()
