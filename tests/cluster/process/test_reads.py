#!/usr/bin/env python3
"""Follower reads see all completed writes, or respect their staleness bounds, while members are
paused, cut off and killed."""
import threading
import time
import unittest

from rig import suite
from rig.suite import errors, kv, msgpack, wait_for

QUERY, QUERY_RESPONSE = 6, 71
OK_STATUS, NOT_LEADER_STATUS, NO_LEADER_STATUS = 0, -300, -201


class Reader:
    """A thread that reads an increasing key until it is stopped. Each query must see the writes
    that completed before it began."""

    def __init__(self, test, client, key, written):
        self.store, self.key, self.written = kv.Kv(client), key, written
        self.count, self.failures = 0, []
        self.ended = threading.Event()
        self.thread = threading.Thread(target=self.run, daemon=True)
        self.thread.start()
        test.addCleanup(self.end)

    def run(self):
        while not self.ended.is_set():
            least = self.written[0]
            try:
                found = int(self.store.get(self.key, timeout=60) or 0)
            except errors.RaftcsError as error:
                self.failures.append(error)
                return
            if found < least:
                self.failures.append(f'{found} was read, and {least} had been written before')
                return
            self.count += 1

    def progress(self, count=50):
        goal = self.count + count
        wait_for(lambda: self.count >= goal or self.failures, f'{count} answers')

    def end(self):
        self.ended.set()
        self.thread.join(suite.WAIT_S)


def check_own_writes(test, key):
    """A client reads from a member that lacks the change of a push."""
    node = test.followers()[0]
    writer = kv.Kv(test.connected())
    store = kv.Kv(test.connected(reads_from=test.cluster.addresses[node]))
    pushes = store.client.server_requests(suite.WAIT_S)
    store.put(key, 'old')
    store.watch(key)
    next(pushes)
    test.assertEqual(store.get(key, own_writes=True), b'old')
    test.network.cut_peers(node)
    test.assertEqual(store.get(key, own_writes=True), b'old')
    writer.put(key, 'new')
    next(pushes)
    test.assertEqual(store.get(key, stale=True), b'old')
    test.assertRaises(errors.TimedOut, store.get, key, 0.3, own_writes=True)
    test.network.heal()
    test.assertEqual(store.get(key, own_writes=True), b'new')


class DecoupledReads(suite.Suite):
    settings = (*suite.FAST, 'plugins.isolated=kv.so')

    def test_own_writes_include_a_push_in_each_reply_mode(self):
        for mode in 'logged', 'early':
            self.administrator.admin('service_set', {'name': 'kv', 'replies': mode})
            check_own_writes(self, mode)


