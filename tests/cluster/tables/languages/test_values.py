"""test_values.py LANGUAGE: every value type passes exactly through a service of that language.

The service `org.test.values` converts each value to the language's own type and back:

    Sample = {when: timestamp, day: date, span: duration, id: uuid, price: decimal,
              state: enum["open", "sold"], extra: json, ratio: float32, hash: bytes[4],
              tags: set[str], pair: (str, int)}
    samples: (decimal, timestamp, uuid) -> Sample
    command put(sample: Sample) -> Sample @"Stores a sample."   stores it, and returns what it reads
    query keys() -> list[(decimal, timestamp, uuid)]            in the table's order
"""
import json
import sys
import unittest
from decimal import Decimal

from rig.table_cluster import BUILT, TABLES, TableCluster

from raftcs.msgpack import pack, unpack

LANGUAGE = sys.argv.pop(1)
PLUGIN = {'c': BUILT / 'tables_c_values.so', 'cpp': BUILT / 'tables_values.so',
          'python': TABLES / 'python/values.py'}.get(LANGUAGE, BUILT / f'{LANGUAGE}_values')
FORMATS = {'when': 'timestamp', 'day': 'date', 'span': 'duration', 'id': 'uuid', 'price': 'decimal',
           'state': ['enum', ['open', 'sold']], 'extra': 'json', 'ratio': 'float32',
           'hash': ['bytes', 4], 'tags': ['set', 'str'], 'pair': ['tuple', 'str', 'int']}
USUAL = {'when': '2026-01-31T08:30:00.250000000Z', 'day': '2024-02-29', 'span': 1_500_000_000,
         'id': '0b1e6c52-7a2f-4c1d-9e33-5f0a8d2c4b71', 'price': '12.50', 'state': 'sold',
         'extra': '{"a":[1,2.5,null,true,"é\\n"],"b":{}}', 'ratio': 0.1, 'hash': b'\0\xff\1\2',
         'tags': ['a', 'b', 'é'], 'pair': {'_0': 'x', '_1': -7}}
EDGES = {'when': ['0001-01-01T00:00:00.000000000Z', '1969-12-31T23:59:59.999999999Z',
                  '9999-12-31T23:59:59.123456789Z'],
         'day': ['0001-01-01', '9999-12-31'],
         'span': [0, -1, 1_000_001, -2**63, 2**63 - 1],
         'id': ['ffffffff-ffff-ffff-ffff-ffffffffffff'],
         'price': ['0.00', '-0.000000000001', '1000', '-1' + '234567890' * 5 + '.50'],
         'extra': ['null', '"text"', '[9007199254740993,-9223372036854775808,0.1]',
                   '{"__proto__":1}'],
         'ratio': [0.0, -3.4028235e38, 1e-45],
         'tags': [[]],
         'pair': [{'_0': '', '_1': 2**53 - 1}]}


def comparable(sample):
    return {**sample, 'extra': json.loads(sample['extra'])}


class Values(unittest.TestCase):
    def test_values(self):
        with TableCluster(1) as cluster:
            cluster.install(1, 'values' + ('.so' if PLUGIN.suffix == '.so' else '.run'),
                            PLUGIN.read_bytes())
            cluster.found((1,))
            client = cluster.connect()
            samples = [USUAL, *({**USUAL, name: each} for name in EDGES for each in EDGES[name])]
            for sample in samples:
                reply = client.submit('values', pack(['put', sample]))
                self.assertEqual(reply.app_code, 0, (reply.data, sample))
                self.assertEqual(comparable(unpack(reply.data)), comparable(sample))
            keys = unpack(client.query('values', pack(['keys'])).data)
            self.assertEqual(
                [(Decimal(key['_0']), key['_1'], key['_2']) for key in keys],
                sorted({(Decimal(each['price']), each['when'], each['id']) for each in samples}))
            for wrong in ({'state': 'lost'}, {'when': '2026-01-31'}, {'ratio': 0.123456789}):
                reply = client.submit('values', pack(['put', {**USUAL, **wrong}]))
                self.assertEqual(reply.app_code, 1_000_002)
            methods = unpack(client.query('values', pack(['$methods'])).data)[1]['methods']
            put = next(each for each in methods if each['name'] == 'put')
            self.assertEqual({each['name']: each['type'] for each in put['result_format'][1]},
                             FORMATS)
            self.assertEqual(put['doc'], 'Stores a sample.')


if __name__ == '__main__':
    unittest.main()
