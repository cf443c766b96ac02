#!/usr/bin/env python3
"""Ways in which rows were lost or changed silently, compared with SQLite where it has them too."""
from __future__ import annotations

import datetime
import itertools
import json
import operator
import sqlite3
import subprocess
import unittest
from contextlib import closing
from typing import Any

from rig import suite  # noqa: F401  (puts the Python binding on the path)
from rig import support
from rig.gateway import Gateway

import raftcs
from raftcs import msgpack, sql

FAMILY = """
    create table parent(id integer primary key, name unique on conflict replace);
    create table child(id integer primary key, p references parent on delete cascade);
    create table nulled(p references parent on delete set null);
    create table link(p references parent on delete cascade, k, primary key(p, k)) without rowid;
    insert into parent values (1, 'a'), (2, 'b');
    insert into child(p) values (1), (2); insert into nulled values (1);
    insert into link values (1, 1);"""
CONTENTS = [f'select * from {table}' for table in ('parent', 'child', 'nulled', 'link')]
REBUILD = """create table new(id integer primary key, name); insert into new select * from parent;
    /* next */ DROP
    table parent; alter table new rename to parent;"""
OFF, ON = 'pragma foreign_keys = off;', 'pragma foreign_keys = on;'
SCRIPTS = (
    REBUILD,
    f'begin; {REBUILD} commit;',
    f'begin; {OFF} {REBUILD} {ON} commit;' * 2 + REBUILD,
    ON + REBUILD,
    """pragma legacy_alter_table = on; alter table parent rename to old;
       create table parent(id integer primary key, name); insert into parent select * from old;
       drop table old;""",
    "insert or replace into parent values (1, 'new');",
    """replace into "PARENT" select id, upper(name) from parent;""",
    "insert into parent values (1 + 2, 'a');",
    'update or replace parent set name = char(97) where id = 2;',
    ON + "replace into parent values (1, 'new');",
)


class Case(unittest.TestCase):
    numbers = itertools.count()

    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = cls.enterClassContext(support.Cluster(1, plugins=('sql.so',)))
        cls.cluster.leader()
        cls.client = cls.enterClassContext(raftcs.Client(cls.cluster.endpoints))

    def create(self, script: str = '') -> Any:
        name = f'db{next(self.numbers)}'
        self.client.admin('service_create', {'name': name, 'type': 'org.raftcs.sql'})
        db = self.connect(name)
        db.executescript(script)
        return db

    def connect(self, service: str) -> Any:
        return self.enterContext(closing(sql.connect(self.client, service, isolation_level=None)))

    def cli(self, db: Any, *arguments: str, text: str = '', code: int = 0) -> str:
        """Returns standard error."""
        done = subprocess.run([support.CLI, '-e', self.cluster.endpoints, '--timeout', '60000',
                               'sql', '-s', db.service, *arguments], input=text, text=True,
                              capture_output=True, timeout=120, check=False)
        self.assertEqual(done.returncode, code, done.stderr)
        return done.stderr


def contents(db: Any) -> list[Any]:
    return [db.execute(query).fetchall() for query in CONTENTS]


