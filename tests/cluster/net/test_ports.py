#!/usr/bin/env python3
"""Servers whose ports lie in the system's ephemeral port range.

This host has two ephemeral ports, and connections get the server's first. So a process that dials a
stopped server would take its port every time, instead of occasionally."""
import socket

import suite
from bed import set_option

PORT, OTHER = 40000, 40001


class OwnPort(suite.NetTest):
    """A process that dials a stopped server must not occupy the server's port."""

    families = '4'

    def setUp(self):
        super().setUp()
        self.host = self.bed.host(self.id())  # a new host isolates the tests
        self.addCleanup(self.give_ports, 32768, 60999)
        self.give_ports(PORT, OTHER)
        with self.host.socket(socket.AF_INET, socket.SOCK_STREAM) as probe:
            probe.connect(('127.0.0.1', PORT))
            self.assertEqual(probe.getsockname(), probe.getpeername(), 'the bed is another')
            # Ends it at once: else the port would be taken for a minute.
            probe.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, b'\1\0\0\0\0\0\0\0')

    def give_ports(self, first, last):
        self.host.run('sh', '-c', f'echo {first} {last} >/proc/sys/net/ipv4/ip_local_port_range')

    def servers(self, count, **listen):
        """Makes a cluster on this one host. The last member listens at `listen`."""
        cluster = suite.bed.Cluster(self.bed, count)
        self.addCleanup(cluster.__exit__)
        members = []
        for i, server in cluster.servers.items():
            at = {'client': 7000 + i, 'peer': 7100 + i, **(listen if i == count else {})}
            server.arguments = self.host.inside() + server.arguments[len(self.host.inside()):]
            for kind, port in at.items():
                set_option(server, f'--{kind}-listen', f'tcp://127.0.0.1:{port}')
            members.append(f'{i}=127.0.0.1:{at["peer"]}/127.0.0.1:{at["client"]}')
        for server in cluster.servers.values():
            set_option(server, '--cluster', ','.join(members))
        return cluster

    def test_a_client_leaves_the_port_of_a_stopped_server_free(self):
        cluster = self.servers(1, client=PORT)
        waiting = self.bed.start(
            self.host, suite.support.CLI, '-e', f'127.0.0.1:{PORT}', '--timeout', 60000, 'kv',
            'put', 'a', 'b', stderr=suite.support.subprocess.PIPE)
        self.assertIn('still trying', waiting.stderr.readline())
        cluster.servers[1].start()
        self.give_ports(32768, 60999)
        _, said = waiting.communicate(timeout=60)
        self.assertEqual(waiting.returncode, 0, said)

    def test_a_member_leaves_the_port_of_a_stopped_peer_free(self):
        cluster = self.servers(2, peer=PORT)
        cluster.servers[1].start()
        cluster.servers[1].says('has had no leader')
        cluster.servers[2].start()
        self.give_ports(32768, 60999)
        self.good(cluster.cli('kv', 'put', 'a', 'b', endpoints='127.0.0.1:7001', host=self.host))


if __name__ == '__main__':
    suite.main()
