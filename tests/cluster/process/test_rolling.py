#!/usr/bin/env python3
"""Servers are drained and restarted one after another under load: no operation fails."""
import json
import time
import unittest

from rig import support


class Rolling(unittest.TestCase):
    def check(self, cluster, load):
        load.finish(cluster)
        nodes = cluster.converged()['nodes']
        self.assertEqual(len(nodes), 3)
        self.assertEqual([n['counters']['sessions_expired'] for n in nodes], [0, 0, 0])

    def test_a_rolling_restart_fails_no_operation(self):
        with support.Cluster(3) as cluster:
            cluster.leader()
            load = cluster.load(3, rate=400)
            leaders = 0
            for i, server in cluster.servers.items():
                time.sleep(0.5)
                leaders += cluster.leader() == i
                self.assertEqual(server.stop(), 0, server.text())
                self.assertTrue(cluster.cli('status', '--caught-up', timeout_ms=500).returncode)
                server.start()
                cluster.must('status', '--caught-up')
                time.sleep(1)
            last = cluster.leader()  # so that a leader is among those stopped, whatever happened
            self.assertEqual(cluster.servers[last].stop(), 0)
            self.assertNotEqual(cluster.leader(), last)
            cluster.servers[last].start()
            self.check(cluster, load)

    def test_drained_nodes_do_not_lead(self):
        with support.Cluster(3) as cluster:
            first = cluster.leader()
            load = cluster.load(2, rate=400)
            time.sleep(0.5)
            endpoint = f'127.0.0.1:{cluster.client_ports[first]}'
            drained = support.cli('-e', endpoint, 'drain')
            self.assertEqual(drained.returncode, 0, drained.stderr)
            self.assertNotEqual(cluster.leader(), first)
            status = json.loads(support.cli('-e', endpoint, '-o', 'json', 'status').stdout)
            self.assertTrue(next(n for n in status['nodes'] if n['id'] == first)['draining'])
            self.assertEqual(support.cli('-e', endpoint, 'drain', '--off').returncode, 0)
            self.check(cluster, load)

    def test_a_lone_node_is_not_drained(self):
        with support.Cluster(1) as cluster:
            refused = cluster.cli('drain')
            self.assertEqual(refused.returncode, 1, refused.stderr)
            self.assertIn('is available to lead', refused.stderr)
            self.assertEqual(cluster.cli('kv', 'put', 'k', 'v').returncode, 0)


if __name__ == '__main__':
    unittest.main(verbosity=2)
