#!/usr/bin/env python3
"""Sessions on real processes: made, kept alive, continued, closed; and what a server says to bad
requests about them."""
import asyncio
import os
import time
import unittest

from rig import suite
from rig.suite import kv, raftcs, wait_for


class SessionManagement(suite.Suite):
    def test_T_I01_stays_active_through_keep_alives_then_closes(self):
        # 35 s with the default timeout of 10 s, scaled to three and a half timeouts of 1.2 s.
        client = self.connected(session_timeout_ms=1200)
        session = self.session_id(client)
        passed = sum(link.count('passed', 4) for link in self.network.client.values())
        begun = time.monotonic()
        while time.monotonic() - begun < 3.5 * 1.2:
            self.assertIn(session, self.sessions(), 'a session that is kept alive has ended')
            time.sleep(0.3)
        kept = sum(link.count('passed', 4) for link in self.network.client.values()) - passed
        self.assertGreaterEqual(kept, 5, 'too few keep-alives for what this test says')
        self.assertEqual(self.session_id(client), session)
        self.assertEqual(kv.Kv(client).incr('T-I01'), 1)
        client.close()
        self.gone(session)

    def test_T_I15_hundred_parallel_clients_have_sessions_of_their_own(self):
        async def one(number):
            async with raftcs.AsyncClient(self.config()) as client:
                await client.wait_connected(suite.WAIT_S)
                values = [await kv.AsyncKv(client).incr(f'T-I15-{number}', timeout=60)
                          for _ in range(5)]
                return client.info().session_id, values

        async def all_of_them():
            return await asyncio.gather(*(one(i) for i in range(100)))
        results = asyncio.run(all_of_them())
        self.assertEqual(len({session for session, _ in results}), 100)
        self.assertEqual([values for _, values in results], [[1, 2, 3, 4, 5]] * 100)

    def test_T_I16_nothing_is_left_behind(self):
        def sockets(node):
            folder = f'/proc/{self.servers[node].process.pid}/fd'
            return len(os.listdir(folder))

        # The administrator's own connections come and go; they are made before counting.
        for node in self.servers:
            self.status(node)
        wait_for(lambda: not self.sessions(), 'the sessions of earlier tests to end')
        before = {node: sockets(node) for node in self.servers}
        workers = [self.worker() for _ in range(6)]
        for worker in workers:
            worker.open()
        self.assertEqual(len(self.sessions()), 6)
        busy = {node: sockets(node) for node in self.servers}
        self.assertGreater(sum(busy.values()), sum(before.values()))
        for worker in workers:
            worker.call('close')
            worker.end()
        for node in self.servers:
            wait_for(lambda node=node: not self.sessions(node), f'node {node} to have no session')
            wait_for(lambda node=node: sockets(node) <= before[node],
                     f'node {node} to have {before[node]} descriptors again')

    def test_LDR01_a_follower_names_the_leader_and_its_address(self):
        leader = self.leader()
        follower = self.followers(leader)[0]
        raw = self.raw(follower)
        raw.hello()
        for answer in (raw.create(), raw.go_on(os.urandom(16), os.urandom(16))):
            self.assertEqual((answer[0], answer[3]), (suite.REJECTED, suite.NOT_LEADER))
            self.assertEqual(list(answer[4]), [leader, self.cluster.addresses[leader]])
        self.assertEqual(raw.request(1, kv.put('k', 'v').payload)[0], suite.CLOSED)
        raw.send(6, 1, 5, 'kv', kv.get('k').payload, 0)  # QRY-06: nor does it answer its queries
        answer = raw.receive(71)
        self.assertEqual(answer[2:4], [5, raftcs.errors.NotLeader.default_status])
        self.assertEqual(list(answer[7]), [leader, self.cluster.addresses[leader]])

    def test_SES17_who_waits_for_a_session_is_told_when_the_leader_steps_down(self):
        old = self.leader()
        raw, bound = self.raw(old), self.raw(old)
        raw.hello()
        bound.hello()
        bound.opened()
        self.network.cut_peers(old)
        raw.send(2, 1, 77, os.urandom(16), 10000, {'kind': 'raw'})
        self.leader(besides=old)
        told = raw.receive(suite.CREATED, suite.REJECTED)
        self.assertEqual((told[0], told[2], told[3]), (suite.REJECTED, 77, suite.NOT_LEADER))
        self.assertEqual(bound.receive(suite.CLOSED)[2], 2, 'the bound session is told as well')
        bound.send(4, 1, 5)  # KAL-13: no keep-alive is answered by a leader that nobody follows
        self.assertEqual(bound.receive(suite.CLOSED, 69)[0], suite.CLOSED)


