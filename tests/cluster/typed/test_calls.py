"""Calls of shop.py from every tool: defaults, exact numbers, large JSON and bad results."""
import json
import os
import shutil
import signal
import subprocess
import tempfile
import unittest
from pathlib import Path
from typing import Any

from languages import BUILD, BUILT, HERE, LANGUAGES, TypedCluster

import raftcs
from rig.gateway import Gateway
from raftcs.msgpack import pack, unpack
from shop import Shop

ORDERS = [{'item': 'tea'}, {'item': 'jam', 'count': None}]
ORDERS_SEEN = "[('tea', 1, [], ['new'], None), ('jam', None, [], ['new'], None)]"
KINDS_SEEN = r"(b'\xff', {-1: 2.0}, 'tea', 't', None, None)"
APPLIED = 'the command was applied, but its result is too large or not of the declared type'


class Calls(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = cls.enterClassContext(TypedCluster(LANGUAGES['python'], embedded=False))
        shutil.copy(HERE / 'shop.py', f'{cls.cluster.plugins}/shop.run')
        shutil.copy(BUILT / 'typed_wide.so', cls.cluster.plugins)
        cls.cluster.bootstrap((1,), 'org.test.shop', 'org.test.wide')
        cls.gateway = cls.enterClassContext(Gateway(cls.cluster.endpoints()))
        cls.client = cls.enterClassContext(raftcs.Client(cls.cluster.endpoints()))

    def post(self, method: str, body: str) -> Any:
        return self.gateway.ask('POST', f'/v1/services/shop/{method}', body).json()

    def assert_result(self, method: str, body: str, expected: Any) -> None:
        self.assertEqual(self.post(method, body), {'result': expected}, body)
        done = self.cluster.must('invoke', 'shop', method, '--json', body)
        self.assertEqual(json.loads(done.stdout), expected, body)

    def test_defaults_in_json(self) -> None:
        for body, seen in (('{}', '2'), ('[]', '2'), ('{"limit": null}', 'None'), ('[5]', '5')):
            self.assert_result('page', body, seen)
        self.assertEqual(self.cluster.must('invoke', 'shop', 'page').stdout, '"2"\n')
        self.assert_result('orders', json.dumps([ORDERS]), ORDERS_SEEN)
        self.assert_result('kinds', '{}', KINDS_SEEN)

    def test_defaults_in_python_by_name(self) -> None:
        shop = self.client.service('shop')
        self.assertEqual([shop.page(), shop.page(None), shop.page(limit=None), shop.page(limit=5)],
                         ['2', 'None', 'None', '5'])
        self.assertEqual((shop.orders(ORDERS), shop.kinds()), (ORDERS_SEEN, KINDS_SEEN))

    @unittest.skipUnless('node' in LANGUAGES, 'Node.js is not installed')
    def test_defaults_in_node_by_name(self) -> None:
        out = subprocess.check_output([*LANGUAGES['node'].driver, 'defaults',
                                       f'client.endpoints={self.cluster.endpoints()}'], text=True)
        self.assertEqual(out.splitlines(), ['2', '2', 'None', '5', ORDERS_SEEN, KINDS_SEEN])

    def test_logged_calls_keep_their_replies(self) -> None:
        def reply(*call: Any) -> tuple[int, bytes]:
            found = self.client.submit('shop', pack(call))
            return found.app_code, found.data

        self.assertEqual(reply('page', None), (0, pack('None')))
        self.assertEqual(reply('page'),
                         (1000002, b'wrong arguments: expected page(limit: optional[int])'))
        self.assertEqual(reply('deposit', 0), (
            1000003, b'the method ran, but its result is too large or not of the declared type'))
        found = self.client.query('shop', pack(['orders', [{'item': 'x', 'notes': []}]]))
        self.assertEqual(unpack(found.data), "[('x', None, [], None, None)]")

    def test_a_bad_result_is_not_a_refusal(self) -> None:
        before = self.client.service(Shop).get()
        for shop in (self.client.service(Shop), self.client.service('shop')):
            with self.assertRaisesRegex(raftcs.errors.Malformed, APPLIED) as caught:
                shop.deposit(1)
            self.assertEqual((caught.exception.outcome, caught.exception.app_code),
                             (raftcs.APPLIED, raftcs.Refused.BAD_RESULT))
        for words in (('invoke', 'shop', 'deposit', 1),
                      ('call', 'shop', '--json', '["deposit", 1]')):
            done = self.cluster.cli(*words)
            self.assertEqual(done.returncode, 3)
            self.assertIn(APPLIED, done.stderr)
        raw = self.gateway.ask('POST', '/v1/call/shop', pack(['deposit', 1]))
        for problem in (self.post('deposit', '[1]'), raw.json()):
            self.assertEqual(
                problem, {'status': 500, 'detail': APPLIED, 'outcome': 'done', 'code': 1000003})
        self.assertEqual(self.client.service(Shop).get(), before + 6)

    def test_integers_are_exact_or_refused(self) -> None:
        for text, n in (('9007199254740993.0', 2**53 + 1), ('-9.007199254740993e15', -2**53 - 1),
                        ('9223372036854775807.00', 2**63 - 1), ('0.05E+2', 5), ('-0.0', 0)):
            self.assert_result('number', f'[{text}]', f'{n} 0.0')
            self.assertEqual(self.cluster.must('invoke', 'shop', 'number', text).stdout,
                             f'"{n} 0.0"\n')
        for text in ('9007199254740992.5', '1.0000000000000000001', '1e-400', '1.5',
                     '9223372036854775808.0', '-9223372036854775809', '1.152921504606847e18'):
            self.assertIn('n is not of type int', self.post('number', f'[{text}]')['detail'])
            self.assertEqual(self.cluster.cli('invoke', 'shop', 'number', text).returncode, 2)
        self.assert_result('number', '[1, 100000000000000000000]', '1 1e+20')
        done = self.cluster.must('call', 'shop', '--query', '--json',
                                 '["number", 9007199254740993.0, 2.0]')
        self.assertEqual(done.stdout, '"9007199254740993 2.0"\n')

    def test_a_printed_uint64_is_accepted(self) -> None:
        most = 2**64 - 1
        for text in (f'{most}', f'{most}.0', f'"{most}"'):
            answer = self.gateway.ask('POST', '/v1/services/wide/exchange', f'[{text}]')
            self.assertEqual(answer.json(), {'result': most})
            for words in ([text], ['--json', f'[{text}]']):
                self.assertEqual(self.cluster.must('invoke', 'wide', 'exchange', *words).stdout,
                                 f'{most}\n')
        answer = self.gateway.ask('POST', '/v1/services/wide/exchange', f'[{most + 1}]')
        self.assertEqual(answer.status, 400)

    def test_a_large_object(self) -> None:
        """A quadratic parser needs minutes, far beyond the timeout of a request."""
        keys = ','.join(f'"{i}":0' for i in range(200_000))
        self.assertIn('0 is unknown', self.post('get', f'{{{keys}}}')['detail'])
        self.assertEqual(self.gateway.ask('POST', '/v1/sql/shop', f'{{{keys}}}').status, 400)
        repeated = '[{"b": 1, "a": 2, "b": 3, "c": 4}]'
        self.assertEqual(self.post('count', repeated), {'result': ['3', 'b=3', 'a=2']})
        self.assertIn('two values for the key "b"',
                      self.cluster.cli('invoke', 'shop', 'count', '--json', repeated).stderr)

    def test_deep_nesting(self) -> None:
        deep = '{"a":' + '[' * 60_000 + ']' * 60_000 + ',"b":1}'
        self.assertIn('nested too deeply', self.post('get', deep)['detail'])
        for words in (('invoke', 'shop', 'get'), ('call', 'shop')):
            done = self.cluster.cli(*words, '--json', deep)
            self.assertEqual(done.returncode, 2)
            self.assertIn('nested too deeply', done.stderr)


class Administration(unittest.TestCase):
    def test_arguments(self) -> None:
        with raftcs.TestCluster(1) as cluster:
            with self.assertRaisesRegex(raftcs.RaftcsError, 'no argument "unused"'):
                cluster[0].admin('status', {'unused': [{}] * 200_000})
            with self.assertRaisesRegex(raftcs.RaftcsError, 'must be integers'):
                cluster[0].admin('transfer', {'to': 9007199254740993.0})


class PluginCheck(unittest.TestCase):
    def test_methods_that_change_the_state_and_refuse(self) -> None:
        program = Path(self.enterContext(tempfile.TemporaryDirectory()), 'shop.run')
        shutil.copy(HERE / 'shop.py', program)
        with subprocess.Popen([BUILD / 'bin/raftcs-plugin-check', '--count', '120', program],
                              stdout=subprocess.PIPE, text=True, start_new_session=True) as check:
            line = next((each for each in check.stdout if 'refusals change' in each), '')
            os.killpg(check.pid, signal.SIGKILL)  # the remaining checks start many processes
        self.assertRegex(line, '^FAIL refusals change nothing: remind changed the state and then '
                               'refused with code 2, .* withdraw changed .* code 1, at command')
        self.assertNotRegex(line, 'pay|deposit')


if __name__ == '__main__':
    unittest.main()