class Children(Case):
    def compare(self, run: Any, scripts: Any = SCRIPTS) -> None:
        """The scripts run one after the other, each on a new connection and the same rows."""
        service = self.create().service
        for script in scripts:
            with self.subTest(script), closing(sqlite3.connect(':memory:')) as plain:
                self.connect(service).executescript(OFF + ''.join(
                    f'drop table if exists {table};'
                    for table in ('parent', 'child', 'nulled', 'link')) + FAMILY)
                plain.executescript(FAMILY + script)
                db = self.connect(service)
                run(db, script)
                self.assertEqual(contents(db), contents(plain))

    def test_scripts_keep_the_same_rows_as_sqlite(self) -> None:
        self.compare(lambda db, script: db.executescript(script))

    def test_single_statements_keep_the_same_rows_as_sqlite(self) -> None:
        self.compare(lambda db, script: [db.execute(one) for one in script.split(';')])

    def test_the_command_line_keeps_the_same_rows_as_sqlite(self) -> None:
        self.compare(lambda db, script: self.cli(db, text=script))
        self.assertIn('lasts only for one', self.cli(self.create(), OFF))

    def test_imports_keep_the_same_rows_as_sqlite(self) -> None:
        reload = "delete from parent; insert into parent values (1, 'x'), (2, 'y');"
        self.compare(lambda db, script: self.cli(db, 'import', '-', text=script),
                     (*SCRIPTS[:7], reload))

    def test_the_gateway_keeps_the_same_rows_as_sqlite(self) -> None:
        with Gateway(self.cluster.endpoints) as gateway:
            def post(db: Any, *texts: str) -> Any:
                return gateway.ask('POST', f'/v1/sql/{db.service}',
                                   json.dumps([{'sql': text} for text in texts]))

            self.compare(lambda db, script: self.assertEqual(post(db, script).status, 200),
                         (REBUILD, OFF + REBUILD + ON, *SCRIPTS[3:]))
            db = self.create(FAMILY)
            for texts in ([OFF], ['PRAGMA main."Foreign_Keys"(0)'], ['select 1', OFF],
                          [OFF + 'pragma synchronous = off'], ["pragma legacy_alter_table='on'"]):
                with self.subTest(texts):
                    answer = post(db, *texts)
                    self.assertEqual(answer.status, 400)
                    self.assertIn('lasts only for this request', answer.json()['detail'])
            self.assertEqual(post(db, ON).status, 200)

    def test_foreign_keys_stay_on(self) -> None:
        db = self.create(FAMILY + REBUILD + """
            create table grandchild(c references child on delete cascade);
            insert into grandchild values (1);""")
        for orphan in ('insert into child(p) values (9)', 'replace into child values (1, 9)'):
            self.assertRaises(sql.IntegrityError, db.execute, orphan)
        db.executescript("""replace into parent values (1, 'c'); drop table nulled;
            with r(replace) as (select 1) delete from parent where id in r""")
        self.assertEqual(db.execute('select p from child').fetchall(), [(2,)])

    def test_a_replacing_statement_has_its_effects_once(self) -> None:
        db = self.create(FAMILY + """create table log(v);
            create trigger logs after insert on parent begin insert into log values (1); end""")
        with sql.Follower(self.cluster.endpoints, 'parent', 'child', service=db.service) as feed:
            feed.begin(60)
            db.execute('begin')
            rows = db.execute('replace into parent values (1, random()) returning *').fetchall()
            db.execute('commit')
            db.execute('delete from child where id = 2')
            changes = [feed.next(timeout=60) for _ in range(3)]
        self.assertEqual([(change.kind, change.table, change.row['id']) for change in changes],
                         [('update', 'parent', 1), ('update', 'child', 1), ('delete', 'child', 2)])
        self.assertEqual(db.execute('select * from parent where id = 1').fetchall(), rows)
        self.assertEqual(db.execute('select count(*) from log').fetchone(), (1,))


class Durations(Case):
    def test_arithmetic_is_that_of_python(self) -> None:
        """Django's function on SQLite converts its operands and applies Python's operator."""
        db = self.create()
        hour = 3_600_000_000
        numbers = (0, 2, hour, -hour, 49 * hour, 2 ** 62)
        moments = (datetime.date(2026, 3, 1), datetime.datetime(2026, 3, 1, 12, 30, 0, 250000),
                   datetime.datetime(9999, 12, 31, 23, 30))

        def expected(sign: str, *operands: Any) -> Any:
            if None in operands:
                return None
            if sign in '+-':
                operands = tuple(datetime.timedelta(microseconds=each) if isinstance(each, int)
                                 else each for each in operands)
            found = {'+': operator.add, '-': operator.sub, '*': operator.mul,
                     '/': operator.truediv}[sign](*operands)
            if isinstance(found, int) and abs(found) >= 2 ** 63:
                raise OverflowError
            return str(found) if sign in '+-' else found

        cases = [*itertools.product('+-', *[(None, *numbers[:5], *moments)] * 2),
                 *itertools.product('*/', *[(None, *numbers, 1.5)] * 2)]
        for sign, *operands in cases:
            values = [str(each) if isinstance(each, datetime.date) else each for each in operands]
            call = ('select django_format_dtdelta(?, ?, ?)', [sign, *values])
            with self.subTest(call[1]):
                try:
                    wanted = expected(sign, *operands)
                except (TypeError, ArithmeticError):
                    self.assertRaises(sql.OperationalError, db.execute, *call)
                else:
                    self.assertEqual(repr(db.execute(*call).fetchone()), repr((wanted,)))