class Reads(suite.Suite):
    def ask(self, raw, key, *bounds):
        """A query outside of a session: status, bytes and index."""
        raw.send(QUERY, 0, 1, 'kv', msgpack.pack(['get', key]), 0, *bounds)
        _, _, _, status, _, result, index, *_ = raw.receive(QUERY_RESPONSE)
        return status, result, index

    def test_a_follower_answers_with_what_was_just_written(self):
        client = self.connected()
        for node in self.followers():
            raw = self.raw(node)
            raw.hello()
            for i in range(20):
                written = client.submit('kv', kv.put('just', str(i)).payload)
                status, result, index = self.ask(raw, 'just')
                self.assertEqual((status, msgpack.unpack(result)[0]), (OK_STATUS, str(i).encode()))
                self.assertGreaterEqual(index, written.index)

    def test_a_partitioned_member_answers_only_within_the_bounds(self):
        store = kv.Kv(self.connected())
        version = store.put('cut', 'a')
        node = self.followers()[0]
        raw = self.raw(node)
        raw.hello()
        self.assertEqual(self.ask(raw, 'cut')[0], OK_STATUS)
        self.network.cut_peers(node)
        begun = time.monotonic()
        self.assertIn(self.ask(raw, 'cut')[0], (NOT_LEADER_STATUS, NO_LEADER_STATUS))
        self.assertLess(time.monotonic() - begun, 20)
        self.assertEqual(self.ask(raw, 'cut', 0, version, None)[0], OK_STATUS)
        self.assertEqual(self.ask(raw, 'cut', 3600 * 1000, 0, None)[0], OK_STATUS)
        self.assertNotEqual(self.ask(raw, 'cut', 1, 0, None)[0], OK_STATUS)
        self.assertNotEqual(self.ask(raw, 'cut', 0, version + 1, None)[0], OK_STATUS)

    def test_own_writes_include_a_push(self):
        check_own_writes(self, 'own')

    def test_queries_go_to_the_nearest_member_and_elsewhere_when_it_does_not_answer(self):
        near, *others = self.followers()
        for node in others + [self.leader()]:
            self.network.client[node].delay_s = 0.05
        store = kv.Kv(self.connected(reads='nearest'))
        store.put('near', 'a')

        def is_asked():
            before = self.network.client[near].count('passed', QUERY)
            self.assertEqual(store.get('near'), b'a')
            return self.network.client[near].count('passed', QUERY) > before
        wait_for(is_asked, 'a query to the nearest member')
        self.servers[near].pause()
        self.assertEqual(store.get('near'), b'a')
        self.servers[near].go_on()
        wait_for(is_asked, 'another one')

    def test_a_learner_answers_nearby_clients(self):
        learner, voter = self.followers()
        demoted = self.cluster.cli('member', 'demote', str(learner))
        self.assertEqual(demoted.returncode, 0, demoted.stderr)
        self.addCleanup(lambda: self.assertEqual(
            self.cluster.cli('member', 'promote', str(learner)).returncode, 0))
        wait_for(lambda: (self.status(learner) or {}).get('standing') == 'learner', 'a learner')
        store = kv.Kv(self.connected())
        raw = self.raw(learner)
        raw.hello()
        for i in range(20):
            store.put('learned', str(i))
            status, result, _ = self.ask(raw, 'learned')
            self.assertEqual((status, msgpack.unpack(result)[0]), (OK_STATUS, str(i).encode()))
        for node in (voter, self.leader()):
            self.network.client[node].delay_s = 0.05
        reader = kv.Kv(self.connected(reads='nearest'))

        def is_asked():
            before = self.network.client[learner].count('passed', QUERY)
            self.assertEqual(reader.get('learned'), b'19')
            return self.network.client[learner].count('passed', QUERY) > before
        wait_for(is_asked, 'a query to the learner')

    def test_the_command_line_has_bounds(self):
        version = kv.Kv(self.connected()).put('shown', 'a')
        for bounds in (['--max-age', '60000'], ['--min-index', str(version)], ['--stale']):
            for command in (['kv', 'get', 'shown'], ['kv', 'range', 'shown', 'shown0'],
                            ['kv', 'dump'],
                            ['call', 'kv', '--query', '--hex', '92a3676574a573686f776e']):
                done = self.cluster.cli('-o', 'json', *command, *bounds)
                self.assertEqual(done.returncode, 0, done.stderr)
                self.assertIn('a', done.stdout)
        late = self.cluster.cli('kv', 'get', 'shown', '--min-index', str(version + 1000000))
        self.assertEqual(late.stdout, 'a\n', late.stderr)

    def test_readers_see_what_was_written_while_members_fail(self):
        writer, written = kv.Kv(self.connected()), [0]
        readers = [Reader(self, self.connected(reads='nearest'), 'grows', written)
                   for _ in range(3)]

        def write(count=20):
            for _ in range(count):
                written[0] = writer.incr('grows', timeout=60)
            for reader in readers:
                reader.progress()

        write()
        for node in self.followers():
            self.servers[node].pause()
            write()
            self.servers[node].go_on()
            self.network.cut_peers(node)
            write()
            self.network.cut_peers(node, cut=False)
        for _ in range(2):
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
