#!/usr/bin/env python3
"""The command line names the real cause of a failure, and advises only what would work."""
import subprocess
import unittest

from rig import support


class Advice(unittest.TestCase):
    def test_a_wait_for_the_members_names_a_dead_one(self):
        with support.Cluster(3) as cluster:
            cluster.converged()
            dead = 1 + cluster.leader() % 3
            cluster.servers[dead].kill()
            for option in ('--converged', '--caught-up'):
                done = cluster.cli('status', option, timeout_ms=1500)
                self.assertEqual(done.returncode, 1, done.stderr)
                self.assertIn(f'member {dead} does not answer', done.stderr.splitlines()[-1])
                self.assertNotIn('writing', done.stderr)

    def test_top_fails_when_no_server_answers(self):
        stopped = support.Cluster(1)
        self.addCleanup(stopped.__exit__)
        for options in (['--times', 1], ['--times', 1, '-o', 'json']):
            done = stopped.cli('top', *options, timeout_ms=300)
            self.assertEqual(done.returncode, 4, done.stderr)
            self.assertIn('no server answers', done.stderr)

    def test_a_script_in_another_encoding_gets_no_advice_for_imports(self):
        with support.Cluster(1, plugins=('sql.so',)) as cluster:
            for script in (b"select 'caf\xe9';", "select 'éé', ".encode() + b"'\xe9';",
                           b"select '\x81';"):
                said = subprocess.run([support.CLI, '-e', cluster.endpoints, 'sql'], input=script,
                                      capture_output=True, check=False).stderr.decode()
                self.assertIn('UTF-8', said)
                self.assertNotIn('--encoding', said)


if __name__ == '__main__':
    unittest.main()
