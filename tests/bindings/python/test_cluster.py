"""The Python binding on real clusters of one and three raftcs-server processes."""
import asyncio
import json
import os
import shutil
import signal
import subprocess
import sys
import tempfile
import threading
import time
import unittest
import unittest.mock

import raftcs
from rig.cluster import Cluster, OneCluster, free_ports, wait_for
from raftcs import errors, kv, queue

RESUMER = """
import json, sys
import raftcs
from raftcs import kv
token = bytes.fromhex(sys.argv[2])
with raftcs.Client({"client.endpoints": sys.argv[1]}, session=token) as client:
    service = kv.Kv(client)
    print(json.dumps([service.incr("resumed") for _ in range(3)]))
"""


def config(cluster):
    return {"client.endpoints": cluster.endpoints}


def endpoints(value):
    """The environment of a program that is told where the servers are."""
    return unittest.mock.patch.dict(os.environ, RAFTCS_ENDPOINTS=value)


class OneNode(OneCluster, unittest.TestCase):
    def test_an_address_or_the_environment_is_enough(self):
        address, nowhere = self.cluster.endpoints, f"127.0.0.1:{free_ports(1)[0]}"
        for variable, given in ((address, None), (address, {"client.name": "x"}),
                                (nowhere, address), (nowhere, address.removeprefix("tcp://")),
                                (nowhere, {"client.endpoints": address})):
            with self.subTest(variable=variable, given=given), endpoints(variable):
                with raftcs.Client(given) as client:
                    kv.Kv(client.wait_connected()).put("enough", "1")
                with kv.Lock(given, "enough"), queue.worker(given, "enough").client:
                    pass
        with endpoints(address), raftcs.Client() as client:
            client.wait_connected()

    def test_commands_and_queries(self):
        with raftcs.Client(config(self.cluster)) as client:
            service = kv.Kv(client.wait_connected())
            service.put("a", b"1\0")
            self.assertEqual(service.get("a"), b"1\0")
            self.assertIsNone(service.get("absent"))
            self.assertTrue(service.cas("a", b"1\0", "2"))
            self.assertFalse(service.cas("a", "1", "3"))
            self.assertTrue(service.cas("fresh", None, "x"))
            self.assertEqual([service.incr("n"), service.incr("n", 41)], [1, 42])
            service.append("a", "b")
            self.assertEqual(service.get("a", stale=True), b"2b")
            self.assertEqual(service.range("a", "b").entries, [(b"a", b"2b")])
            self.assertTrue(service.delete("a"))
            self.assertFalse(service.delete("a"))

    def test_locks_exclude_each_other(self):
        first, second = (kv.Lock(config(self.cluster), "lock") for _ in range(2))
        with first:
            self.assertTrue(first.held())
            with self.assertRaises(RuntimeError):
                first.acquire()
            with self.assertRaises(errors.TimedOut) as raised:
                second.acquire(timeout=0.2)
            self.assertEqual(raised.exception.outcome, raftcs.NOT_APPLIED)
            older = first.fence
        self.assertFalse(first.held())
        with self.assertRaises(RuntimeError):
            first.release()
        self.assertGreater(second.acquire(0), older)
        other = threading.Timer(0.1, second.release)
        other.start()
        with self.assertRaises(ZeroDivisionError), first:  # waits for the other thread
            self.assertFalse(second.held())
            _ = 1 / 0
        other.join()
        with second:  # is free again
            pass

    def test_a_mistyped_comparison_is_named(self):
        with raftcs.Client(config(self.cluster)) as client:
            for error, what, expected in ((ValueError, "vaule", "x"), (TypeError, "value", 1),
                                          (TypeError, "version", "1"), (TypeError, "lock", None),
                                          (TypeError, "election", True),
                                          (ValueError, "version", 2**63)):
                with self.assertRaisesRegex(error, f"comparison '{what}' of 'k'"):
                    kv.Kv(client).transact([(what, "k", expected)], {})

    def test_a_leader_is_seen_until_it_resigns(self):
        with raftcs.Client(config(self.cluster)) as client:
            service = kv.Kv(client)
            with kv.Election(config(self.cluster), "boss", "one") as leader:
                self.assertEqual(service.get("boss"), b"one")
                leader.proclaim("1")
                value, version = service.get_entry("boss")
                self.assertEqual(value, b"1")
                self.assertTrue(service.transact([("election", "boss", leader.fence),
                                                  ("version", "boss", version)], {"by": "boss"}))
                with self.assertRaises(kv.KvError) as raised:
                    service.put("boss", "me")
                self.assertEqual(raised.exception.code, kv.ELECTION)
            self.assertIsNone(service.get("boss"))
            self.assertFalse(service.transact([("value", "by", None)], {"by": None}))
            with self.assertRaises(RuntimeError):
                leader.proclaim("2")

    def test_keys_that_go_by_themselves(self):
        with raftcs.Client(config(self.cluster)) as client:
            service = kv.Kv(client)
            with raftcs.Client(config(self.cluster)) as other:
                kv.Kv(other).put("bound", "x", bound=True)
                self.assertEqual(service.get("bound"), b"x")
            self.assertTrue(wait_for(lambda: service.get("bound") is None))
            service.put("prefix/1", "x")
            service.put("prefix/2", "x")
            self.assertEqual(service.delete_prefix("prefix/"), 2)
            self.assertEqual(service.delete_prefix("prefix/"), 0)
            service.put("short", "x", ttl=0.001)
            self.assertTrue(wait_for(lambda: service.get("short") is None))

    def test_errors(self):
        with raftcs.Client(config(self.cluster)) as client:
            service = kv.Kv(client)
            service.put("word", "letters")
            with self.assertRaises(kv.KvError) as refused:
                service.incr("word")
            self.assertEqual(refused.exception.code, kv.NOT_A_NUMBER)
            self.assertEqual(client.submit("kv", b"\xc1").app_code, kv.MALFORMED)
            with self.assertRaises(errors.NotFound):
                client.submit("no-such-service", b"x")

    def test_admin(self):
        with raftcs.Client(config(self.cluster), open=False) as client:
            status = client.admin("status", endpoint=self.cluster.endpoints)
            self.assertEqual((status["id"], status["leader"]), (1, 1))
            with self.assertRaises(raftcs.RaftcsError):
                client.admin("no-such-verb")

    def test_watch_comes_as_server_requests(self):
        with raftcs.Client(config(self.cluster)) as watcher, \
                raftcs.Client(config(self.cluster)) as writer:
            kv.Kv(watcher).watch("seen")
            for i in range(20):
                kv.Kv(writer).put("seen", str(i))
            changes = []
            for request in watcher.server_requests(timeout=10):
                changes.append(kv.read_change(request))
                if len(changes) == 20:
                    break
            self.assertEqual([change.value for change in changes],
                             [str(i).encode() for i in range(20)])
            self.assertEqual({change.key for change in changes}, {b"seen"})

    def test_a_second_process_resumes_the_session(self):
        client = raftcs.Client(config(self.cluster)).wait_connected()
        self.assertEqual(kv.Kv(client).incr("resumed"), 1)
        token = client.export_session()
        client.close(keep_session=True)
        run = subprocess.run([sys.executable, "-c", RESUMER, self.cluster.endpoints, token.hex()],
                             capture_output=True, text=True, timeout=60)
        self.assertEqual(run.returncode, 0, run.stderr)
        self.assertEqual(json.loads(run.stdout), [2, 3, 4])


