"""`raftcs table import` and `invoke` read what PostgreSQL, MongoDB and spreadsheets write."""
import json
import unittest
from pathlib import Path

from rig.table_cluster import TableCluster
from tools_support import shop

TRIP = '{at: timestamp, took: duration, raw: bytes, cents: int = 7, note: optional[str]}'
ROW = {'at': '2026-01-31T08:30:00.000000000Z', 'took': 375 * 10**9, 'raw': {'base64': '3q2+7w=='},
       'cents': 1200, 'note': 'é'}
HEADER = 'id,at,took,raw,cents,note\n'
LINE = '007,2026-01-31 08:30:00+00,00:06:15,\\xdeadbeef,1200,é\n'


class Formats(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(TableCluster(1))
        cls.cluster.install(1, 'shop.so', shop('HAS_DETAILS', f'ACCOUNT="{TRIP}"'))
        cls.cluster.found((1,))
        cls.cluster.wait('the shop', lambda: cls.cluster.cli('invoke', 'shop', 'set', '["a",1]')
                         .returncode == 0)

    def load(self, content, options='--key-fields id', table='accounts', code=0):
        """Returns the warnings or the error."""
        file = Path(self.cluster.folder, 'rows.txt')
        file.write_bytes(content.encode() if isinstance(content, str) else content)
        done = self.cluster.cli('--timeout', 30_000, 'table', 'import', *options.split(), 'shop',
                                table, file)
        self.assertEqual(done.returncode, code, done.stderr)
        return done.stderr

    def get(self, key, table='accounts'):
        return json.loads(self.cluster.must('table', 'get', 'shop', table, key).stdout)

    def test_csv_and_flat_json(self):
        mongo = {'_id': {'$oid': '65b9'}, 'at': {'$date': '2026-01-31T01:30:00.000-0700'},
                 'took': 'PT6M15S', 'raw': {'$binary': {'base64': '3q2+7w==', 'subType': '00'}},
                 'cents': {'$numberLong': '1200'}, 'note': 'é'}
        sheet = ('sep=;\r\n;ID;Note;At;Took;Raw;Cents;\r\n;;;\r\n'
                 "0;s;é;2026-01-31 08:30;375;X'deadbeef';1.200,00;\r\n").encode('utf-16')
        for key, content, options in (
                ('007', HEADER + LINE, 'id'), ('65b9', json.dumps(mongo), '_id'),
                ('s', sheet,
                 'id --ignore-fields column1 --decimal-comma --assume-utc --duration-unit s '
                 '--encoding utf-16')):
            self.assertEqual(self.load(content, f'--key-fields {options}'), '')
            self.assertEqual(self.get(key), ROW)

    def test_keys(self):
        self.cluster.must('table', 'import', 'shop', 'counts', '/dev/stdin', '--key-fields',
                          'name,n', stdin='n\ttotal\tname\n2\t5\tx\n')
        self.assertEqual(self.get('["x",2]', 'counts'), 5)
        self.load(json.dumps(ROW), '--key-fields note --duration-unit ns')
        self.assertEqual(self.get('é'), ROW)

    def test_empty_cells(self):
        self.load(f'{HEADER}e,{ROW["at"]},0,,,\nq,{ROW["at"]},0,,1,""\n',
                  '--key-fields id --empty-as-default')
        self.assertEqual([self.get('e')['cents'], self.get('e')['note'], self.get('q')['note']],
                         [7, None, ''])
        self.assertIn('is empty text', self.load(f'{HEADER}"q","{ROW["at"]}","0","","1",""'))

    def test_an_encoding_is_not_guessed(self):
        content = (HEADER + LINE.replace('é', 'Иван')).encode('windows-1251')
        self.assertRegex(self.load(content, code=2), 'line 2 is not UTF-8.*--encoding')
        self.load(content, '--key-fields id --encoding windows-1251')
        self.assertEqual(self.get('007')['note'], 'Иван')

    def test_the_advice_for_a_spreadsheet_works(self):
        self.assertIn('as CSV', self.load(b'PK\3\4\x14\0\xff', '', code=2))
        for content in (HEADER + LINE, json.dumps({'id': 'j', **ROW})):
            self.assertIn('--key-fields', self.load(content, '', code=2))
            self.load(content, '--key-fields id --duration-unit ns')

    def test_a_wrong_line_or_a_dry_run_imports_nothing(self):
        good = HEADER + ''.join(LINE.replace('007', f'never{n}') for n in range(1200))
        for line, text in ((LINE[:-5], '5 values for 6'), ('x,' + LINE, '7 values for 6'),
                           (HEADER, 'repeats the header'), (LINE[3:], "'id' is empty"),
                           (LINE.replace('01-31', '02-30'), 'timestamp'), ('"x', 'never closed')):
            self.assertRegex(self.load(good + line, code=2), f'line 1202.*{text}')
        for name, text in (('other', '--ignore-fields'), ('cents', 'two columns'), ('id', 'twice')):
            self.assertIn(text, self.load(good.replace('note', name), code=2))
        self.load(good, '--key-fields id --dry-run')
        self.assertNotIn('never', self.cluster.must('table', 'scan', 'shop', 'accounts').stdout)

    def test_an_import_warns_of_doubtful_values(self):
        line = json.dumps({'key': 'w', 'row': {**ROW, 'took': 375000, 'raw': '\\xdeadbeef'}})
        said = self.load(line + '\n' + line.replace('"w"', '"x"'), '')
        self.assertRegex(said, r"line 1: row.took: '375000' \(and 1 more\).*--duration-unit")
        self.assertRegex(said, 'row.raw.*not decoded')
        self.assertEqual(self.get('w')['took'], 375000)
        self.assertNotIn('row.took', self.load(line, '--duration-unit ms'))
        self.assertEqual(self.get('w')['took'], ROW['took'])
        self.assertIn('blanks', self.load(HEADER + LINE.replace('é', ' é')))

    def test_invoke_is_unsure_of_a_call_that_does_not_fit_only_if_its_key_is_used(self):
        call = ('invoke', '--name', 'once', 'shop')
        self.assertEqual(self.cluster.cli(*call, 'removed').returncode, 2)
        self.cluster.must(*call, 'set', '["a",2]')
        self.assertEqual(self.cluster.cli(*call, 'removed').returncode, 3)

    def test_invoke(self):
        binary = '{"base64":"AP8="}'
        for words, result, warning in (
                (['time', '2026-01-31 08:30:00+00'], f'"{ROW["at"]}"', '^$'),
                (['span', 'PT6M15S'], '375000000000', '^$'),
                (['span', '375', '--duration-unit', 'us'], '375000', '^$'),
                (['raw', '--json', f'[{binary}]'], binary, '^$'),
                (['raw', '"a"'], '{"base64":"ImEi"}', 'quotes')):
            done = self.cluster.must('invoke', 'shop', *words)
            self.assertEqual(done.stdout.strip(), result)
            self.assertRegex(done.stderr, warning)
        for words, remedy in ((['span', '375000'], '--duration-unit'),
                              (['span', '--json', '[375000]'], '--duration-unit'),
                              (['raw', binary], '--json'), (['raw', 'null'], '--json'),
                              (['set', '["a",1]', '1.2E+5'], 'all its digits')):
            done = self.cluster.cli('invoke', 'shop', *words)
            self.assertEqual(done.returncode, 2, words)
            self.assertIn(remedy, done.stderr)


if __name__ == '__main__':
    unittest.main()
