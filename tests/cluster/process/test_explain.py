#!/usr/bin/env python3
"""`raftcs explain`, errors and `status` name the same cause for a lost member, a lost majority, an
unreachable leader, a host started without the member list, and a full disk."""
import json
import os
import unittest

from rig import support


class Explained(unittest.TestCase):
    def explain(self, cluster, *about, code=0):
        result = cluster.cli('-o', 'json', 'explain', *about, timeout_ms=3000)
        self.assertEqual(result.returncode, code, result.stdout + result.stderr)
        return json.loads(result.stdout)

    def test_lost_and_unreachable_members_are_explained(self):
        with support.Cluster(3, relays=True) as cluster:
            leader = cluster.leader()
            first, second = (i for i in cluster.servers if i != leader)
            support.wait_until(lambda: self.explain(cluster)['well'], 'all is well')
            watcher = cluster.start_cli('kv', 'watch', 'a')

            def sessions():
                rows = json.loads(cluster.cli('-o', 'json', 'session', 'list').stdout)
                return [row['number'] for row in rows if row['name'] == 'raftcs']

            support.wait_until(sessions, 'a session with the name of its client')
            self.assertTrue(self.explain(cluster, 'session', sessions()[0])['well'])
            watcher.kill()
            watcher.communicate()
            missing = cluster.cli('explain', 'session', '999')
            self.assertEqual(missing.returncode, 1)
            self.assertIn('there is no session 999', missing.stderr)

            way = cluster.network.client[leader]
            way.hold = True
            cluster.network.close_all(way)
            put = cluster.cli('kv', 'put', 'a', '1')  # it goes through another member
            self.assertEqual(put.returncode, 0, put.stderr)
            told = self.explain(cluster)
            self.assertRegex(told['answer'],
                             f'^there is a leader: member {leader} leads in term [0-9]+ and '
                             'serves, and commands from here reach it through another member$')
            self.assertIn(str(cluster.addresses[leader].rsplit(':')[-1]), told['command'])
            check = cluster.cli('status', '--check')
            self.assertEqual(check.returncode, 1)
            self.assertIn(f'commands go to the leader through another member: member {leader}',
                          check.stdout)
            way.hold = False

            cluster.servers[first].kill()
            cluster.servers[leader].says(f'member {first} is lost')
            told = self.explain(cluster, 'member', first)
            self.assertEqual(told['answer'], f'member {first} is unreachable')
            self.assertIn(f'the leader, member {leader}, has had no contact with it for',
                          told['facts'][0])
            self.assertEqual(told['where'], f'member {first}')

            cluster.servers[second].kill()
            support.wait_until(
                lambda: self.explain(cluster, 'leader')['answer'] ==
                'there is no leader: 1 of 3 voters answer here, and 2 are needed', 'no majority')
            self.assertIn('sessions wait', self.explain(cluster, 'session')['answer'])
            cluster.servers[leader].kill()
            self.assertEqual(self.explain(cluster, code=4)['answer'],
                             'no server is reachable: 3 of 3 addresses give no answer')

    def test_a_start_without_the_member_list_is_explained(self):
        cluster = support.Cluster(3)
        alone = cluster.servers[3]
        at = alone.arguments.index('--cluster')

        def planned():
            arguments = alone.arguments[alone.arguments.index(support.SERVER) + 1:]
            result = support.run_server(*arguments, '--check-config')
            self.assertEqual((result.returncode, result.stderr), (0, ''), result.stdout)
            self.assertIsNone(alone.process)
            return result.stdout

        self.assertIn('node 3 bootstraps cluster ', planned())
        del alone.arguments[at:at + 2]
        self.assertIn('node 3 bootstraps a single-node cluster', planned())
        wrong = support.run_server('--id', 3, '--data', 'x', '--check-config', '--set',
                                   'security.key=/nowhere')
        self.assertEqual(wrong.returncode, 2, wrong.stdout)
        self.assertIn('security.allow', wrong.stderr)
        with cluster:
            alone.says(' is in cluster ', 'Stop that one, move its directory away')
            support.wait_until(lambda: 'these servers are 2 clusters' in
                               cluster.cli('status').stderr, 'status says so')
            cluster.servers[1].says('node 3 at tcp://', ' is in cluster ', 'waits for member 3')
            told = cluster.cli('-o', 'json', 'status').stdout
            nodes = {node['id']: node for node in json.loads(told)['nodes']}
            self.assertEqual({x['kind'] for x in nodes[1]['troubles']} - {'leaderless'},
                             {'bootstrap', 'other_cluster', 'standing'})
            facts = self.explain(cluster, 'member', 3)['facts']
            self.assertIn('of another cluster than', facts[0])

            # Follow the advice: stop the node, remove its directory, and start it with the list.
            alone.stop()
            os.rename(os.path.join(cluster.folder, 'node-3'), os.path.join(cluster.folder, 'old'))
            alone.arguments[at:at] = cluster.servers[1].arguments[at:at + 2]
            alone.start()
            support.wait_until(lambda: cluster.cli('status', '--check').returncode == 0,
                               'one cluster that is well')

    def test_a_full_disk_is_explained(self):
        with support.Cluster(1, settings=('log.disk_reserve_bytes=1024GiB',)) as cluster:
            told = self.explain(cluster, 'session')
            self.assertIn('commands fail with NO_SPACE, queries are answered', told['facts'][0])
            self.assertIn('bytes free', told['facts'][1])
            self.assertEqual((told['command'], told['where']), ('df -h', 'member 1'))


if __name__ == '__main__':
    unittest.main()