class OneNodeAsync(OneCluster, unittest.IsolatedAsyncioTestCase):
    async def test_the_environment_is_enough(self):
        with endpoints(self.cluster.endpoints):
            async with raftcs.AsyncClient() as client, kv.AsyncLock(None, "enough"):
                await client.wait_connected()

    async def test_thousand_commands_at_once(self):
        async with raftcs.AsyncClient(config(self.cluster)) as client:
            await client.wait_connected()
            service = kv.AsyncKv(client)
            values = await asyncio.gather(*(service.incr("n") for _ in range(1000)))
            self.assertEqual(sorted(values), list(range(1, 1001)))
            self.assertEqual(await service.get("n"), b"1000")

    async def test_commands_and_watch(self):
        async with raftcs.AsyncClient(config(self.cluster)) as client:
            service = kv.AsyncKv(client)
            await service.watch("w", prefix=True)
            await service.put("w1", "x")
            self.assertTrue(await service.cas("w1", "x", "y"))
            requests = client.server_requests()
            seen = [kv.read_change(await asyncio.wait_for(requests.__anext__(), 10)).value
                    for _ in range(2)]
            self.assertEqual(seen, [b"x", b"y"])

    async def test_locks_exclude_each_other(self):
        first, second, third = (kv.AsyncLock(config(self.cluster), "alock") for _ in range(3))
        async with first:
            self.assertTrue(first.held())
            with self.assertRaises(RuntimeError):
                await first.acquire()
            with self.assertRaises(errors.TimedOut) as raised:
                await second.acquire(timeout=0.2)
            self.assertEqual(raised.exception.outcome, raftcs.NOT_APPLIED)
            older = first.fence
            given_up = asyncio.create_task(second.acquire())
            turn = asyncio.create_task(third.acquire())
            await asyncio.sleep(0.2)
            given_up.cancel()
            with self.assertRaises(asyncio.CancelledError):
                await given_up
        self.assertFalse(first.held())
        with self.assertRaises(RuntimeError):
            await first.release()
        self.assertGreater(await asyncio.wait_for(turn, 10), older)
        await third.release()
        with self.assertRaises(ZeroDivisionError):
            async with second:
                _ = 1 / 0
        async with second:  # is free again
            self.assertTrue(second.held())

    async def test_a_lock_that_is_lost_is_told(self):
        lock = kv.AsyncLock(config(self.cluster), "alost")
        await lock.acquire()
        token = lock._client.export_session()
        thief = raftcs.AsyncClient(config(self.cluster), session=token)
        await thief.wait_connected()
        await thief.close()  # and the session with it
        for _ in range(100):
            if not lock.held():
                break
            await asyncio.sleep(0.05)
        self.assertFalse(lock.held())
        with self.assertRaises(raftcs.RaftcsError):
            await lock.release()
        self.assertGreater(await lock.acquire(timeout=10), 0)
        await lock.release()

    async def test_a_leader_is_seen_until_it_resigns(self):
        async with raftcs.AsyncClient(config(self.cluster)) as client:
            service = kv.AsyncKv(client)
            async with kv.AsyncElection(config(self.cluster), "aboss", "one") as leader:
                self.assertEqual(await service.get("aboss"), b"one")
                await leader.proclaim("1")
                self.assertEqual(await service.get("aboss"), b"1")
            self.assertIsNone(await service.get("aboss"))
            with self.assertRaises(RuntimeError):
                await leader.proclaim("2")

    async def test_a_client_whose_session_was_taken_opens_a_new_one(self):
        async with raftcs.AsyncClient(config(self.cluster)) as client:
            await client.wait_connected()
            for is_told in (True, False):  # the loss, before reopen
                lost = client.info().sessions_lost
                with raftcs.Client(config(self.cluster), session=client.export_session()) as thief:
                    thief.wait_connected()
                    while client.info().sessions_lost == lost:  # its events stay in the queue
                        time.sleep(0.01)
                    if is_told:
                        with self.assertRaises(errors.SessionTaken):
                            await asyncio.wait_for(client.server_requests().__anext__(), 10)
                    client.reopen()
                    await client.wait_connected()
                    self.assertEqual(client.info().state, raftcs.CONNECTED)
                await asyncio.wait_for(client.submit("kv", kv.incr("x").payload), 10)

    async def test_wait_connected_does_not_believe_an_event_of_the_session_before(self):
        async with raftcs.AsyncClient(config(self.cluster)) as client:
            calls = [client.start_submit("kv", kv.incr("y").payload) for _ in range(100)]
            while client.info().completed < len(calls):  # nobody takes events meanwhile, so the
                time.sleep(0.01)  # loss comes with a later batch than CONNECTED
            with raftcs.Client(config(self.cluster), session=client.export_session()) as thief:
                thief.wait_connected()
                while client.info().sessions_lost == 0:
                    time.sleep(0.01)
                os.kill(self.cluster.pids[1], signal.SIGSTOP)
                os.waitid(os.P_PID, self.cluster.pids[1],  # its threads go on for some ms
                          os.WSTOPPED | os.WEXITED | os.WNOWAIT)
                try:
                    client.reopen()
                    with self.assertRaises(raftcs.RaftcsError):
                        await client.wait_connected(0.3)
                finally:
                    os.kill(self.cluster.pids[1], signal.SIGCONT)
                await client.wait_connected()
            await asyncio.gather(*calls)


