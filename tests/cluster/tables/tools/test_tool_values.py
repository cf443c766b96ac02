"""Value types in the command line and the gateway, and the OpenAPI description of a service."""
import json
import shutil
import subprocess
import unittest

import jsonschema

from rig.table_cluster import TableCluster
from tools_support import SAMPLE, shop, start_shop

from rig import support
from rig.gateway import Gateway

USUAL = json.loads(SAMPLE)
# A field, a wrong value, and what the error says.
WRONG = [('when', '2026-01-31', 'such as 2026-01-31T08:30:00Z'),
         ('day', 20260131, 'date'),
         ('span', '5s', 'nanoseconds'),
         ('id', 'x', 'such as 0b1e6c52'),
         ('price', '1,50', 'such as -12.50'),
         ('state', 'lost', 'enum["open", "sold"]'),
         ('ratio', 0.123456789, 'without rounding'),
         ('hash', {'base64': 'AP8='}, 'bytes[4]'),
         ('tags', 'a', 'set[str]'),
         ('pair', ['x'], '(str, optional[int])'),
         ('by_day', {'2026-01-31': 3}, 'enum[1, 2]')]


class Values(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(TableCluster(1))
        start_shop(cls.cluster)
        cls.gateway = cls.enterClassContext(Gateway(cls.cluster.endpoints()))

    def post(self, method, body):
        return self.gateway.ask('POST', f'/v1/services/shop/{method}', body.encode())

    def invoke(self, *words):
        return self.cluster.must('--timeout', 30_000, 'invoke', '--duration-unit', 'ns', 'shop',
                                 *words).stdout.strip()

    def test_values_pass_exactly(self):
        self.assertEqual(self.invoke('put', '1.5', SAMPLE), SAMPLE)
        self.assertIn(f'"result":{SAMPLE}}}', self.invoke('-o', 'json', 'put', '1.5', SAMPLE))
        other = (SAMPLE.replace('"12.50"', '12.50').replace('["a","é"]', '["é","a","a"]')
                 .replace('08:30:00.250000000Z', '09:30:00.25+01:00'))
        self.assertEqual(self.post('put', f'[1, {other}]').body.decode(),
                         f'{{"result":{SAMPLE}}}\n')
        for value in ('"text"', 'null', '0.10', '[' * 64 + ']' * 64):
            self.assertEqual(self.invoke('any', value), value)
            self.assertEqual(self.post('any', f'[{value}]').body.decode(),
                             f'{{"result":{value}}}\n')
        self.assertEqual(self.invoke('time', 'null'), 'null')

    def test_a_wrong_value_is_named(self):
        for field, value, expected in WRONG:
            sample = {**USUAL, field: value}
            done = self.cluster.cli('invoke', 'shop', 'put', 1, json.dumps(sample),
                                    '--duration-unit', 'ns')
            answer = self.post('put', json.dumps([1, sample]))
            self.assertEqual((done.returncode, answer.status), (2, 400), field)
            for text in (done.stderr, answer.json()['detail']):
                reason = text.split('; expected put(')[0]
                self.assertRegex(reason, f'sample.*{field}')
                self.assertIn(expected, reason)
        self.assertIn('value is not valid JSON',
                      self.cluster.cli('invoke', 'shop', 'any', '{"a":').stderr)

    def test_values_after_two_dashes(self):
        self.invoke('set', '["b",1]', '--', '-300')
        self.assertEqual(self.cluster.must('table', 'get', 'shop', 'counts', '["b",1]').stdout,
                         '-300\n')
        done = support.cli('-e', self.cluster.endpoints(), '--timeout', 30_000, 'lock', 'name',
                           'echo', '--', '-o', '--')
        self.assertEqual(done.stdout, '-o --\n', done.stderr)

    def test_describe(self):
        text = self.cluster.must('service', 'describe', 'shop').stdout
        for part in ('A shop.\n', 'set(key: (str, int), count: int = 1)', 'extra: json = [1.0]',
                     '\n    Stores a sample.\n', '\n    count: The new count.\n',
                     '\n    sample.when: When it was taken.\n', 'optional[timestamp]'):
            self.assertIn(part, text)

    def document(self):
        return self.gateway.ask('GET', '/v1/services/shop/openapi.json').json()

    @unittest.skipUnless(shutil.which('openapi-spec-validator'), 'needs openapi-spec-validator')
    def test_openapi_is_valid(self):
        subprocess.run(['openapi-spec-validator', '-'], input=json.dumps(self.document()),
                       text=True, check=True)

    def test_openapi_agrees_with_the_gateway(self):
        document = self.document()

        def fits(content, value):
            schema = {**next(iter(content['content'].values()))['schema'],
                      'components': document['components']}
            jsonschema.Draft202012Validator.check_schema(schema)
            return jsonschema.Draft202012Validator(schema).is_valid(value)

        samples = [USUAL, {**USUAL, 'other': 1},
                   *({name: USUAL[name] for name in USUAL if name != gone} for gone in USUAL),
                   *({**USUAL, field: value} for field, value, _ in WRONG
                     if field not in ('when', 'id', 'ratio'))]  # `format` only annotates
        calls = [*(('put', {'key': '1', 'sample': each}) for each in samples),
                 ('set', {'key': ['c', 2**63 - 1]}), ('set', {'key': ['c', 2**63]}), ('set', {}),
                 ('time', {}), ('time', {'at': USUAL['when']}), ('any', {'value': [{}]})]
        for method, body in calls:
            operation = document['paths'][f'/v1/services/shop/{method}']['post']
            answer = self.post(method, json.dumps(body))
            self.assertEqual(fits(operation['requestBody'], body), answer.status == 200, body)
            self.assertTrue(fits(operation['responses'][str(answer.status)], answer.json()), answer)
        self.assertEqual(self.gateway.ask('GET', '/v1/services/kv/openapi.json').status, 404)


class Details(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(TableCluster(1))
        cls.cluster.install(1, 'shop.so', shop('HAS_DETAILS', 'WARNINGS="a doubt"'))
        cls.cluster.found((1,))

    def invoke(self, *words):
        return self.cluster.cli('--timeout', 30_000, 'invoke', 'shop', *words)

    def test_an_integer_is_not_rounded_to_a_float(self):
        for exact in (2**53, 2**60, 1152921504606847000, 2**70, 10**23):
            self.assertEqual(float(self.invoke('real', exact).stdout), float(exact))
        for rounded in (2**53 + 1, 2**70 + 1):
            self.assertIn('a float would round', self.invoke('real', rounded).stderr)

    def test_computed_fields_are_left_to_the_code(self):
        self.assertEqual(self.invoke('fields', '{}').stdout, '1\n')
        self.assertEqual(self.invoke('fields', '{"id": 7}').stdout, '2\n')

    def test_only_the_log_has_tracebacks_and_warnings(self):
        self.assertNotIn('in inner', self.invoke('broken').stderr)
        for line in ('a doubt', "'broken' failed: a bug", '| in inner', '| in outer'):
            self.cluster.servers[1].says(line)


if __name__ == '__main__':
    unittest.main(verbosity=2)
