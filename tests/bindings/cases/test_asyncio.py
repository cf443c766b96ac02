"""The kv service with asyncio, which the shared cases do not use. cluster.py starts the server."""
import asyncio
import os
import unittest

import raftcs
from raftcs import kv

ENDPOINTS = os.environ["RAFTCS_ENDPOINTS"]


class Asyncio(unittest.IsolatedAsyncioTestCase):
    async def asyncSetUp(self):
        self.client = raftcs.AsyncClient(ENDPOINTS)
        self.addAsyncCleanup(self.client.close)
        self.kv = kv.AsyncKv(self.client)

    async def told(self, watcher, count):
        found = [await asyncio.wait_for(watcher.next(), 20) for _ in range(count)]
        return [(change.event, change.key, change.value) for change in found]

    async def test_each_watcher_has_all_changes_of_its_keys(self):
        await self.kv.put("w/1", "before")
        async with kv.AsyncWatcher(ENDPOINTS, "w/", prefix=True) as one, \
                kv.AsyncWatcher(ENDPOINTS, "w/", prefix=True) as two, \
                kv.AsyncWatcher(ENDPOINTS, "w/1") as key:
            with self.assertRaises(asyncio.TimeoutError):  # a timeout loses no change
                await asyncio.wait_for(self.told(key, 2), 0.2)
            await self.kv.put("w/2", "x")
            await self.kv.delete("w/1")
            all_changes = [("put", b"w/1", b"before"), ("put", b"w/2", b"x"), ("del", b"w/1", None)]
            self.assertEqual(await self.told(one, 3), all_changes)
            self.assertEqual(await self.told(two, 3), all_changes)
            self.assertEqual(await self.told(key, 1), all_changes[2:])

    async def test_a_watcher_is_an_iterator(self):
        await self.kv.put("i", "1")
        async with kv.AsyncWatcher(ENDPOINTS, "i") as changes:
            async for change in changes:
                self.assertEqual(change.value, b"1")
                break

    async def test_scan_gives_any_number_of_keys(self):
        for begin in range(0, 11000, 1000):
            keys = range(begin, begin + 1000)
            await self.kv.transact([], {f"s/{number:05}": "x" for number in keys})
        found = [key async for key, _ in self.kv.scan("s/", prefix=True)]
        self.assertEqual(found, [b"s/%05d" % number for number in range(11000)])
        self.assertEqual(await self.kv.delete_prefix("s/"), 11000)

    async def test_holder_and_leader(self):
        self.assertIsNone(await self.kv.holder("door"))
        async with kv.AsyncLock(ENDPOINTS, "door") as lock, \
                kv.AsyncElection(ENDPOINTS, "boss", "me") as election:
            self.assertEqual((await self.kv.holder("door")).fence, lock.fence)
            self.assertEqual(await self.kv.leader("boss"), (election.fence, b"me", 0))


if __name__ == "__main__":
    unittest.main()
