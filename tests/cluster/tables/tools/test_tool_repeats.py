"""`raftcs table import` stores what a file says, or stores nothing."""
import json
import unittest
from typing import Any

from rig.table_cluster import TableCluster, program

SOURCE = '''
    import decimal
    from datetime import timedelta

    @dataclass
    class Row:
        text: str | None = None
        wait: timedelta | None = None
        price: decimal.Decimal | None = None
        stock: int = 100
        region_name: str | None = None

    @dataclass
    class User:
        mail: str | None

    @raftcs.service('org.test.club')
    class Service:
        notes = raftcs.Table(str, str)
        prices = raftcs.Table(tuple[int, decimal.Decimal], str)
        rows = raftcs.Table(int, Row)
        users = raftcs.Table(int, User)
        by_mail = raftcs.Index(users, 'mail', unique=True)

        @raftcs.command
        def clear(self, ctx: raftcs.Context) -> None:
            self.notes.clear()
            self.users.clear()
            self.rows.clear()
'''
BATCH = ''.join(f'{n},\n' for n in range(1000, 2000))  # separates two transactions


class Repeats(unittest.TestCase):
    cluster: TableCluster

    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = cls.enterClassContext(TableCluster(1))
        cls.cluster.install(1, 'club.run', program(SOURCE))
        cls.cluster.found()

    def setUp(self) -> None:
        self.cluster.wait('empty tables',
                          lambda: self.cluster.cli('invoke', 'club', 'clear').returncode == 0)

    def load(self, code: int, table: str, text: str, *options: str, key: str = 'id') -> str:
        done = self.cluster.cli('--timeout', 30_000, 'table', 'import', 'club', table,
                                '--key-fields', key, *options, stdin=text)
        self.assertEqual(done.returncode, code, done.stderr)
        return str(done.stderr)

    def rows(self, table: str) -> dict[object, Any]:
        scanned = self.cluster.must('-o', 'json', 'table', 'scan', 'club', table).stdout
        return {each['key']: each['row'] for each in json.loads(scanned)}

    def test_exact_text(self) -> None:
        rows = {'ann': "'-' is a dash", 'ann ': ' x ', ' ': '  ', "'=a": ' "b"', '=a': "''+"}
        for separator in ',\t':
            text = ''.join(separator.join(row) + '\r\n' for row in [('id', 'text'), *rows.items()])
            self.assertEqual(self.load(0, 'notes', text, '--exact'), '')
            self.assertEqual(self.rows('notes'), rows)

    def test_a_cell_with_two_readings_is_refused_until_an_option_chooses(self) -> None:
        german = 'id;price;text\n5;1.200;Tee, grün\n'
        for text, why, option, field, value in (
                ('id,text\n3,\\N\n', 'column text', '--exact', 'text', '\\N'),
                ("id,text\n3,'=1\n", 'column text', '--raftcs-csv', 'text', '=1'),
                ('id,wait\n4,3600\n', 'wait', '--duration-unit s', 'wait', 3600 * 10**9),
                ('\n{"id":4,"wait":5}', 'wait', '--duration-unit ns', 'wait', 5),
                (german, 'column price', '--decimal-comma', 'price', '1200'),
                (german, 'column price', '--thousands-comma', 'price', '1.200'),
                ('id,stock,text\n7,,x\n', 'column stock', '--empty-as-default', 'stock', 100)):
            with self.subTest(text):
                self.setUp()
                self.assertRegex(self.load(2, 'rows', text),
                                 f'line 2: .*{why}.*{option.split()[0]}')
                self.assertEqual(self.rows('rows'), {})
                self.assertEqual(self.load(0, 'rows', text, *option.split()), '')
                self.assertEqual([row[field] for row in self.rows('rows').values()], [value])

    def test_a_value_that_the_file_does_not_settle_is_refused(self) -> None:
        for text, why in (('id,price\n6,1.23457E+11\n', 'line 2: column price.*all its digits'),
                          ('{"id":6,"stock":1.23457E+11}', 'line 1: .*stock.*all its digits'),
                          ('{"id":6,"text":"a","text":"b"}', 'line 1 has two values for.*text')):
            self.assertRegex(self.load(2, 'rows', text), why)
        self.assertEqual(self.rows('rows'), {})

    def test_cells_with_one_reading(self) -> None:
        for text, field, value, note in (('id,text\n1,secret \n', 'text', 'secret ', '--trim'),
                                         ('id, text\n1, secret\n', 'text', 'secret', '^$'),
                                         ('id,text\n1,"\\N"\n', 'text', '\\N', '^$'),
                                         ('id,price\n1, 1.200 \n', 'price', '1.200', '^$'),
                                         ('id,price\n1,1.23425E+03\n', 'price', '1234.25', '^$'),
                                         ('id,Region Name\n1,Wales\n', 'region_name', 'Wales',
                                          '^$'),
                                         ('{"ID":1,"region-name":"x"}', 'region_name', 'x', '^$')):
            with self.subTest(text):
                self.assertRegex(self.load(0, 'rows', text), note)
                self.assertEqual(self.rows('rows')[1][field], value)

    def test_a_repeated_key_is_refused(self) -> None:
        for second, options in ('"ann"', ['--dry-run']), ('ann', []), ('ann ', ['--trim']):
            text = f'id,text\nann,1\n{BATCH}{second},2\nann,3\n'
            self.assertRegex(self.load(2, 'notes', text, *options),
                             r'line 1003 \(and 1 more\): it repeats the key of line 2;.*Nothing')
        self.assertIn('repeats the key', self.load(2, 'notes', '{"id":"a","text":""}\n' * 2))
        self.assertEqual(self.rows('notes'), {})
        for second in '007,1.1', '7,1.10':
            self.assertIn('repeats the key',
                          self.load(2, 'prices', f'a,b,text\n7,1.1,x\n{second},y\n', key='a,b'))

    def test_repeated_unique_values_are_found_before_any_row_is_stored(self) -> None:
        for options in ['--dry-run'], []:
            self.assertRegex(self.load(2, 'users', f'id,mail\n1,a\n{BATCH}2,a\n', *options),
                             "line 1003: .*'by_mail'.* line 2;")
        self.load(2, 'users', f'id,mail\n1,a\n{BATCH}2,a\n{BATCH}1,b\n')
        self.assertEqual(self.rows('users'), {})


if __name__ == '__main__':
    unittest.main()
