"""The command line, the gateway and raftcs-plugin-check with typed services."""
import json
import subprocess
import tempfile
import unittest
from pathlib import Path
from typing import Any

import yaml

from languages import BUILT, LANGUAGES, ROOT, TypedCluster

import raftcs
from rig.gateway import Gateway, write_secret

SAMPLE = {'flag': True, 'real': 0.5, 'blob': {'base64': 'AP8='},
          'rooms': {'-1': [{'name': 'é', 'age': None}]}}
TOKENS = ('reader-0123456789 reader read:probe\nwriter-0123456789 writer write:probe\n'
          'others-0123456789 others read:kv,write:kv\n')


class Calls(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = cls.enterClassContext(TypedCluster(LANGUAGES['cpp'], embedded=False))
        cls.cluster.bootstrap((1,), 'org.example.seats', 'org.test.probe', 'org.raftcs.kv',
                              'org.test.baseline')

    def result(self, *words: str) -> Any:
        return json.loads(self.cluster.must(*words).stdout)

    def test_describe(self) -> None:
        self.assertRegex(self.cluster.must('service', 'describe', 'seats').stdout,
                         r'query +owner\(seat: str\) +optional\[str\]')
        self.assertEqual(self.result('-o', 'json', 'service', 'describe', 'probe')['version'], 2)

    def test_invoke(self) -> None:
        for word in ('007', '', '{}', '[a,b]', 'null', 'status', '-5', '%%'):
            self.result('invoke', 'seats', 'hold', word, word, '3600000')
            self.assertEqual(self.result('invoke', 'seats', 'owner', word), word)
        for given in ([json.dumps(SAMPLE)], ['--json', json.dumps({'sample': SAMPLE})]):
            self.assertEqual(self.result('invoke', 'probe', 'echo', *given), SAMPLE)
        self.assertEqual(self.cluster.must('invoke', 'probe', 'alarm', 'x').stdout, '')
        first = self.result('-o', 'json', 'invoke', 'probe', 'add', '200', '--name', 'once')
        with raftcs.Client(self.cluster.endpoints()) as client:
            self.assertEqual(client.service('probe').add.options(name='once')(200), first['result'])

    def test_errors(self) -> None:
        for words, code, text in (
                ('invoke probe add x', 2, 'n is not of type int; expected add(n: int)'),
                ('invoke probe add 9223372036854775808', 2, 'n is not of type int'),
                ('invoke probe add', 2, 'n is missing'),
                ('invoke probe add 1 2', 2, 'too many'),
                ('invoke probe add --json {"m":1}', 2, 'm is unknown'),
                ('invoke probe add 1 --stale', 2, 'is a command'),
                ('invoke probe get --name x', 2, 'is a query'),
                ('invoke probe nope', 2, 'raftcs service describe probe'),
                ('invoke probe add -1', 1, 'out of range (code 7)'),
                ('invoke probe square 1e200', 3, 'the command was applied'),
                ('invoke kv get x', 1, 'does not describe'),
                ('service describe baseline', 1, 'does not describe'),
                ('call kv --json [', 2, 'not valid JSON'),
                ('call kv x --json []', 2, 'excludes')):
            done = self.cluster.cli(*words.split())
            self.assertEqual(done.returncode, code, (words, done.stderr))
            self.assertIn(text, done.stderr)

    def test_call_json(self) -> None:
        self.result('call', 'kv', '--json', '["put", "k", {"base64": "AP8="}]')
        self.assertIn({'base64': 'AP8='},
                      self.result('call', 'kv', '--query', '--json', '["get", "k"]'))

    def test_each_http_response_that_is_described(self) -> None:
        tokens = Path(self.cluster.folder, 'tokens')
        write_secret(tokens, TOKENS)
        plain = self.enterContext(Gateway(self.cluster.endpoints()))
        guarded = self.enterContext(Gateway(self.cluster.endpoints(), '--tokens', tokens))
        hasty = self.enterContext(Gateway(self.cluster.endpoints(), '--timeout', 200))
        tried = set()

        def ask(status: int, path: str, body: str = '', via: Gateway = plain, **head: str) -> Any:
            method = 'post' if '/' in path else 'get'
            answer = via.ask(method.upper(), '/v1/services/' + path, body or None, **head)
            self.assertEqual(answer.status, status, (path, head, answer))
            tried.add((method, status))
            return answer.json()

        self.assertEqual(ask(200, 'seats')['type'], 'org.example.seats')
        self.assertEqual(ask(200, 'probe/echo', json.dumps({'sample': SAMPLE})), {'result': SAMPLE})
        self.assertEqual(ask(200, 'probe/add', '{"n": "3"}', Idempotency_Key='k'),
                         ask(200, 'probe/add', '[3]', Idempotency_Key='k'))
        ask(422, 'probe/add', '[4]', Idempotency_Key='k')
        ask(200, 'probe/get?min_index=1')
        ask(400, 'probe/add?min_index=1', '[1]')
        ask(400, 'probe/add', '{')
        self.assertIn('expected add(n: int)', ask(400, 'probe/add', '{"n": 0.5}')['detail'])
        self.assertEqual(ask(409, 'probe/add', '[-1]'),
                         {'status': 409, 'detail': 'out of range', 'outcome': 'refused', 'code': 7})
        ask(413, 'probe/relabel', json.dumps(['x' * (1 << 20)]))
        self.assertEqual(ask(500, 'probe/square', '[1e200]')['outcome'], 'done')
        for path in ('none', 'kv', 'kv/get', 'probe/nope', 'probe/$methods', 'probe/'):
            ask(404, path)
        for who, statuses in (('reader', (200, 200, 403)), ('writer', (200, 403, 200)),
                              ('others', (403, 403, 403)), ('nobody', (401, 401, 401))):
            for status, path, body in zip(statuses, ('', '/get', '/add'), ('', '', '[1]')):
                ask(status, 'probe' + path, body, guarded, Authorization=f'Bearer {who}-0123456789')
        self.cluster.servers[1].pause()
        self.addCleanup(self.cluster.servers[1].go_on)
        ask(503, 'probe', '', hasty)
        ask(503, 'probe/add', '[1]', hasty)
        ask(504, 'probe/add', '[3]', hasty, Idempotency_Key='k')
        paths = yaml.safe_load((ROOT / 'docs/use/openapi.yaml').read_text())['paths']
        self.assertEqual(tried, {
            (method, int(status)) for method, path in (('get', ''), ('post', '/{method}'))
            for status in paths['/v1/services/{name}' + path][method]['responses']})


class PluginCheck(unittest.TestCase):
    def check(self, plugin: Path) -> str:
        return subprocess.run(['raftcs-plugin-check', '--count', '200', plugin], text=True,
                              errors='replace', stdout=subprocess.PIPE, check=False).stdout

    def test_generated_calls_find_mistakes(self) -> None:
        _, correct, clock, forgets = self.check(BUILT / 'typed_checked.so').split('descriptor: ')
        for report in (correct, self.check(LANGUAGES['cpp'].seats)):
            self.assertRegex(report, r'other batches: [1-9]\d+ done')
            self.assertNotIn('FAIL', report)
        self.assertRegex(clock, r'FAIL same commands.* time\(\) in apply')
        self.assertIn('FAIL snapshot and restore', forgets)

    def test_a_program_that_is_not_deterministic(self) -> None:
        program = Path(self.enterContext(tempfile.TemporaryDirectory()), 'seats.run')
        program.write_text(LANGUAGES['python'].seats.read_text().replace(
            'return ctx.index', 'return __import__("os").getpid()'))
        program.chmod(0o755)
        self.assertIn('the same commands give a different reply', self.check(program))


if __name__ == '__main__':
    unittest.main()
