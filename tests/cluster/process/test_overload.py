#!/usr/bin/env python3
"""More than the cluster takes: told so, not lost; a modest session gets through."""
import json
import unittest

from rig import support
from rig.suite import msgpack, raftcs


class Overload(unittest.TestCase):
    def test_a_modest_session_completes_beside_a_flood(self):
        # A budget of 64 KiB is some two hundred commands: a fraction of what the floods have open.
        settings = ('limits.inflight_bytes=65536', 'session.timeout_min_ms=1000')
        with support.Cluster(3, settings) as cluster:
            cluster.leader()
            floods = cluster.load(3, rate=0, window=1000)
            for _ in range(20):
                done = cluster.cli('kv', 'incr', 'modest', timeout_ms=20000)
                self.assertEqual(done.returncode, 0, done.stderr)
            floods.finish(cluster)
            self.assertEqual(cluster.cli('kv', 'get', 'modest').stdout, '20\n')
            nodes = cluster.converged()['nodes']
            refused = sum(sum(n['counters']['refused']['commands'].values()) for n in nodes)
            self.assertGreater(refused, 100, 'nothing was refused: this was no overload')
            self.assertEqual([n['counters']['sessions_expired'] for n in nodes], [0, 0, 0])

    def test_many_sessions_burst_at_a_new_leader_and_keep_their_order(self):
        # 16,000 commands wait for one connection, so most of the sessions start slowly.
        with support.Cluster(3, ['limits.inflight_bytes=1048576']) as cluster:
            config = {'client.endpoints': cluster.endpoints, 'client.session_timeout_ms': 60000}
            clients = [self.enterContext(raftcs.Client(config)) for _ in range(40)]
            for client in clients:
                client.wait_connected(60)
            leader = cluster.servers[cluster.leader()]
            leader.pause()
            begun = [[client.start_submit('kv', msgpack.pack(['incr', b'n%d' % i, 1]), timeout=120)
                      for _ in range(400)] for i, client in enumerate(clients)]
            leader.kill()
            for client, commands in zip(clients, begun):
                numbers = [msgpack.unpack(one.result().data)[0] for one in commands]
                self.assertEqual(numbers, list(range(1, 401)))
                client.close()

    def test_each_limit_has_its_answer(self):
        settings = ('limits.sessions=1', 'limits.payload_bytes=1000')
        with support.Cluster(1, settings) as cluster:
            big = cluster.cli('kv', 'put', 'k', 'v' * 2000)
            self.assertEqual(big.returncode, 1, big.stderr)
            self.assertIn('limit', big.stderr)
            holder = cluster.start_cli('kv', 'watch', 'w', '--for', 60)
            self.assertIn('watching', holder.stderr.readline())
            put = cluster.cli('kv', 'put', 'k', 'v', timeout_ms=1500)
            self.assertEqual(put.returncode, 4, put.stderr)
            counters = json.loads(cluster.cli('-o', 'json', 'status').stdout)['counters']
            self.assertGreater(counters['refused']['sessions_limit'], 0, counters)
            holder.terminate()
            holder.communicate(timeout=30)


if __name__ == '__main__':
    unittest.main(verbosity=2)
