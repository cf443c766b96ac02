#!/usr/bin/env python3
"""A member that was away catches up from the log, as long as that is smaller than the checkpoint of
a service with its own directory. The engine is tests/interface/plugin/segments.c."""
import json
import unittest

from rig import support
from rig.support import wait_until


class AbsentMember(unittest.TestCase):
    def start(self, *settings):
        self.cluster = self.enterContext(support.Cluster(
            3, ('snapshot.entries=10', 'snapshot.trailing_entries=0') + settings))
        self.cluster.add_service('store', 'org.test.segments', 'segments.so')
        self.write(10)
        self.cluster.let_lead(1)
        self.cluster.must('snapshot')
        self.cluster.converged()
        self.had = self.status(3)['last_index']
        self.cluster.servers[3].kill()

    def write(self, count, command='record'):
        for _ in range(count):
            self.cluster.must('call', 'store', command)

    def status(self, member):
        nodes = json.loads(self.cluster.cli('-o', 'json', 'status').stdout)['nodes']
        return next(node for node in nodes if node.get('id') == member)

    def retains(self, member):
        return self.status(member)['first_index'] <= self.had + 1

    def snapshots_for_return(self):
        self.cluster.servers[3].start()
        self.cluster.converged()
        peers = self.status(self.cluster.leader())['peers']
        return next(peer['snapshots'] for peer in peers if peer['id'] == 3)

    def test_a_restarted_successor_of_the_leader_sends_the_log(self):
        self.start()
        self.write(15)
        self.cluster.servers[2].stop()
        self.cluster.servers[2].start()
        self.cluster.let_lead(2)
        self.write(10)
        self.assertGreater(self.status(2)['snapshot_index'], self.had + 10)
        self.assertEqual(self.snapshots_for_return(), 0)
        wait_until(lambda: not self.retains(1) and not self.retains(2), 'the release of the log')

    def test_a_log_larger_than_the_checkpoint_is_released(self):
        self.start()
        self.write(10)
        self.assertTrue(self.retains(1))
        self.write(20, 'x' * 100_000)  # the engine stores 40,000 bytes of each
        wait_until(lambda: not self.retains(1) and not self.retains(2), 'the release of the log')
        self.assertGreater(self.snapshots_for_return(), 0)

    def test_the_setting_replaces_the_size_of_the_checkpoint(self):
        self.start('snapshot.absent_bytes=0')
        self.write(15)
        wait_until(lambda: not self.retains(1), 'the release of the log')


if __name__ == '__main__':
    unittest.main()
