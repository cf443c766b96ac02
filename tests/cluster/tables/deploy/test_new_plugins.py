"""A plugin that is dropped into a running cluster: errors, log and status name what it needs."""
import json
import unittest

from rig.table_cluster import BUILT, TableCluster, program, support

CREATE = 'raftcs service create tally org.example.tally'
SOURCE = '''
    @raftcs.service('org.test.NAME')
    class Service:
        @raftcs.query
        def version(self) -> int:
            return VERSION
'''
TABLE = '        rows = raftcs.Table(int, int)\n'
# It offers both kinds of service. As a table worker it only greets, in worker protocol 1.
OLD_WORKER = b'''#!/usr/bin/env python3
import socket, struct, sys
import raftcs

@raftcs.service('org.test.tables')
class Tables:
    rows = raftcs.Table(int, int)

@raftcs.service('org.test.deterministic')
class Deterministic:
    @raftcs.command
    def double(self, ctx: raftcs.Context, number: int) -> int:
        return 2 * number

if sys.argv[1].startswith('tables:'):
    link = socket.socket(fileno=int(sys.argv[1].split(':')[1]))
    link.recv(4096)
    link.sendall(struct.pack('<II', 4, 1))
    link.recv(1)  # until the node closes it
else:
    raftcs.serve(Tables, Deterministic)
'''


def source(name, version=1, more=''):
    return program(SOURCE.replace('NAME', name).replace('VERSION', str(version)) + more)


class NewPlugins(unittest.TestCase):
    def test_the_error_the_log_and_the_status_name_the_command(self):
        with TableCluster(3) as cluster:
            cluster.found((1, 2, 3))
            self.assertIn('raftcs service create NAME TYPE',
                          cluster.cli('invoke', 'tally', 'get', 'a').stderr)
            self.assertNotIn('service create', cluster.must('status').stderr)
            for node in (1, 2, 3):
                cluster.install(node, 'tally.so', (BUILT / 'tables_tally.so').read_bytes())
            support.wait_until(lambda: all(CREATE in each.text()
                                           for each in cluster.servers.values()), 'the logs')
            self.assertIn(CREATE, cluster.cli('invoke', 'tally', 'get', 'a').stderr)
            self.assertEqual(cluster.must('status').stderr.count(CREATE), 1)
            cluster.must('plugin', 'list')  # loads it
            status = json.loads(cluster.must('status', '-o', 'json').stdout)
            self.assertEqual([(each['file'], each['type']) for each in status['unused_plugins']],
                             [('tally.so', 'org.example.tally')])
            cluster.must('status', '--check')

            cluster.must(*CREATE.split()[1:])
            self.assertEqual(cluster.must('invoke', 'tally', 'add', 'a').stdout, '1\n')
            self.assertNotIn('service create', cluster.must('status', '--converged').stderr)
            self.assertEqual([each.text().count(CREATE) for each in cluster.servers.values()],
                             [1, 1, 1])

    def test_a_file_can_be_repaired_or_replaced_until_its_service_is_created(self):
        with TableCluster(1) as cluster:
            cluster.found((1,))

            def await_advice(text):
                support.wait_until(lambda: text in cluster.must('status').stderr, text)

            path = cluster.folder_of(1) / 'late.run'
            path.write_bytes(source('late'))
            await_advice('late.run cannot be loaded: it is not executable')
            self.assertIn('refused', cluster.cli('plugin', 'list').stdout)
            self.assertIn('late.run cannot be loaded', cluster.must('status').stderr)
            self.assertIn('chmod +x', cluster.cli('invoke', 'late', 'version').stderr)
            self.assertNotIn('late.run', cluster.cli('invoke', 'typo', 'version').stderr)
            path.chmod(0o755)
            await_advice('service create late org.test.late')
            cluster.install(1, 'late.run', source('kv', 2))
            await_advice('service create NAME org.test.kv')  # the default name is taken
            cluster.must('service', 'create', 'mine', 'org.test.kv')
            self.assertEqual(cluster.must('invoke', 'mine', 'version').stdout, '2\n')

    def test_no_file_of_a_world_writable_directory_runs(self):
        with TableCluster(1) as cluster:
            cluster.found((1,))
            cluster.folder_of(1).chmod(0o777)
            mark = cluster.folder_of(1) / 'has run'
            cluster.install(1, 'late.run', f'#!/bin/sh\ntouch "{mark}"\n'.encode())
            support.wait_until(lambda: 'world-writable' in cluster.servers[1].text(), 'the warning')
            self.assertIn('world-writable', cluster.cli('plugin', 'list').stdout)
            self.assertNotEqual(cluster.cli('service', 'create', 'a', 'org.test.a').returncode, 0)
            self.assertFalse(mark.exists())

    def test_a_deployment_waits_while_the_directory_is_world_writable(self):
        with TableCluster(1) as cluster:
            cluster.install(1, 'app.run', source('app', 1, TABLE))
            cluster.found((1,))

            def version():
                return cluster.cli('invoke', 'app', 'version').stdout

            support.wait_until(lambda: version() == '1\n', 'the service')
            cluster.folder_of(1).chmod(0o777)
            cluster.install(1, 'app.run', source('app', 2, TABLE))
            support.wait_until(lambda: 'keeps running' in cluster.servers[1].text() or
                               version() == '2\n', 'the deployment')
            self.assertNotEqual(version(), '2\n')
            self.assertIn('chmod o-w', cluster.servers[1].text())
            cluster.folder_of(1).chmod(0o755)
            support.wait_until(lambda: version() == '2\n', 'the new code')

    def test_a_program_with_worker_protocol_1_serves_only_its_deterministic_service(self):
        with TableCluster(1) as cluster:
            cluster.found((1,))
            cluster.must('table', 'quota')  # answered once the initial services are chosen
            cluster.install(1, 'old.run', OLD_WORKER)
            cluster.must('service', 'create', 'plain', 'org.test.deterministic')
            self.assertEqual(cluster.must('invoke', 'plain', 'double', 4).stdout, '8\n')
            cluster.must('service', 'create', 'rows', 'org.test.tables')
            support.wait_until(lambda: 'speaks worker protocol 1, and this node only 2' in
                               str(cluster.fault(1, 'rows')), 'the refusal')


if __name__ == '__main__':
    unittest.main()
