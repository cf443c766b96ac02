"""Indexes in the command line, the plugin check and the metrics."""
import json
import subprocess
import unittest
import urllib.request
from pathlib import Path
from typing import Any

from rig.table_cluster import TableCluster, support
from tools_support import compiled

PLAIN, INDEXED = compiled('tools/people.c'), compiled('tools/people.c', 'INDEXED')
SCAN = 'table', 'scan', 'people'


class Indexes(unittest.TestCase):
    def setUp(self) -> None:
        self.cluster = self.enterContext(TableCluster(3))
        self.file = Path(self.cluster.folder, 'people.so')

    def install(self, code: bytes) -> None:
        self.file.write_bytes(code)
        for node in 1, 2, 3:
            self.cluster.install(node, 'people.so', code)

    def start(self, code: bytes, *nodes: int) -> None:
        self.install(code)
        self.cluster.found(nodes)
        self.cluster.wait('the service', lambda: self.cluster.cli(
            'deployment', 'wait', 'people', self.file).returncode == 0)

    def says(self, code: int, *words: object) -> str:
        done = self.cluster.cli('--timeout', 30_000, *words)
        self.assertEqual(done.returncode, code, (words, done.stdout, done.stderr))
        return str(done.stdout + done.stderr)

    def document(self, *words: object) -> Any:
        return json.loads(self.cluster.must('-o', 'json', *words).stdout)

    def store(self, code: int, *rows: tuple[int, str, int | None]) -> str:
        path = self.file.with_name('rows.jsonl')
        path.write_text(''.join(json.dumps({'key': key, 'row': {'name': name, 'age': age}}) + '\n'
                                for key, name, age in rows))
        return self.says(code, 'table', 'import', 'people', 'people', path)

    def keys(self, *words: str) -> list[int]:
        return [each['key'] for each in self.document(*SCAN, *words)]

    def test_a_refused_deployment_is_retried(self) -> None:
        self.start(PLAIN, 1, 2, 3)
        wait = 'deployment', 'wait', 'people', self.file
        self.assertEqual(self.document('deployment', 'retry', 'people'), {'retried': 0})
        self.store(0, (1, 'ann', 30), (2, 'ann', 20))
        self.install(INDEXED)
        self.assertIn('rows 1 and 2', self.says(1, *wait))
        self.cluster.wait('all reports', lambda: all(
            member['state'] == 'refused'
            for member in self.document('deployment', 'list', 'people')['members']))
        for words in ['status'], ['deployment', 'list', 'people'], ['table', 'list', 'people']:
            self.assertIn('by_name of service people cannot be built', self.says(0, *words))
        self.assertIn('deployment retry people  #', self.cluster.cli('explain').stdout)
        self.assertIn('building: 0 of 2 rows', self.says(1, *SCAN, 'by_age'))
        self.store(0, (2, 'bob', 20))
        self.assertEqual(self.document('deployment', 'retry', 'people'), {'retried': 1})
        self.says(0, *wait)

        drop = 'table', 'drop', 'people', 'by_name'
        self.assertIn('active code declares it', self.says(1, *drop))
        self.install(PLAIN)
        self.says(0, *wait)
        self.says(2, *drop, '--field', 'name')
        self.says(0, *drop, '--dry-run')
        self.says(0, *drop)
        self.assertEqual([(index['name'], index['declared_by']) for index in self.document(
            'table', 'list', 'people')[0]['indexes']], [('by_age', 'former')])

    def test_scans_imports_and_metrics(self) -> None:
        monitor = f'127.0.0.1:{support.free_ports(1)[0]}'
        self.cluster.settings.append(f'server.http_listen={monitor}')
        self.start(INDEXED, 1)
        self.store(0, (1, 'null', 30), (2, 'anna', None), (3, 'ann', 30), (4, 'bob', 7))
        for words, keys in (('by_name', [3, 2, 4, 1]), ('by_name --prefix ann', [3]),
                            ('by_name --prefix null', [1]), ('by_age --prefix null', [2]),
                            ('by_age --prefix [null,"anna"]', [2]),
                            ('by_age --prefix 30 --reverse', [1, 3]),
                            ('by_age --from 7 --until [30,"b"]', [4, 3]),
                            ('by_age --from [30,"ann",4]', [1]), ('by_age --limit 1', [2])):
            self.assertEqual(self.keys(*words.split()), keys, words)
        for wrong in 'old', '[', '[1,2]', '[1,"a",1,1]':
            self.says(2, *SCAN, 'by_age', '--prefix', wrong)
        self.says(2, *SCAN, 'people', '--index')
        self.assertIn('is an index', self.says(2, 'table', 'get', 'people', 'by_name', 'ann'))

        self.assertRegex(self.store(2, (5, 'eve', 1), (6, 'bob', 1)),
                         "line 2: .*'by_name'.* 4 and 6.*Nothing was imported")
        many = [(10 + i, f'p{i}', i) for i in range(2500)]
        self.assertRegex(self.store(2, *many, (9, 'p0', 0)),
                         'line 2501: .* line 1;.*Nothing was imported')
        self.store(0, *many[:2000])
        self.assertEqual(len(self.keys('by_age', '--reverse')), 2004)

        export = self.file.with_name('export')
        self.says(0, 'service', 'export', 'people', export)
        self.says(0, 'service', 'import', 'copy', export)
        self.assertIn('bob', self.says(0, 'table', 'scan', 'copy', 'by_age', '--prefix', 7))

        def has_metrics() -> bool:
            opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
            with opener.open(f'http://{monitor}/metrics') as reply:
                lines = set(reply.read().decode().splitlines())
            labels = 'service="people",index="by_age",declared_by="active"'
            return lines >= {f'raftcs_service_index_state{{{labels},state="ready"}} 1',
                             f'raftcs_service_index_built_rows{{{labels}}} 2004',
                             'raftcs_service_watchers{service="people"} 0'}
        self.cluster.wait('the metrics', has_metrics)

    def test_the_plugin_check_takes_a_duplicate_as_a_refusal(self) -> None:
        self.install(INDEXED)
        old = self.file.with_name('old.so')
        old.write_bytes(PLAIN)
        self.assertRegex(subprocess.check_output(['raftcs-plugin-check', self.file], text=True),
                         r' [1-9]\d* refused, 0 failed')
        subprocess.check_output(['raftcs-plugin-check', '--against', old, self.file])


if __name__ == '__main__':
    unittest.main()
