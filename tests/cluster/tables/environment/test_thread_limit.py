"""At its limit of threads a node reports a fault and keeps serving, and then it recovers."""
import os
import signal
import unittest
from pathlib import Path

from rig.table_cluster import BUILD, BUILT, TableCluster, has_no_service_threads, raftcs, support

from raftcs.msgpack import pack


class AnyService:
    def setUp(self):
        cluster = self.cluster = self.enterContext(TableCluster(2, ['server.auto_services=false']))
        for node in (1, 2):
            cluster.install(node, 'plugin.so', self.plugin.read_bytes())
        self.start(1)
        cluster.in_cluster.add(1)
        cluster.must('service', 'create', 'kv', 'org.raftcs.kv')

    def limit(self, node):
        """The size of this file is the number of threads that can still start."""
        return Path(self.cluster.folder, f'threads-{node}')

    def start(self, node, *more):
        server = self.cluster.servers[node] = self.cluster.server(node, *more)
        at = len(support.WITH_US)
        server.arguments[at:at] = ['env', f'LD_PRELOAD={BUILT}/tables_no_threads.so',
                                   f'NO_THREADS_FILE={self.limit(node)}']
        server.start()

    def add(self, name):
        self.assertEqual(self.cluster.connect().submit(name, self.command).app_code, 0)

    def await_fault(self, node, name, code='plugin_unavailable'):
        self.cluster.wait(code, lambda: (self.cluster.fault(node, name) or {}).get('code') == code)

    def await_recovery(self, node, name):
        self.limit(node).unlink(missing_ok=True)
        self.cluster.wait('the recovery', lambda: self.cluster.status(node).get('health') == 'ok')
        self.add(name)
        reply = self.cluster.connect(node).query(name, self.query)
        self.assertEqual(reply.data, self.result)

    def test_a_follower(self):
        cluster = self.cluster
        self.start(2, '--join', cluster.client[1])
        cluster.must('member', 'add', 2, cluster.peer[2], cluster.client[2])
        for threads, code in enumerate(self.faults):
            self.limit(2).write_bytes(bytes(threads))
            name = f'with_{threads}'
            cluster.must('service', 'create', name, self.type)
            self.await_fault(2, name, code)
            self.assertRegex(cluster.fault(2, name)['text'], 'limit of threads.*node keeps trying')
            cluster.must('service', 'create', 'dropped', self.type)
            self.await_fault(2, 'dropped')
            cluster.servers[2].says('cannot start a thread')
            cluster.must('service', 'drop', 'dropped', '--yes')
            cluster.must('kv', 'put', 'key', 'value')
            self.await_recovery(2, name)
        self.limit(2).touch()
        cluster.must('service', 'create', 'last', self.type)
        self.await_last()
        self.assertEqual(cluster.servers[2].stop(), 0)


class StateMachine(AnyService, unittest.TestCase):
    plugin = BUILD / 'plugins-hostile/sum_1.so'
    type = 'org.test.sum'
    faults = ['plugin_unavailable', 'call_failed']  # the second thread watches its process
    command, query, result = b'2', b'', b'2'

    def await_last(self):
        self.await_fault(2, 'last')

    def test_the_leader_refuses_to_create_it(self):
        self.limit(1).touch()
        self.assertIn('limit of threads',
                      self.cluster.cli('service', 'create', 'new', self.type).stderr)
        self.limit(1).unlink()
        self.cluster.must('service', 'create', 'new', self.type)
        self.await_recovery(1, 'new')

    def test_a_checkpoint(self):
        cluster = self.cluster
        cluster.must('service', 'create', 'new', self.type)
        self.add('new')
        self.limit(1).touch()
        client = cluster.connect()
        for _ in range(10):  # refused commands are backlog too, and make a checkpoint due
            client.submit('new', bytes(1_000_000))
        self.await_fault(1, 'new', 'checkpoint_failed')
        cluster.servers[1].says('limit of threads')
        self.add('new')
        self.limit(1).unlink()
        cluster.wait('the checkpoint', lambda: cluster.status(1).get('health') == 'ok')


class TableService(AnyService, unittest.TestCase):
    plugin = BUILT / 'tables_tally.so'
    type = 'org.example.tally'
    faults = ['plugin_unavailable']  # only the first service needs a thread, to watch all workers
    command, query, result = pack(['add', 'a', 2]), pack(['get', 'a']), pack(2)

    def await_last(self):
        self.add('last')
        self.assertEqual(self.cluster.connect(2).query('last', self.query).data, self.result)

    def test_a_running_service_needs_no_new_thread(self):
        self.cluster.must('service', 'create', 'new', self.type)
        self.add('new')
        node = self.cluster.servers[1].process.pid
        self.cluster.wait('an idle node', lambda: has_no_service_threads(node))
        self.limit(1).touch()
        workers = support.processes_of(node)
        tally = self.cluster.connect().service('new')
        with self.assertRaisesRegex(raftcs.errors.PluginFailed, 'a key of table'):
            tally.add('k' * 500_000, 1)  # too large for the event loop
        self.assertEqual(support.processes_of(node), workers)
        for worker in workers:
            os.kill(worker, signal.SIGKILL)
        self.assertEqual(tally.add('a', 1), 3)
        self.assertEqual(tally.get('a'), 3)

    def test_the_leader(self):
        self.limit(1).touch()
        self.cluster.must('service', 'create', 'new', self.type)
        self.await_fault(1, 'new')
        advice = self.cluster.cli('explain').stdout
        self.assertRegex(' '.join(advice.split()), 'limit of threads.*this machine, not the code')
        self.assertNotRegex(advice, 'corrected code|PLUGINS_DIRECTORY')
        self.cluster.must('kv', 'put', 'key', 'value')
        self.await_recovery(1, 'new')


if __name__ == '__main__':
    unittest.main()
