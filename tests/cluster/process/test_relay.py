#!/usr/bin/env python3
"""A client that reaches one member only does everything through it: commands, queries, pushes and
administration, while leaders change, with large values and with keys."""
import json
import signal
import time
import unittest

from rig import support
from test_keys import Keys as KeyFiles


class Relay(unittest.TestCase):
    def wall(self, cluster, but):
        """Lets clients reach only this member. The others never answer, as behind a firewall."""
        for member, way in cluster.network.client.items():
            way.hold = member != but
            if way.hold:
                cluster.network.close_all(way)

    def done(self, result, code=0):
        self.assertEqual(result.returncode, code, result.stdout + result.stderr)
        return result.stdout

    def test_one_member_is_enough(self):
        with support.Cluster(3, relays=True) as cluster:
            leader = cluster.leader()
            member = leader % 3 + 1
            self.wall(cluster, member)

            def cli(*arguments, stdin=''):
                return support.cli('-e', cluster.addresses[member], *arguments, stdin=stdin)

            self.done(cli('kv', 'put', 'a', '1'))
            self.assertEqual(self.done(cli('kv', 'get', 'a')), '1\n')
            large = 'x' * 100_000
            self.done(cli('kv', 'put', 'large', large))
            self.assertEqual(self.done(cli('kv', 'get', 'large')), large + '\n')
            self.assertEqual(json.loads(self.done(cli('-o', 'json', 'leader', 'show')))['leader'],
                             leader)
            self.done(cli('session', 'list'))
            self.assertTrue(json.loads(self.done(cli('-o', 'json', 'status')))['relayed'])
            hurried = json.loads(self.done(cli('--timeout', '300', '-o', 'json', 'status')))
            self.assertFalse(hurried['relayed'], 'the straight way alone is tried for a second')
            said = self.done(cli('status', '--check'), 1)  # kDetourMs
            self.assertIn('WARNING: commands go to the leader through another member: member '
                          f'{leader} ({cluster.addresses[leader]}) does not answer here', said)
            self.assertNotIn('CRITICAL', said)
            for about in ((), ('leader',)):
                said = self.done(cli('explain', *about))
                self.assertIn(f'member {leader} leads', said)
                self.assertIn('commands from here reach it through another member', said)
                self.assertIn(f'nc -vz 127.0.0.1 {cluster.addresses[leader][16:]}', said)

            load = support.Load(cluster.addresses[member], 2, rate=100)
            self.addCleanup(load.end)
            support.wait_until(lambda: cli('kv', 'get', 'counter-0').returncode == 0, 'a count')
            other = 6 - leader - member
            self.done(cli('leader', 'transfer', other))
            support.wait_until(lambda: cli('kv', 'put', 'b', '2').returncode == 0, 'a new leader')
            cluster.servers[leader].kill()
            self.done(cli('kv', 'put', 'c', '3'))
            for way in cluster.network.client.values():
                way.hold = False
            done = load.finish(cluster)  # each command once
            self.assertGreater(min(done), 0)

    def test_a_client_stops_relaying_once_the_leader_is_reachable(self):
        with support.Cluster(3, relays=True) as cluster:
            leader = cluster.leader()
            member = leader % 3 + 1
            self.wall(cluster, member)
            load = support.Load(cluster.addresses[member], 1, rate=50)
            self.addCleanup(load.end)

            def relayed():
                status = json.loads(support.cli('-o', 'json', '-e', cluster.addresses[member],
                                                'status').stdout)
                node = next(n for n in status['nodes'] if n.get('id') == member)
                return node['counters']['relayed_bytes']

            def grows():
                before = relayed()
                time.sleep(0.5)  # for 25 commands
                return relayed() > before

            support.wait_until(grows, 'commands through the member')
            for way in cluster.network.client.values():
                way.hold = False
            support.wait_until(lambda: not grows(), 'a connection to the leader')
            load.finish(cluster)


class RelayWithKeys(KeyFiles):
    def test_the_key_of_the_client_counts(self):
        self.make('server', 'alice', 'bob')
        self.allow(server='peer', alice='read,write', bob='read')
        cluster = support.Cluster(3, relays=True)
        for server in cluster.servers.values():
            self.give(server, 'server')
        self.be('alice', ['server'])
        with cluster:
            leader = cluster.leader()
            member = leader % 3 + 1
            for other, way in cluster.network.client.items():
                way.refuse = other != member
                if way.refuse:
                    cluster.network.close_all(way)
            here = ('-e', cluster.addresses[member])
            self.done(support.cli(*here, 'kv', 'put', 'a', '1'))
            self.be('bob', ['server'])
            self.assertEqual(self.done(support.cli(*here, 'kv', 'get', 'a')), '1\n')
            self.assertIn('may not write', self.done(support.cli(*here, 'kv', 'put', 'a', '2'), 1))

            # A relayed watch ends with its permission.
            watch = self.enterContext(cluster.start_cli('kv', 'watch', 'a'))
            self.addCleanup(watch.kill)
            self.assertIn('put', watch.stdout.readline())
            self.allow(bob='read:app')
            for server in cluster.servers.values():
                server.process.send_signal(signal.SIGHUP)
                server.says('keys were reloaded')
            self.be('alice', ['server'])
            self.done(support.cli(*here, 'kv', 'put', 'a', 'secret'))
            self.assertEqual(watch.stdout.readline(), '')
            self.assertIn('the session is lost', watch.stderr.read())


# Do not repeat the inherited tests; test_keys.py runs them.
for name in [n for n in dir(KeyFiles) if n.startswith('test_')]:
    setattr(RelayWithKeys, name, None)
del KeyFiles

if __name__ == '__main__':
    unittest.main()