class ThreeNodes(unittest.IsolatedAsyncioTestCase):
    def leader(self, client, cluster):
        for node in cluster.nodes:
            if node.process is None:
                continue
            try:
                status = client.admin("status", endpoint=node.endpoint, timeout=1)
            except raftcs.RaftcsError:
                continue
            if status["leader"]:
                return status["leader"]
        return 0

    async def test_increments_count_once_while_the_leader_is_killed(self):
        with Cluster(3) as cluster:
            with raftcs.Client(config(cluster), open=False) as admin:
                leader = wait_for(lambda: self.leader(admin, cluster))
            async with raftcs.AsyncClient(config(cluster)) as client:
                await client.wait_connected()
                service = kv.AsyncKv(client)

                async def work():
                    seen = []
                    while not ended:
                        seen.append(await service.incr("n", timeout=60))
                    return seen

                async def reach(least):
                    while int(await service.get("n", timeout=60) or 0) < least:
                        await asyncio.sleep(0.005)

                ended = False
                tasks = [asyncio.ensure_future(work()) for _ in range(10)]
                await reach(200)
                cluster.kill(leader)
                await reach(int(await service.get("n", timeout=60)) + 200)
                ended = True
                seen = [value for part in await asyncio.gather(*tasks) for value in part]
                self.assertEqual(sorted(seen), list(range(1, len(seen) + 1)))
                self.assertEqual(await service.get("n", timeout=60), str(len(seen)).encode())

    def test_blocking_client_goes_on_with_a_new_leader(self):
        with Cluster(3) as cluster, raftcs.Client(config(cluster)) as client:
            service = kv.Kv(client)
            self.assertEqual(service.incr("n", timeout=60), 1)
            killed = wait_for(lambda: self.leader(client, cluster))
            cluster.kill(killed)
            self.assertEqual(service.incr("n", timeout=60), 2)
            cluster.start(killed)
            self.assertEqual(service.incr("n", timeout=60), 3)


