"""A large call of the wrong type does not make a deterministic Python service run out of memory."""
import random
import shutil
import unittest
from unittest import mock

from languages import HERE, Members

import raftcs
from probe import Probe
from raftcs import _typed_call
from raftcs._typed_definition import definition_of
from raftcs._typed_replica import Replica
from raftcs.msgpack import pack

COUNT = 1_000_000
LISTS = b'\xdd' + COUNT.to_bytes(4, 'big') + b'\x90' * COUNT  # 64 MB as Python objects
SAMPLE = {'flag': True, 'real': 0.5, 'blob': b'x', 'rooms': {1: [{'name': 'ann', 'age': 3}]}}


class LargeCalls(unittest.TestCase):
    def test_within_a_memory_limit(self) -> None:
        with Members(1, ['plugins.memory_bytes=64MiB']) as cluster:
            shutil.copy(HERE / 'probe.py', f'{cluster.plugins}/probe.run')
            cluster.found()
            with raftcs.Client({'client.endpoints': cluster.endpoints(),
                                'client.request.timeout_ms': 90_000}) as client:
                for send, call, code in (
                        (client.submit, b'\x92' + pack('nope') + LISTS, 1000001),
                        (client.submit, b'\x92' + LISTS + b'\0', 1000001),
                        (client.submit, b'\x92' + pack('add') + LISTS[:-1], 1000001),
                        (client.submit, b'\x92' + pack('add') + LISTS, 1000002),
                        (client.query, b'\x92' + pack('echo') + b'\x81' + pack('rooms') + b'\x81\1'
                         + LISTS, 1000002)):
                    self.assertEqual(send('probe', call).app_code, code, call[:20])
                self.assertEqual(client.service(Probe).add(1), 1)

    def test_large_and_small_calls_get_the_same_replies(self) -> None:
        """Replies are replicated, so reading a call lazily must not change any."""
        replica, chance = Replica(definition_of(Probe), lambda *_: True), random.Random(1)
        seeds = [pack(['echo', SAMPLE]), pack(['$methods']), pack(['get']),
                 pack(['echo', {**SAMPLE, 'rooms': {n: [] for n in range(20)}}]),
                 b'\x92\xa4echo\x85' + pack('flag') + b'\x91\x90' + pack(SAMPLE)[1:],
                 *(b'\x92\xa4echo' + b'\x91' * depth + b'\x90' for depth in (30, 31))]
        calls, codes = list(seeds), set()
        for _ in range(3000):
            call = bytearray(chance.choice(seeds))
            at = chance.randrange(len(call))
            call[at:at + chance.randrange(3)] = chance.randbytes(chance.randrange(3))
            calls.append(bytes(call))
        expected = [replica.call(call, 1, None) for call in calls]
        with mock.patch.object(_typed_call, 'EAGER_BYTES_MAX', 0):
            for call, reply in zip(calls, expected):
                self.assertEqual(replica.call(call, 1, None), reply, call)
                codes.add(reply[0])
        self.assertEqual(([each[0] for each in expected[:len(seeds)]], codes),
                         ([0, 0, 0, 0, 0, 1000002, 1000001], {0, 1000001, 1000002}))


if __name__ == '__main__':
    unittest.main()
