#!/usr/bin/env python3
"""Transactions that only insert never conflict, and their rows keep the ids that they have read."""
import itertools
import random
import sqlite3
import unittest
from concurrent.futures import ThreadPoolExecutor

from test_sql_large import Case, before_each_message, numbers, one

TABLES = {'plain': 'id integer primary key, v', 'auto': 'id integer primary key autoincrement, v',
          'hidden': 'id, v'}
INSERTS = (
    'insert into {}(v) values (:v)',
    'INSERT INTO main."{}" ("v") VALUES (:v), (:v || \'),(\'), ((select :v)) /* ; */',
    'insert into {} values (null, :v)',
    'replace into [{}](v, id) values (:v, :none), (max(:v, 0) -- ,\n, null)',
    'insert or ignore into {} default values',
    'insert into {} as x(oid, v) values (null, :v) on conflict do nothing',
)


def insert(db, statement, table, value=0):
    return db.execute(statement.format(table) + ' returning rowid, v',
                      {'v': value, 'none': None}).fetchall()


def create(db):
    for name, columns in TABLES.items():
        db.executescript(f'drop table if exists {name}; create table {name}({columns})')


def rows_of(db, table):
    return db.execute(f'select rowid, v from {table} order by 1').fetchall()


class OneMember(Case):
    def setUp(self):
        super().setUp()
        create(self.db)

    def test_autocommit_inserts_on_a_quiet_service(self):
        for table, statement in itertools.product(TABLES, INSERTS):
            with self.subTest(table=table, statement=statement):
                create(self.db)
                self.db.execute('begin')
                rows = insert(self.db, statement, table, 'mine')
                self.assertEqual(rows[0][0], 1)
                for theirs in INSERTS * 4:
                    rows += insert(self.other, theirs, table)
                rows += insert(self.db, statement, table, 'mine too')
                self.db.commit()
                self.assertEqual(rows_of(self.other, table), sorted(rows))

    def test_clients_that_take_turns_get_the_ids_of_sqlite(self):
        rng = random.Random(1)
        oracle = sqlite3.connect(':memory:', isolation_level=None)
        self.addCleanup(oracle.close)
        create(oracle)
        statements = (*INSERTS, 'delete from {0} where rowid > (select max(rowid) - 3 from {0})',
                      'replace into {}(rowid, v) values (:v, 1), (null, 2)')
        for turn in range(150):
            db, table = rng.choice((self.db, self.other)), rng.choice(list(TABLES))
            for each in (db, oracle):
                each.execute('begin')
                each.execute('savepoint s')
            for statement in rng.choices(statements, k=rng.randint(1, 6)):
                self.assertEqual(insert(db, statement, table, turn),
                                 insert(oracle, statement, table, turn), (turn, statement))
                for each in (db, oracle) if rng.random() < 0.2 else ():
                    each.execute('rollback to s')
            end = rng.choice(('commit', 'rollback'))
            for each in (db, oracle):
                each.execute(end)

    def test_rows_from_triggers_and_scripts_skip_reserved_ids(self):
        self.db.execute('create trigger copy after insert on log begin '
                        'insert into auto(v) values (new.v); end')
        self.db.execute('begin')
        for table in ('auto', 'plain'):
            self.db.execute(f"insert into {table}(v) values ('mine')")
            self.assertEqual(one(self.db, 'select last_insert_rowid()'), 1)
        self.other.executescript('insert into log values (changes());'
                                 'insert into plain(v) values (1);'
                                 'insert into plain(v) values ' + ','.join(['(2)'] * 600))
        self.db.commit()
        self.assertEqual(rows_of(self.db, 'auto'), [(1, 'mine'), (5, 0)])
        self.assertEqual(rows_of(self.db, 'plain')[:3], [(1, 'mine'), (5, 1), (6, 2)])

    def test_unread_ids_follow_the_order_of_commits(self):
        self.db.execute('begin')
        self.db.execute("insert into plain(v) values ('second')")
        insert(self.db, INSERTS[0], 'auto')
        self.other.execute("insert into plain(v) values ('first')")
        self.db.commit()
        self.assertEqual([v for _, v in rows_of(self.db, 'plain')], ['first', 'second'])

    def test_an_explicit_id_is_never_overwritten(self):
        self.db.execute('begin')
        insert(self.db, INSERTS[3], 'plain')
        self.other.execute("insert into plain values (2, 'theirs')")
        self.assertRaises(self.db.OperationalError, self.db.commit)
        self.assertEqual(rows_of(self.db, 'plain'), [(2, 'theirs')])

    def test_a_rollback_does_not_change_the_ids_of_the_lock_holder(self):
        for table in TABLES:
            self.db.execute('begin')
            insert(self.db, INSERTS[0], table)
            self.other.execute('begin immediate')
            rows = insert(self.other, INSERTS[1], table)
            self.db.rollback()
            rows += insert(self.other, f'insert into {{}}(v) select i from {numbers(3)}', table)
            self.other.commit()
            self.assertEqual(rows_of(self.db, table), rows)

    def test_reservations_are_few(self):
        sent = []
        before_each_message(self.db, lambda message: sent.append(b'reserve_ids' in message))
        self.db.execute('begin')
        for _ in range(200):
            insert(self.db, INSERTS[0], 'plain')
        self.db.commit()
        self.assertEqual(sum(sent), 4)
        for _ in range(110):
            self.db.execute('begin')
            self.db.execute('insert into plain(v) values (1)')
            self.db.commit()
        self.assertEqual(sum(sent), 104)

    def test_eight_writers_insert_parents_and_children(self):
        def write(db):
            for _ in range(40):
                db.execute('begin')
                parent = db.execute('insert into plain(v) values (0)').lastrowid
                for _ in range(2):
                    insert(db, INSERTS[0], 'auto', parent)
                db.commit()

        with ThreadPoolExecutor(8) as pool:
            list(pool.map(write, [self.connect(check_same_thread=False) for _ in range(8)]))
        children = self.db.execute('select count(*) from plain join auto on auto.v = plain.id '
                                   'group by plain.id')
        self.assertEqual(children.fetchall(), [(2,)] * 320)


class ThreeMembers(Case):
    members = 3

    def test_random_interleavings_with_leader_kills(self):
        rng = random.Random(2)
        create(self.db)
        pending = {self.connect(): [] for _ in range(5)}
        committed = []
        for turn in range(1, 900):
            db, table, luck = rng.choice(list(pending)), rng.choice(list(TABLES)), rng.random()
            if luck < 0.3 and not db.in_transaction:
                db.execute('begin')
            elif luck < 0.05:
                db.rollback()
                pending[db] = []
            elif luck < 0.2:
                db.commit()
            elif luck < 0.35:
                db.executemany(f"insert into {table}(v) values ('unread')", [()] * 7)
            else:
                rows = insert(db, rng.choice(INSERTS), table, turn)
                pending[db] += [(table, row) for row in rows]
            if not db.in_transaction:
                committed += pending[db]
                pending[db] = []
            if turn % 300 == 0:
                self.cluster.must('snapshot')
                self.replace_leader()
        found = [(table, row) for table in TABLES for row in rows_of(self.db, table)
                 if row[1] != 'unread']
        self.assertEqual(sorted(found), sorted(committed))
        self.cluster.converged()


if __name__ == '__main__':
    unittest.main()
