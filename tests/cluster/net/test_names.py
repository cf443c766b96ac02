#!/usr/bin/env python3
"""Names on a real network: several addresses, slow and silent name servers, names that come late
or change, and where a server listens."""
import json
import os
import sys
import time

import suite
from bed import CLIENT_PORT, PEER_PORT, DOMAIN, set_option

UNUSED = '10.78.0.200'  # no host has this address
# This program unloads the library during a name lookup, and keeps running.
UNLOADS = """
import ctypes, sys, time
library = ctypes.CDLL(sys.argv[1])
config, client = ctypes.c_void_p(), ctypes.c_void_p()
assert library.raftcs_config_create(ctypes.byref(config)) == 0
assert library.raftcs_config_set(config, b'client.endpoints', sys.argv[2].encode(), None) == 0
create = library.raftcs_client_create
create.argtypes = [ctypes.c_void_p, ctypes.c_void_p, ctypes.c_uint64] + 2 * [ctypes.c_void_p]
assert create(config, None, 0, ctypes.byref(client), None) == 0
assert library.raftcs_client_open(client) == 0
time.sleep(0.5)
library.raftcs_client_destroy(client)
library.raftcs_config_destroy(config)
ctypes.CDLL(None).dlclose(ctypes.c_void_p(library._handle))
time.sleep(3)
print('went on')
"""


class Client(suite.NetTest):
    """One server, and clients that know it by names."""

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.one = suite.bed.Cluster(cls.bed, 1)
        cls.addClassCleanup(cls.one.__exit__)
        cls.one.__enter__()
        cls.server = cls.one.hosts[1]

    def ask(self, endpoints, seconds=suite.CLIENT_S, **keywords):
        """Puts a value, and checks that clients quickly find the server at these endpoints."""
        return self.timed(seconds + 2, lambda: self.good(self.one.cli(
            'kv', 'put', 'a', 'b', endpoints=endpoints, timeout_ms=seconds * 1000, **keywords)))

    def test_localhost_has_two_addresses_and_the_server_one(self):
        forward = suite.bed.Cluster(self.bed, 1, listen=lambda i: '127.0.0.1')
        self.addCleanup(forward.__exit__)
        forward.hosts[1] = self.client
        server = forward.servers[1]
        server.arguments = self.client.inside() + server.arguments[len(self.server.inside()):]
        forward.__enter__()
        self.ask(f'localhost:{CLIENT_PORT}')

    def test_the_second_of_three_addresses_lives(self):
        self.records[f'many.{DOMAIN}'] = [UNUSED, self.server.v4, '10.78.0.201']
        self.ask(f'many:{CLIENT_PORT}')

    def test_an_address_that_drops_packets_costs_little_time(self):
        self.records[f'two.{DOMAIN}'] = [self.server.v6, self.server.v4]
        self.server.drop('ip6 nexthdr tcp')
        self.ask(f'two:{CLIENT_PORT}')

    def test_a_silent_name_server_holds_up_nobody_else(self):
        self.bed.names.silent.add(f'lost.{DOMAIN}')
        for _ in range(3):  # each client starts at a random one
            self.ask(f'lost:{CLIENT_PORT},{self.one.numeric(1)}', 6)

    def test_a_client_ends_in_its_time_whatever_the_name_server_does(self):
        self.bed.names.silent.add('*')
        result = self.timed(4, lambda: self.one.cli('kv', 'get', 'a', timeout_ms=2000,
                                                    endpoints=f'lost:{CLIENT_PORT}'))
        self.assertEqual(result.returncode, 4, result)
        self.assertIn("'lost'", result.stderr)

    def test_a_program_may_unload_the_library_at_any_time(self):
        self.client.write('resolv.conf', f'nameserver {self.bed.hosts["names"].v4}\n'
                                         'options timeout:1 attempts:1\n')
        self.addCleanup(self.bed.find_names, self.client)
        self.bed.names.silent.add('*')
        library = os.path.join(suite.support.BUILD, 'libraftcs.so')
        said = self.client.run(sys.executable, '-c', UNLOADS, library, f'tcp://lost:{CLIENT_PORT}',
                               etc=True)
        self.assertEqual(said, 'went on\n')

    def test_a_slow_name_server_is_waited_for(self):
        self.bed.names.delays[f'node1.{DOMAIN}'] = 3
        self.ask(f'node1:{CLIENT_PORT}', 12)

    def test_an_unknown_host_name_is_reported(self):
        result = self.timed(4, lambda: self.one.cli('kv', 'get', 'a', timeout_ms=2000,
                                                    endpoints=f'nodeX:{CLIENT_PORT}'))
        self.assertEqual(result.returncode, 4, result)
        self.assertIn("'nodeX'", result.stderr)
        status = self.one.cli('status', timeout_ms=2000, endpoints=f'nodeX:{CLIENT_PORT}')
        self.assertIn("'nodeX'", status.stderr)

    def test_a_name_may_appear_later_and_move(self):
        # Were it the only one, the command line would end at once.
        endpoints = f'later:{CLIENT_PORT},{UNUSED}:{CLIENT_PORT}'
        waiting = self.bed.start(
            self.client, suite.support.CLI, '-e', endpoints, '--timeout', 20000, 'kv', 'put',
            'late', 'yes', stdout=suite.support.subprocess.PIPE)
        time.sleep(1)
        self.records[f'later.{DOMAIN}'] = [UNUSED]
        time.sleep(1)
        self.records[f'later.{DOMAIN}'] = [self.server.v4]
        out, _ = waiting.communicate(timeout=20)
        self.assertEqual(waiting.returncode, 0, out)


