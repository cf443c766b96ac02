#!/usr/bin/env python3
"""raftcs sql as people use it: statements, scripts, the shell, CSV and dumps, on real servers."""
import csv
import fcntl
import io
import json
import os
import pty
import signal
import sqlite3
import subprocess
import termios
import threading
import unittest

from rig import support

PAYLOAD = 32768  # small, so that little data needs several commands


class SqlCommand(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(support.Cluster(
            1, settings=(f'limits.payload_bytes={PAYLOAD}',), plugins=('kv.so', 'sql.so')))
        cls.cluster.leader()

    def setUp(self):
        self.service = 's-' + self.id().rsplit('.', 1)[-1].replace('_', '-')[:40]
        result = self.cluster.cli('service', 'create', self.service, 'org.raftcs.sql')
        self.assertEqual(result.returncode, 0, result.stderr)

    def run_sql(self, *arguments, stdin='', code=0):
        """Runs `raftcs sql`. Input bytes are passed unchanged, and the output is returned as
        text."""
        given = stdin if isinstance(stdin, bytes) else stdin.encode()
        result = subprocess.run([support.CLI, '-e', self.cluster.endpoints, '--timeout', '30000',
                                 'sql', '-s', self.service, *map(str, arguments)], input=given,
                                capture_output=True, timeout=120, check=False)
        self.assertEqual(result.returncode, code, (arguments, result.stdout, result.stderr))
        return result.stdout.decode(), result.stderr.decode()

    def sql(self, *arguments, **keywords):
        return self.run_sql(*arguments, **keywords)[0]

    def rows(self, *arguments):
        """The values of each row."""
        lines = self.sql('-o', 'json', *arguments).splitlines()
        return [tuple(json.loads(line).values()) for line in lines]

    def refusal(self, *arguments, code=1, **keywords):
        out, err = self.run_sql(*arguments, code=code, **keywords)
        self.assertEqual(out, '')
        return err

    def file(self, name, content):
        path = os.path.join(self.cluster.folder, name)
        with open(path, 'wb') as file:
            file.write(content if isinstance(content, bytes) else content.encode())
        return path


class Statements(SqlCommand):
    def test_values_are_no_part_of_the_statement(self):
        self.sql('create table t(id integer primary key, a text, n integer)')
        evil = "'); drop table t; --"
        self.assertEqual(self.sql('insert into t(a, n) values (?, ?)', evil, 12), '')
        self.sql('insert into t(a, n) values (?, ?)', '--', 'import', '-5')  # a word as any other
        self.assertEqual(self.rows('select * from t'), [(1, evil, 12), (2, 'import', -5)])
        self.assertEqual(self.rows('delete from t where id = ?', 2), [(1, 0)])
        self.assertIn('2 are needed', self.refusal('select ?, ?', 1))
        self.assertIn('one statement', self.refusal('select 1; select ?', 1, code=2))

    def test_a_value_whose_type_decides_which_rows_change_is_refused(self):
        self.sql('create table t(id integer primary key, total int, paid int, at text);'
                 "insert into t values (1, 5, 5, '2020-01-01'), (2, 5, 0, '2024-01-01'),"
                 "(3, 5, 1, '2025-01-01')")
        settled = 'delete from t where total - paid <= ?'
        recent = "UPDATE t SET paid = 2 WHERE strftime('%Y', at) > ?"
        for statement, value, text, numbers in (
                (settled, 0, 'changes 3 rows', 'changes 1 row'),
                (settled, '-.5e1', 'changes 3 rows', 'changes 0 rows'),
                (f'with unused as (select 1) {settled}', '+04', 'changes 3 rows', 'changes 2 rows'),
                (recent, 2024, 'changes 1 row', 'changes 3 rows'),
                ('update or fail t set id = 9 where total - paid <= ?', 0, 'fails',
                 'changes 1 row')):
            said = self.refusal(statement, '--', value, code=2)
            self.assertIn(f'{text} with text, but {numbers} with numbers', said)
            self.assertRegex(said, '--numbers.*--text')
        self.assertEqual(self.rows('select id, paid from t'), [(1, 5), (2, 0), (3, 1)])
        self.assertEqual(self.rows('--text', recent, 2024), [(1, 0)])
        self.assertEqual(self.rows('--numbers', settled, 0), [(1, 0)])
        self.assertEqual(self.rows('select id, paid from t'), [(2, 0), (3, 2)])
        self.assertEqual(self.rows('--numbers', 'select ? a, ? b, ? c, ? d', 300, 2.5, '1-2', ''),
                         [(300, 2.5, '1-2', '')])

    def test_readings_that_change_equally_many_rows_are_compared_by_the_rows(self):
        self.sql('create table t(id integer primary key, total int, paid int, at text, code text);'
                 "insert into t values (1, 10, 10, '2020-01-01', '007'),"
                 "(2, 10, 0, '2026-01-01', '7');"
                 'create table w(k primary key, n) without rowid;'
                 'insert into w values (1, 5), (2, 0);'
                 'create table child(parent references t on delete cascade);'
                 'insert into child values (1), (2)')
        everything = 'select *, (select group_concat(k || n) from w) from t'
        before = self.rows(everything)
        for statement, *values in (
                ("delete from t where total - paid <= ? and strftime('%Y', at) > ?", 0, 2025),
                ('update t set paid = min(total, ?) where id = 2', 4),
                ('update t set at = case when total - paid <= ? then 1 else 2 end', 0),
                ('update t set paid = 3 where code = ?', '007'),
                ('update w set n = max(n, ?)', 3),
                ('insert into w select id + 2, total - paid <= ? from t', 0),
                ('insert into w values (3, min(10, ?))', 4),
                ('insert into w values (1, ?) on conflict do update set n = max(n, ?)', 1, 3),
                ('replace into t(id, paid) select id, min(total, ?) from t', 4)):
            self.assertIn('with text, but makes other changes with numbers',
                          self.refusal(statement, *values, code=2), statement)
        self.assertIn('0 rows with text, but changes 2 rows',  # with the child
                      self.refusal("delete from t where total - paid > ? and "
                                   "strftime('%Y', at) < ?", 5, 2027, code=2))
        self.assertEqual(self.rows(everything), before)

    def test_a_query_whose_result_depends_on_the_type_of_a_value_is_refused(self):
        self.sql('create table t(id integer primary key, code text);'
                 "insert into t values (1, '01234'), (2, '01234'), (3, '+49')")
        repeated = 'select code from t group by code having count(*) > ?'
        for arguments in ((repeated, 1), ('--stale', repeated, 1), ('select min(5, ?)', 3),
                          ('select id from t order by id + 0 > ? desc, id', 1)):
            self.assertRegex(self.refusal(*arguments, code=2),
                             'one result with text, but another with numbers.*--numbers')
        self.assertEqual(self.rows('--numbers', repeated, 1), [('01234',)])
        self.assertEqual(self.rows('--text', repeated, 1), [])
        by_code = 'select id from t where code = ? and id > ?'
        self.assertEqual(self.rows(by_code, '01234', 1), [(2,)])
        self.assertEqual(self.rows(by_code, '+49', 1), [(3,)])
        self.assertEqual(len(self.rows('select random() from t order by random() limit ?', 2)), 2)

    def test_a_value_that_is_only_stored_is_kept_as_typed(self):
        self.sql('create table t(id integer primary key, code text, price real, other,'
                 " twice as (price * 2), check(code not like '2%'))")
        self.sql('insert into t values (?, ?, ?, ?)', 1, '02134', '1.50', '1e3')
        self.assertEqual(self.rows('select code, price, other from t'), [('02134', 1.5, '1e3')])
        self.sql('insert into t values (?, ?, ?, ?) on conflict do update set code = ?,'
                 ' price = price + excluded.price', 1, '1.10', '0.1', '08', '1.10')
        self.assertEqual(self.rows('select code, price, other from t'), [('1.10', 1.6, '1e3')])

    def test_the_rows_behind_a_view_count(self):
        self.sql('create table t(id, due); insert into t values (1, 0), (2, 5);'
                 'create view v as select * from t; create trigger gone instead of delete on v '
                 'begin delete from t where id = old.id; end')
        self.assertIn('2 rows with text, but changes 1 row',
                      self.refusal('delete from v where due + 0 <= ?', 0, code=2))

    def test_a_refused_retry_says_how_to_get_the_first_reply(self):
        self.sql('create table t(total, paid); insert into t values (0, 0)')
        buy = ('update t set total = total + ? where total - paid <= ?', 100, 50, '--name', 'buy')
        self.sql(*buy)
        self.assertIn('an earlier attempt may have run, and --text', self.refusal(*buy, code=2))
        self.sql('--text', *buy)
        self.assertEqual(self.rows('select total from t'), [(100,)])

    def test_a_value_stays_text_if_its_type_does_not_decide(self):
        self.sql('create table t(id integer primary key, code);'
                 'insert into t(id) with recursive n(i) as'
                 ' (select 1 union all select i + 1 from n limit 110000) select i from n')
        self.sql('update t set code = ? where id = ?', '007', 1)
        self.assertEqual(self.rows('select code from t where id = ?', 1), [('007',)])
        self.sql('delete from t where id between 2 and 2000 and random() % ? = 0', 2)
        self.assertIn('UNIQUE', self.refusal('update t set id = 1 where id = ?', 3000))
        self.sql('insert into t(id) select id + 110000 from t')
        self.assertIn('limits of a query', self.refusal('delete from t where id > ?', 1, code=2))
        self.sql('--numbers', 'delete from t where id > ?', 1)
        self.assertEqual(self.rows('select id from t'), [(1,)])

    def test_values_in_brackets_are_as_they_were_typed(self):
        for value in ('[draft]', '["tea"]', '[1,2]', '[]', '[[a]]', '\x01[a]'):
            self.assertEqual(self.rows('select ? as a', value), [(value,)])
        said = self.cluster.must('lock', 'one', '--', 'sh', '-c', 'printf %s. "$0" "$1"', '[a,b]',
                                 '[]')
        self.assertEqual(said, '[a,b].[].')

    def test_a_service_of_another_type(self):
        said = self.cluster.cli('sql', '-s', 'kv', 'select 1')
        self.assertEqual(said.returncode, 1)
        self.assertIn('is it org.raftcs.sql?', said.stderr)

    def test_each_output(self):
        query = "select 1 as id, 'a' || char(27) || '[31m' as a, null as n, 0.1 as r, x'00ff' as b"
        self.assertEqual(self.sql(query),
                         'id  a                 n    r  b\n'
                         '--  -------------  ----  ---  -------\n'
                         ' 1  "a\\u001b[31m"  NULL  0.1  X\'00ff\'\n')
        self.assertEqual(self.sql('-o', 'json', query),
                         '{"id":1,"a":"a\\u001b[31m","n":null,"r":0.1,"b":"AP8="}\n')
        self.assertEqual(self.sql('-o', 'csv', "select '=1+1' as a, 2 as b, '-3' as c, null as d"),
                         'a,b,c,d\r\n\'=1+1,2,"-3",\r\n')
        other = self.cluster.cli('-o', 'csv', 'kv', 'get', 'x')
        self.assertEqual(other.returncode, 2, other.stderr)

    def test_errors_have_the_messages_of_sqlite(self):
        self.sql('create table t(id integer primary key)')
        self.sql('insert into t values (1)')
        self.assertEqual(self.refusal('insert into t values (1)'),
                         'raftcs: UNIQUE constraint failed: t.id\n')
        self.assertIn('no such table: none', self.refusal('select * from none'))
        self.service = 'nobody'
        self.assertIn('raftcs service create nobody org.raftcs.sql', self.refusal('select 1'))

    def test_each_command_with_a_service_has_the_short_option(self):
        for arguments in (('kv', 'put', '-s', 'kv', 'a', '1'),
                          ('kv', 'watch', 'a', '-s', 'kv', '--count', 1),
                          ('kv', 'dump', '-s', 'kv'), ('lock', '-s', 'kv', 'a', '--', 'true')):
            result = self.cluster.cli(*arguments)
            self.assertEqual(result.returncode, 0, result.stderr)

    def test_a_query_needs_no_leader_when_stale(self):
        self.sql('create table t(id integer primary key)')
        for bound in (['--stale'], ['--max-age', 60000], ['--min-index', 1]):
            self.assertEqual(self.sql(*bound, 'select count(*) as n from t'), 'n\n-\n0\n')

    def test_a_large_result_comes_in_parts(self):
        rows = 50_000  # of 400 bytes each, more than kHeldBytesMax
        query = ('with recursive c(i) as'
                 ' (select 1 union all select i + 1 from c where i < cast(? as integer))'
                 " select i, printf('%0400d', i) as text from c")
        out = self.sql('-o', 'csv', query, rows)
        self.assertEqual([int(text) for i, text in list(csv.reader(io.StringIO(out)))[1:]],
                         list(range(1, rows + 1)))


class Scripts(SqlCommand):
    def test_a_script_that_fits_is_one_transaction(self):
        script = ("create table t(a text); -- ;\n"
                  "create trigger r after insert on t begin\n"
                  "  delete from t where a = ';'; end;\n"
                  "insert into t values ('x;y');\n")
        error = self.refusal(stdin=script + '\ninsert into none values (1)')
        self.assertIn('statement 4, line 6: no such table: none. Nothing has changed', error)
        self.assertEqual(self.sql('.tables'), '')
        self.assertEqual(self.sql(stdin=script + 'select * from t;'), 'a\n---\nx;y\n')

    def test_an_error_says_what_had_taken_effect(self):
        lines = ['create table t(id integer primary key, a text);']
        lines += [f"insert into t values ({i}, '{'x' * 200}');" for i in range(500)]
        lines.append('insert into t values (7, null);')
        error = self.refusal(stdin='\n'.join(lines))
        self.assertIn('statement 502, line 502: UNIQUE constraint failed: t.id', error)
        before = int(error.split('Everything before line ')[1].split(' ')[0])
        self.assertTrue(1 < before <= 502, error)
        self.assertEqual(self.rows('select count(*) from t'), [(before - 2,)])
        together = '\n'.join(['begin;', *lines[1:-1], 'commit;'])
        self.sql('delete from t')
        self.assertIn('TOO_LARGE', self.refusal(stdin=together))
        self.assertEqual(self.rows('select count(*) from t'), [(0,)])

    def test_transactions_in_a_script(self):
        self.sql('create table t(a)')
        out = self.sql(stdin='begin; insert into t values (1);'
                             'select count(*) as n from t; rollback;'
                             'begin; insert into t values (2); commit; select a from t')
        self.assertEqual(out, 'n\n-\n1\na\n-\n2\n')
        for script, line in (('begin;\nbegin;', 2), ('select 1;\ncommit;', 2),
                             ('\nbegin; select 1', 2)):
            self.assertIn(f'line {line}: ', self.refusal(stdin=script, code=2))

    def test_connection_settings_last_until_the_end(self):
        self.sql(stdin='create table p(id integer primary key); create table c(p references p)')
        self.assertIn('FOREIGN KEY', self.refusal('insert into c values (1)'))
        self.sql(stdin='pragma foreign_keys = off; begin; insert into c values (1); commit;')
        self.assertEqual(self.rows('select * from c'), [(1,)])

    def test_the_last_rowid_is_kept_across_commands(self):
        self.sql(stdin='create table a(id integer primary key); create table b(parent);'
                 'begin; insert into a values (7); commit;'
                 'insert into b values (last_insert_rowid());')
        self.assertEqual(self.rows('select parent from b'), [(7,)])

    def test_a_schema_can_be_loaded_again(self):
        self.sql('create table a(id integer primary key autoincrement); create index i on a(id);'
                 'create virtual table words using fts5(text); analyze')
        schema = self.sql('.schema')
        self.assertEqual(self.sql('.schema A').count('CREATE'), 2)
        self.sql('drop table a; drop table words')
        self.sql(stdin=schema + 'CREATE TABLE sqlite_sequence(name,seq);\n')  # as sqlite3 has it
        self.assertEqual(self.sql('.schema'), schema)

    def test_scripts_as_editors_save_them(self):
        self.sql(stdin="\ufeffcreate table t(a);\r\ninsert into t values ('ä');\r\n")
        wide = "insert into t values ('ö');\r\n".encode('utf-16')
        self.assertIn('line 1 is not UTF-8', self.refusal(stdin=wide, code=2))
        self.sql('import', '--encoding', 'utf-16', '-', stdin=wide)
        self.assertEqual(self.rows('select a from t'), [('ä',), ('ö',)])


class Import(SqlCommand):
    def test_csv_as_people_save_it(self):
        table = 'id;item;price\r\n1;grüner Tee;2.50\r\n2;"a;""b""";\r\n'
        commas = 'id,item,price\r\n1,grüner Tee,2.50\r\n2,"a;""b""",\r\n'
        for i, (text, encoding) in enumerate(((table, 'utf-8'), ('\ufeff' + table, 'utf-8'),
                                              (table, 'utf-16'), (table, 'latin1'),
                                              (commas, 'utf-8'))):
            name = f't{i}'
            path = self.file(name + '.csv', text.encode(encoding))
            options = () if encoding == 'utf-8' else ('--encoding', encoding)
            if options:
                self.assertIn('--encoding', self.refusal('import', path, code=2))
            out = self.sql('import', *options, path)
            self.assertEqual(out, f'imported 2 rows into {name}\n')
            self.assertEqual(self.rows(f'select * from {name}'),
                             [(1, 'grüner Tee', 2.5), (2, 'a;"b"', None)])

    def test_what_was_exported_comes_back(self):
        self.sql('create table t(id integer primary key, a text)')
        texts = ['=1+1', "'=1+1", '-5', '', None, ' x ', 'a\r\nb', 'ü"', '@', "'", '007']
        for text in texts:
            self.sql('insert into t(a) values (nullif(?, ?))', '--', text or '',
                     'no' if text is not None else '')
        path = self.file('again.csv', self.sql('-o', 'csv', 'select * from t'))
        self.sql('create table again(id integer primary key, a text)')
        self.assertIn('--raftcs-csv', self.refusal('import', path, code=2))
        self.sql('import', '--raftcs-csv', path)
        self.assertEqual([a for _, a in self.rows('select * from again')], texts)

    def test_what_does_not_fit_is_refused_with_its_line(self):
        self.sql('create table t(id integer primary key, price real)')
        for content, why in (('id,price\n1,2.5\n2,"3,5"\n', "line 3: column price: '3,5'"),
                             ('Prices,\nid,price\n1,2\n', 'line 1 has no name for column 2'),
                             ('id,cost\n1,2\n', 'no column cost'),
                             ('id,price\n1,2,3\n', 'line 2 has 3 values'),
                             ('id,price\n1,"2\n', 'line 2 has a double quote')):
            self.assertIn(why, self.refusal('import', '-', 't', stdin=content, code=2))
        error = self.refusal('import', '-', 't', stdin='id,price\n1,2\n1,3\n', code=2)
        self.assertRegex(error, r'line 3: it repeats the key \(id\) of line 2.*Nothing was imp')
        self.assertEqual(self.rows('select count(*) from t'), [(0,)])
        self.sql('import', '--decimal-comma', '-', 't', stdin='price;id\n"1.234,5";1\n')
        self.sql('import', '--no-header', '-', 't', stdin='2,3.5\n')
        self.assertEqual(self.rows('select * from t'), [(1, 1234.5), (2, 3.5)])

    def test_an_interrupted_import_resumes(self):
        count = 200_000
        path = self.file('many.csv', 'n,text\n' + ''.join(f'{i},text {i}\n' for i in range(count)))
        process = subprocess.Popen([support.CLI, '-e', self.cluster.endpoints, 'sql', '-s',
                                    self.service, 'import', path], stdin=subprocess.DEVNULL,
                                   stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        while self.cluster.cli('sql', '-s', self.service,
                               'select * from raftcs_import_many').returncode != 0:
            self.assertIsNone(process.poll(), 'the import was too fast to be interrupted')
        process.send_signal(signal.SIGKILL)
        process.wait()
        other = self.file('other/many.csv'.replace('/', '-'), 'n,text\n1,x\n')
        self.assertRegex(self.refusal('import', other, 'many', code=2),
                         'an import was interrupted.*--trim')
        _, error = self.run_sql('import', path)
        self.assertIn('resuming at line', error)
        self.assertEqual(self.rows('select count(*), count(distinct n), min(n), max(n) from many'),
                         [(count, count, 0, count - 1)])
        self.assertEqual(self.sql('.tables'), 'many\n')

    def test_a_dump(self):
        with sqlite3.connect(':memory:') as database:
            database.executescript(
                'create table c(p references p(id));'
                'create table p(id integer primary key, a text);'
                "insert into p values (1, 'x;'), (2, 'it''s'); insert into c values (2);"
                'create view v as select * from p;'
                'create trigger r after insert on p begin select 1; select 2; end;')
            database.executemany('insert into p(a) values (?)', [('y' * 100,)] * 1000)
            dump = 'PRAGMA foreign_keys=OFF;\n' + '\n'.join(database.iterdump())
            wanted = database.execute('select * from p').fetchall()
        self.sql('import', '-', stdin=dump)
        self.assertEqual(self.rows('select * from p'), wanted)
        self.assertEqual(self.sql('.tables'), 'c\np\nv\n')
        # As the program sqlite3 writes it.
        fts = ('PRAGMA writable_schema=ON;\nINSERT INTO sqlite_schema(type,name,tbl_name,'
               "rootpage,sql)VALUES('table','n','n',0,'CREATE VIRTUAL TABLE n using fts5(a)');")
        self.assertIn('the SQLite file itself', self.refusal('import', '-', stdin=fts, code=2))
        self.assertIn('give its name', self.refusal('import', '-', stdin=b'SQLite format 3\0',
                                                    code=2))

    def test_a_dump_of_a_newer_sqlite(self):
        dump = r"""PRAGMA foreign_keys=OFF;
            BEGIN TRANSACTION;
            CREATE TABLE "it's"(id integer primary key autoincrement, t);
            INSERT INTO "it's" VALUES(1,unistr('x\u000a\u0001''y\\u0041'));
            INSERT INTO "it's" VALUES(2,'unistr(''\u000a'')');
            ANALYZE sqlite_schema;
            INSERT INTO sqlite_stat1 VALUES('it''s','i','2 1');
            ANALYZE sqlite_schema;
            INSERT INTO sqlite_stat4 VALUES('it''s','i','1 1','0 0','0 0',x'031509780a0179');
            PRAGMA writable_schema=ON;
            CREATE TABLE IF NOT EXISTS sqlite_sequence(name,seq);
            DELETE FROM sqlite_sequence;
            INSERT INTO sqlite_sequence VALUES('it''s',9);
            CREATE INDEX i on "it's"(t);
            PRAGMA writable_schema=OFF;
            COMMIT;"""
        self.sql('import', '-', stdin=dump)
        self.sql('insert into "it\'s"(t) values (null)')
        self.assertEqual(self.rows('select * from "it\'s" order by id'),
                         [(1, "x\n\x01'y\\u0041"), (2, r"unistr('\u000a')"), (10, None)])

    def test_a_pipe_given_by_path_is_read_whole(self) -> None:
        rows = [(i, f'text number {i}') for i in range(500)]
        self.sql('import', '/dev/stdin', 't',
                 stdin='n,text\n' + ''.join(f'{n},{text}\n' for n, text in rows))
        self.assertEqual(self.rows('select count(*) from t'), [(500,)])
        self.assertEqual(self.rows('select n, text from t'), rows)

    def test_a_truncated_dump_is_refused(self) -> None:
        cut = 'PRAGMA foreign_keys=OFF;\nBEGIN;\nCREATE TABLE t(a);\nINSERT INTO t VALUES(1)'
        for end in (';\n', '', ";INSERT INTO t VALUES('a;COMMIT;", ';COMM', ';BEGIN;COMMIT;'):
            self.assertIn('line 2: BEGIN has no COMMIT',
                          self.refusal('import', '-', stdin=cut + end, code=2))
        self.assertEqual(self.sql('.tables'), '')

    def test_last_insert_rowid_spans_commands_and_interruptions(self) -> None:
        child = f"INSERT INTO t VALUES(LAST_INSERT_ROWID(), '{'y' * 2000}');\n"
        half = ('INSERT INTO p(a) VALUES(1);' + child) * 50
        dump = ('CREATE TABLE p(id integer primary key, a); CREATE TABLE t(p, b);' + child +
                'INSERT INTO p VALUES(5000000000, 1);' + half + 'DROP TABLE gate;' + half)
        self.assertIn('repeat the command to resume', self.refusal('import', '-', stdin=dump))
        self.sql('create table gate(a)')
        self.sql('import', '-', stdin=dump)
        with sqlite3.connect(':memory:') as database:
            database.executescript('create table gate(a);' + dump)
            self.assertEqual(self.rows('select p from t'),
                             database.execute('select p from t').fetchall())

    def test_csv_that_could_be_misread(self) -> None:
        for i, (text, options, rows, note) in enumerate((
                ('x\n9.123456789012345\n0.30000000000000004\n', (),
                 [(9.123456789012345,), (0.30000000000000004,)], ''),
                ('Name;Preis, netto\nTee;1,50\n', ('--decimal-comma',), [('Tee', 1.5)], ''),
                ('a,b\ntea,"1,200"\n', ('--thousands-comma',), [('tea', 1200)], ''),
                ('a,b\n1,secret \n', (), [(1, 'secret ')], '--trim'),
                ('a, b\n1, x\n2,"y"\n', (), [(1, 'x'), (2, 'y')], ''),
                ('a,b\n1,secret \n', ('--trim',), [(1, 'secret')], ''),
                ('a,b\nx,1.1\ny,1.10\n', (), [('x', '1.1'), ('y', '1.10')], 'the same number'),
                ("a,b\n1,X'00'\n2,plain\n", (), [(1, "X'00'"), (2, 'plain')], 'as text'),
                ('"v","n"\n"1.10",1\n', (), [('1.10', 1)], 'v was kept as text'),
                ('"v"\n"1.10"\n"1.1"\n', (), [('1.10',), ('1.1',)], 'kept as text'),
                ('n\tt\n1\t"A" live\n2\t"B\n3\t12"\n', (),
                 [(1, '"A" live'), (2, '"B'), (3, '12"')], 'line 2 has a double quote'),
                ('n,t\n1,"A" live\n', (), [(1, '"A" live')], 'as written'),
                ('a\tb\nAnn\tBath\n', ('--separator', r'\t'), [('Ann', 'Bath')], ''),
                ('a\tb\nAnn\tBath\n', ('--separator', 'tab'), [('Ann', 'Bath')], ''),
                ('a,b\n1,2\n,\n', (), [(1, 2)], 'line 3; --keep-empty-rows'),
                ('a\n1\n\n2\n\n', (), [(1,), (2,)], 'line 3; --keep-empty-rows'),
                ('a\n1\n\n2\n', ('--keep-empty-rows',), [(1,), (None,), (2,)], ''),
                ('a;menge\nx;1.200\n', ('--thousands-comma',), [('x', 1.2)], ''),
                ('x,y\n.5,.\n-.25,.e+1\n', (), [(0.5, '.'), (-0.25, '.e+1')], ''),
                ('x\n9.1234567890123456789\n', (), [('9.1234567890123456789',)], 'kept as text'),
                ("'@id,'-x\n1,2\n", ('--raftcs-csv',), [(1, 2)], '("@id" INTEGER, "-x" INTEGER)'),
                (',name\n0,tea\n', (), [(0, 'tea')], 'column1'),
                ('title\nHome | Shop\nAbout\n', (), [('Home | Shop',), ('About',)], 'one value'),
                ('name\nDoe, J\n', ('--separator', 'none'), [('Doe, J',)], ''))):
            with self.subTest(text):
                self.assertIn(note, self.run_sql('import', *options, '-', f't{i}', stdin=text)[1])
                self.assertEqual(self.rows(f'select * from t{i}'), rows)
        for text, options, why in (('a||b\n', ('--separator', '||'), 'one ASCII character'),
                                   ('a,b\n1,"x\n2,12" y\n', (), 'line 2 has a double quote'),
                                   ('-- a dump\n/* of t */ BEGIN;\nCOMMIT;\n', (), 'is SQL'),
                                   ('DROP TABLE t;\n', (), 'is SQL'),
                                   ('Name;Preis, netto\nTee;1,50\n', (), '--separator'),
                                   ('a;b\nTee;1.200\n', (), "line 2: column b: '1.200'"),
                                   ('a,b,c\n1,one,x\n2,tw', (), 'line 3 has 2 values for 3')):
            self.assertIn(why, self.refusal('import', *options, '-', 't', stdin=text, code=2))
        self.assertNotIn('t', self.sql('.tables').split())

    def test_exact_csv(self) -> None:
        text = "a,b,c,d\nann ,'-' is a dash, 1,X'00'\n ,x,2,X'01'\n"
        self.assertRegex(self.refusal('import', '-', 't', stdin=text, code=2),
                         'line 2: column b: .*--exact')
        self.sql('import', '-', 't', '--exact', stdin=text + '\\N,,,\n,,,\n')
        self.assertEqual(self.rows('select * from t'),
                         [('ann ', "'-' is a dash", ' 1', "X'00'"), (' ', 'x', '2', "X'01'"),
                          ('\\N', None, None, None), (None,) * 4])

    def test_a_repeated_key_is_refused(self) -> None:
        for rule in 'primary key (k) on conflict replace', 'unique (n, k) on conflict ignore':
            self.sql(f'drop table if exists t; create table t(k text, n int, {rule})')
            text = 'n,,K\n1,,ann\n1,,ann \n'
            self.assertRegex(self.refusal('import', '--trim', '-', 't', stdin=text, code=2),
                             'line 3: it repeats the key .* of line 2')
            self.sql('import', '-', 't', stdin=text)
            self.assertEqual(self.rows('select k from t order by rowid'), [('ann',), ('ann ',)])
        self.sql('import', '-', 't', stdin='k,n\nb,1\nb,2\nc,\nc,\n')
        self.assertEqual(self.rows('select count(*) from t'), [(6,)])

    def test_an_empty_cell_gets_the_default_only_on_request(self) -> None:
        self.sql('create table t(id integer primary key not null, stock int not null default 100, '
                 'region_name text, raw blob)')
        text = "id,Stock,Region Name,raw\n,,Wales,X'00'\n,5,,\\x01\n"
        self.assertRegex(self.refusal('import', '-', 't', stdin=text, code=2),
                         'line 2: column Stock is empty.*--empty-as-default')
        self.sql('import', '--empty-as-default', '-', 't', stdin=text)
        self.assertEqual(self.rows('select id, stock, region_name, hex(raw) from t'),
                         [(1, 100, 'Wales', '00'), (2, 5, None, '01')])

    def test_values_of_all_types_come_back(self) -> None:
        self.sql("create table t(i int, r real, t text, b blob); create table old as select * from "
                 "t; insert into t values (-9223372036854775808, 1e999, quote(x'00'), x''), (null, "
                 "null, null, null); with n(i) as (select 1 union all select i + 1 from n limit "
                 "600) insert into t select i, pow(3.1, i - 300), 'a', randomblob(3) from n")
        text = self.sql('-o', 'csv', 'select * from t')
        for name in ('old', 'new'):
            self.sql('import', '--raftcs-csv', '-', name, stdin=text)
            self.assertEqual(self.rows(f'select * from t except select * from {name}'), [])

    def test_a_column_without_a_type_comes_back(self) -> None:
        self.sql("create table t(id, v); create table again(id, v); insert into t values (1, 1), "
                 "(2, '1'), (3, 1.0), (4, '1.0'), (5, -1e999), (6, ''), (7, null), (8, x'31')")
        self.sql('import', '--raftcs-csv', '-', 'again',
                 stdin=self.sql('-o', 'csv', 'select * from t'))
        query = 'select id, quote(v) from {} order by id'
        self.assertEqual(self.rows(query.format('again')), self.rows(query.format('t')))

    def test_a_script_written_for_sqlite(self) -> None:  # kLongLiteralBytes, kLiteralPartBytes
        blob, text = bytes(range(256)).hex() * 200, "ä''; --" * 9000
        script = f"""DROP TABLE IF EXISTS t; PRAGMA synchronous = OFF; PRAGMA journal_mode = MEMORY;
            CREATE TABLE t(u REFERENCES u, a); INSERT INTO t VALUES(1, zeroblob(400000));
            SELECT * FROM t; SELECT * FROM t; SELECT * FROM t;
            INSERT INTO t /* it's large */ VALUES(1, X'{blob}'), (1, '{text}');
            INSERT INTO t VALUES(1, '{text}!');
            CREATE TABLE u(id INTEGER PRIMARY KEY); INSERT INTO u VALUES(1); VACUUM;"""
        self.sql('import', self.file('script.txt', script))
        select = 'select u, typeof(a), hex(a) from t'
        with sqlite3.connect(':memory:') as database:
            database.executescript(script)
            self.assertTrue(self.rows(select) == database.execute(select).fetchall())
        self.assertEqual(self.sql('.tables'), 't\nu\n')

    def test_json_is_not_taken_for_csv(self):
        path = self.file('orders.json', '[{"item": "tea", "n": 1}]')
        self.assertIn('is JSON', self.refusal('import', path, code=2))
        self.assertEqual(self.sql('.tables'), '')


class Failover(unittest.TestCase):
    def test_an_import_does_not_lose_or_double_rows_when_the_leader_dies(self):
        count = 200_000
        with support.Cluster(3, settings=(f'limits.payload_bytes={PAYLOAD}',),
                             plugins=('kv.so', 'sql.so')) as cluster:
            leader = cluster.leader()
            path = os.path.join(cluster.folder, 'many.csv')
            with open(path, 'w', encoding='utf-8') as file:
                file.write('n,text\n' + ''.join(f'{i},text {i}\n' for i in range(count)))
            process = cluster.start_cli('sql', 'import', path)
            while cluster.cli('sql', 'select * from raftcs_import_many').returncode != 0:
                self.assertIsNone(process.poll(), 'the import was too fast to be disturbed')
            cluster.servers[leader].kill()
            out, err = process.communicate(timeout=100)
            self.assertEqual(out, f'imported {count} rows into many\n', err)
            self.assertEqual(process.returncode, 0, err)
            result = cluster.cli('-o', 'csv', 'sql', 'select count(*), count(distinct n) from many')
            self.assertEqual(result.stdout.split()[-1], f'{count},{count}')
            cluster.servers[leader].start()
            cluster.converged()


class Typing:
    """The shell on a terminal of its own, which Ctrl-C comes from."""

    def __init__(self, cluster, service):
        self.prompt = service
        self.terminal, theirs = pty.openpty()
        self.process = subprocess.Popen(
            [support.CLI, '-e', cluster.endpoints, 'sql', '-s', service], stdin=theirs,
            stdout=theirs, stderr=theirs, start_new_session=True,
            preexec_fn=lambda: fcntl.ioctl(0, termios.TIOCSCTTY, 0),
            env={**os.environ, 'HOME': cluster.folder, 'TERM': 'dumb'})
        os.close(theirs)
        self.seen = ''

    def __enter__(self):
        self.watchdog = threading.Timer(100, self.process.kill)
        self.watchdog.start()
        self.read_until('> ')
        return self

    def __exit__(self, *_):
        self.watchdog.cancel()
        self.process.kill()
        self.process.wait()
        os.close(self.terminal)

    def read_until(self, text):
        parts = [self.seen]
        while text not in ''.join(parts[-len(text):]):
            parts.append(os.read(self.terminal, 1 << 16).decode())
        self.seen = ''.join(parts)
        before, _, self.seen = self.seen.partition(text)
        return before

    def say(self, line, until=None):
        """Types a line and returns the output up to the next prompt, which ends with `until`."""
        os.write(self.terminal, line.encode() if line == '\x03' else (line + '\n').encode())
        return self.read_until(self.prompt + (until or '> '))


class Shell(SqlCommand):
    def test_statements_over_several_lines(self):
        with Typing(self.cluster, self.service) as shell:
            shell.say('create table t(a text', '...> ')
            self.assertIn('2 rows changed', shell.say('); insert into t values (1), (2);'))
            self.assertIn('no such table: none', shell.say('select * from none;'))
            self.assertIn('t\r\n', shell.say('.tables'))
            self.assertIn('CREATE TABLE t(a text', shell.say('.schema t'))
            shell.say("select 'given up", '...> ')
            shell.say('\x03')
            self.assertIn('2ä', shell.say("select count(*) || 'ä' as n from t;"))
            os.write(shell.terminal, b'.quit\n')
            self.assertEqual(shell.process.wait(60), 0)

    def test_a_savepoint_begins_a_transaction(self):
        self.sql('create table t(a); insert into t values (1)')
        with Typing(self.cluster, self.service) as shell:
            shell.say('savepoint One;', '*> ')
            shell.say('delete from t;', '*> ')
            shell.say('rollback to one;', '*> ')
            shell.say('savepoint two; create table u(a); savepoint one; release one;', '*> ')
            self.assertIn('u\r\n', shell.say('.tables', '*> '))
            self.assertEqual(self.sql('.tables'), 't\n')
            shell.say('release ONE;')
            self.assertEqual(self.sql('.tables'), 't\nu\n')
            self.assertIn('no such savepoint', shell.say('release one;'))
            shell.say('begin; savepoint one; delete from t; release one;', '*> ')
            shell.say('rollback;')
        self.assertEqual(self.rows('select a from t'), [(1,)])

    def test_the_last_rowid_is_kept_across_lines(self):
        self.sql('create table a(id integer primary key); create table b(parent)')
        with Typing(self.cluster, self.service) as shell:
            shell.say('insert into a values (7);')
            shell.say('begin; insert into b values (last_insert_rowid());', '*> ')
            shell.say('insert into a values (8);', '*> ')
            shell.say('commit;')
            shell.say('insert into b values (last_insert_rowid());')
            shell.say('begin; insert into a values (0);', '*> ')
            shell.say('commit;')
            shell.say('insert into b values (last_insert_rowid());')
        self.assertEqual(self.rows('select parent from b'), [(7,), (8,), (0,)])

    def test_begin_immediate_takes_the_lock(self):
        with Typing(self.cluster, self.service) as waits:
            with Typing(self.cluster, self.service) as holds:
                holds.say('begin immediate;', '*> ')
                said = waits.say('begin immediate;')
                self.assertIn('database is locked', said)
                self.assertNotIn('was rolled back', said)
                os.write(holds.terminal, b'.quit\n')
                self.assertEqual(holds.process.wait(60), 0)
            waits.say('begin immediate; create table t(a);', '*> ')
            waits.say('commit;')
        self.assertEqual(self.sql('.tables'), 't\n')

    def test_a_result_of_a_transaction_may_be_larger_than_a_reply(self):
        self.sql('create table t(a)')
        with Typing(self.cluster, self.service) as shell:
            shell.say('begin; insert into t values (1);', '*> ')
            said = shell.say(
                'with recursive c(i) as (select 1 union all select i + 1 from c where i < 17)'
                " select printf('%.1000000c', 'x') as x, 'row ' || i as n from c;", '*> ')
            self.assertEqual((said.count('row 1\r'), said.count('row 17\r')), (1, 1))
            shell.say('commit;')
        self.assertEqual(self.rows('select a from t'), [(1,)])

    def test_a_transaction_has_results_in_between(self):
        self.sql('create table t(id integer primary key, n integer unique)')
        self.sql('insert into t(n) values (1)')
        with Typing(self.cluster, self.service) as shell:
            shell.say('begin;', '*> ')
            self.assertIn('1 row changed', shell.say('update t set n = n + 1;', '*> '))
            self.assertIn('UNIQUE constraint', shell.say('insert into t(n) values (2);', '*> '))
            self.assertIn('42', shell.say('select n + 40 from t;', '*> '))
            self.assertEqual(self.rows('select n from t'), [(1,)])
            shell.say('commit;')
            self.assertEqual(self.rows('select n from t'), [(2,)])
            shell.say('begin; select n from t;', '*> ')
            self.sql('update t set n = 7')
            self.assertIn('another client has changed',
                          shell.say('insert into t(n) values (8); commit;'))
            shell.say('begin; delete from t;', '*> ')
            shell.say('rollback;')
            self.assertEqual(self.rows('select n from t'), [(7,)])


if __name__ == '__main__':
    unittest.main()
