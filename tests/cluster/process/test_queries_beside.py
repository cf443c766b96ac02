#!/usr/bin/env python3
"""Queries of a service with state files run concurrently with its commands. A long query blocks
nothing and is cancelled, and each query sees all writes acknowledged before it."""
import subprocess
import unittest

from rig import support

TIMEOUT_MS = 12000


class QueriesBeside(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(support.Cluster(3, (
            f'plugins.query_timeout_ms={TIMEOUT_MS}',)))
        self.cluster.add_service('queries', 'org.test.queries', 'queries.so')

    def call(self, *arguments):
        told = self.cluster.cli('call', 'queries', *arguments)
        self.assertEqual(told.returncode, 0, told.stderr)
        return int(told.stdout)

    def test_each_query_sees_acknowledged_writes(self):
        for number in range(1, 40):
            self.assertEqual(self.call('more'), number)
            self.assertEqual(self.call('--query', ''), number)

    def test_a_long_query_blocks_nothing_and_is_cancelled(self):  # query_timeout_ns
        self.assertEqual(self.call('first'), 1)
        long = [subprocess.Popen([support.CLI, '-e', self.cluster.endpoints, '--timeout', '60000',
                                  'call', 'queries', '--query', 'read'],
                                 stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
                for _ in range(3)]
        for number in range(2, 6):  # the running queries keep their view
            self.assertEqual(self.call('more'), number)
            self.assertEqual(self.call('--query', ''), number)
        self.assertEqual([each.poll() for each in long], [None] * 3)
        for each in long:
            _, words = each.communicate()
            self.assertNotEqual(each.returncode, 0)
            self.assertIn('took too long', words)
        self.cluster.converged()


if __name__ == '__main__':
    unittest.main()