class Servers(suite.NetTest):
    """Members that know each other by names."""

    def writes_for(self, cluster, seconds, endpoints=None):
        """Writes one value after another, and returns the highest latency."""
        longest, end = 0, time.monotonic() + seconds
        while time.monotonic() < end:
            begun = time.monotonic()
            self.good(cluster.cli('kv', 'put', 'a', 'b', endpoints=endpoints, timeout_ms=8000))
            longest = max(longest, time.monotonic() - begun)
        return longest

    def test_a_name_that_is_not_resolved_costs_only_its_member(self):
        # A busy machine must not cause an election.
        cluster = self.cluster(3, ('raft.election_timeout_ms=2000',))
        numbers = ','.join(cluster.numeric(i) for i in (1, 2, 3))
        lost = next(i for i in (1, 2, 3) if i != cluster.leader())
        cluster.servers[lost].kill()
        term = self.status(cluster, cluster.leader())['term']
        self.bed.names.silent.add(f'node{lost}.{DOMAIN}')
        self.assertLess(self.writes_for(cluster, 12, numbers), 4)
        self.assertEqual(self.status(cluster, cluster.leader())['term'], term, 'a new leader')
        self.bed.names.silent.clear()
        cluster.servers[lost].start()
        suite.wait_until(cluster.converged, 'the member is heard again', 30)

    def test_a_member_moves_and_its_name_with_it(self):
        cluster = self.cluster(3, listen=lambda i: '*')
        moves = next(i for i in (1, 2, 3) if i != cluster.leader())
        server, host, new = cluster.servers[moves], cluster.hosts[moves], '10.78.0.99'
        server.stop()
        host.remove_address(host.v4)
        host.remove_address(host.v6)
        host.add_address(new)
        self.addCleanup(lambda: (host.remove_address(new), host.add_address(host.v4),
                                 host.add_address(host.v6)))
        self.records[f'node{moves}.{DOMAIN}'] = [new]
        server.start()
        cluster.converged()
        self.good(cluster.cli('leader', 'transfer', moves))
        self.good(cluster.cli('kv', 'put', 'a', 'b'))

    def test_members_behind_one_address_with_mapped_ports(self):
        gate = self.bed.host('gate')
        cluster = suite.bed.Cluster(self.bed, 3, listen=lambda i: '*')
        self.addCleanup(cluster.__exit__)
        members = ','.join(f'{i}=tcp://gate:{7100 + i}/tcp://gate:{7000 + i}' for i in (1, 2, 3))
        for i, server in cluster.servers.items():
            set_option(server, '--cluster', members)
            gate.forward(7000 + i, cluster.hosts[i].v4, CLIENT_PORT)
            gate.forward(7100 + i, cluster.hosts[i].v4, PEER_PORT)
        cluster.__enter__()
        for i in (1, 2, 3):
            self.good(cluster.cli('kv', 'put', 'a', i, endpoints=f'gate:{7000 + i}'))

    def test_members_start_before_their_names_are_there(self):
        for i in (1, 2, 3):
            self.bed.host(f'node{i}')
            del self.records[f'node{i}.{DOMAIN}']
        cluster = suite.bed.Cluster(self.bed, 3)
        self.addCleanup(cluster.__exit__)
        cluster.__enter__()
        cluster.servers[1].says("the name 'node2' cannot be resolved")
        for i in (1, 2, 3):
            self.records[f'node{i}.{DOMAIN}'] = cluster.hosts[i].addresses
        self.good(cluster.cli('kv', 'put', 'a', 'b', timeout_ms=20000))

    def test_a_server_listens_at_its_name(self):
        cluster = self.cluster(3, listen=lambda i: f'node{i}')
        self.good(cluster.cli('kv', 'put', 'a', 'b'))
        for address in cluster.hosts[1].addresses:
            host = f'[{address}]' if ':' in address else address
            self.good(cluster.cli('status', endpoints=f'{host}:{CLIENT_PORT}'))

    def test_a_name_of_another_machine_is_refused(self):
        cluster = suite.bed.Cluster(self.bed, 1, listen=lambda i: 'names')
        self.addCleanup(cluster.__exit__)
        with self.assertRaises(AssertionError) as start:
            cluster.__enter__()
        self.assertIn("the name 'names' has no address of this machine", str(start.exception))

    def test_a_name_that_resolves_only_to_loopback_is_reported(self):
        host = self.bed.host('node1')
        host.knows(node1='127.0.1.1')  # as Debian's installer writes it
        cluster = self.cluster(1, listen=lambda i: 'node1')
        cluster.servers[1].says('no other machine reaches tcp://node1:', '127.0.1.1',
                                'server.client_advertise')

    def test_a_wildcard_listener_advertises_a_reachable_address(self):
        for everywhere in ('*', '0.0.0.0', '[::]'):
            with self.subTest(everywhere):
                cluster = self.cluster(1, listen=lambda i, e=everywhere: e)
                told = f'tcp://{cluster.hosts[1].v4}'
                member = json.loads(self.good(cluster.cli('-o', 'json', 'status')))['nodes'][0]
                self.assertEqual(member['client_address'], f'{told}:{CLIENT_PORT}')
                self.assertEqual(member['peer_address'], f'{told}:{PEER_PORT}')
                members = self.good(cluster.cli('-o', 'json', 'member', 'list'))
                self.assertIn(f'{told}:{CLIENT_PORT}', members)
                cluster.__exit__()

    def test_a_node_joins_that_listens_everywhere(self):
        first = self.cluster(1, listen=lambda i: '*')
        second = suite.bed.Cluster(self.bed, 2, listen=lambda i: '*').servers[2]
        at = second.arguments.index('--cluster')
        second.arguments[at:at + 2] = ['--join', f'tcp://node1:{CLIENT_PORT}']
        self.addCleanup(second.stop)
        second.start()
        host = self.bed.hosts['node2'].v4
        second.says(f'member add 2 tcp://{host}:{PEER_PORT} tcp://{host}:{CLIENT_PORT}')
        refused = first.cli('member', 'add', 2, f'tcp://0.0.0.0:{PEER_PORT}',
                            f'tcp://{host}:{CLIENT_PORT}')
        self.assertEqual(refused.returncode, 1, refused)
        self.assertIn('other machines cannot connect to tcp://0.0.0.0', refused.stderr)
        self.good(first.cli('member', 'add', 2, f'tcp://{host}:{PEER_PORT}',
                            f'tcp://{host}:{CLIENT_PORT}'))


class OnlyIpv6(suite.NetTest):
    """A network without IPv4."""

    families = '6'

    def test_a_cluster_and_its_clients(self):
        cluster = self.cluster(3, listen=lambda i: '*')
        self.good(cluster.cli('kv', 'put', 'a', 'b'))


if __name__ == '__main__':
    suite.main()
