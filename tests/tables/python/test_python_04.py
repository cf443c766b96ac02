"""The Python client of release 0.4 calls a service with value types, by name and from a class."""
import os
import subprocess
import sys
import unittest

from rig.table_cluster import TABLES, TableCluster, support

RELEASE = next((each for each in support.EARLIER_BUILDS if each.endswith('eb4dfb2a')), None)
CLIENT = '''
import sys
from dataclasses import make_dataclass
import raftcs

assert not hasattr(raftcs, "Table")
given = {"when": "2026-01-31T09:30:00+01:00", "day": "2024-02-29", "span": 1500,
         "id": "0b1e6c52-7a2f-4c1d-9e33-5f0a8d2c4b71", "price": "12.50", "state": "sold",
         "extra": '{"a":1}', "ratio": 0.1, "hash": b"abcd", "tags": ["a"],
         "pair": {"_0": "x", "_1": 7}}
stored = {**given, "when": "2026-01-31T08:30:00.000000000Z"}
Pair = make_dataclass("Pair", [("_0", str), ("_1", int)])
Sample = make_dataclass("Sample", {**{name: type(value) for name, value in given.items()},
                                   "tags": list[str], "pair": Pair}.items())

@raftcs.service("org.test.values")
class Values:
    @raftcs.command
    def put(self, ctx: raftcs.Context, sample: Sample) -> Sample: ...

with raftcs.Client({"client.endpoints": sys.argv[1], "client.request.timeout_ms": 90000}) as client:
    assert client.service("values").put(given) == stored
    pair = {"pair": Pair("x", 7)}
    assert client.service(Values).put(Sample(**given | pair)) == Sample(**stored | pair)
    try:
        client.service("values").put({**given, "state": "lost"})
    except raftcs.Refused as refusal:
        print(refusal.code, client.service("values").keys()[0]["_0"])
'''


class OldClient(unittest.TestCase):
    def test_calls(self):
        with TableCluster(1) as cluster:
            cluster.install(1, 'values.run', (TABLES / 'python/values.py').read_bytes())
            cluster.found()
            old = {**os.environ, 'PYTHONPATH': f'{RELEASE}/python',
                   'RAFTCS_LIBRARY': f'{RELEASE}/libraftcs.so'}
            self.assertEqual(subprocess.check_output(
                [sys.executable, '-c', CLIENT, cluster.endpoints()], env=old), b'1000002 12.5\n')


if __name__ == '__main__':
    if RELEASE is None:
        print(support.NO_EARLIER_BUILD)
        sys.exit(77)
    unittest.main()
