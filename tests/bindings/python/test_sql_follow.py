"""Change feeds of raftcs.sql deliver each committed change once and in order, whatever happens to
connections, sessions and leaders."""
import signal
import subprocess
import sys
import threading
import time
import unittest
from unittest import mock

from rig.cluster import Cluster
from raftcs import _ffi, aio_sql, errors, sql
from sql_service import OneServer

PAUSED = """
import ast, sys
from raftcs import sql
with sql.Follower(ast.literal_eval(sys.argv[1]), "log", service=sys.argv[2]) as changes:
    print("begun", flush=True)
    for change in changes:
        print(change.row["text"], flush=True)
        if change.row["text"] == 3:
            break
    print("lost", changes._client.info().sessions_lost)
"""


def take(changes, count, timeout=20):
    """Returns that many changes, or fewer after a timeout."""
    found = []
    while len(found) < count:
        change = changes.next(timeout)
        if change is None:
            break
        found.append(change)
    return found


def shown(changes):
    return [(change.kind, change.table, *change.row.values()) for change in changes]


class Follow(OneServer, unittest.TestCase):
    def setUp(self):
        self.service = self.create()
        self.db = sql.connect(self.cluster.endpoints, self.service, isolation_level=None)
        self.addCleanup(self.db.close)
        self.db.executescript("create table orders(id integer primary key, item, n int);"
                              "create table log(text)")

    def test_a_change_feed_waits_while_the_disks_are_full(self) -> None:
        with sql.Follower(self.cluster.endpoints, "log", service=self.service) as changes:
            self.db.execute("insert into log values (1)")
            self.assertEqual(len(take(changes, 1)), 1)
            full = errors.make(_ffi.ERR_NO_SPACE)
            with mock.patch.object(type(changes._client), "submit", side_effect=full) as submit:
                while submit.call_count < 2:
                    self.assertIsNone(changes.next(0.1))
            self.db.execute("insert into log values (2)")
            self.assertEqual([change.row["text"] for change in take(changes, 1)], [2])

    def follow(self, *tables, since=None):
        changes = self.db.follow(*tables, since=since)
        self.addCleanup(changes.close)
        return changes

    def test_a_change_feed_delivers_the_commits_of_others(self):
        changes = self.follow("orders")
        self.db.execute("insert into log values ('begin')")
        with sql.connect(self.cluster.endpoints, self.service) as other:
            other.execute("insert into orders(item, n) values ('tea', 1), ('milk', 2)")
            other.execute("insert into orders(item, n) values ('never', 0)")
            other.execute("delete from orders where item = 'never'")
            other.commit()
            other.execute("delete from orders")
            other.rollback()
            first = take(changes, 2)
            other.execute("update orders set n = 5.5 where id = 1")
            other.execute("delete from orders where id = 2")
            other.commit()
        self.assertEqual(first[0][:3], ("insert", "orders", {"id": 1, "item": "tea", "n": 1}))
        second = take(changes, 2)
        self.assertEqual(shown(first[1:] + second), [
            ("insert", "orders", 2, "milk", 2), ("delete", "orders", 2),
            ("update", "orders", 1, "tea", 5.5)])
        versions = [change.version for change in first + second]
        self.assertEqual(versions, sorted(set(versions)))
        self.assertEqual([change.last for change in first + second],
                         [versions[1]] * 2 + [versions[3]] * 2)
        self.assertIsNone(changes.next(0.2))

    def test_a_change_feed_resumes_from_a_version(self):
        changes = self.follow()
        for n in range(5):
            self.db.execute("insert into log values (?)", [n])
        seen = take(changes, 3)
        self.assertEqual(changes.version, seen[-1].version)
        changes.close()
        later = self.follow(since=seen[-1].version)
        self.assertEqual([change.row["text"] for change in take(later, 2)], [3, 4])
        self.assertIsNone(later.next(0.2))
        self.assertEqual(self.follow("log", since=later.version).next(0.2), None)

    def test_a_change_feed_reports_lost_changes(self):
        changes = self.follow("log", since=1)  # before the feed began
        self.assertEqual(changes.next(5).kind, "lost")
        self.db.execute("insert into log values ('next')")
        self.assertEqual(changes.next(5).row, {"rowid": 1, "text": "next"})
        self.db.execute("alter table log add column more")
        self.assertEqual(changes.next(5).kind, "lost")
        self.db.execute("insert into log values ('a', x'ff')")
        self.assertEqual(changes.next(5).row, {"rowid": 2, "text": "a", "more": b"\xff"})

    def test_many_changes(self):
        changes = self.follow("orders")
        self.db.execute("insert into orders(item) with recursive n(i) as (select 1 union all "
                        "select i + 1 from n limit 100000) select 'item ' || i from n")
        self.assertEqual([change.row["id"] for change in take(changes, 100_000)],
                         list(range(1, 100_001)))

    def test_invalid_subscriptions_are_refused(self):
        with self.assertRaises(sql.OperationalError) as raised:
            self.db.follow("nothing")
        self.assertEqual(str(raised.exception), "no such table: nothing")
        with sql.connect(self.client, self.service) as db:
            self.assertRaises(sql.ProgrammingError, db.follow, "orders")
        changes = self.follow("orders")
        changes.close()
        self.assertRaises(sql.ProgrammingError, changes.next)

    def test_a_session_that_is_lost(self):
        settings = {"client.endpoints": self.cluster.endpoints, "client.session_timeout_ms": 1000}
        with subprocess.Popen([sys.executable, "-c", PAUSED, str(settings), self.service],
                              stdout=subprocess.PIPE, text=True) as process:
            self.assertEqual(process.stdout.readline(), "begun\n")
            self.db.execute("insert into log values (0)")
            self.assertEqual(process.stdout.readline(), "0\n")
            process.send_signal(signal.SIGSTOP)
            for n in (1, 2):
                self.db.execute("insert into log values (?)", [n])
                time.sleep(3)  # its session expires meanwhile
            process.send_signal(signal.SIGCONT)
            self.db.execute("insert into log values (3)")
            self.assertRegex(process.communicate(timeout=30)[0], r"\A1\n2\n3\nlost [1-9]\n\Z")


