#!/usr/bin/env python3
"""Import and export of real-world SQLite files, on real servers."""
import hashlib
import json
import os
import signal
import sqlite3
import subprocess
import sys
import threading
import unittest

from rig import support

PAYLOAD = 32768  # small, so that little data needs several commands

# Features that a copy could lose.
FEATURES = '''
create table plain(a, b text);
insert into plain(rowid, a, b) values (-5, 1, 'x'), (3, null, char(0) || 'y'), (70, 2.5, '');
insert into plain values (9e999, -9e999), (x'00ff', cast(x'ff41' as text)), (9007199254740993, 'ä');
create table taken(rowid text, n integer primary key);
insert into taken values ('one', 1), ('two', -9223372036854775808);
create table pairs(k text, n int, v, primary key (k, n)) without rowid;
insert into pairs values ('b', 2, x''), ('a', 1, 'v');
create table counted(id integer primary key autoincrement, total int, half as (total / 2),
                     kept int generated always as (total + 1) stored);
insert into counted(total) values (10), (20), (30);
delete from counted where id = 3;
create table exact(i integer, r real, t text, b blob, x any) strict;
insert into exact values (1, 2.0, '3', x'04', '5');
create table child(parent references parent(id) on delete cascade);
create table parent(id integer primary key check (id < 100), name text collate nocase unique);
insert into child values (1), (2);
insert into parent values (1, 'Ann'), (2, 'bob');
create index by_half on counted(half) where half > 3;
create unique index "by ""name" on parent(lower(name));
create view v as select name from parent;
create table log(text);
create trigger noted after insert on parent begin
  insert into log values ('new; ' || new.name); end;
create trigger through instead of insert on v begin insert into parent(name) values (new.name); end;
create virtual table notes using fts5(title, body, tokenize = 'porter unicode61');
insert into notes(rowid, title, body) values (7, 'Tea', 'drinking green teas'), (9, 'Ink', 'black');
insert into notes(notes, rank) values ('rank', 'bm25(10.0, 5.0)');
create virtual table names using fts5(name, content = 'parent', content_rowid = 'id');
insert into names(names) values ('rebuild');
create virtual table old using fts4(text);
insert into old values ('green tea');
create virtual table boxes using rtree(id, x0, x1, +label);
insert into boxes values (4, 0.1, 0.7, 'here');
analyze;
pragma user_version = -3;
pragma application_id = 1234;
'''
QUERIES = (
    "select rowid from notes where notes match 'tea' order by rank",
    "select highlight(notes, 1, '<', '>') from notes where notes match 'drink'",
    "select rowid from names where names match 'bob'",
    "select docid from old where text match 'tea'",
    'select label from boxes where x0 < 0.5', 'select half, kept from counted', 'select * from v')


def digest(path):
    with open(path, 'rb') as file:
        return hashlib.sha256(file.read()).hexdigest()


def contents(path):
    """Returns everything that must be equal in two database files."""
    database = sqlite3.connect(path)
    database.text_factory = bytes
    try:
        found = {name: database.execute(f'pragma {name}').fetchall()
                 for name in ('user_version', 'application_id', 'integrity_check')}
        found['schema'] = sorted(database.execute(
            'select type, name, tbl_name, sql from sqlite_schema').fetchall(), key=repr)
        # The shadow tables of FTS5 and other modules may differ in bytes, but not in meaning.
        for name, kind, without in database.execute(
                "select name, type, wr from pragma_table_list where schema = 'main'").fetchall():
            if kind in (b'table', b'virtual') and name != b'sqlite_schema':
                quoted = '"' + name.decode() + '"'
                has_none = without or name == b'taken' or name.startswith(b'sqlite_')
                row = '' if has_none else 'rowid, '
                found[name] = sorted(
                    database.execute(f'select {row}* from {quoted}').fetchall(), key=repr)
        return found
    finally:
        database.close()


