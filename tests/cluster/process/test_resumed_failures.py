#!/usr/bin/env python3
"""A session's successor never runs a failed command after a later one. The predecessor has not
consumed either reply, although the binding has taken both events from the library."""
import asyncio
import unittest

from rig import support
from rig.suite import NOT_APPLIED, errors, kv, raftcs


class ResumedFailures(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(support.Cluster(1))
        self.calls = [('later', kv.put('a', '1').payload), ('kv', kv.put('a', '2').payload)]

    def check_successor(self, token):
        self.cluster.must('service', 'create', 'later', 'org.raftcs.kv')
        with raftcs.Client(self.cluster.endpoints, session=token) as successor:
            with self.assertRaises(errors.RaftcsError) as failure:
                successor.submit(*self.calls[0])
            self.assertEqual(failure.exception.outcome, NOT_APPLIED)
            self.assertEqual(successor.submit(*self.calls[1]).app_code, 0)
            self.assertIsNone(kv.Kv(successor, 'later').get('a'))

    def test_a_refused_command(self):
        client = self.enterContext(raftcs.Client(self.cluster.endpoints))
        pending = [client.start_submit(*call) for call in self.calls]
        support.wait_until(lambda: kv.Kv(client).get('a') and pending[0].done(), 'both events')
        self.check_successor(client.export_session())

    def test_a_command_that_timed_out_before_it_was_sent(self):
        self.cluster.servers[1].pause()
        client = self.enterContext(raftcs.Client(self.cluster.endpoints))
        pending = [client.start_submit(*self.calls[0], timeout=0.05),
                   client.start_submit(*self.calls[1], timeout=120)]
        support.wait_until(lambda: client.info().outstanding == 1, 'the timeout')
        self.cluster.servers[1].go_on()
        support.wait_until(lambda: kv.Kv(client).get('a') and pending[0].done(), 'both events')
        self.check_successor(client.export_session())

    def test_a_refused_command_of_an_asyncio_client(self):
        async def predecessor():
            client = raftcs.AsyncClient(self.cluster.endpoints)
            pending = [client.start_submit(*call) for call in self.calls]
            await asyncio.wait(pending)
            token = client.export_session()
            await client.close(keep_session=True)
            return token

        self.check_successor(asyncio.run(predecessor()))


if __name__ == '__main__':
    unittest.main()
