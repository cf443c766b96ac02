"""`raftcs table`: list, get, scan, export and import, with and without the service's code."""
import functools
import json
import resource
import subprocess
import unittest
from pathlib import Path

from rig.table_cluster import TableCluster
from tools_support import SAMPLE, shop, start_shop

from rig import support
from rig.gateway import Gateway, write_secret
from raftcs.msgpack import pack, unpack

MARK = b'\xc1raftcs.tables/1'


def counts(name, count):
    return ''.join(f'{{"key":["{name}",{n}],"row":{n}}}\n' for n in range(count))


class Tables(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(TableCluster(1))
        start_shop(self.cluster)
        self.file = Path(self.cluster.folder, 'rows.jsonl')

    def table(self, verb, *words, **more):
        return self.cluster.must('table', verb, 'shop', *words, **more).stdout

    def sizes(self):
        listed = json.loads(self.table('list', '-o', 'json'))
        return {each['table']: each['rows'] for each in listed}

    def pins(self):
        return unpack(self.cluster.connect().query('shop', MARK + pack(['list', 0])).data)['pins']

    def test_reading(self):
        self.table('import', 'counts', stdin=counts('b', 2500) + counts('ba', 2))
        self.table('import', 'accounts', stdin='{"key": "a\\tb", "row": {"owner": "x"}}')
        self.assertEqual(self.cluster.must('invoke', 'shop', 'size').stdout, '2503\n')
        self.assertRegex(self.table('list'), r'accounts +1 +str +\{owner: str, cents: int = 0\}')
        self.assertEqual(self.table('scan', 'accounts', '--prefix', 'a'),
                         '"a\\tb"\t{"owner":"x","cents":0}\n')
        for key in ('a\tb', '"a\\tb"'):
            self.assertEqual(self.table('get', 'accounts', key), '{"owner":"x","cents":0}\n')
        for options, rows in (('--prefix b', range(2500)), ('--prefix ["ba"] --reverse', [1, 0]),
                              ('--from ["b",2498] --until ba', [2498, 2499]),
                              ('--until ["b",2400] --reverse --limit 2100', range(2399, 299, -1)),
                              ('--prefix c', []), ('--limit 0', [])):
            found = json.loads(self.table('scan', 'counts', '-o', 'json', *options.split()))
            self.assertEqual([each['row'] for each in found], list(rows), options)
        for words, code, text in (('get shop accounts nobody', 1, 'no row'),
                                  ('get shop counts a', 2, '(str, int)'),
                                  ('get shop samples x', 2, 'such as -12.50'),
                                  ('scan shop acounts', 2, 'samples, accounts, counts'),
                                  ('import kv', 1, 'not a table service')):
            done = self.cluster.cli('table', *words.split())
            self.assertEqual(done.returncode, code, done.stderr)
            self.assertIn(text, done.stderr)
        self.assertEqual(self.pins(), 0)

    def test_round_trip_without_code_and_across_a_rename(self):
        self.cluster.must('invoke', 'shop', 'put', '1.5', SAMPLE, '--duration-unit', 'ns')
        self.table('import', 'accounts', stdin='{"key":"a","row":{"owner":"x","cents":1}}')
        before = self.table('export')
        self.assertIn(f'{{"table":"samples","key":"1.5","row":{SAMPLE}}}\n', before)
        self.cluster.install(1, 'shop.so',
                             shop('ACCOUNT="{holder was owner: str, adult: bool = true}"'))
        self.cluster.wait('the new schema', lambda: 'adult' in self.table('list'))
        self.cluster.must('service', 'create', 'copy', 'org.test.shop')
        self.cluster.must('invoke', 'copy', 'set', '["a",1]', 5)
        self.cluster.servers[1].stop()
        (self.cluster.folder_of(1) / 'shop.so').unlink()
        self.cluster.servers[1].start()
        self.assertIn('3 rows, of which 3 replaced', self.table('import', stdin=before))
        self.table('export', self.file)
        self.assertEqual(self.file.read_text(), before.replace('"owner"', '"holder"')
                         .replace('"cents":1', '"cents":1,"adult":true'))
        self.cluster.must('table', 'import', 'copy', 'samples',
                          stdin=self.table('export', 'samples'))
        self.assertEqual(self.cluster.must('table', 'get', 'copy', 'samples', '1.50').stdout,
                         SAMPLE + '\n')

    def test_files_as_people_save_them(self):
        rows = [{'key': 'é', 'row': {'owner': '}"', 'cents': 1}},
                {'key': 'ü', 'row': {'owner': '', 'cents': 2}}]
        lines = [json.dumps(each, ensure_ascii=False) for each in rows]
        for content in ('\r\n\r\n'.join(lines).encode('utf-8-sig'), '\r'.join(lines).encode(),
                        json.dumps(rows, indent=2).encode(), '\n# x\n'.join(lines).encode()):
            self.file.write_bytes(content)
            self.assertIn('imported 2 rows', self.table('import', 'accounts', self.file))
            self.assertEqual(json.loads(self.table('scan', 'accounts', '-o', 'json')), rows)
        for encoding in 'utf-16', 'cp1252':
            self.file.write_bytes('\r\n'.join(lines).encode(encoding))
            self.table('import', 'accounts', self.file, '--encoding', encoding)
            self.assertEqual(json.loads(self.table('scan', 'accounts', '-o', 'json')), rows)

    def test_a_wrong_row_imports_nothing(self):
        good = ''.join(f'{{"key":"{n}","row":{{"owner":""}}}}\n' for n in range(1200))
        for line, text in (('{"key":"x","row":{}}', 'row.owner is missing'),
                           ('{"key":"x","row":{"owner":"","cent":1}}', 'row.cent is unknown'),
                           ('{"key":"x","row":{"owner":"","cents":1.5}}', 'row.cents is not of'),
                           ('{"key":"x","row":{"owner":""}', 'not complete'),
                           ('{"key":"x","value":{}}', '"row"'), ('x,1', 'expected a JSON object'),
                           ('{"table":"counts","key":["x",1],"row":1}', "table 'counts'"),
                           (json.dumps({'key': 'x' * 2000, 'row': {'owner': ''}}), 'limit is 1024'),
                           (json.dumps({'key': '', 'row': {'owner': 'x' * 2**20}}),
                            'payload_bytes')):
            done = self.cluster.cli('table', 'import', 'shop', 'accounts', stdin=good + line)
            self.assertEqual(done.returncode, 2, done.stderr)
            self.assertIn('line 1201', done.stderr)
            self.assertIn(text, done.stderr)
        done = self.cluster.cli('table', 'import', 'shop', 'samples', stdin=(
            f'{{"key":1,"row":{SAMPLE}}}\n{{"key":2,"row":{SAMPLE.replace("02-29", "02-30")}}}'))
        self.assertIn("line 2: a row of table 'samples': field 'day': expected date", done.stderr)
        self.assertEqual(self.sizes(), {'samples': 0, 'accounts': 0, 'counts': 1})

    def test_a_resumed_import_writes_no_row_twice(self):
        text = counts('b', 3)
        digest = functools.reduce(lambda so_far, byte: (so_far ^ byte) * 0x100000001b3 % 2**64,
                                  b'counts' + text.replace('\n', '').encode(), 0xcbf29ce484222325)
        first = MARK + pack(['import', digest, 0, [['counts', ['b', 0], 0]]])
        for options, kept in (((), '99\n'), (('--restart',), '0\n')):
            self.assertEqual(self.cluster.connect().submit('shop', first).app_code, 0)
            self.cluster.must('invoke', 'shop', 'set', '["b",0]', 99)
            self.table('import', 'counts', *options, stdin=text)
            self.assertEqual(self.table('get', 'counts', '["b",0]'), kept)
            self.assertEqual(self.sizes()['counts'], 4)

    def test_an_import_among_commands_keeps_the_count(self):
        client = self.cluster.connect()
        self.file.write_text(counts('b', 3000))
        written = 0
        with subprocess.Popen([support.CLI, '-e', self.cluster.endpoints(), '--timeout', '60000',
                               'table', 'import', 'shop', 'counts', self.file],
                              stdout=subprocess.DEVNULL) as running:
            while running.poll() is None:
                client.submit('shop', pack(['set', ['c', written]]))
                written += 1
        self.assertEqual(running.returncode, 0)
        self.assertEqual(self.sizes()['counts'], 3001 + written)

    def test_pages_are_read_ahead_from_the_end_of_the_last_one(self):
        rows = counts('b', 4500)
        self.table('import', 'counts', stdin=rows)
        self.assertEqual(self.table('export', 'counts'), '{"key":["a",1],"row":1}\n' + rows)
        client = self.cluster.connect()

        def call(*words):
            return unpack(client.query('shop', MARK + pack(list(words))).data)

        state = call('list', 7)['state']
        read = ('read', 7, state, 'counts', None, None, None, False)
        key = call(*read, b'', 2000)[1]
        second, third, refusal = (call('read_next', 7, state, 'counts') for _ in range(3))
        self.assertEqual(second, [0, key, call(*read, key, 2000)])
        self.assertEqual((third[1], len(third[2][0]), third[2][1]), (second[2][1], 501, None))
        self.assertIn('no page follows', refusal[1])

        call('export', 8)
        first, key = call('read_export', 8, state, 0, b'')
        self.assertEqual(call('read_next', 8, state, ''),
                         [len(first), key, call('read_export', 8, state, len(first), key)])

    def test_an_interrupted_export_resumes_its_state(self):
        self.table('import', 'counts', stdin=counts('b', 4500))
        for restarts in (False, True):
            expected = self.table('export', 'counts')
            killed = subprocess.run(
                [support.CLI, '-e', self.cluster.endpoints(), 'table', 'export', 'shop', 'counts',
                 self.file], check=False, cwd=self.cluster.folder,
                preexec_fn=lambda: resource.setrlimit(resource.RLIMIT_FSIZE, (80_000, 80_000)))
            self.assertNotEqual(killed.returncode, 0)
            self.assertFalse(self.file.exists())
            for key in ('["a",1]', '["b",4499]'):
                self.cluster.must('invoke', 'shop', 'set', key, 7 + restarts)
            if restarts:  # which ends the pin
                self.cluster.servers[1].stop()
                self.cluster.servers[1].start()
                expected = self.table('export', 'counts')
            done = self.cluster.must('table', 'export', 'shop', 'counts', self.file)
            self.assertIn('resuming after 2000 rows', done.stderr)
            self.assertEqual('Starting again' in done.stderr, restarts)
            self.assertEqual(self.file.read_text(), expected)
            self.assertEqual(list(self.file.parent.glob('rows.jsonl*')), [self.file])
            self.assertEqual(self.pins(), 0)
            self.file.unlink()


class Roles(unittest.TestCase):
    def test_only_admin(self):
        cluster = self.enterContext(TableCluster(1))
        roles = {'node': 'peer', 'user': 'read,write', 'admin': 'admin',
                 'all': 'read,write,admin,vouch'}
        folder = Path(cluster.folder)
        for name in roles:
            support.cli('keygen', folder / name)
        (folder / 'allow').write_text(''.join(
            f'{(folder / f"{name}.pub").read_text().strip()} {name} {roles[name]}\n'
            for name in roles))
        cluster.settings += [f'security.key={folder}/node.key', f'security.allow={folder}/allow']

        def key(name):
            return '--key', folder / f'{name}.key', '--server-key', folder / 'node.pub'

        start_shop(cluster, *key('user'))
        read = MARK + pack(['get', 'counts', ['a', 1]])
        write = MARK + pack(['import', 1, 0, [['counts', ['x', 1], 1]]])
        for words in ('table list shop', 'table scan shop counts', 'table get shop counts ["a",1]',
                      'table export shop', 'table import shop counts',
                      'table drop shop counts --yes', f'table copy shop {folder}/copy.db',
                      f'call shop --query --hex {read.hex()}', f'call shop --hex {write.hex()}',
                      f'call shop --stale --query --hex {read.hex()}',
                      f'call shop --name once --hex {write.hex()}'):
            done = cluster.cli(*key('user'), *words.split(), stdin=counts('x', 1))
            self.assertIn('PERMISSION_DENIED', done.stderr, words)
        write_secret(folder / 'tokens', 'secret-0123456789 user read,write\n')
        with Gateway(cluster.endpoints(), *key('all'), '--tokens', folder / 'tokens') as gateway:
            for path, body, status in (('query', pack(['size']), 200), ('query', read, 403),
                                       ('call', write, 403)):
                self.assertEqual(gateway.ask('POST', f'/v1/{path}/shop', body,
                                             Authorization='Bearer secret-0123456789').status,
                                 status)
        cluster.must(*key('admin'), 'table', 'import', 'shop', 'counts', stdin=counts('b', 1))
        self.assertEqual(cluster.must(*key('admin'), 'table', 'scan', 'shop', 'counts').stdout,
                         '["a",1]\t1\n["b",0]\t0\n')


if __name__ == '__main__':
    unittest.main()
