#!/usr/bin/env python3
"""A member that has committed data which the others lack is never told to give it up."""
import json
import os
import shutil
import unittest

from rig import support

LINES = ''.join(f'key-{i}\t{i}\n' for i in range(100))


@unittest.skipUnless(support.EARLIER_BUILD, support.NO_EARLIER_BUILD)
class OnlyCopy(unittest.TestCase):
    def found_twice(self, cluster, leader):
        """Members 2 and 3 bootstrap an empty cluster while member 1, which has the data, is
        down. Only members of 0.10 do that."""
        earlier = os.path.join(support.EARLIER_BUILD, 'bin', 'raftcs-server')
        for server in cluster.servers.values():
            server.arguments[len(support.WITH_US)] = earlier
        for node in (1, 2):
            cluster.servers[node].launch()
        for node in (1, 2):
            cluster.servers[node].wait_ready()
        load = cluster.cli('kv', 'load', stdin=LINES)
        self.assertEqual(load.returncode, 0, load.stderr)
        for node in (1, 2):
            cluster.servers[node].kill()
        shutil.rmtree(os.path.join(cluster.folder, 'node-2'))
        # The other one waits longer, so both clusters have the same term.
        cluster.servers[5 - leader].arguments += ['--set', 'raft.election_timeout_ms=4000']
        for node in (2, 3):
            cluster.servers[node].launch()
        for node in (2, 3):
            cluster.servers[node].wait_ready()
        self.assertEqual(cluster.leader(), leader)
        cluster.servers[1].arguments[len(support.WITH_US)] = support.SERVER

    def at(self, cluster, node, *arguments):
        return support.cli('-e', cluster.addresses[node], *arguments, timeout_ms=5000)

    def health(self, cluster, node):
        answer = self.at(cluster, node, '-o', 'json', 'status')
        nodes = json.loads(answer.stdout)['nodes'] if answer.stdout else []
        return next((n.get('health', '') for n in nodes if n.get('id') == node), '')

    def keep(self, leader):
        """`leader` is the member that leads the empty cluster."""
        cluster = support.Cluster(3)
        self.addCleanup(cluster.__exit__)
        self.found_twice(cluster, leader)
        cluster.servers[1].start()
        support.wait_until(lambda: 'that the others never had' in self.health(cluster, 1),
                           'the health of member 1', 30)
        health = self.health(cluster, 1)
        self.assertIn('raftcs force-new-cluster', health)
        cluster.servers[1].says('that the others never had', 'force-new-cluster')
        explained = cluster.cli('explain', 'member', 1)
        self.assertIn('has committed entries that the others never had', explained.stdout)
        self.assertIn('run on member 1: raftcs force-new-cluster --data', explained.stdout)
        for text in (health, explained.stdout, cluster.cli('explain').stdout,
                     cluster.cli('status').stdout, cluster.servers[1].text(),
                     cluster.servers[2].text(), cluster.servers[3].text()):
            self.assertNotIn('reseed', text)
        refused = cluster.cli('member', 'reseed', 1)
        self.assertNotEqual(refused.returncode, 0)
        self.assertIn('force-new-cluster', refused.stderr)
        # Follow the advice.
        for node in (1, 2, 3):
            cluster.servers[node].stop()
        data = os.path.join(cluster.folder, 'node-1')
        new = support.cli('force-new-cluster', '--data', data, '--yes')
        self.assertEqual(new.returncode, 0, new.stderr)
        cluster.servers[1].start()
        verified = support.cli('-e', cluster.addresses[1], 'kv', 'verify', stdin=LINES)
        self.assertEqual(verified.returncode, 0, verified.stdout + verified.stderr)

    def test_the_only_copy_is_kept_when_the_new_member_leads(self):
        self.keep(3)

    def test_the_only_copy_is_kept_when_the_wiped_member_leads(self):
        self.keep(2)


if __name__ == '__main__':
    unittest.main(verbosity=2)
