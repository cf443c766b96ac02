"""Workers of the queue service, blocking and in asyncio, on a real server."""
import asyncio
import time
import unittest

import raftcs
from rig.cluster import OneCluster, free_ports
from raftcs import errors, msgpack, queue


def config(cluster):
    return {"client.endpoints": cluster.endpoints}


class Blocking(OneCluster, unittest.TestCase):
    def test_a_slow_job_costs_its_neighbours_no_attempt(self):
        for capacity in (1, 2):
            name = f"slow{capacity}"
            worker = queue.worker(config(self.cluster), name, capacity)
            with worker.client:
                worker.create(name, visibility_ms=2500, attempts_max=2)
                for payload in ("slow", "quick"):
                    worker.put(name, payload)
                run = []

                def handle(job):
                    held = [row["attempts"] for row in worker.jobs(name, "assigned")
                            if row["job"] == job.id]
                    run.append((job.payload, job.attempt, held))
                    if job.payload == b"slow":
                        time.sleep(5.5)

                self.assertEqual(worker.work(handle, idle=3), 2)
                self.assertEqual(run, [(b"slow", 1, [1]), (b"quick", 1, [1])])
                stats = worker.stats(name)
                self.assertEqual((stats["done"], stats["timed_out"], stats["dead"]), (2, 0, 0))

    def test_a_job_that_was_taken_away_while_it_waited_is_not_run(self):
        worker = queue.worker(config(self.cluster), "taken", 2)
        with worker.client, raftcs.Client(config(self.cluster)) as client:
            other = queue.Queue(client)
            other.create("taken", attempts_max=1)
            jobs = [other.put("taken", payload) for payload in ("first", "second", "third")]
            run = []

            def handle(job):
                run.append(job.payload)
                if job.payload == b"first":  # an operator ends the job that waits at this worker
                    client.submit("queue", msgpack.pack(["done", jobs[1], None]))

            self.assertEqual(worker.work(handle, idle=3), 2)
            self.assertEqual(run, [b"first", b"third"])


class Asyncio(OneCluster, unittest.IsolatedAsyncioTestCase):
    async def worker(self, name, capacity=1, **settings):
        """Returns a worker for a new queue."""
        worker = await queue.async_worker(config(self.cluster), name, capacity)
        self.addAsyncCleanup(worker.client.close)
        await worker.create(name, **settings)
        return worker

    async def test_what_operators_do(self):
        async with raftcs.AsyncClient(self.cluster.endpoints) as client:
            jobs = queue.AsyncQueue(client)
            await jobs.create("kept", attempts_max=1)
            first = await jobs.put("kept", "a", priority=3)
            await jobs.put("kept", "b", delay_ms=60000)
            self.assertEqual([row["job"] for row in await jobs.jobs("kept")], [first])
            self.assertEqual((await jobs.stats("kept"))["delayed"], 1)
            self.assertIn("kept", [row["name"] for row in await jobs.queues()])
            await jobs.pause("kept")
            self.assertTrue((await jobs.stats("kept"))["paused"])
            await jobs.resume("kept")
            self.assertEqual(await jobs.requeue("kept"), 0)
            with self.assertRaises(queue.QueueError) as raised:
                await jobs.remove("kept")
            self.assertEqual(raised.exception.code, queue.NOT_EMPTY)
            self.assertEqual(await jobs.purge("kept"), 2)
            await jobs.remove("kept")

    async def test_a_slow_job_costs_its_neighbours_no_attempt(self):
        worker = await self.worker("slow", 2, visibility_ms=1000, attempts_max=2)
        run = []

        async def handle(job):
            run.append((job.payload, job.attempt))
            await asyncio.sleep(2.5 if job.payload == b"slow" else 0)

        for payload in ("slow", "quick"):
            await worker.put("slow", payload)
        self.assertEqual(await worker.work(handle, idle=0.5), 2)
        self.assertEqual(run, [(b"slow", 1), (b"quick", 1)])
        stats = await worker.stats("slow")
        self.assertEqual((stats["done"], stats["timed_out"], stats["dead"]), (2, 0, 0))

    async def test_as_many_tasks_as_it_has_room_for(self):
        worker = await self.worker("many", 10)
        under_way, most = 0, 0

        async def handle(job):
            nonlocal under_way, most
            under_way += 1
            most = max(most, under_way)
            await asyncio.sleep(0.05)
            under_way -= 1

        for number in range(50):
            await worker.put("many", str(number))
        ended = await asyncio.gather(*(worker.work(handle, idle=0.5) for _ in range(10)))
        self.assertEqual((sum(ended), most), (50, 10))

    async def test_a_job_that_fails_or_is_cancelled_is_given_back(self):
        worker = await self.worker("back", attempts_max=3)
        run = []

        def handle(job):  # need not be a coroutine function
            run.append(job.attempt)
            if job.attempt == 1:
                raise ValueError("not yet")
            return asyncio.sleep(60 if job.attempt == 2 else 0)

        job = await worker.put("back", "x")
        working = asyncio.ensure_future(worker.work(handle, retry_ms=0))
        while run != [1, 2]:
            await asyncio.sleep(0.01)
        working.cancel()
        with self.assertRaises(asyncio.CancelledError):
            await working
        self.assertEqual(await worker.work(handle, count=1), 1)
        self.assertEqual(run, [1, 2, 3])
        self.assertEqual((await worker.stats("back"))["failed"], 2)
        with self.assertRaises(queue.NotHeld):
            await worker.done(queue.Job("back", job, 3, b"x", 0))

    async def test_a_handler_is_cancelled_when_its_job_is_lost(self):
        worker = await self.worker("lost", visibility_ms=1500)
        run = []

        async def handle(job):
            if job.payload == b"lost":
                await worker.done(job)
                with self.assertRaises(asyncio.CancelledError):
                    await asyncio.sleep(20)
                run.append("cancelled")
                raise asyncio.CancelledError
            run.append("fine")

        for payload in ("lost", "fine"):
            await worker.put("lost", payload)
        self.assertEqual(await worker.work(handle, count=1), 1)
        self.assertEqual(run, ["cancelled", "fine"])

    async def test_a_job_that_crashes_its_worker_spends_an_attempt(self):
        worker = await self.worker("poison", attempts_max=1)
        await worker.put("poison", "x")
        await worker.client.server_requests().__anext__()
        await worker.pause("poison")  # the acknowledgement is sent before this command
        await worker.client.close()
        async with raftcs.AsyncClient(self.cluster.endpoints) as client:
            self.assertEqual((await queue.AsyncQueue(client).stats("poison"))["dead"], 1)

    async def test_who_finds_no_server_leaves_nothing_behind(self):
        with self.assertRaises((errors.TimedOut, errors.Unreachable)):
            await queue.async_worker(f"127.0.0.1:{free_ports(1)[0]}", connect_timeout=0.1)


if __name__ == "__main__":
    unittest.main()
