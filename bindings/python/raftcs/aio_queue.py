"""The queue service for asyncio. raftcs.queue exports it too, and states the invariants.

A task that is cancelled while it has a job returns the job to its queue. A handler is cancelled
when the worker loses its job.
"""
from __future__ import annotations

import asyncio
import inspect
import warnings
from contextlib import suppress
from typing import Any, Callable, Iterator, List, Optional, Sequence, Union

from . import msgpack
from ._base import Source, bytes_of, for_this_process
from ._events import ServerRequest
from ._jobs import (JOB_FIELDS, LAST_WORD_S, LOSSES, NOT_HELD, QUEUE_FIELDS, WORKER_FIELDS, Job,
                    NotHeld, Row, Text, answer_of, extension, is_job, read_job, row_of,
                    settings_of_worker)
from .aio import AsyncClient
from .aio_locks import leave
from .errors import RaftcsError, SessionExpired


class AsyncQueue:
    """The queue service over an asyncio client."""

    def __init__(self, client: AsyncClient, service: str = "queue") -> None:
        self.client = client
        self.service = service

    async def _run(self, items: List[Any], timeout: Optional[float],
                   name: Optional[str] = None) -> Any:
        reply = await self.client.submit(self.service, msgpack.pack(items), timeout=timeout,
                                         name=name)
        return answer_of(reply)

    async def _ask(self, items: List[Any], timeout: Optional[float]) -> Any:
        reply = await self.client.query(self.service, msgpack.pack(items), timeout=timeout)
        return answer_of(reply)

    # ---- producers and operators

    async def create(self, name: str, *, policy: Optional[str] = None,
                     visibility_ms: Optional[int] = None, grace_ms: Optional[int] = None,
                     attempts_max: Optional[int] = None, jobs_max: Optional[int] = None,
                     timeout: Optional[float] = None) -> None:
        """Creates a queue. Repeating this with the same settings changes nothing. `policy` is
        "round_robin" or "least_loaded"."""
        await self._run(["create", bytes_of(name), policy, visibility_ms, grace_ms, attempts_max,
                         jobs_max], timeout)

    async def put(self, name: str, payload: Text, *, priority: int = 0, delay_ms: int = 0,
                  timeout: Optional[float] = None, command_name: Optional[str] = None) -> int:
        """Adds a job, and returns its id. `command_name` is an idempotency key."""
        items = ["put", bytes_of(name), bytes_of(payload), priority, delay_ms]
        return int((await self._run(items, timeout, command_name))[0])

    async def pause(self, name: str, timeout: Optional[float] = None) -> None:
        """Stops assigning the queue's jobs until resume()."""
        await self._run(["pause", bytes_of(name)], timeout)

    async def resume(self, name: str, timeout: Optional[float] = None) -> None:
        """Ends pause()."""
        await self._run(["resume", bytes_of(name)], timeout)

    async def remove(self, name: str, timeout: Optional[float] = None) -> None:
        """Removes a queue, which must have no jobs."""
        await self._run(["remove", bytes_of(name)], timeout)

    async def purge(self, name: str, dead: bool = False, timeout: Optional[float] = None) -> int:
        """Deletes the unassigned jobs, or the dead letters. Returns their number."""
        items = ["purge_dead" if dead else "purge", bytes_of(name)]
        return int((await self._run(items, timeout))[0])

    async def requeue(self, name: str, job: Optional[int] = None,
                      timeout: Optional[float] = None) -> int:
        """Returns one dead letter, or all of them, to the queue. The result is their number."""
        return int((await self._run(["requeue", bytes_of(name), job], timeout))[0])

    async def queues(self, timeout: Optional[float] = None) -> List[Row]:
        """All queues, with their settings and counters."""
        return [row_of(QUEUE_FIELDS, row) for row in await self._ask(["queues", None], timeout)]

    async def stats(self, name: str, timeout: Optional[float] = None) -> Row:
        """The settings and counters of one queue."""
        return row_of(QUEUE_FIELDS, (await self._ask(["queues", bytes_of(name)], timeout))[0])

    async def workers(self, after: int = 0, timeout: Optional[float] = None) -> List[Row]:
        """At most 1000 workers. To get the next ones, pass the last session number as `after`."""
        _, rows = await self._ask(["workers", after, None], timeout)
        return [row_of(WORKER_FIELDS, row) for row in rows]

    async def jobs(self, name: str, state: str = "waiting", after: int = 0, limit: int = 1000,
                   payloads: bool = True, timeout: Optional[float] = None) -> List[Row]:
        """Jobs in the order of their ids. `state` is waiting, delayed, assigned or dead."""
        _, rows = await self._ask(["jobs", bytes_of(name), state, after, limit, payloads], timeout)
        return [row_of(JOB_FIELDS, row) for row in rows]

    # ---- workers

    async def done(self, job: Job, timeout: Optional[float] = None) -> None:
        """Marks the job as completed."""
        await self._run(["done", job.id, job.attempt], timeout)

    async def fail(self, job: Job, reason: Text = "", retry_ms: int = 0,
                   timeout: Optional[float] = None) -> None:
        """Returns the job to its queue, which assigns it again after `retry_ms`."""
        await self._run(["fail", job.id, job.attempt, bytes_of(reason)[:1024], retry_ms], timeout)

    async def extend(self, job: Job, ms: Optional[int] = None,
                     timeout: Optional[float] = None) -> None:
        """Keeps the job for `ms` from now, by default for the queue's visibility timeout."""
        answer_of(await self.client.submit(self.service, extension(job, ms), timeout=timeout))

    async def work(self, handle: Callable[[Job], Any], *, count: Optional[int] = None,
                   idle: Optional[float] = None, retry_ms: int = 1000) -> int:
        """Runs jobs until the client is closed, `count` jobs have ended, or none has arrived for
        `idle` seconds. Returns how many have ended. `handle` is a coroutine function, or a function
        that never blocks. The client must have been opened with worker_settings().

        The worker keeps a job for as long as `handle` runs, so code that may hang needs its own
        time limit. With a capacity above 1, call work() from that many tasks. Requests from other
        services, such as watch events, are ignored: they need a separate client."""
        ended, requests = 0, self.client.server_requests()
        while count is None or ended < count:
            try:
                request = await asyncio.wait_for(requests.__anext__(), idle)
            except SessionExpired:  # its jobs went to others
                self.client.reopen()
                requests = self.client.server_requests()
            except (StopAsyncIteration, asyncio.TimeoutError):
                return ended
            else:
                if is_job(request):
                    ended += await self._handle(handle, read_job(request), retry_ms)
                else:
                    warnings.warn("the worker ignored a server request that is not a job, such as "
                                  "a watch event: use a separate client", RuntimeWarning, 2)
        return ended

    async def _handle(self, handle: Callable[[Job], Any], job: Job, retry_ms: int) -> int:
        try:
            await self.extend(job)  # its visibility timeout may have expired while it waited here
            try:
                await self._run_kept(handle, job)
            except Exception as error:
                await self.fail(job, f"{type(error).__name__}: {error}", retry_ms)
            except (asyncio.CancelledError, KeyboardInterrupt, SystemExit) as error:
                with suppress(RaftcsError):  # other workers need not wait for the session to end
                    await self.fail(job, type(error).__name__, timeout=LAST_WORD_S)
                raise
            else:
                await self.done(job)
        except RaftcsError:
            return 0  # another worker has it, or gets it after the visibility timeout
        return 1

    async def _run_kept(self, handle: Callable[[Job], Any], job: Job) -> None:
        """Runs the job. It and the waiting jobs are extended after each third of their timeout."""
        result = handle(job)
        if not inspect.isawaitable(result):
            return
        running = asyncio.ensure_future(result)
        lost = asyncio.Event()

        def lose() -> None:
            if not lost.is_set():
                lost.set()
                running.cancel()

        keeper = asyncio.ensure_future(self._keep(job, lose))
        try:
            await asyncio.wait([running])
        except asyncio.CancelledError:  # of this task, not only of the handler
            running.cancel()
            await asyncio.wait([running])
            raise
        finally:
            keeper.cancel()
        if lost.is_set() and running.cancelled():
            raise NotHeld(NOT_HELD)
        running.result()

    async def _keep(self, job: Job, lose: Callable[[], None]) -> None:
        async def extend(each: Job, seconds: float) -> None:
            try:
                await self.extend(each, timeout=seconds)
            except LOSSES:
                if each is job:
                    lose()

        jobs = [job]
        while True:
            seconds = min(each.visibility_ms for each in jobs) / 1000
            await asyncio.sleep(max(seconds / 3, 0.02))
            jobs = [job, *self._waiting()]
            # After another failure, the next round tries again.
            await asyncio.gather(*(extend(each, seconds) for each in jobs), return_exceptions=True)

    def _waiting(self) -> Iterator[Job]:
        """The jobs that have arrived at the client, and that no task has taken yet."""
        for _, request in self.client._requests.items.copy():
            if isinstance(request, ServerRequest) and is_job(request):
                yield read_job(request)


async def async_worker(settings: Source = None, queues: Union[str, Sequence[str]] = "*",
                       capacity: int = 1, *, service: str = "queue",
                       connect_timeout: float = 10.0) -> AsyncQueue:
    """An AsyncQueue over a new client that is a worker. `settings` are those of the client, or
    addresses of servers."""
    client = for_this_process(AsyncClient(settings_of_worker(settings, queues, capacity)))
    try:
        await client.wait_connected(connect_timeout)
    except BaseException:
        leave(client)
        raise
    return AsyncQueue(client, service)
