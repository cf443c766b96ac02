#!/usr/bin/env python3
"""The leader dies under load: nothing is lost, nothing happens twice."""
import json
import os
import tempfile
import time
import unittest

from rig import support


class Failover(unittest.TestCase):
    def test_counters_are_exact_when_leaders_are_killed(self):
        with support.Cluster(3) as cluster:
            cluster.leader()
            load = cluster.load(4, rate=300, window=32)
            for _ in range(2):
                time.sleep(1.5)
                dead = cluster.leader()
                cluster.servers[dead].kill()
                cluster.leader(after=dead)
                time.sleep(0.5)
                cluster.servers[dead].start()
            # Deadlines are far away, so the library finds every answer.
            load.finish(cluster)
            status = cluster.converged()
            self.assertEqual(len(status['nodes']), 3)

    def test_short_deadlines_leave_only_honest_doubt(self):
        with support.Cluster(3) as cluster:
            cluster.leader()
            process = support.subprocess.Popen(
                [support.CLI, '-e', cluster.endpoints, '-o', 'json', '--timeout', '300', 'kv',
                 'count', 'counter-0', '--times', '0', '--rate', '500', '--window', '64'],
                stdout=support.subprocess.PIPE, stderr=support.subprocess.PIPE, text=True)
            while process.poll() is None and cluster.cli('kv', 'get', 'counter-0').returncode != 0:
                time.sleep(0.1)
            time.sleep(1)
            cluster.servers[cluster.leader()].kill()
            time.sleep(1.5)
            process.terminate()
            out, err = process.communicate(timeout=150)
            self.assertIn(process.returncode, (0, 1, 3, 4), err)
            time.sleep(1)  # an unknown command may still be on its way
            result = json.loads(out)
            value = int(cluster.cli('kv', 'get', 'counter-0').stdout)
            self.assertGreaterEqual(value, result['done'], result)
            self.assertLessEqual(value, result['done'] + result['unknown'], result)

    def test_without_a_majority_nothing_is_claimed(self):
        with support.Cluster(3) as cluster:
            leader = cluster.leader()
            put = cluster.cli('kv', 'put', 'before', '1')
            self.assertEqual(put.returncode, 0, put.stderr)
            for i in cluster.servers:
                if i != leader:
                    cluster.servers[i].kill()
            time.sleep(2)
            put = cluster.cli('kv', 'put', 'during', '1', timeout_ms=2000)
            self.assertIn(put.returncode, (3, 4), put.stderr)
            get = cluster.cli('kv', 'get', 'before', timeout_ms=2000)
            self.assertEqual((get.returncode, get.stdout), (4, ''), get.stderr)
            # What the one that is left has applied can be read all the same, if asked for.
            get = cluster.cli('kv', 'get', '--stale', 'before', timeout_ms=20000)
            self.assertEqual((get.returncode, get.stdout), (0, '1\n'), get.stderr)
            for i in cluster.servers:
                if i != leader:
                    cluster.servers[i].start()
            get = cluster.cli('kv', 'get', 'before')
            self.assertEqual((get.returncode, get.stdout), (0, '1\n'), get.stderr)

    def test_the_benchmark_tells_the_pause_of_a_single_session(self):
        programs = os.path.join(support.BUILD, 'bin')
        with tempfile.TemporaryDirectory() as folder:
            said = support.subprocess.run(
                [os.path.join(programs, 'raftcs-bench'), 'failover:1:1', '--start', '3', '--dir',
                 folder, '--plugins', os.path.join(support.BUILD, 'plugins-out'), '--repeat', '1',
                 '--keys', '10', '--warmup', '0.1', '--seconds', '4'],
                stdout=support.subprocess.PIPE, text=True, check=True).stdout
        self.assertGreater(json.loads(said)['away_ms'], 0)


if __name__ == '__main__':
    unittest.main(verbosity=2)
