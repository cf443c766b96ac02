#!/usr/bin/env python3
"""check_protocol.py: docs/extend/protocol.md against the code: the frames of its example are those
of tests/interface/fixtures, and a real server takes them."""
import os
import re
import sys
import unittest

from rig import support, zmtp

HERE = os.path.dirname(os.path.abspath(__file__))
ROOT = os.path.abspath(os.path.join(HERE, '../../..'))
sys.path.insert(0, os.path.join(ROOT, 'bindings/python/raftcs'))
import msgpack  # noqa: E402  (the package itself would load the library)

REJECTED, CREATED, RESPONSE, CLOSED = 67, 65, 70, 68
PAGE = 'docs/extend/protocol.md'


def read(*path):
    with open(os.path.join(ROOT, *path), encoding='utf-8') as f:
        return f.read()


def example():
    """Fixture name to frame, in the order of the page."""
    section = read(PAGE).split('\n## 11 ')[1].split('\n# ')[0]
    return {name: bytes.fromhex(frame) for name, frame in
            re.findall(r'^\| (\w+) \| \w+ \| `([0-9a-f ]+)` \|$', section, re.M)}


class Protocol(unittest.TestCase):
    def test_the_example_is_made_of_fixtures(self):
        frames = example()
        self.assertGreaterEqual(len(frames), 8)
        for name, frame in frames.items():
            self.assertEqual(frame, bytes.fromhex(read('tests/interface/fixtures', f'{name}.hex')),
                             name)

    def test_a_server_takes_the_example(self):
        with support.Cluster(1) as cluster:
            cluster.await_sessions()
            dealer = zmtp.Dealer(cluster.client_ports[1], timeout=60)
            self.addCleanup(dealer.close)
            hello = bytes.fromhex(read('tests/interface/fixtures', 'hello_any_cluster.hex'))
            frames = example()
            for frame, answer in ((hello, 64), (frames['create_session'], CREATED),
                                  (frames['request'], RESPONSE), (frames['close_session'], CLOSED)):
                dealer.send(frame)
                kind, fields = 0, []
                while kind != answer:
                    self.assertNotEqual(kind, REJECTED, fields)
                    _, _, kind, items = msgpack.unpack(dealer.receive_message())[:4]
                    fields = items[0]
                if answer == RESPONSE:
                    self.assertEqual(fields[2], 0, 'the state machine understands it')
                    self.assertEqual(msgpack.unpack(fields[3]), [fields[4]])
            self.assertEqual(cluster.cli('kv', 'get', 'a').stdout, '1\n')


if __name__ == '__main__':
    unittest.main(verbosity=2)
