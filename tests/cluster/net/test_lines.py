#!/usr/bin/env python3
"""Connections on a real network: slow links, more connections than a server has descriptors for,
and ports at which another program answered."""
import json
import resource
import socket
import threading
import time

import suite
from bed import CLIENT_PORT, PEER_PORT

# An HTTP/2 server sends this frame first.
SETTINGS = bytes.fromhex('000012040000000000000300000080000400010000000500ffffff')
CONNECTIONS = 300


class Lines(suite.NetTest):
    """Each test has servers of its own."""

    families = '4'

    def test_a_port_at_which_another_program_answered_before(self):
        cluster = suite.bed.Cluster(self.bed, 3)
        self.addCleanup(cluster.__exit__)
        other = cluster.hosts[3].listener(PEER_PORT)
        self.addCleanup(other.close)
        threading.Thread(target=self.speak_http2, args=(other,), daemon=True).start()
        for i in (1, 2):
            cluster.servers[i].start()
        for i in (1, 2):
            cluster.servers[i].says('node 3 at ', 'speaks another protocol', '; retrying')
        other.shutdown(socket.SHUT_RDWR)
        other.close()
        cluster.servers[3].start()
        nodes = self.good(cluster.cli('-o', 'json', 'status', '--converged', timeout_ms=20000))
        self.assertTrue(all(n['health'] == 'ok' for n in json.loads(nodes)['nodes']), nodes)

    @staticmethod
    def speak_http2(listener):
        while True:
            try:
                line, _ = listener.accept()
            except OSError:
                return
            line.sendall(SETTINGS)
            time.sleep(0.05)
            line.close()

    def test_more_connections_than_descriptors(self):  # kSpareDescriptors
        cluster = self.cluster(1)
        server = cluster.servers[1]
        pid = server.process.pid
        resource.prlimit(pid, resource.RLIMIT_NOFILE, (200, 200))
        held = []
        self.addCleanup(lambda: [s.close() for s in held])
        for _ in range(CONNECTIONS):
            s = self.client.socket(socket.AF_INET, socket.SOCK_STREAM)
            held.append(s)
            s.settimeout(1)
            s.connect_ex((cluster.hosts[1].v4, CLIENT_PORT))
        server.says('"health":"no further connections are accepted', 'ulimit -n')
        before = self.cpu_seconds(pid)
        time.sleep(2)
        self.assertLess(self.cpu_seconds(pid) - before, 0.4)
        while held:
            held.pop().close()
        server.says('connections are accepted again')
        self.good(cluster.cli('kv', 'put', 'a', 'b'))
        self.assertEqual(self.status(cluster, 1)['health'], 'ok')

    @staticmethod
    def cpu_seconds(pid):
        with open(f'/proc/{pid}/stat', encoding='ascii') as f:
            fields = f.read().rsplit(')', 1)[1].split()
        return (int(fields[11]) + int(fields[12])) / 100

    def test_a_long_frame_arrives_over_a_slow_link(self):  # kMovingBytes
        cluster = self.cluster(1)
        value = 'x' * 120_000
        self.client.slow(200)  # so it takes five seconds
        self.addCleanup(self.client.fast)
        begun = time.monotonic()
        self.good(cluster.cli('kv', 'put', 'long', value, timeout_ms=9000))
        self.assertGreater(time.monotonic() - begun, 3)
        self.client.fast()
        cluster.hosts[1].slow(200)
        self.addCleanup(cluster.hosts[1].fast)
        got = self.good(cluster.cli('kv', 'get', 'long', timeout_ms=9000))
        self.assertEqual(got.strip(), value)


if __name__ == '__main__':
    suite.main()
