"""Nodes keep applying while a table service's plugin starts."""
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from rig.table_cluster import TableCluster, program, support

from raftcs.kv import Kv

# Each process leaves a ticket at the gate, and waits until the test removes it.
GATED = '''
    import pathlib
    ticket = pathlib.Path('{gate}', str(os.getpid()))
    ticket.touch()
    while ticket.exists():
        time.sleep(0.02)
'''
APP = '''
    @raftcs.service('org.test.app', timeout_ms=60_000)
    class Service:
        rows = raftcs.Table(int, int)

        @raftcs.command
        def version(self, ctx: raftcs.Context) -> int:
            self.rows[0] = {version}
            return {version}
'''


class SlowStart(unittest.TestCase):
    def begin(self, count, has_app=True):
        self.background = self.enterContext(ThreadPoolExecutor())
        self.cluster = self.enterContext(TableCluster(count, ['plugins.timeout_ms=300000']))
        self.gate = Path(self.cluster.folder, 'gate')
        self.gate.mkdir()
        self.nodes = list(range(1, count + 1))
        for node in self.nodes if has_app else ():
            self.cluster.install(node, 'app.run', program(APP.format(version=1)))
        self.cluster.found(self.nodes)
        self.client = self.cluster.connect(**{'client.request.timeout_ms': 30_000})
        self.assert_nodes_apply()
        if has_app:
            self.assertEqual(self.version(), 1)

    def version(self):
        return int(self.cluster.must('invoke', 'app', 'version', timeout_ms=120_000).stdout)

    def deploy(self):
        for node in self.nodes:
            self.cluster.install(node, 'app.run',
                                 program((GATED + APP).format(gate=self.gate, version=2)))

    def await_deployment(self):
        self.cluster.must('deployment', 'wait', 'app', self.cluster.folder_of(1) / 'app.run',
                          timeout_ms=120_000)
        self.cluster.must('plugin', 'list', timeout_ms=120_000)  # waits for the scan of the file

    def assert_nodes_apply(self):
        count = f'{Kv(self.client).incr("count")}\n'
        for node in self.nodes:
            support.wait_until(lambda: count == support.cli(
                '-e', self.cluster.client[node], 'kv', 'get', 'count', '--stale').stdout,
                f'node {node} to apply')

    def with_each_start_held(self, action):
        """Runs `action`. Each process of the plugin is held until all nodes have applied more."""
        done = self.background.submit(action)
        while not done.done():
            support.wait_until(lambda: done.done() or any(self.gate.iterdir()), 'a start')
            tickets = list(self.gate.iterdir())
            self.assert_nodes_apply()
            for ticket in tickets:
                ticket.unlink()
        return done.result()

    def test_a_deployment(self):
        self.begin(1)
        self.deploy()
        support.wait_until(lambda: any(self.gate.iterdir()), 'a start')
        self.assertEqual(self.version(), 1)
        self.with_each_start_held(self.await_deployment)
        self.assertEqual(self.version(), 2)

    def test_service_create(self):
        self.begin(1, has_app=False)
        self.deploy()
        self.with_each_start_held(
            lambda: self.cluster.must('service', 'create', 'app', 'org.test.app'))
        self.assertEqual(self.with_each_start_held(self.version), 2)

    def test_a_failover_and_a_restart_during_a_deployment(self):
        self.begin(3)
        self.deploy()
        support.wait_until(lambda: any(self.gate.iterdir()), 'a start')
        leader = self.cluster.leader()
        self.cluster.servers[leader].kill()
        self.nodes.remove(leader)
        self.with_each_start_held(self.cluster.servers[leader].start)
        self.nodes.append(leader)
        self.with_each_start_held(self.await_deployment)
        self.assertEqual(self.with_each_start_held(self.version), 2)


if __name__ == '__main__':
    unittest.main()
