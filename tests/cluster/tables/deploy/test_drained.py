"""A drained member leads if no other voter has the active code, and only for as long as that."""
import unittest

from rig.table_cluster import support
from test_deployments import AppCluster, Case, app


class LastResort(Case):
    def drain(self, node, *options):
        done = support.cli('-e', self.cluster.client[node], 'drain', *options)
        self.assertEqual(done.returncode, 0, done.stderr)

    def await_leader(self, *nodes):
        self.cluster.wait(f'one of {nodes} to lead', lambda: self.cluster.leader() in nodes)

    def test_a_hotfix_that_only_drained_members_have_keeps_serving(self):
        cluster = self.cluster = self.enterContext(AppCluster(3))
        cluster.begin(*3 * [app(1)])
        self.assert_runs(cluster, app(1))
        for node in 1, 2:
            cluster.install(node, 'app.run', app(2))
        cluster.await_states('active', 'active', 'superseded')
        self.drain(1)
        self.await_leader(2)
        cluster.wait('the report of the drain', lambda: 'voter, draining' in cluster.must(
            'deployment', 'list', 'app').stdout, seconds=20)
        self.assertFalse(cluster.listing()['members'][0]['down'])

        cluster.servers[2].kill()
        self.assertEqual(cluster.call('version'), 2)
        self.assertEqual(cluster.leader(), 1)
        self.assertEqual(cluster.connect().service('app').version(), 2)  # a new session
        self.assertTrue(cluster.status(1)['draining'])
        cluster.servers[1].says('leads although it is drained')
        again = support.cli('-e', cluster.client[1], 'drain')
        self.assertEqual(again.returncode, 1)
        self.assertIn('must lead', again.stderr)

        cluster.servers[2].start()
        self.await_leader(2)
        self.drain(2)
        self.assertEqual(cluster.call('version'), 2)
        self.assertEqual(cluster.connect().service('app').version(), 2)

        cluster.install(3, 'app.run', app(2))
        self.await_leader(3)
        self.assertEqual(cluster.call('version'), 2)

    def test_a_member_that_is_still_loading_old_code_does_not_take_over(self):
        def slow(version):
            return app(version).replace(b'import raftcs\n', b'import raftcs\ntime.sleep(2)\n', 1)
        cluster = self.cluster = self.enterContext(AppCluster(3))
        for node in 1, 2, 3:
            cluster.install(node, 'other.run', app(1).replace(b'org.test.app', b'org.test.other'))
        cluster.begin(*3 * [slow(1)])
        self.assert_runs(cluster, slow(1))
        for node in 1, 2:
            cluster.install(node, 'app.run', slow(2))
        cluster.await_states('active', 'active', 'superseded')
        self.drain(1)
        self.await_leader(2)
        self.drain(2)
        cluster.wait('a last resort', lambda: 'leads although' in cluster.servers[1].text()
                     + cluster.servers[2].text())
        cluster.restart(3)
        cluster.await_states('active', 'active', 'superseded')
        self.assertEqual(cluster.call('version'), 2)
        for node in 1, 2:
            self.assertNotIn('member 3, which has the deployed code', cluster.servers[node].text())


if __name__ == '__main__':
    unittest.main()