class OneServer(suite.Suite):
    """Nobody can take the lead from a server alone, however long its disk takes."""
    nodes = 1

    def test_SES16_a_repeated_create_gives_the_same_session(self):
        raw = self.raw(self.leader())
        raw.hello()
        proof = os.urandom(16)
        first = raw.opened(channel=1, nonce=11, proof=proof)
        again = raw.opened(channel=2, nonce=12, proof=proof)
        self.assertEqual((first[0], again[0]), (suite.CREATED, suite.CREATED))
        self.assertEqual((first[2], again[2]), (11, 12), 'the nonce is echoed')
        self.assertEqual(first[3], again[3])
        rows = [s for s in self.sessions() if s == first[3].hex()]
        self.assertEqual(len(rows), 1)

    def test_SES04_what_is_wrong_with_a_create_is_said_and_leaves_nothing(self):
        node = self.leader()
        before = set(self.sessions(node))
        raw = self.raw(node)
        raw.hello()
        refused = raw.create(capabilities={})
        self.assertEqual((refused[0], refused[3]), (suite.REJECTED, suite.INVALID), refused)
        self.assertIn('capabilit', refused[6])
        refused = raw.create(capabilities={'': 'x'})
        self.assertEqual((refused[0], refused[3]), (suite.REJECTED, suite.INVALID), refused)
        for nonce, proof in ((0, os.urandom(16)), (5, bytes(16))):
            malformed = self.status(node)['counters']['malformed_client_frames']
            raw.send(2, 1, nonce, proof, 10000, {'a': 'b'})  # malformed: no answer, but counted
            wait_for(lambda m=malformed: self.status(node)['counters']['malformed_client_frames'] >
                     m, 'the refused frame to be counted')
        self.assertEqual(raw.create(nonce=99)[0], suite.CREATED, 'the connection still works')
        self.assertEqual(len(set(self.sessions(node)) - before), 1)

    def test_SES11_the_holder_of_a_session_is_told_when_it_is_taken_over(self):
        node = self.leader()
        proof = os.urandom(16)
        first, second = self.raw(node), self.raw(node)
        first.hello()
        second.hello()
        session = first.opened(proof=proof)[3]
        self.assertEqual(first.request(1, kv.put('taken', 'first').payload)[0], suite.RESPONSE)
        self.assertEqual(second.go_on(session, proof)[0], suite.CONTINUED)
        told = first.receive(suite.CLOSED)
        self.assertEqual(told[2], suite.BY_TAKE_OVER)
        refused = first.request(2, kv.put('taken', 'by the loser').payload)
        self.assertEqual(refused[0], suite.CLOSED, 'an old route still reaches the session')
        self.assertEqual(second.request(2, kv.put('taken', 'second').payload)[0], suite.RESPONSE)
        self.assertEqual(second.go_on(session, proof, nonce=9)[:3], [suite.CONTINUED, 1, 9])

    def test_SES09_foreign_closed_and_forged_sessions_cannot_be_continued(self):
        node = self.leader()
        raw = self.raw(node)
        raw.hello()
        proof = os.urandom(16)
        session = raw.opened(proof=proof)[3]
        reason = raw.go_on(session, os.urandom(16), channel=2)
        self.assertEqual((reason[0], reason[3]), (suite.REJECTED, suite.WRONG_PROOF))
        reason = raw.go_on(os.urandom(16), proof, channel=2)
        self.assertEqual((reason[0], reason[3]), (suite.REJECTED, suite.EXPIRED))
        self.assertIn(session.hex(), self.sessions(node), 'a forger has ended the session')
        raw.send(8, 1)
        self.assertEqual(raw.receive(suite.CLOSED)[2], suite.BY_CLOSE)
        reason = raw.go_on(session, proof)
        self.assertEqual((reason[0], reason[3]), (suite.REJECTED, suite.EXPIRED))
        self.gone(session.hex())

    def test_SES08_a_continue_writes_nothing_and_keeps_the_capabilities(self):
        node = self.leader()
        proof, capabilities = os.urandom(16), {'kind': 'raw', 'zone': 'a'}
        raw = self.raw(node)
        raw.hello()
        session = raw.opened(proof=proof, capabilities=capabilities)[3]
        before = self.status(node)['commit']
        for i in range(200):
            answer = raw.go_on(session, proof, channel=1 + i % 2, nonce=100 + i)
            self.assertEqual((answer[0], answer[2]), (suite.CONTINUED, 100 + i))
        self.assertLess(self.status(node)['commit'] - before, 100, 'each continue is logged')
        self.assertEqual(self.sessions(node)[session.hex()]['capabilities'], capabilities)

    def test_SES10_a_channel_never_reaches_two_sessions(self):
        node = self.leader()
        raw = self.raw(node)
        raw.hello()
        first, second = raw.opened(channel=1), raw.opened(channel=2)
        self.assertNotEqual(first[3], second[3])
        for channel in (1, 2):
            put = kv.put(f'own-{channel}', 'x').payload
            self.assertEqual(raw.request(1, put, channel=channel)[0], suite.RESPONSE)
        # Against the protocol the channel is used again: it changes hands as a whole.
        third = raw.create(channel=1, nonce=21)
        self.assertEqual(third[0], suite.CREATED)
        self.assertEqual(raw.request(1, kv.put('own-1', 'y').payload)[0], suite.RESPONSE)
        rows = self.sessions(node)
        self.assertEqual([rows[s[3].hex()]['connected_here'] for s in (first, second, third)],
                         [False, True, True])
        self.assertEqual([rows[s[3].hex()]['highest_request'] for s in (first, second, third)],
                         [1, 1, 1])


if __name__ == '__main__':
    unittest.main(verbosity=2)