class Imports(Case):
    def test_other_formats_are_recognized_by_their_content(self) -> None:
        db = self.create()
        rows = [{'id': 1, 'name': 'tea'}, {'id': 2, 'name': 'rice'}]
        for text in (json.dumps(rows), '\ufeff\n' + json.dumps(rows, indent=2),
                     '\n'.join(map(json.dumps, rows)), '[1,2]\n[3,4]\n', '[\n1,\n2\n]', '[]',
                     json.dumps(rows)[:-9], f'```json\n{json.dumps(rows)}\n```\n'):
            with self.subTest(text):
                self.assertIn('is JSON', self.cli(db, 'import', '-', 't', text=text, code=2))
        self.assertIn('is XML', self.cli(db, 'import', '-', 't', code=2,
                                         text='<?xml version="1.0"?>\n<a>1</a>\n'))
        self.cli(db, 'import', '-', 't', text='[id],[name]\n1,tea\n')
        self.assertEqual(db.execute('select * from t').fetchall(), [(1, 'tea')])

    def test_a_point_among_decimal_commas(self) -> None:
        db = self.create('create table old(a real, b real)')
        mixed = 'a;b\n1,5;2.125\n1.234;0.25\n'
        said = self.cli(db, 'import', '-', 'new', '--decimal-comma', text=mixed)
        self.assertIn('column b was kept as text: line 3 has "0.25"', said)
        self.assertEqual(db.execute('select * from new').fetchall(),
                         [(1.5, '2.125'), (1234, '0.25')])
        said = self.cli(db, 'import', '-', 'old', '--decimal-comma', code=2, text=mixed)
        self.assertIn("line 3: column b: '0.25' has a decimal point despite --decimal-comma", said)
        self.assertEqual(db.execute('select * from old').fetchall(), [])

    def test_formatted_numbers_stay_text_with_a_note(self) -> None:
        said = self.cli(self.create(), 'import', '-', 't', text='a;b\n$1.5;1\xa0234,5\n$2;0,5\n')
        self.assertEqual(said.count('was kept as text: line 2 has'), 2, said)


class RowIds(Case):
    def trial(self, db: Any, name: bytes, *texts: str) -> int:
        """The last row id of a transaction that is tried as by a driver of release 0.3."""
        message = ['try', [[text, []] for text in texts], [name * 16, 0, 1]]
        reply = self.client.query(db.service, msgpack.pack(message))
        self.assertEqual(reply.app_code, 0, reply.data)
        return int(msgpack.unpack(reply.data)[-1][0][3])

    def test_a_query_cannot_move_the_ids_of_others(self) -> None:
        insert = 'insert into t(v) values (1)'
        for far in (2 ** 63 - 1000, 2 ** 53, 50_000):
            with self.subTest(far):
                db = self.create('create table t(id integer primary key, v)')
                self.trial(db, b'r', f'insert into t values ({far}, 0)', insert)
                self.assertEqual([self.trial(db, name, insert) for name in (b'a', b'b')], [1, 2])

    def test_an_uncommitted_transaction_cannot_move_the_ids_of_others(self) -> None:
        db = self.create('create table t(id integer primary key, v)')
        db.execute('begin')
        db.execute(f'insert into t(id) select {2 ** 53}')
        self.assertEqual(db.execute('insert into t(v) values (1)').lastrowid, 2 ** 53 + 1)
        other = self.connect(db.service)
        self.assertEqual(other.execute('insert into t(v) values (2)').lastrowid, 1)


if __name__ == '__main__':
    unittest.main()
