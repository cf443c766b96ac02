#!/usr/bin/env python3
"""Members that restart with their data at new addresses are found, and all members learn them."""
import json
import unittest

from rig import members, support


class Moves(unittest.TestCase):
    def addresses(self, cluster, at):
        result = support.cli('-o', 'json', '-e', cluster.client[at], 'member', 'list')
        self.assertEqual(result.returncode, 0, result.stderr)
        return {m['id']: (m['peer_address'], m['client_address'])
                for m in json.loads(result.stdout)}

    def move(self, cluster, node):
        """Gives the node new ports for its next start, without informing the other members."""
        ports = support.free_ports(4)[2:]
        cluster.client[node], cluster.peer[node] = (f'127.0.0.1:{p}' for p in ports)
        cluster.servers[node] = cluster.server(node).start()

    def test_members_move(self):
        with members.Members(3) as cluster:
            cluster.found((1, 2, 3))
            leader = cluster.leader()
            for node in [n for n in (1, 2, 3) if n != leader] + [leader]:
                cluster.servers[node].stop()
                self.move(cluster, node)
                there = (f'tcp://{cluster.peer[node]}', f'tcp://{cluster.client[node]}')
                support.wait_until(lambda n=node, t=there: self.addresses(
                    cluster, n % 3 + 1)[n] == t, f'the new address of member {node}', 30)
            put = support.cli('-e', cluster.client[1], 'kv', 'put', 'a', '1')
            self.assertEqual(put.returncode, 0, put.stderr)
            # All members move at once, and each is started with the new addresses of the others.
            for node in (1, 2, 3):
                cluster.servers[node].stop()
            ports = support.free_ports(12)[6:]
            for node in (1, 2, 3):
                cluster.client[node], cluster.peer[node] = (f'127.0.0.1:{ports.pop()}'
                                                            for _ in range(2))
            told = ','.join(f'{n}=tcp://{cluster.peer[n]}/tcp://{cluster.client[n]}'
                            for n in (1, 2, 3))
            for node in (1, 2, 3):
                cluster.servers[node] = cluster.server(node, '--cluster', told).launch()
            there = {n: (f'tcp://{cluster.peer[n]}', f'tcp://{cluster.client[n]}')
                     for n in (1, 2, 3)}
            cluster.leader()
            support.wait_until(lambda: self.addresses(cluster, 1) == there, 'all addresses', 30)
            self.assertEqual(cluster.must('kv', 'get', 'a').stdout, '1\n')
            # Change the address of a stopped member by hand.
            cluster.servers[3].stop()
            taken = support.cli('-e', cluster.client[1], 'member', 'address', 3,
                                cluster.peer[1], cluster.client[3])
            self.assertIn('member 1 has the address', taken.stderr)
            moved = support.cli('-e', cluster.client[1], 'member', 'address', 3,
                                '127.0.0.1:9', '127.0.0.1:10')
            self.assertEqual(moved.returncode, 0, moved.stderr)
            self.assertEqual(self.addresses(cluster, 1)[3],
                             ('tcp://127.0.0.1:9', 'tcp://127.0.0.1:10'))
            # The only surviving member starts a new cluster on another host.
            for node in (1, 2):
                cluster.servers[node].stop()
            new = support.cli('force-new-cluster', '--data', cluster.data(1), '--yes')
            self.assertEqual(new.returncode, 0, new.stderr)
            self.move(cluster, 1)
            there = (f'tcp://{cluster.peer[1]}', f'tcp://{cluster.client[1]}')
            support.wait_until(lambda: self.addresses(cluster, 1) == {1: there}, 'its own address')

    def listed(self, cluster):
        return ','.join(f'{n}=tcp://{cluster.peer[n]}/tcp://{cluster.client[n]}' for n in (1, 2, 3))

    def restart_at(self, cluster, node, kinds, *more):
        """Restarts the node with new ports of these kinds, while the others keep serving."""
        cluster.servers[node].stop()
        for kind, port in zip(kinds, support.free_ports(8)[6:]):
            kind[node] = f'127.0.0.1:{port}'
        cluster.servers[node] = cluster.server(node, *more).start()

    def check_leads(self, cluster, node):
        """Checks that the node can lead, and that other members redirect clients to it."""
        there = (f'tcp://{cluster.peer[node]}', f'tcp://{cluster.client[node]}')
        support.wait_until(lambda: self.addresses(cluster, node % 3 + 1)[node] == there,
                           f'the new address of member {node}', 30)
        led = cluster.must('-o', 'json', 'leader', 'show').stdout
        if json.loads(led)['leader'] != node:
            cluster.must('leader', 'transfer', node)
        put = support.cli('-e', cluster.client[node % 3 + 1], 'kv', 'put', 'a', node)
        self.assertEqual(put.returncode, 0, put.stderr)

    def test_members_move_despite_an_outdated_member_list(self):
        with members.Members(3) as cluster:
            cluster.found((1, 2, 3))
            first = ('--cluster', self.listed(cluster))
            self.restart_at(cluster, 1, [cluster.client])
            self.check_leads(cluster, 1)
            self.restart_at(cluster, 2, [cluster.client], *first)
            self.check_leads(cluster, 2)
            self.restart_at(cluster, 3, [cluster.peer], *first)
            self.check_leads(cluster, 3)
            self.restart_at(cluster, 3, [cluster.peer, cluster.client], *first)
            self.check_leads(cluster, 3)
            # Move again, to an address that another member had before.
            old = cluster.client[2]
            self.restart_at(cluster, 2, [cluster.client, cluster.peer], *first)
            self.check_leads(cluster, 2)
            cluster.servers[1].stop()
            cluster.client[1] = old
            cluster.servers[1] = cluster.server(1, *first).start()
            self.check_leads(cluster, 1)
            # All members move at once, but keep their peer addresses.
            for node in (1, 2, 3):
                cluster.servers[node].stop()
            for node, port in zip((1, 2, 3), support.free_ports(12)[9:]):
                cluster.client[node] = f'127.0.0.1:{port}'
                cluster.servers[node] = cluster.server(node, *first).launch()
            cluster.leader()
            for node in (1, 2, 3):
                self.check_leads(cluster, node)

    def restart_all(self, cluster, listed):
        """Starts all members at the cluster's present addresses, and awaits their record."""
        for node in (1, 2, 3):
            cluster.servers[node].stop()
        for node in (1, 2, 3):
            cluster.servers[node] = cluster.server(node, '--cluster', listed).launch()
        cluster.leader()
        there = {n: (f'tcp://{cluster.peer[n]}', f'tcp://{cluster.client[n]}') for n in (1, 2, 3)}
        for node in (1, 2, 3):
            support.wait_until(lambda n=node: self.addresses(cluster, n) == there, 'the record', 30)

    def test_the_first_list_does_no_harm_after_all_members_have_moved(self):
        with members.Members(3) as cluster:
            cluster.found((1, 2, 3))
            cluster.leader()
            first, places = self.listed(cluster), (dict(cluster.peer), dict(cluster.client))
            for kind in (cluster.peer, cluster.client):
                kind.update(zip((1, 2, 3), (f'127.0.0.1:{p}' for p in support.free_ports(3))))
            self.restart_all(cluster, self.listed(cluster))
            for node, kinds in ((1, []), (2, [cluster.peer, cluster.client])):
                self.restart_at(cluster, node, kinds, '--cluster', first)
                status = cluster.status(node)
                self.assertEqual((status['peer_address'], status['client_address']),
                                 (f'tcp://{cluster.peer[node]}', f'tcp://{cluster.client[node]}'))
                cluster.servers[node].says('set server.peer_advertise')
                self.check_leads(cluster, node)
            cluster.peer, cluster.client = places
            self.restart_all(cluster, first)

    def test_a_single_node_moves_despite_an_outdated_member_list(self):
        with members.Members(1) as cluster:
            listed = f'1=tcp://{cluster.peer[1]}/tcp://{cluster.client[1]}'
            cluster.servers[1] = cluster.server(1, '--cluster', listed).start()
            cluster.in_cluster.add(1)
            for kinds in ([cluster.client], [cluster.peer], [cluster.client, cluster.peer]):
                self.restart_at(cluster, 1, kinds, '--cluster', listed)
                there = (f'tcp://{cluster.peer[1]}', f'tcp://{cluster.client[1]}')
                support.wait_until(lambda t=there: self.addresses(cluster, 1) == {1: t},
                                   'its own address', 30)


if __name__ == '__main__':
    unittest.main(verbosity=2)
