#!/usr/bin/env python3
"""A cluster that starts from old data never reuses a number that its clients may have seen."""
import os
import shutil
import unittest

from rig import members, suite, support
from rig.suite import kv, raftcs

# The build directory of an earlier release, for clusters of mixed releases.
EARLIER = support.EARLIER_BUILD


class Mixed(members.Members):
    """Only a restoring node runs this release, so the feature level suits the earlier one."""

    def server(self, node, *more):
        server = super().server(node, *more)
        if '--restore' in more:
            return server
        plugins = os.path.join(self.folder, f'earlier-plugins-{node}')
        os.makedirs(plugins, exist_ok=True)
        shutil.copy(os.path.join(EARLIER, 'plugins-out', 'kv.so'), plugins)
        other = {support.SERVER: os.path.join(EARLIER, 'bin', 'raftcs-server'),
                 self.plugins: plugins}
        server.arguments = [other.get(a, a) for a in server.arguments]
        return server


class Numbers(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(members.Members(3))

    def config(self):
        return {'client.endpoints': self.cluster.endpoints(), 'client.connect_timeout_ms': 1000}

    def store(self):
        client = raftcs.Client(self.config())
        self.addCleanup(client.close)
        return kv.Kv(client.wait_connected(suite.WAIT_S))

    def given(self):
        """The latest of each kind of number that a client can compare."""
        store = self.store()
        with kv.Lock(self.config(), 'door') as lock:
            fence = lock.fence
        store.put('a', str(fence))
        return {'fence': fence, 'version': store.get_entry('a')[1], 'latest': store.version()}

    def check_begins_above(self, known):
        """Checks how the current cluster treats a client that knows an earlier cluster's
        numbers."""
        store = self.store()
        store.put('a', 'new')
        with self.assertRaises(kv.VersionForgotten):
            store.watch('a', from_version=known['version'])
        now = self.given()
        for name, number in known.items():
            self.assertGreater(now[name], number, name)
        store.watch('a', from_version=store.version())
        return now

    def restore(self, path):
        c = self.cluster
        c.servers[1].kill()
        shutil.rmtree(c.data(1))
        c.servers[1] = c.server(1, '--restore', path).start()
        c.leader()

    def test_no_number_is_reused_after_a_restore(self):
        c = self.cluster
        c.found()
        c.leader()
        self.given()
        path = os.path.join(c.folder, 'backup')
        c.must('backup', path)
        for _ in range(5):
            first = self.given()
        token = self.store().client.export_session()
        self.restore(path)
        second = self.check_begins_above(first)
        # A session of the old cluster is not valid in a later one.
        with self.assertRaises(raftcs.RaftcsError) as refused:
            raftcs.Client(self.config(), session=token).wait_connected(suite.WAIT_S)
        self.assertIn('cluster', str(refused.exception))
        # Restore again, as if the backup or the restore point had been the wrong one.
        self.restore(path)
        third = self.check_begins_above(second)
        c.add_voter(2)
        c.must('status', '--converged', timeout_ms=60000)
        c.servers[1].stop()
        c.servers[1].start()
        c.leader()
        self.assertLess(self.given()['version'], third['version'] + 1000, 'it leaps once')

    def test_no_number_is_reused_after_force_new_cluster(self):
        c = self.cluster
        c.found((1, 2, 3))
        c.leader()
        self.given()
        c.must('status', '--converged', timeout_ms=60000)
        c.servers[1].kill()
        c.in_cluster = {2, 3}
        c.leader()
        for _ in range(5):
            known = self.given()
        for node in (2, 3):
            c.servers[node].kill()
        forced = support.cli('force-new-cluster', '--data', c.data(1), '--yes')
        self.assertEqual(forced.returncode, 0, forced.stderr)
        c.in_cluster = {1}
        c.servers[1].start()
        c.leader()
        self.check_begins_above(known)

    @unittest.skipUnless(EARLIER, support.NO_EARLIER_BUILD)
    def test_members_of_an_earlier_release_reuse_no_number(self):
        c = self.cluster = self.enterContext(Mixed(3))
        c.found()
        c.leader()
        self.given()
        path = os.path.join(c.folder, 'backup')
        c.must('backup', path)
        first = self.given()
        self.restore(path)
        for node in (2, 3):
            c.add_voter(node)
        second = self.check_begins_above(first)
        c.must('status', '--converged', timeout_ms=60000)
        c.servers[1].kill()
        c.in_cluster = {2, 3}
        c.leader()
        third = self.check_begins_above(first)
        self.assertGreater(third['fence'], second['fence'])
        c.servers[1].start()
        c.in_cluster = {1, 2, 3}
        c.must('status', '--converged', timeout_ms=60000)


if __name__ == '__main__':
    unittest.main(verbosity=2)
