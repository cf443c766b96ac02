#!/usr/bin/env python3
"""`sql export --salvage` on a single node whose database has corrupt pages."""
import contextlib
import json
import sqlite3
import unittest
from pathlib import Path
from typing import Any

from rig import support

ROWS = 1500
SCHEMA = f'''
create table orders(id integer primary key autoincrement, item text, twice as (2 * id));
with recursive n(i) as (select 1 union all select i + 1 from n where i < {ROWS})
  insert into orders(item) select printf('order-%05d-%.200c', i, '.') from n;
delete from orders where id = {ROWS};
create table files(name text primary key, content text);
insert into files values ('a', 'small'), ('b', printf('%.20000cEND-OF-B', '.')), ('c', x'00ff');
create table pairs(k text primary key, v) without rowid;
insert into pairs select 'pair-' || substr(item, 7), id from orders limit 200;
create table people(name text unique);
insert into people(rowid, name) values (-7, 'ann'), (9, 'bob');
create index by_upper on people(upper(name) || '-INDEXED');
create table codes(code text check (code regexp '^[a-z]+$'));
insert into codes values ('abc');
create virtual table notes using fts5(body);
insert into notes values ('green tea');
create view names as select name from people;
create trigger noted after insert on people begin insert into codes values ('new'); end;
pragma user_version = 3;
'''


def rows(path: Path, query: str) -> list[Any]:
    with contextlib.closing(sqlite3.connect(path)) as database:
        return database.execute(query).fetchall()


class Salvage(unittest.TestCase):
    def setUp(self) -> None:
        self.cluster = self.enterContext(support.Cluster(1, plugins=('sql.so',)))
        self.folder, self.server = Path(self.cluster.folder), self.cluster.servers[1]
        self.before, self.after = self.folder / 'before.db', self.folder / 'after.db'
        self.cluster.must('sql', stdin=SCHEMA)
        self.cluster.must('sql', 'export', self.before)
        self.assertEqual(self.server.stop(), 0)

    def corrupt(self, *texts: str) -> None:
        """Changes each text wherever the state files have it, and starts the node."""
        for text in map(str.encode, texts):
            found = [path for path in self.folder.glob('node-1/files-*')
                     if text in path.read_bytes()]
            self.assertTrue(found, text)
            for path in found:
                path.write_bytes(path.read_bytes().replace(text, text.swapcase()))
        self.server.start()

    def test_only_the_rows_of_corrupt_pages_are_lost(self) -> None:
        self.corrupt('order-00001', 'order-00700', 'END-OF-B', 'pair-00199', 'ANN-INDEXED')
        self.assertNotEqual(self.cluster.cli('sql', 'select max(item) from orders',
                                             timeout_ms=1000).returncode, 0)
        support.wait_until(lambda: 'is corrupt' in self.server.text(), 'the fault')
        refused = self.cluster.cli('sql', 'export', '--checkpoint', self.after)
        self.assertEqual(refused.returncode, 1)
        self.assertIn('--salvage', refused.stderr)

        done = self.cluster.cli('-o', 'json', 'sql', 'export', '--salvage', self.after)
        self.assertEqual(done.returncode, 1, done.stderr)
        self.assertIn('was written, but its incomplete tables lack', done.stderr)
        self.assertIn('table codes has lost its types', done.stderr)
        tables = json.loads(done.stdout)['tables']
        self.assertEqual({each['name'] for each in tables if not each['complete']},
                         {'orders', 'files', 'pairs'})
        self.assertEqual(rows(self.after, 'pragma integrity_check'), [('ok',)])
        for query in ('select rowid, * from people', 'select * from codes', 'select * from names',
                      "select * from notes('tea')", 'select * from sqlite_sequence',
                      'select type, name from sqlite_schema order by 2', 'pragma user_version'):
            self.assertEqual(rows(self.after, query), rows(self.before, query))
        self.assertEqual(rows(self.after, 'select * from files'),
                         [('a', 'small'), ('c', b'\0\xff')])
        rows_in_a_page = 4096 // 200
        for table, pages in (('orders', 2), ('pairs', 1)):
            had, has = (set(rows(path, f'select * from {table}'))
                        for path in (self.before, self.after))
            self.assertLess(has, had)
            self.assertLessEqual(len(had - has), pages * rows_in_a_page)
        self.assertEqual(list(self.folder.glob('after.db?*')), [])

        # The manual's way back into service.
        self.cluster.must('service', 'create', 'rescued', 'org.raftcs.sql')
        self.cluster.must('sql', '-s', 'rescued', 'import', self.after)
        self.cluster.must('service', 'drop', 'sql', '--yes')
        self.cluster.must('service', 'rename', 'rescued', 'sql')
        self.assertIn('bob', self.cluster.must('sql', 'select * from names'))
        self.cluster.converged()

    def test_commands_after_the_checkpoint(self) -> None:
        self.server.start()

        def is_merged() -> bool:
            self.cluster.must('sql', "update codes set code = code || 'a'")
            self.cluster.must('snapshot')
            return not any(b'order-00700' in path.read_bytes()
                           for path in self.folder.glob('node-1/files-*-layer-*'))
        support.wait_until(is_merged, 'a merge')
        self.assertEqual(self.server.stop(), 0)
        self.corrupt('order-00700')
        self.cluster.must('sql', "insert into people values ('late')")
        self.cluster.cli('sql', 'select max(item) from orders', timeout_ms=1000)
        support.wait_until(lambda: 'is corrupt' in self.server.text(), 'the fault')
        done = self.cluster.cli('sql', 'export', '--salvage', self.after)
        self.assertIn('it lacks the commands up to index', done.stderr)
        self.assertIn('table people: 2 rows, complete', done.stdout)

        # The manual's way to get them into a checkpoint.
        self.assertEqual(self.server.stop(), 0)
        self.server.arguments += ['--set', 'storage.scrub_mib_per_s=0']
        self.server.start()
        self.cluster.converged()
        self.cluster.must('snapshot')
        report = self.cluster.cli('sql', 'export', '--salvage', '--force', self.after).stdout
        self.assertIn('table people: 3 rows, complete', report)

    def test_a_corrupt_index_loses_no_row(self) -> None:
        self.corrupt('ANN-INDEXED')
        self.assertNotIn('INCOMPLETE', self.cluster.must('sql', 'export', '--salvage', self.after))

    def test_a_corrupt_schema_is_reported(self) -> None:
        self.corrupt('CREATE VIEW names')
        done = self.cluster.cli('sql', 'export', '--salvage', self.after)
        self.assertEqual(done.returncode, 1)
        self.assertIn('schema is unreadable', done.stderr)
        self.assertEqual(list(self.folder.glob('after.db*')), [])


if __name__ == '__main__':
    unittest.main()
