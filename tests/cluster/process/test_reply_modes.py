#!/usr/bin/env python3
"""The reply mode of a user's plugin is set with the command line, and is stored."""
import json
import os
import tarfile
import tempfile
import unittest

from rig import support
from rig.suite import raftcs

from raftcs import kv

SAMPLE = os.path.join(os.path.dirname(__file__), '../../interface/released',
                      'reply_modes', 'level-6.tar.xz')


def modes(endpoints):
    listed = support.cli('-e', endpoints, '-o', 'json', 'service', 'list')
    return {each['name']: each['replies'] for each in json.loads(listed.stdout)}


class ReplyModes(unittest.TestCase):
    def test_switching_under_load_and_through_a_leader_kill(self):
        cluster = self.enterContext(support.Cluster(3))
        cluster.add_service('sum', 'org.test.faulty', 'faulty.so')
        self.assertEqual(modes(cluster.endpoints), {'kv': 'inline', 'sum': 'logged'})
        clients = [self.enterContext(raftcs.Client({'client.endpoints': cluster.endpoints}))
                   for _ in range(2)]
        pending = []
        for mode in ('early', 'logged', 'early'):
            cluster.must('service', 'set', 'sum', '--replies', mode)
            pending += [each.start_submit('sum', b'', timeout=60) for each in clients * 200]
        leader = cluster.servers[cluster.leader()]
        pending += [each.start_submit('sum', b'', timeout=60) for each in clients * 200]
        leader.kill()
        self.assertEqual(sorted(int(each.result().data) for each in pending), list(range(1, 1601)))
        leader.start()
        cluster.converged()
        self.assertEqual(modes(cluster.endpoints)['sum'], 'early')
        self.assertIn('it is inline',
                      cluster.cli('service', 'set', 'kv', '--replies', 'early').stderr)

    def test_stored_modes(self):
        """Each service is named after its mode and where the sample has it."""
        folder = self.enterContext(tempfile.TemporaryDirectory())
        with tarfile.open(SAMPLE) as archive:
            archive.extractall(folder)
        client, peer = (f'tcp://127.0.0.1:{port}' for port in support.free_ports(2))
        server = support.Server(os.path.join(folder, 'log'), [
            '--id', 1, '--data', os.path.join(folder, 'node'), '--client-listen', client,
            '--peer-listen', peer, '--plugins', support.plugins_only(folder + '/plugins')])
        self.addCleanup(server.start().stop)
        expected = {f'{mode}-{where}': mode
                    for mode in ('early', 'logged') for where in ('snapshot', 'log')}
        reader = self.enterContext(raftcs.Client({'client.endpoints': client}))
        for name in expected:
            self.assertEqual(kv.Kv(reader, name).get('name'), name.encode())
        self.assertEqual(modes(client), expected)


if __name__ == '__main__':
    unittest.main(verbosity=2)
