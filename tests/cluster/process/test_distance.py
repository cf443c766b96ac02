#!/usr/bin/env python3
"""Distant clients of a secured cluster, and proxies between members that go silent."""
import unittest

from rig import support
from test_keys import Keys as KeyFiles


class Distance(KeyFiles):
    def test_tools_find_the_last_of_five_keys_at_300_ms(self):
        trusted = ['one', 'two', 'three', 'four', 'server']
        self.make('alice', *trusted)
        self.allow(server='peer', alice='read,write,admin')
        cluster = support.Cluster(1, relays=True)
        self.give(cluster.servers[1], 'server')
        self.be('alice', trusted)
        with cluster:
            link = cluster.network.client[cluster.leader()]
            link.delay_s = 0.15
            for words in ('kv', 'put', 'a', '1'), ('status',):
                before = link.accepted
                self.done(support.cli('-e', cluster.addresses[1], *words))
                self.assertEqual(link.accepted - before, len(trusted))
            cluster.network.heal()

    def test_members_replace_connections_that_carry_nothing(self):  # kPeerSilenceNs
        with support.Cluster(3, relays=True) as cluster:
            put = ('-e', cluster.addresses[cluster.leader()], '--timeout', '40000', 'kv', 'put')
            self.done(support.cli(*put, 'a', '1'))
            links = [*cluster.network.peer.values(), *cluster.network.strange.values()]
            for link in links:
                link.forgotten = set(link.connections)
            self.done(support.cli(*put, 'a', '2'))
            self.assertGreater(sum(len(link.connections - link.forgotten) for link in links), 0)


# Do not repeat the inherited tests; test_keys.py runs them.
for name in [n for n in dir(KeyFiles) if n.startswith('test_') and n not in vars(Distance)]:
    setattr(Distance, name, None)
del KeyFiles

if __name__ == '__main__':
    unittest.main()