class Files(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(support.Cluster(
            1, settings=(f'limits.payload_bytes={PAYLOAD}',), plugins=('kv.so', 'sql.so')))
        cls.cluster.leader()

    def setUp(self):
        self.service = 's-' + self.id().rsplit('.', 1)[-1].replace('_', '-')[:40]
        result = self.cluster.cli('service', 'create', self.service, 'org.raftcs.sql')
        self.assertEqual(result.returncode, 0, result.stderr)
        self.folder = os.path.join(self.cluster.folder, self.service)
        os.mkdir(self.folder)

    def path(self, name):
        return os.path.join(self.folder, name)

    def sql(self, *arguments, code=0):
        result = self.cluster.cli('sql', '-s', self.service, *arguments)
        self.assertEqual(result.returncode, code, (arguments, result.stdout, result.stderr))
        return result.stdout if code == 0 else result.stderr

    def database(self, name, script):
        with sqlite3.connect(self.path(name)) as database:
            database.executescript(script)
        database.close()
        return self.path(name)

    def test_import_and_export_preserve_all_contents(self):
        given = self.database('given.db', FEATURES)
        before = digest(given)
        self.assertEqual(self.sql('import', given), 'imported 23 rows in 12 tables\n')
        self.assertEqual(digest(given), before)
        out = self.path('copy.db')
        self.assertIn(f'{out}: ', self.sql('export', out))
        self.maxDiff = None
        self.assertEqual(contents(out), contents(given))
        for query in QUERIES:
            rows = [sqlite3.connect(path).execute(query).fetchall() for path in (given, out)]
            self.assertEqual(rows[0], rows[1], query)
            self.assertTrue(rows[0], query)
        self.sql("insert into v values ('cid')")  # triggers exist, but did not fire on import
        self.assertEqual(self.sql('select text from log'), 'text\n--------\nnew; cid\n')
        self.sql('insert into counted(total) values (1)')
        self.assertEqual(self.sql('-o', 'csv', 'select max(id) from counted').split()[1], '4')

    def test_values_may_be_larger_than_a_command(self):
        # Values above kLargeValueBytes are sent first, in parts of kValuePartBytes.
        path = self.database('large.db', '''
            create table t(id integer primary key, a, b text unique);
            insert into t values (1, x'00', 'first'), (3, zeroblob(100000), null), (4, 5, 'last'),
                                 (2, randomblob(300000), hex(randomblob(50000)))''')
        self.sql('import', path)
        out = self.path('copy.db')
        self.sql('export', out)
        self.assertEqual(contents(out), contents(path))

    def test_an_import_includes_the_write_ahead_log(self):
        path = self.path('wal.db')
        subprocess.run([sys.executable, '-c', f"""if True:
            import os, sqlite3
            database = sqlite3.connect({path!r}, isolation_level=None)
            database.execute('pragma journal_mode = wal')
            database.execute('create table t(a)')
            database.execute('insert into t values (17)')
            os._exit(0)"""], check=True)
        before = [digest(path), digest(path + '-wal')]
        self.sql('import', path)
        self.assertEqual([digest(path), digest(path + '-wal')], before)
        self.assertEqual(self.sql('select a from t'), ' a\n--\n17\n')

    def test_obstacles_are_reported_before_the_import(self):
        self.sql('create table orders(a)')
        self.sql('pragma user_version = 2')
        no_function = self.path('function.db')
        with sqlite3.connect(no_function) as database:
            database.create_function('own', 1, abs, deterministic=True)
            database.executescript('create table t(a); create index i on t(own(a))')
        packed = self.path('packed.db')
        with open(packed, 'wb') as file:
            file.write(os.urandom(8192))
        cut = self.database('cut.db', 'create table t(a); insert into t values (zeroblob(9000))')
        os.truncate(cut, 8192)
        empty = self.path('empty.db')
        with open(empty, 'wb'):
            pass
        for path, why in (
                (self.database('taken.db', 'create table other(a); create table ORDERS(a)'),
                 'has these already: ORDERS. Import'),
                (self.database('version.db', 'create table t(a); pragma user_version = 3'),
                 'has user_version 3, and service'),
                (no_function, 'does not support the index i of this file: '),
                (self.database('bare.db', "create virtual table f using fts5(a, content = '')"),
                 'table f is a contentless full-text index'),
                (self.database('last.db', 'create table t(a); insert into t(rowid) values '
                                          '(9223372036854775807)'),
                 'the number 9223372036854775807'),
                (packed, 'encrypted'), (cut, 'is corrupt'), (empty, 'is empty')):
            self.assertIn(why, self.sql('import', path, code=2))
            self.assertEqual(self.sql('.tables'), 'orders\n')

    def test_a_file_of_a_newer_sqlite_is_not_called_corrupt(self):  # kVersionOffset
        path = self.database('newer.db', '''
            create table t(a); insert into t values (zeroblob(9000)); create view v as select 1;
            pragma writable_schema = on;
            update sqlite_schema set sql = 'create view v as new syntax' where name = 'v';''')

        def refusal(version):
            with open(path, 'r+b') as file:
                file.seek(96)
                file.write(version.to_bytes(4, 'big'))
            return self.sql('import', path, code=2)

        self.assertIn('is corrupt', refusal(3_008_000))
        self.assertRegex(refusal(3_999_000), r'written by SQLite 3\.999, .* its schema: .*\(v\)')
        os.truncate(path, 8192)
        self.assertIn('is corrupt', refusal(3_999_000))

    def test_a_tsv_file_with_commas(self):
        with open(self.path('t.tsv'), 'w', encoding='ascii') as file:
            file.write('id\tlast, first\n1\tLee, Ann\n')
        self.assertEqual(self.sql('import', file.name), 'imported 1 row into t\n')

    def test_an_interrupted_import_resumes(self):
        count = 100_000
        path = self.database('many.db', f'''
            create table many(n integer, text text); create index i on many(n);
            with recursive c(i) as (select 1 union all select i + 1 from c where i < {count})
            insert into many select i, 'text ' || i from c''')
        process = self.cluster.start_cli('sql', '-s', self.service, 'import', path)
        while self.cluster.cli('sql', '-s', self.service,
                               'select * from "raftcs_import_"').returncode != 0:
            self.assertIsNone(process.poll(), 'the import was too fast to be interrupted')
        process.send_signal(signal.SIGKILL)
        process.communicate()
        other = self.database('other.db', 'create table many(n integer)')
        self.assertIn('an import was interrupted', self.sql('import', other, code=2))
        result = self.cluster.cli('sql', '-s', self.service, 'import', path)
        self.assertIn(' of table many, where this import was interrupted', result.stderr)
        self.assertEqual(result.stdout, f'imported {count} rows in 1 table\n')
        out = self.path('copy.db')
        self.sql('export', out)
        self.assertEqual(contents(out), contents(path))

    def test_an_export_does_not_overwrite_a_file(self):
        out = self.path('copy.db')
        self.assertIn('is empty', self.sql('export', out, code=1))
        self.sql('create table t(a)')
        self.sql('export', out)
        self.assertEqual(os.stat(out).st_mode & 0o777, 0o600)
        before = digest(out)
        self.sql('insert into t values (1)')
        self.assertIn('--force replaces it', self.sql('export', out, code=2))
        self.assertEqual(digest(out), before)
        with open(out + '-wal', 'wb') as file:
            file.write(b'x')
        self.assertIn('copy.db-wal exists', self.sql('export', '--force', out, code=2))
        os.remove(out + '-wal')
        self.sql('export', '--force', out)
        self.assertEqual(contents(out)[b't'], [(1, 1)])
        self.assertIn('not org.raftcs.sql', self.cluster.cli(
            'sql', '-s', 'kv', 'export', self.path('kv.db')).stderr)
        self.assertEqual(sorted(os.listdir(self.folder)), ['copy.db'])


class WhileOthersWrite(unittest.TestCase):
    def test_an_export_is_a_consistent_snapshot(self):
        accounts = 500
        with support.Cluster(3, plugins=('kv.so', 'sql.so')) as cluster:
            cluster.leader()

            def sql(*arguments):
                result = cluster.cli('sql', *arguments)
                self.assertEqual(result.returncode, 0, result.stderr)
                return result.stdout

            sql('create table accounts(id integer primary key, balance integer, note text)')
            sql(f'''with recursive c(i) as
                      (select 1 union all select i + 1 from c where i < {accounts})
                    insert into accounts select i, 100, printf('%02000d', i) from c''')
            sql('create table moves(id integer primary key)')
            moved, stop = [0], threading.Event()

            def write():
                while not stop.is_set():
                    n = moved[0] + 1
                    sql(f'''update accounts set balance = balance +
                              case id when {n % accounts + 1} then 7 else -7 end
                            where id in ({n % accounts + 1}, {(n * 31 + 1) % accounts + 1});
                            insert into moves values ({n})''')
                    moved[0] = n

            writer = threading.Thread(target=write)
            writer.start()
            try:
                for i in range(3):
                    done = moved[0]
                    out = os.path.join(cluster.folder, f'copy-{i}.db')
                    told = json.loads(cluster.cli('-o', 'json', 'sql', 'export', out).stdout)
                    self.assertEqual(told['bytes'], os.path.getsize(out))
                    copy = sqlite3.connect(out)
                    ((moves, last),) = copy.execute('select count(*), max(id) from moves')
                    self.assertEqual(moves, last or 0)
                    self.assertGreaterEqual(moves, done)  # it has all writes acknowledged before
                    self.assertEqual(copy.execute('select sum(balance) from accounts').fetchall(),
                                     [(100 * accounts,)])
                    self.assertEqual(copy.execute('pragma integrity_check').fetchall(), [('ok',)])
                    copy.close()
            finally:
                stop.set()
                writer.join()
            self.assertGreater(moved[0], done)


if __name__ == '__main__':
    unittest.main(verbosity=2)
