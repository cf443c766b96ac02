#!/usr/bin/env python3
"""The leader lease on real nodes: its command, its reports, and reads while its holder fails."""
import unittest

from cluster.process.test_reads import OK_STATUS, QUERY, QUERY_RESPONSE, Reader
from rig import suite
from rig.suite import kv, msgpack, wait_for


class LeaderLease(suite.Suite):
    settings = ('raft.election_timeout_ms=1000',)

    def set_lease(self, duration):
        self.cluster.must('leader', 'lease', duration)

    def read(self, node, key):
        """Returns the value, or None if the node has not answered with one."""
        raw = self.raw(node)
        raw.hello()
        raw.send(QUERY, 0, 1, 'kv', msgpack.pack(['get', key]), 0)
        _, _, _, status, _, result, *_ = raw.receive(QUERY_RESPONSE)
        return int(msgpack.unpack(result)[0]) if status == OK_STATUS else None

    def test_the_command_sets_shows_and_ends_the_lease(self):
        done = self.cluster.cli('leader', 'lease', '1s')
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertIn('1.2 times as fast', done.stderr)
        self.assertEqual(self.cluster.must('leader', 'lease'), '1000ms\n')
        store = kv.Kv(self.connected())

        def has_served():
            store.get('any')
            return self.status(self.leader())['lease']['reads'] > 0
        wait_for(has_served, 'a read by the lease')
        self.assertIn('reads by the leader lease of 1000 ms', self.cluster.cli('status').stderr)

        self.set_lease('off')
        self.assertEqual(self.cluster.must('leader', 'lease'), 'off\n')
        self.assertNotIn('lease', self.cluster.cli('status').stderr)

    def test_a_short_lease_gets_a_warning(self):
        done = self.cluster.cli('leader', 'lease', '1ms')
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertIn('too short for heartbeats', done.stderr)
        self.assertIn('too short for heartbeats', self.cluster.cli('status').stderr)

    def test_bad_durations_are_refused(self):
        self.set_lease('off')
        for duration in '200', '0ms', '1.5s', 'on', '', '99999999999s':
            self.assertEqual(self.cluster.cli('leader', 'lease', duration).returncode, 2, duration)
        too_long = self.cluster.cli('leader', 'lease', '1001ms')
        self.assertEqual(too_long.returncode, 1)
        self.assertIn('at most 1000 ms', too_long.stderr)
        self.assertEqual(self.cluster.must('leader', 'lease'), 'off\n')

    def test_a_holder_that_was_cut_off_never_answers_with_an_old_value(self):
        self.set_lease('1s')
        for _ in range(3):
            old = self.leader()
            kv.Kv(self.connected()).incr('cut', timeout=60)
            self.network.cut_peers(old)
            for nodes, link in self.network.peer.items():
                if old in nodes:
                    self.network.close_all(link)  # so the others elect while the lease runs
            new = self.leader(besides=old)
            writer = self.connected(endpoints=self.cluster.addresses[new])
            written = kv.Kv(writer).incr('cut', timeout=60)
            self.assertIn(self.read(old, 'cut'), (None, written))
            self.network.cut_peers(old, cut=False)
            wait_for(lambda: self.read(old, 'cut') == written, 'the return of the holder')

    def test_readers_see_what_was_written_across_leaders(self):
        self.set_lease('500ms')
        writer, written = kv.Kv(self.connected()), [0]
        readers = [Reader(self, self.connected(reads=reads), 'grows', written)
                   for reads in ('nearest', 'leader')]

        def write():
            for _ in range(20):
                written[0] = writer.incr('grows', timeout=60)
            for reader in readers:
                reader.progress()

        write()
        self.cluster.must('leader', 'transfer')
        write()
        old = self.leader()
        self.servers[old].kill()
        write()
        self.servers[old].start()
        write()
        for reader in readers:
            reader.end()
            self.assertEqual(reader.failures, [])


if __name__ == '__main__':
    unittest.main()
