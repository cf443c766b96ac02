#!/usr/bin/env python3
"""The leader's replica of a decoupled service is the faulty one: it diverges, or it hangs."""
import contextlib
import json
import os
import signal
import unittest

from rig import suite, support
from rig.suite import msgpack, raftcs, wait_for
from test_failed_calls import install


def status(cluster, member):
    nodes = json.loads(cluster.cli('-o', 'json', 'status').stdout)['nodes']
    return next(node for node in nodes if node.get('id') == member)


class Replicas(unittest.TestCase):
    def test_a_diverged_leader_is_overruled(self):
        cluster, folders = support.Cluster(3), {}
        for member, server in cluster.servers.items():
            folders[member] = support.plugins_only(f'{cluster.plugins}-{member}')
            server.arguments[server.arguments.index('--plugins') + 1] = folders[member]
        self.enterContext(cluster)
        wait_for(lambda: 'kv' in cluster.cli('service', 'list').stdout, 'the first services')
        wrong = cluster.leader()
        for member, folder in folders.items():
            install(folder, 'faulty.so', has_bug=member == wrong)
        cluster.must('service', 'create', 'sum', 'org.test.faulty')
        client = self.enterContext(raftcs.Client(cluster.endpoints))
        pending = [client.start_submit('sum', command, timeout=60)
                   for command in [b''] * 50 + [b'odd'] + [b''] * 50]
        odd = [each.result() for each in pending][50]
        self.assertEqual(odd.data, b'1000051')

        cluster.servers[wrong].says(f'diverged at log index {odd.index}: a majority')
        self.assertEqual(client.submit('sum', b'', timeout=60).data, b'102')
        for member in set(folders) - {wrong}:
            cluster.servers[member].says(f'wrong replies at log index {odd.index}')
            self.assertEqual(status(cluster, member)['health'], 'ok')
            self.assertNotIn('diverged', cluster.cli('explain', 'member', member).stdout)
        self.assertIn('diverged', cluster.cli('explain', 'member', wrong).stdout)

        install(folders[wrong], 'faulty.so', has_bug=False)
        for server in cluster.servers.values():
            server.kill()
            server.start()
        self.assertEqual(client.submit('sum', b'', timeout=60).data, b'103')
        cluster.converged()

    def test_a_row_that_was_read_is_not_skipped(self):
        cluster = self.enterContext(support.Cluster(3, plugins=('sql.so',)))
        wait_for(lambda: 'sql' in cluster.cli('service', 'list').stdout, 'the service')
        cluster.must('sql', 'create table t(n)')
        cluster.converged()
        leader = cluster.leader()
        follower = leader % 3 + 1
        reader = self.enterContext(contextlib.closing(suite.Raw(cluster.client_ports[follower])))

        def rows():
            """A linearizable read at the follower; a library would choose the member itself."""
            reader.send(6, 0, 1, 'sql', msgpack.pack(['run', [['select n from t']]]), 0)
            _, _, _, code, _, result, *_ = reader.receive(71)
            return code == 0 and msgpack.unpack(result)[0][1]

        before = status(cluster, leader)['commit']
        [process] = support.processes_of(cluster.servers[leader].process.pid)
        os.kill(process, signal.SIGSTOP)
        try:
            writer = self.enterContext(cluster.start_cli('sql', 'insert into t values (7)'))
            wait_for(rows, 'the row')
            skips = [cluster.cli('service', 'skip', 'sql', entry)
                     for entry in range(before + 1, status(cluster, leader)['commit'] + 1)]
        finally:
            os.kill(process, signal.SIGCONT)
        self.assertNotIn(0, [each.returncode for each in skips])
        self.assertIn('has answered a query', ''.join(each.stderr for each in skips))
        self.assertEqual(writer.wait(suite.WAIT_S), 0)
        self.assertEqual(wait_for(rows, 'the row'), [[7]])


if __name__ == '__main__':
    unittest.main(verbosity=2)
