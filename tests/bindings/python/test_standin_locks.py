"""Locks whose session is lost just when they are granted; see test_standin.py."""
import unittest
from types import SimpleNamespace
from unittest import mock

from raftcs import AsyncClient, Client, kv, msgpack
from test_standin import CONFIG


class LosesTheFirstGrant(Client):
    """The service grants 1, 2 and so on; the session of the first grant is lost at once."""

    grants = 0

    def submit(self, service, command, timeout=None):
        if service != "kv":
            return super().submit(service, command)
        self.grants += 1
        super().submit("any", b"lose" if self.grants == 1 else b"echo", timeout=timeout)
        self.states()  # processes pending events, as another thread may
        return SimpleNamespace(app_code=0, data=msgpack.pack([self.grants]))


class AsyncLosesTheFirstGrant(AsyncClient):
    grants = 0

    async def submit(self, service, command, timeout=None):
        if service != "kv":
            return await super().submit(service, command)
        self.grants += 1
        await super().submit("any", b"lose" if self.grants == 1 else b"echo", timeout=timeout)
        self._drain()
        return SimpleNamespace(app_code=0, data=msgpack.pack([self.grants]))


@mock.patch("raftcs.locks.Client", LosesTheFirstGrant)
class Locks(unittest.TestCase):
    def test_a_grant_lost_with_its_session_is_requested_again(self):
        lock = kv.Lock(CONFIG, "door")
        self.assertEqual(lock.acquire(), 2)
        self.assertTrue(lock.held())
        lock._client.submit("any", b"lose")
        self.assertFalse(lock.held())
        lock.release()


@mock.patch("raftcs.aio_locks.AsyncClient", AsyncLosesTheFirstGrant)
class AsyncLocks(unittest.IsolatedAsyncioTestCase):
    async def test_a_grant_lost_with_its_session_is_requested_again(self):
        lock = kv.AsyncLock(CONFIG, "door")
        self.assertEqual(await lock.acquire(), 2)
        self.assertTrue(lock.held())
        await lock._client.submit("any", b"lose")
        self.assertFalse(lock.held())
        await lock.release()


if __name__ == "__main__":
    unittest.main()