class Embedded(unittest.TestCase):
    def setUp(self):
        self.folder = tempfile.mkdtemp(prefix="raftcs-embedded-")
        self.addCleanup(shutil.rmtree, self.folder, True)
        ports = free_ports(2)
        self.config = {"server.id": 1, "server.data": os.path.join(self.folder, "node"),
                       "server.client_listen": f"tcp://127.0.0.1:{ports[0]}",
                       "server.peer_listen": f"tcp://127.0.0.1:{ports[1]}",
                       "server.plugins": os.environ["RAFTCS_PLUGINS_DIR"]}

    def test_a_node_in_this_process_keeps_its_data(self):
        with raftcs.Server(self.config) as server:
            self.assertEqual(server.wait_leader(), 1)
            with raftcs.Client({"client.endpoints": server.info().client_address}) as client:
                self.assertEqual(kv.Kv(client).incr("kept"), 1)
            self.assertEqual(server.admin("status")["id"], 1)
        with raftcs.Server(self.config) as server:
            with raftcs.Client({"client.endpoints": server.info().client_address}) as client:
                self.assertEqual(kv.Kv(client).incr("kept"), 2)

    def test_errors_of_start(self):
        with self.assertRaises(raftcs.RaftcsError):
            raftcs.Server({**self.config, "server.client_listen": "nonsense"}).start()
        server = raftcs.Server(self.config)
        server.stop()
        with self.assertRaises(errors.Closed):
            server.start()


if __name__ == "__main__":
    unittest.main()
