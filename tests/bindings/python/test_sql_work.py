"""The work of transactions and large results grows no faster than what the program asks for."""
import unittest

from raftcs import msgpack, sql
from sql_service import OneServer

NUMBERS = "with recursive n(i) as (select 1 union all select i + 1 from n limit {})"
SLOW = NUMBERS.format(20_000) + " select max(i) from n"
READ = "select n from t where id = 1"


class Counting(sql.Connection):
    """The service runs each step that it is sent, and no other."""

    steps = reply_bytes = 0

    def _send(self, ask):
        what, steps, *_ = msgpack.unpack(ask.payload)
        self.steps += len(steps) if what == "try" else 0
        reply = super()._send(ask)
        self.reply_bytes += len(reply.data)
        return reply


class Viewless(sql.Connection):
    """Names a state that the member does not have, as after a leader change."""

    def _send(self, ask):
        message = msgpack.unpack(ask.payload)
        if message[0] == "run" and message[2] and message[2][1]:
            message[2][0] = 1 << 31
            ask = ask._replace(payload=msgpack.pack(message))
        return super()._send(ask)


class Work(OneServer, unittest.TestCase):
    def setUp(self):
        self.other = self.connect(isolation_level=None)
        self.other.executescript(
            "create table t(id integer primary key, n); insert into t values (1, 0), (2, 0);"
            "create table log(id integer primary key autoincrement, text)")

    def counting(self, begins=True):
        db = Counting(self.client, self.other.service)
        if begins:
            db.execute("begin")
        return db

    def write(self):
        self.other.execute("update t set n = n + 1")

    def test_a_slow_statement_runs_once_before_the_commit(self):
        db = self.counting()
        db.execute(SLOW).fetchall()
        for i in range(10):
            self.assertEqual(db.execute("insert into log(text) values ('x')").lastrowid, i + 1)
            db.execute(READ).fetchall()
        self.assertEqual(db.steps, 22)  # one asks for the counts
        db.commit()

    def test_a_slow_read_runs_once_while_others_write(self):
        db = self.counting()
        db.execute(SLOW).fetchall()
        for _ in range(10):
            self.write()
            self.assertEqual(db.execute(READ).fetchall(), [(0,)])
        db.commit()
        self.assertEqual(db.steps, 11)

    def test_many_reads_see_one_state_while_others_write(self):
        db = self.counting()
        for _ in range(100):
            db.execute("select count(*) from t").fetchall()
            self.write()
        self.assertLess(db.steps, 250)  # instead of 5,050
        n, = db.execute(READ).fetchone()
        self.write()
        self.assertEqual(db.execute("select n from t where id = 2").fetchone(), (n,))
        db.commit()

    def test_the_first_write_sees_the_present(self):
        for read, has_changed in (("select count(*) from t", False), (READ, True)):
            db = self.counting()
            db.execute(SLOW).fetchall()
            self.other.execute("update t set n = ?", [100 + has_changed])
            db.execute(read).fetchall()
            change = "update t set n = -n where id = 2 returning n"
            if has_changed:
                self.assertRaises(sql.Conflict, db.execute, change)
            else:
                self.assertEqual(db.execute(change).fetchall(), [(-100,)])
            db.rollback()

    def test_a_constraint_is_checked_against_the_present(self):
        db = self.counting()
        db.execute(SLOW).fetchall()
        self.other.execute("delete from t")
        db.execute("insert into t values (1, 5)")
        db.commit()
        self.assertEqual(self.other.execute(READ).fetchall(), [(5,)])

    def test_open_transactions_do_not_evict_each_other(self):
        connections = [self.counting() for _ in range(12)]
        for db in 10 * connections:
            db.execute(READ).fetchall()
        self.assertEqual([db.steps for db in connections], 12 * [10])

    def test_a_large_result_loads_on_demand_from_one_state(self):
        self.other.execute(
            NUMBERS.format(5_000) + " insert into log(text) select printf('%0100d', i) from n")
        for order in ("id", "text"):
            db = self.counting(begins=False)
            cursor = db.execute(f"select id from log where text > '' order by {order}")
            first, = cursor.fetchone()
            self.assertLess(db.reply_bytes, 1_000)
            self.other.execute("delete from log where id = ?", [first])
            self.assertEqual([row[0] for row in cursor], list(range(first + 1, 5_001)))

    def test_a_large_result_needs_no_kept_state_while_its_rows_change(self):
        todo = "select id from log where text = 'todo'"
        done = "update log set text = '' where id = ?"
        self.other.execute(NUMBERS.format(5_000) + " insert into log(text) select 'todo' from n")
        db = Viewless(self.client, self.other.service, isolation_level=None)

        def expect_rows_from(first, rows, writer):
            ids = []
            for found, in rows:
                ids.append(found)
                if found == first:
                    writer.execute(done, [found])
            self.assertEqual(ids, list(range(first, 5_001)))

        expect_rows_from(1, db.execute(todo), self.other)
        expect_rows_from(2, iter(db.execute(todo).fetchone, None), db)
        unread = db.execute(todo)
        self.other.execute(done, [3])
        self.assertEqual(unread.fetchall(), [(i,) for i in range(4, 5_001)])

    def test_the_next_statement_does_not_load_an_abandoned_result(self):
        self.other.execute(NUMBERS.format(5_000) + " insert into log(text) select 'a' from n")
        db = self.counting(begins=False)
        db.execute("select * from log").fetchone()
        cursor = db.execute("select * from log")
        cursor.execute("select * from log").close()
        db.execute(READ)
        self.assertLess(db.reply_bytes, 1_000)


if __name__ == "__main__":
    unittest.main()
