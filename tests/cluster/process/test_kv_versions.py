#!/usr/bin/env python3
"""A version of kv identifies one state of a key, and the command line lists one state of many."""
import os
import tarfile
import threading
import unittest

from rig import suite, support
from rig.suite import kv, msgpack, raftcs

REQUEST, RESPONSE = 5, 70
PAGE_BYTES = 4 << 20
SAMPLE = os.path.join(suite.HERE, '../interface/released', 'kv-4.tar.xz')


class SharedEntry(suite.Suite):
    def test_a_transaction_does_not_overwrite_a_put_of_the_same_entry(self):
        raw = self.raw(self.leader())
        raw.hello()
        raw.opened(timeout_ms=60000)
        raw.send_many(REQUEST, [[1, n, 1, 'kv', kv.put('key', str(n)).payload]
                                for n in range(1, 51)])
        versions = [msgpack.unpack(raw.receive(RESPONSE)[4])[0] for _ in range(50)]
        store = kv.Kv(self.connected(reads='nearest'))
        self.assertEqual(store.get('key', min_index=versions[-1]), b'50')
        for version in versions[:-1]:
            self.assertFalse(store.transact([('version', 'key', version)], {'key': 'lost'}))
        self.assertTrue(store.transact([('version', 'key', versions[-1])], {'key': 'next'}))


class Listings(unittest.TestCase):
    def start(self, sample=None):
        """Stores three pages of keys, and keeps changing the first and the last page together."""
        self.cluster = support.Cluster(1, plugins=('kv.so', 'queue.so', 'counter.so'))
        if sample:
            with tarfile.open(sample) as tar:
                tar.extractall(self.cluster.folder)
        self.enterContext(self.cluster)
        store = kv.Kv(self.enterContext(raftcs.Client(self.cluster.endpoints)))
        for n in range(17):
            store.put(f'x/m{n:02}', b'.' * (PAGE_BYTES // 8))
        store.transact([], {'x/a0': '', 'x/z0': '', 'x/b': '0', 'x/y': '0'})
        self.stopped = threading.Event()

        def write():
            n = 0
            while not self.stopped.is_set():
                n += 1
                store.transact([], {f'x/a{n - 1}': None, f'x/z{n - 1}': None, f'x/a{n}': '',
                                    f'x/z{n}': '', 'x/b': str(n), 'x/y': str(n)})
        self.writer = threading.Thread(target=write)
        self.writer.start()
        self.addCleanup(self.stop_writing)

    def stop_writing(self):
        self.stopped.set()
        self.writer.join()

    def expect_one_state(self, output, count=21):
        listed = dict(line.split('\t') for line in output.splitlines() if line.startswith('x/'))
        n = listed['x/b']
        keys = [f'x/a{n}', 'x/b', *(f'x/m{i:02}' for i in range(17)), 'x/y', f'x/z{n}']
        self.assertEqual(list(listed), keys[:count])
        self.assertEqual(listed['x/y'], n)

    def test_a_listing_under_writes_is_one_state(self):
        self.start()
        for command in ('dump',), ('dump', '--stale'), ('range', 'x/', 'x0'):
            self.expect_one_state(self.cluster.must('kv', *command))
        self.expect_one_state(self.cluster.must('kv', 'range', '--limit', 20), 20)
        self.expect_one_state(self.cluster.must('kv', 'range', 'x/', 'x/z'), 20)

    def test_an_older_service_lists_one_state_or_nothing(self):
        self.start(SAMPLE)
        dump = self.cluster.cli('kv', 'dump', timeout_ms=3000)
        if dump.returncode == 0:  # the writer has paused
            self.expect_one_state(dump.stdout)
        else:
            self.assertEqual((dump.returncode, dump.stdout), (1, ''), dump.stderr)
            self.assertIn('raftcs level raise', dump.stderr)
        self.stop_writing()
        self.expect_one_state(self.cluster.must('kv', 'dump'))


if __name__ == '__main__':
    unittest.main(verbosity=2)
