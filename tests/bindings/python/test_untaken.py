"""An exported session lists each command until the program has its reply, whichever thread dequeued
the event."""
import asyncio
import unittest

import raftcs
from rig.cluster import OneCluster, wait_for
from raftcs import kv

ENTRY = 9  # token bytes for each listed command, if their ids are consecutive
MANY = 40


class Untaken(OneCluster, unittest.IsolatedAsyncioTestCase):
    def named(self, client):
        return (len(client.export_session()) - self.none) // ENTRY

    def test_a_reply_dequeued_by_another_thread_stays_in_the_token(self):
        with raftcs.Client(self.cluster.endpoints) as client:
            client.wait_connected()
            self.none = len(client.export_session())
            pending = [client.start_submit('kv', kv.incr('a').payload) for _ in range(3)]
            client.query('kv', kv.get('a').payload)  # dequeues the events of all commands
            wait_for(lambda: kv.Kv(client).get('a') and all(p.done() for p in pending))
            self.assertEqual(self.named(client), 3)
            pending[0].result()
            self.assertEqual(self.named(client), 2)
            del pending[1]  # its reply can no longer be requested
            self.assertEqual(self.named(client), 1)
            pending[1].result()
            pending[1].result()
            self.assertEqual(self.named(client), 0)

    async def test_what_the_event_loop_took(self):
        async with raftcs.AsyncClient(self.cluster.endpoints) as client:
            await client.wait_connected()
            self.none = len(client.export_session())
            future = client.start_submit('kv', kv.incr('b').payload)
            while not future.done():
                await asyncio.sleep(0.001)
            self.assertEqual(self.named(client), 1)
            await future
            self.assertEqual(self.named(client), 0)

    async def test_each_task_has_its_answer_when_it_runs(self):
        async with raftcs.AsyncClient(self.cluster.endpoints) as client:
            await client.wait_connected()
            self.none = len(client.export_session())
            had = 0

            async def one():
                nonlocal had
                await client.submit('kv', kv.incr('c').payload)
                had += 1
                # Only the others are listed. If this one were, an identical command would not run.
                self.assertEqual(self.named(client), MANY - had)

            await asyncio.gather(*[one() for _ in range(MANY)])


if __name__ == '__main__':
    unittest.main()
