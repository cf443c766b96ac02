#!/usr/bin/env python3
"""SQL transactions that are long, large or contended. bench/sql_migration.py has the full sizes."""
from __future__ import annotations

import unittest
from typing import Any, Callable

from rig import suite  # noqa: F401  (puts the Python binding on the path)
from rig import support

import raftcs
from raftcs import sql


def numbers(count: int) -> str:
    return (f'(with recursive n(i) as (select 1 union all select i + 1 from n limit {count}) '
            'select i from n)')


def one(db: Any, query: str) -> Any:
    return db.execute(query).fetchone()[0]


def before_each_message(db: Any, hook: Callable[[bytes], object]) -> None:
    send = db._send

    def hooked(ask: Any) -> Any:
        hook(ask.payload)
        return send(ask)

    db._send = hooked


class Case(unittest.TestCase):
    members = 1
    settings: tuple[str, ...] = ()

    def setUp(self) -> None:
        self.cluster = self.enterContext(
            support.Cluster(self.members, self.settings, plugins=('sql.so',)))
        support.wait_until(lambda: self.cluster.cli('sql', 'select 1').returncode == 0, 'SQL')
        self.db, self.other = self.connect(lock_timeout=60), self.connect(lock_timeout=0)
        self.db.executescript('create table t(id integer primary key autoincrement, v unique);'
                              'create table log(v); pragma raftcs_max_query_ms = 60000')

    def connect(self, **options: Any) -> Any:
        client = self.enterContext(raftcs.Client(self.cluster.endpoints))
        db = sql.connect(client, 'sql', isolation_level=None, timeout=120, **options)
        self.addCleanup(db.close)
        return db

    def replace_leader(self) -> None:
        leader = self.cluster.leader()
        self.cluster.servers[leader].kill()
        self.cluster.leader(after=leader)
        self.cluster.servers[leader].start()

    def can_write(self, name: str | None = None) -> bool:
        try:
            self.other.execute('insert into log values (1)', name=name)
        except sql.OperationalError as error:
            self.assertEqual(error.sqlite_errorname, 'SQLITE_BUSY')
            return False
        return True


