#!/usr/bin/env python3
"""A plugin that is put into the directory of a running node is found, without a restart."""
import json
import os
import shutil
import unittest

from rig import support


def drop_in(cluster, name):
    """As the guide says: a copy under another name, then a rename."""
    path = os.path.join(cluster.plugins, name)
    shutil.copy(os.path.join(support.PLUGINS, name), path + '.new')
    os.rename(path + '.new', path)


class DroppedIn(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(support.Cluster(1, plugins=()))

    def plugins(self):
        result = self.cluster.cli('-o', 'json', 'plugin', 'list')
        self.assertEqual(result.returncode, 0, result.stderr)
        return json.loads(result.stdout)

    def must(self, *arguments):
        result = self.cluster.cli(*arguments)
        self.assertEqual(result.returncode, 0, result.stderr)

    def test_the_list_shows_it(self):
        self.assertEqual(self.plugins(), [])
        drop_in(self.cluster, 'kv.so')
        (file,) = self.plugins()
        self.assertEqual((file['file'], file['types']), ('kv.so', ['org.raftcs.kv']))

    def test_a_service_of_it_is_made(self):
        create = ('service', 'create', 'kv', 'org.raftcs.kv')
        missing = self.cluster.cli(*create)
        self.assertNotEqual(missing.returncode, 0)
        self.assertIn('no plugin of the leader offers', missing.stderr)
        drop_in(self.cluster, 'kv.so')
        self.must(*create)
        self.must('kv', 'put', 'k', 'v')


class OfOneMember(unittest.TestCase):
    def test_the_list_is_that_of_the_address_given(self):
        """To compare members: also where none of them leads."""
        with support.Cluster(3) as cluster:
            for server in (cluster.servers[1], cluster.servers[2]):
                server.kill()
            endpoint = f'127.0.0.1:{cluster.client_ports[3]}'
            found = support.cli('-e', endpoint, '-o', 'json', 'plugin', 'list', '--here')
            self.assertEqual([file['file'] for file in json.loads(found.stdout)], ['kv.so'])


class TwoFilesOfOneType(unittest.TestCase):
    def test_the_one_that_runs_goes_on_after_a_restart(self):
        hostile = os.path.join(support.BUILD, 'plugins-hostile')

        def states():
            files = json.loads(cluster.cli('-o', 'json', 'plugin', 'list').stdout)
            return {f['file']: f['state'] for f in files}
        with support.Cluster(1, plugins=()) as cluster:
            cluster.must('table', 'quota')  # answered once the initial services are chosen
            shutil.copy(os.path.join(hostile, 'sum_1.so'), os.path.join(cluster.plugins, 'sum.so'))
            self.assertEqual(states(), {'sum.so': 'loaded'})
            shutil.copy(os.path.join(hostile, 'sum_2.so'),
                        os.path.join(cluster.plugins, 'sum-2.so'))  # before the other by its name
            there = {'sum-2.so': 'refused', 'sum.so': 'loaded'}
            self.assertEqual(states(), there)
            for end in (cluster.servers[1].stop, cluster.servers[1].kill):
                end()
                cluster.servers[1].start()
                self.assertEqual(states(), there)


class OnSomeMembers(unittest.TestCase):
    """A plugin that not every member has: who lacks it would stand still at the service."""

    def test_a_service_needs_it_everywhere(self):
        sum_so = os.path.join(support.BUILD, 'plugins-hostile', 'sum_1.so')
        cluster = support.Cluster(3)
        shutil.copy(sum_so, cluster.plugins)
        lone = support.plugins_only(os.path.join(cluster.folder, 'lone'))
        arguments = cluster.servers[3].arguments
        arguments[arguments.index('--plugins') + 1] = lone
        # One that has the plugin leads.
        arguments += ['--set', 'raft.election_timeout_ms=20000']
        create = ('service', 'create', 'sum', 'org.test.sum')
        with cluster:
            leader = cluster.leader()
            cluster.servers[leader].says('no service is created', 'member 3 has no plugin')
            refused = cluster.cli(*create)
            self.assertEqual(refused.returncode, 1, refused.stdout)
            self.assertIn("would stop members that cannot run it: member 3 has no plugin with the "
                          "type 'org.test.sum'", refused.stderr)
            self.assertEqual(cluster.cli('kv', 'put', 'a', '1').returncode, 0)

            cluster.servers[3].kill()
            made = cluster.cli(*create, timeout_ms=20000)
            self.assertEqual(made.returncode, 0, made.stderr)
            self.assertIn('member 3 is unreachable', made.stdout + made.stderr)
            shutil.copy(sum_so, lone)
            cluster.servers[3].start()
            cluster.converged()


if __name__ == '__main__':
    unittest.main(verbosity=2)
