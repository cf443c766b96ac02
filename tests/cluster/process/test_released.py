#!/usr/bin/env python3
"""This build opens the data of earlier releases, serves all of it, and accepts new writes.

The samples are made by released/make.py, one for each release whose format differs.
"""
import glob
import json
import os
import tarfile
import unittest

from interface.released import kv_state
from rig import suite, support
from raftcs import kv, msgpack

SAMPLES = sorted(glob.glob(os.path.join(suite.HERE, '../interface/released', '*.tar.xz')))
PLUGINS = ('kv.so', 'queue.so', 'counter.so')


class Released(unittest.TestCase):
    def client(self, cluster, session=None):
        client = suite.raftcs.Client({'client.endpoints': f'tcp://{cluster.endpoints}'},
                                     session=session).wait_connected(suite.WAIT_S)
        self.addCleanup(client.close, keep_session=True)
        return client

    def check(self, cluster, expected):
        keys = cluster.cli('kv', 'dump')
        self.assertEqual(dict(line.split('\t') for line in keys.stdout.splitlines()),
                         expected['keys'])
        jobs = json.loads(cluster.cli('-o', 'json', 'queue', 'stats', 'mail').stdout)
        self.assertEqual(jobs['waiting'], len(expected['jobs']), jobs)
        if expected.get('services'):
            services = json.loads(cluster.cli('-o', 'json', 'service', 'list').stdout)
            self.assertEqual(sorted(s['name'] for s in services), expected['services'])
        if expected.get('named'):
            again = cluster.cli('kv', 'incr', 'once', '--name', 'order-4711')
            self.assertEqual(again.stdout.strip(), expected['named'], 'it has run')
        for session in expected['sessions']:
            client = self.client(cluster, bytes.fromhex(session['token']))
            answer = client.submit('counter', msgpack.pack(['add', 0]))
            self.assertEqual(msgpack.unpack(answer.data), [expected['total'], session['own']])
            session['token'] = client.export_session().hex()
            client.close(keep_session=True)

    def test_samples(self):
        self.assertTrue(SAMPLES, 'there is no sample')
        for sample in SAMPLES:
            with self.subTest(os.path.basename(sample)):
                self.serve(sample)

    def serve(self, sample):
        cluster = support.Cluster(1, ('log.segment_bytes=65536',), plugins=PLUGINS)
        self.addCleanup(cluster.__exit__)
        with tarfile.open(sample) as tar:
            tar.extractall(cluster.folder)
        with open(os.path.join(cluster.folder, 'expected.json'), encoding='utf-8') as f:
            expected = json.load(f)
        data = os.path.join(cluster.folder, 'node-1')
        verify = support.cli('log', 'verify', '--data', data)
        self.assertEqual(verify.returncode, 0, verify.stdout)
        cluster.servers[1].start()
        state = expected.get('kv')
        if state:
            kv_state.wait_for_the_short_one(cluster)
            expected['keys'].update(kv_state.keys())
        self.check(cluster, expected)
        self.assertEqual(cluster.cli('kv', 'put', 'new', 'value').returncode, 0)
        expected['keys']['new'] = 'value'
        for end in (cluster.servers[1].stop, cluster.servers[1].kill):
            end()
            cluster.servers[1].start()
            self.check(cluster, expected)
        if state:
            kv_state.check(self, cluster, state)
            return
        self.upgrade_kv(cluster)
        cluster.servers[1].kill()
        cluster.servers[1].start()
        self.check(cluster, expected)

    def upgrade_kv(self, cluster):
        """The error for a feature that an old service lacks names the command that upgrades it."""
        lock = kv.Lock({'client.endpoints': cluster.endpoints}, 'a')
        with self.assertRaisesRegex(kv.ServiceTooOld, 'raftcs service upgrade kv$'):
            lock.acquire()
        refused = cluster.cli('lock', 'a', '--', 'true')
        self.assertEqual(refused.returncode, 1)
        self.assertIn('raftcs service upgrade kv', refused.stderr)
        self.assertEqual(cluster.cli('service', 'upgrade', 'kv').returncode, 0)
        self.assertGreater(lock.acquire(), 0)
        lock.release()
        self.assertEqual(cluster.cli('lock', 'a', '--', 'true').returncode, 0)


if __name__ == '__main__':
    unittest.main(verbosity=2)