class OneMember(Case):
    def test_a_writer_waits_for_the_lock_and_keeps_its_idempotency_key(self) -> None:
        self.other.execute('begin immediate')
        count = one(self.other, 'select count(*) from t')
        self.other.execute('insert into log values (?)', [count])
        before_each_message(self.db, lambda sent: b'writable' in sent and self.other.commit())
        for _ in range(2):
            self.db.execute('insert into t(v) select count(*) from log', name='once')
        self.assertEqual(self.db.execute('select v from t').fetchall(), [(1,)])
        self.db.execute('begin immediate')
        self.assertFalse(self.can_write('later'))
        self.db.rollback()
        self.assertTrue(self.can_write('later'))

    def test_autocommit_inserts_do_not_take_the_id_of_a_new_row(self) -> None:
        def insert_others() -> None:
            self.other.execute(f'insert into t(v) select null from {numbers(100)}')

        insert_others()
        for round_ in range(2):
            self.db.execute('begin')
            mine = []
            for value in (f'{round_}a', f'{round_}b'):
                row = self.db.execute('insert into t(v) values (?)', [value]).lastrowid
                mine.append((row, value))
                insert_others()
            self.db.commit()
            found = self.db.execute(f"select * from t where v like '{round_}_' order by id")
            self.assertEqual(found.fetchall(), mine)
            before_each_message(self.db, lambda sent: b'reserve' in sent and insert_others())

    def test_a_reservation_does_not_renumber_rows_of_the_same_transaction(self) -> None:
        self.other.execute('insert into t(v) values (0)')
        self.db.execute('begin')
        rows = self.db.execute('insert into t(v) values (1), (2) returning *').fetchall()
        rows += self.db.execute('insert into t(v) values (3) returning *').fetchall()
        self.db.commit()
        self.assertEqual(self.db.execute('select * from t where v > 0').fetchall(), rows)

    def test_a_long_transaction_is_linear_while_others_write(self) -> None:
        sent: list[int] = []
        before_each_message(self.db, lambda payload: sent.append(payload.count(b'marker')))
        self.db.execute('begin')
        is_open = True
        for n in range(1000):
            self.db.execute('insert into t(v) values (?)', [f'marker {n}'])
            is_open = is_open and self.can_write()
        self.db.commit()
        self.assertLess(sum(sent), 15_000)  # all repeats would be 500,000
        self.assertEqual(one(self.other, 'select count(*) from t'), 1000)
        self.assertTrue(self.can_write())

    def test_a_transaction_may_be_larger_than_a_command(self) -> None:
        insert = 'insert into t(v) values (?)'
        rows = [[f'{n:01000}'] for n in range(4000)]
        for end, count in (('rollback', 0), ('commit', 2001)):
            self.db.execute('begin')
            cursor = self.db.executemany(insert, rows[:2000])
            self.db.execute('savepoint s')
            self.assertRaises(sql.IntegrityError, self.db.executemany, insert, rows[::-1])
            self.assertRaises(sql.Error, self.db.execute, insert, ['x' * (2 << 20)])
            self.db.execute('rollback to s')
            last = self.db.execute(insert, ['last'])
            wide = self.db.execute('select zeroblob(10000) from t limit 3').fetchall()
            self.assertEqual((len(wide), one(self.other, 'select count(*) from t')), (3, 0))
            self.db.execute(end)
            self.assertEqual(one(self.other, 'select count(*) from t'), count)
            self.assertEqual(one(self.db, 'select changes()'), 1)
            self.assertTrue(self.can_write())
        self.assertEqual((cursor.rowcount, last.lastrowid), (2000, 2001))

    def test_a_query_that_is_sent_twice_runs_once(self) -> None:
        self.db.execute('begin')
        self.db.executemany('insert into log values (?)', [['x' * 1000]] * 1500)
        before_each_message(self.db, lambda sent: b'try_large' in sent
                            and self.other._client.query('sql', sent))
        self.db.execute('insert into log values (1)')
        self.db.commit()
        self.assertEqual(one(self.db, 'select count(*) from log'), 1501)

    def test_an_unused_copy_of_a_query_is_not_continued(self) -> None:
        self.db.execute('insert into log values (1)')
        sent: list[bytes] = []
        before_each_message(self.db, sent.append)
        self.db.execute('begin')
        self.assertEqual(one(self.db, f"select v from log where v != '{'x' * 5000}'"), 1)
        self.other.execute('update log set v = 2')
        self.other._client.query('sql', sent[-1])
        self.assertRaises(sql.Conflict, one, self.db, 'select v from log')

    def test_rows_that_are_fetched_after_a_later_statement_are_checked(self) -> None:
        self.db.execute('insert into log values (1), (1), (1)')
        for fillers, is_changed in ((0, False), (0, True), (3, False), (3, True)):
            with self.subTest(fillers=fillers, is_changed=is_changed):
                self.db.execute('begin')
                early = self.db.execute('select v from log')
                early.fetchone()
                if is_changed:
                    self.other.execute('update log set v = v + 1 where rowid = 3')
                self.db.execute('select v from log where rowid = 3').fetchall()
                for _ in range(fillers):  # together they exceed a message
                    self.db.execute('select length(?)', ['x' * 400_000]).fetchall()
                early.fetchall()
                if is_changed:
                    self.assertRaises(sql.Conflict, self.db.execute, 'commit')
                else:
                    self.db.execute('commit')
                self.assertFalse(self.db.in_transaction)

    def test_a_transaction_does_not_resend_its_statements(self) -> None:
        self.db.execute('begin')
        self.db.execute('insert into t values (1, ?)', ['x' * 5000])
        sent: list[bytes] = []
        before_each_message(self.db, sent.append)
        self.assertEqual(one(self.db, 'select count(*) from t'), 1)
        self.assertRaises(sql.IntegrityError, self.db.execute, 'insert into t values (1, 1)')
        self.db.execute('update t set v = 2')
        self.assertEqual(one(self.db, 'select v from t'), 2)
        self.assertLess(sum(map(len, sent)), 5000)

    def test_sorts_and_changes_spill_to_disk(self) -> None:
        self.db.execute(f"insert into log select repeat('x', 8000) || i from {numbers(10_000)}")
        groups = one(self.db, 'select count(*) from (select 1 from log group by v)')
        self.assertEqual(groups, 10_000)
        self.db.execute('begin')
        self.db.execute('update log set v = upper(v)')
        self.assertEqual(one(self.db, "select count(*) from log where v < 'Y'"), 10_000)
        self.db.rollback()
        self.assertEqual(one(self.db, "select count(*) from log where v < 'Y'"), 0)


class ShortTimeout(Case):
    settings = ('plugins.timeout_ms=3000',)

    def test_a_command_that_makes_progress_is_not_killed(self) -> None:
        self.db.execute('pragma raftcs_max_steps = 300000000')
        with self.assertRaisesRegex(sql.OperationalError, 'raftcs_max_steps'):
            self.db.execute(f'insert into log select max(i) from {numbers(-1)}')
        self.assertTrue(self.can_write())


class ThreeMembers(Case):
    members = 3

    def test_a_migration_survives_leader_kills(self) -> None:
        self.db.execute(f'insert into log select i from {numbers(250_000)}')
        before_each_message(self.db,
                            lambda sent: b'commit_staged' in sent and self.replace_leader())
        self.db.execute('begin')
        self.db.execute('create table new(v, w)')
        self.assertEqual(self.db.execute('insert into new select v, 2 from log').rowcount, 250_000)
        self.replace_leader()
        self.db.execute('drop table log')
        self.db.execute('alter table new rename to log')
        self.assertEqual(self.other.execute('select * from log limit 1').fetchall(), [(1,)])
        self.db.commit()
        self.db.execute('vacuum')
        self.assertEqual(one(self.other, 'select sum(w) from log'), 500_000)
        self.cluster.converged()


if __name__ == '__main__':
    unittest.main()
