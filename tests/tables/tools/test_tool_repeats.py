"""`raftcs table import` compares all rows of a file, and loses none to a repair."""
import json
import unittest

from rig.table_cluster import TableCluster, program

SOURCE = '''
    import decimal

    @dataclass
    class User:
        mail: str | None

    @raftcs.service('org.test.club')
    class Service:
        notes = raftcs.Table(str, str)
        prices = raftcs.Table(tuple[int, decimal.Decimal], str)
        users = raftcs.Table(int, User)
        by_mail = raftcs.Index(users, 'mail', unique=True)

        @raftcs.command
        def clear(self, ctx: raftcs.Context) -> None:
            self.notes.clear()
            self.users.clear()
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

    def rows(self, table: str) -> dict[object, object]:
        scanned = self.cluster.must('-o', 'json', 'table', 'scan', 'club', table).stdout
        return {each['key']: each['row'] for each in json.loads(scanned)}

    def test_exact_text(self) -> None:
        rows = {'ann': "'-' is a dash", 'ann ': ' x ', ' ': '  ', "'=a": ' "b"', '=a': "''+"}
        for separator in ',\t':
            text = ''.join(separator.join(row) + '\r\n' for row in [('id', 'text'), *rows.items()])
            self.assertEqual(self.load(0, 'notes', text, '--exact'), '')
            self.assertEqual(self.rows('notes'), rows)

    def test_a_repair_merges_no_rows(self) -> None:
        for first, second in ('ann', 'ann '), (' ann', '"ann"'), ("'=a", '=a'):
            self.assertRegex(self.load(2, 'notes', f'id,text\n{first},1\n{BATCH}{second},2\n'),
                             'line 1003: .* line 2, .*--exact.*Nothing was imported')
        self.assertEqual(self.rows('notes'), {})
        for second in '007,1.1', '7,1.10':
            self.assertIn('written differently', self.load(
                2, 'prices', f'a,b,text\n7,1.1,x\n{second},y\n', '--dry-run', key='a,b'))
        self.assertIn('--exact', self.load(2, 'users', 'id,mail\n1,a\n2,a \n'))

    def test_repeated_keys_are_reported(self) -> None:
        text = f'id,text\nann,1\n{BATCH}"ann",2\nann,3\n'
        for options in ['--dry-run'], []:
            self.assertIn('line 1003 (and 1 more): it repeats the key of line 2,',
                          self.load(0, 'notes', text, *options))
        self.assertEqual(self.rows('notes')['ann'], '3')
        self.assertIn('repeats the key', self.load(0, 'notes', '{"id":"a","text":""}\n' * 2))

    def test_repeated_unique_values_are_found_before_any_row_is_stored(self) -> None:
        for options in ['--dry-run'], []:
            self.assertRegex(self.load(2, 'users', f'id,mail\n1,a\n{BATCH}2,a\n', *options),
                             "line 1003: .*'by_mail'.* line 2;")
        self.load(2, 'users', f'id,mail\n1,a\n{BATCH}2,a\n{BATCH}1,b\n')
        self.assertEqual(self.rows('users'), {})

    def test_a_replaced_row_frees_its_unique_value(self) -> None:
        self.load(0, 'users', f'id,mail\n1,a\n3,c\n{BATCH}2,a\n1,b\n3,c\n3,c\n')
        self.assertEqual(self.rows('users')[2], {'mail': 'a'})


if __name__ == '__main__':
    unittest.main()