class Asyncio(OneServer, unittest.IsolatedAsyncioTestCase):
    async def test_changes(self):
        async with aio_sql.connect(self.cluster.endpoints, self.create()) as db:
            await db.execute("create table log(text)")
            async with db.follow("log") as changes:
                await db.execute("insert into log values (1), (2)")
                await db.commit()
                self.assertEqual([(await changes.next()).row["text"] for _ in range(2)], [1, 2])
                await db.execute("insert into log values (3)")
                await db.commit()
                async for change in changes:
                    self.assertEqual(change.row, {"rowid": 3, "text": 3})
                    break


class DyingLeaders(unittest.TestCase):
    def test_each_change_comes_once(self):
        count = 300
        with Cluster(3) as cluster, sql.connect(cluster.endpoints, "shop", timeout=30) as db:
            db._client.wait_connected()
            db._client.admin("service_create", {"name": "shop", "type": "org.raftcs.sql"})
            db.execute("create table log(n integer primary key)")
            changes = db.follow("log")

            def write():
                with sql.connect(cluster.endpoints, "shop", timeout=30,
                                 isolation_level=None) as writer:
                    for n in range(count):
                        writer.execute("insert or ignore into log values (?)", [n])
                        time.sleep(0.005)

            writing = threading.Thread(target=write)
            writing.start()
            found = take(changes, count // 3)
            for _ in range(2):
                leader = db._client.admin("status")["leader"]
                cluster.kill(leader)
                found += take(changes, count // 3)
                cluster.start(leader)
            writing.join()
            changes.close()
            self.assertEqual([change.row["n"] for change in found], list(range(count)))


if __name__ == "__main__":
    unittest.main()
