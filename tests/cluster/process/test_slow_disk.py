#!/usr/bin/env python3
"""A disk that fails slowly: each sync of the leader takes 20 times as long as those of the others.

The leader transfers leadership once, and its log, the metric, `status --check` and `explain` say
why. A preloaded library (tests/cluster/nemesis) delays fdatasync equally on any machine."""
import json
import os
import unittest
import urllib.request

from cluster.nemesis import shim
from rig import support

QUICK_US = 20000
SLOW_US = 20 * QUICK_US


def metrics(port):
    with urllib.request.urlopen(f'http://127.0.0.1:{port}/metrics', timeout=10) as answer:
        return answer.read().decode()


class SlowDisk(unittest.TestCase):
    def test_the_leader_hands_over(self):
        cluster = support.Cluster(3)
        disks = {}
        taken = {*cluster.client_ports.values(), *cluster.peer_ports.values()}
        http = dict(zip(cluster.servers, set(support.free_ports(9)) - taken))
        for i, server in cluster.servers.items():
            disks[i] = shim.Control(os.path.join(cluster.folder, f'shim-{i}'))
            disks[i][shim.SYNC_DELAY_US] = QUICK_US
            at = server.arguments.index(support.SERVER)
            server.arguments[at:at] = disks[i].environment()
            server.arguments += ['--http-listen', f'127.0.0.1:{http[i]}']
        with cluster:
            slow = cluster.leader()
            load = cluster.load(1, rate=50)
            try:
                disks[slow][shim.SYNC_DELAY_US] = SLOW_US
                cluster.servers[slow].says('the disk of this node is slow: it takes ')
                support.wait_until(lambda: cluster.leader() != slow, 'another node leads')
                self.assertGreater(disks[slow][shim.SLOWED], 0)
                # A copy that is renewed each second.
                support.wait_until(lambda: 'raftcs_trouble{kind="slow_disk"} 1' in metrics(
                    http[slow]), 'the metric')
                check = cluster.cli('status', '--check')
                self.assertEqual(check.returncode, 1, check.stdout)
                self.assertIn(f'member {slow}: the disk of this node is slow', check.stdout)
                told = json.loads(cluster.cli('-o', 'json', 'explain').stdout)
                self.assertEqual((told['command'], told['where']),
                                 ('iostat -x 1 5', f'member {slow}'), told)

                disks[slow][shim.SYNC_DELAY_US] = QUICK_US
                cluster.servers[slow].says('the disk of this node is fast again')
                load.finish(cluster)
            finally:
                load.end()
            cluster.converged()


if __name__ == '__main__':
    unittest.main()
