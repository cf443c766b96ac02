#!/usr/bin/env python3
"""More log entries since the last snapshot than one message between nodes holds (16,384), with
default settings: each command is an entry of its own."""
import json
import os
import unittest

from rig import support

COMMANDS = 17000


class LongLog(unittest.TestCase):
    def count(self, cluster):
        done = cluster.cli('kv', 'count', 'n', '--times', COMMANDS, '--window', 1,
                           timeout_ms=120000)
        self.assertEqual(done.returncode, 0, done.stderr)

    def test_CM_09_a_restarted_server_serves(self):
        with support.Cluster(1) as cluster:
            self.count(cluster)
            self.assertEqual(cluster.servers[1].stop(), 0)
            cluster.servers[1].start()
            got = cluster.cli('kv', 'get', 'n')
            self.assertEqual((got.returncode, got.stdout), (0, f'{COMMANDS}\n'), got.stderr)

    def test_LR_10_a_paused_member_stores_all_entries_and_can_lead(self):
        with support.Cluster(3) as cluster:
            leader = cluster.leader()
            away, other = [id for id in cluster.servers if id != leader]
            cluster.servers[away].pause()
            self.count(cluster)
            cluster.servers[away].go_on()
            cluster.converged()
            # The acknowledged entries are on this member's disk, so it needs no other member.
            for server in cluster.servers.values():
                server.kill()
            data = os.path.join(cluster.folder, f'node-{away}')
            dump = support.cli('log', 'dump', '--data', data, timeout_ms=60000)
            entries = [r['index'] for r in map(json.loads, dump.stdout.splitlines())
                       if r.get('record') == 'entry']
            self.assertGreater(len(entries), COMMANDS)
            self.assertEqual(entries, list(range(1, len(entries) + 1)))
            cluster.servers[away].start()
            cluster.servers[other].start()
            got = cluster.cli('kv', 'get', 'n')
            self.assertEqual((got.returncode, got.stdout), (0, f'{COMMANDS}\n'), got.stderr)


if __name__ == '__main__':
    unittest.main(verbosity=2)
