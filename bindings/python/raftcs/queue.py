"""The reference plugin queue: put jobs into named queues, or be a worker (plugins/queue/README.md).

A worker is a session with the capability queue.worker; `worker_settings` gives the settings of its
client. `work` takes jobs one after the other: the function returns and the job is done, or raises
and the job is given back. Queue is for threads, AsyncQueue has the same for asyncio.

What must hold: only the holder of a job can end it. NotHeld means that another worker has it now
(the time for it was over) or that it was ended; whatever the function did may be done again. `work`
goes on in a new session when the old one has expired, as after a long pause of the machine; it
begins no job that is not held, and keeps what it has while the function runs: also the jobs that
wait for it to end, as they would spend their attempts on waiting.
"""
from __future__ import annotations

import threading
import warnings
from contextlib import contextmanager, suppress
from typing import Any, Callable, Iterator, List, Optional, Sequence, Set, Union

from . import msgpack
from ._base import Source, for_this_process
from ._base import bytes_of as _bytes
from ._events import Reply, ServerRequest  # programs have them from here
from ._jobs import (EXISTS, FULL, JOB_FIELDS, LAST_WORD_S, LOSSES, MALFORMED, NOT_EMPTY, NOT_FOUND,
                    NOT_HELD, OK, QUEUE_FIELDS, TOO_LARGE, WORKER_FIELDS, Job, NotHeld, QueueError,
                    Row, Text, answer_of, extension, is_job, read_job, row_of, settings_of_worker,
                    worker_settings)
from .aio_queue import AsyncQueue, async_worker
from .client import Client
from .errors import RaftcsError, SessionExpired

__all__ = ["AsyncQueue", "EXISTS", "FULL", "Job", "LAST_WORD_S", "MALFORMED", "NOT_EMPTY",
           "NOT_FOUND", "NOT_HELD", "NotHeld", "OK", "Queue", "QueueError", "Row", "TOO_LARGE",
           "Text", "async_worker", "read_job", "worker", "worker_settings"]


class Queue:
    """The queue service over a blocking client."""

    def __init__(self, client: Client, service: str = "queue") -> None:
        self.client = client
        self.service = service
        self._held: Set[Job] = set()  # those whose handlers run

    def _run(self, items: List[Any], timeout: Optional[float], name: Optional[str] = None) -> Any:
        return answer_of(self.client.submit(self.service, msgpack.pack(items), timeout=timeout,
                                            name=name))

    def _ask(self, items: List[Any], timeout: Optional[float]) -> Any:
        return answer_of(self.client.query(self.service, msgpack.pack(items), timeout=timeout))

    # ---- producers and operators

    def create(self, name: str, *, policy: Optional[str] = None,
               visibility_ms: Optional[int] = None, grace_ms: Optional[int] = None,
               attempts_max: Optional[int] = None, jobs_max: Optional[int] = None,
               timeout: Optional[float] = None) -> None:
        """Makes a queue; again with the same settings changes nothing. policy: "round_robin" or
        "least_loaded"."""
        self._run(["create", _bytes(name), policy, visibility_ms, grace_ms, attempts_max,
                   jobs_max], timeout)

    def put(self, name: str, payload: Text, *, priority: int = 0, delay_ms: int = 0,
            timeout: Optional[float] = None, command_name: Optional[str] = None) -> int:
        """The number of the new job. `command_name` is the `name` of Client.submit."""
        return int(self._run(["put", _bytes(name), _bytes(payload), priority, delay_ms],
                             timeout, command_name)[0])

    def pause(self, name: str, timeout: Optional[float] = None) -> None:
        """No job of the queue is given out until resume()."""
        self._run(["pause", _bytes(name)], timeout)

    def resume(self, name: str, timeout: Optional[float] = None) -> None:
        """Ends pause()."""
        self._run(["resume", _bytes(name)], timeout)

    def remove(self, name: str, timeout: Optional[float] = None) -> None:
        """Only a queue without any job."""
        self._run(["remove", _bytes(name)], timeout)

    def purge(self, name: str, dead: bool = False, timeout: Optional[float] = None) -> int:
        """Forgets the jobs that no worker has, or the dead letters; how many."""
        return int(self._run(["purge_dead" if dead else "purge", _bytes(name)], timeout)[0])

    def requeue(self, name: str, job: Optional[int] = None,
                timeout: Optional[float] = None) -> int:
        """Puts dead letters back, all or one; how many."""
        return int(self._run(["requeue", _bytes(name), job], timeout)[0])

    def queues(self, timeout: Optional[float] = None) -> List[Row]:
        """Each with its settings and what it counts."""
        return [row_of(QUEUE_FIELDS, row) for row in self._ask(["queues", None], timeout)]

    def stats(self, name: str, timeout: Optional[float] = None) -> Row:
        """The settings of one queue and what it counts."""
        return row_of(QUEUE_FIELDS, self._ask(["queues", _bytes(name)], timeout)[0])

    def workers(self, after: int = 0, timeout: Optional[float] = None) -> List[Row]:
        """At most 1000; `after` a session's number: the next ones."""
        return [row_of(WORKER_FIELDS, row)
                for row in self._ask(["workers", after, None], timeout)[1]]

    def jobs(self, name: str, state: str = "waiting", after: int = 0, limit: int = 1000,
             payloads: bool = True, timeout: Optional[float] = None) -> List[Row]:
        """In the order of numbers. state: waiting, delayed, assigned or dead."""
        return [row_of(JOB_FIELDS, row) for row in self._ask(
            ["jobs", _bytes(name), state, after, limit, payloads], timeout)[1]]

    # ---- workers

    def done(self, job: Job, timeout: Optional[float] = None) -> None:
        """Ends the job."""
        self._run(["done", job.id, job.attempt], timeout)

    def fail(self, job: Job, reason: Text = "", retry_ms: int = 0,
             timeout: Optional[float] = None) -> None:
        """Gives the job back; it is given out again after `retry_ms`."""
        self._run(["fail", job.id, job.attempt, _bytes(reason)[:1024], retry_ms], timeout)

    def extend(self, job: Job, ms: Optional[int] = None, timeout: Optional[float] = None) -> None:
        """The job is held for `ms` from now on, without it for the queue's visibility time."""
        answer_of(self.client.submit(self.service, extension(job, ms), timeout=timeout))

    def work(self, handle: Callable[[Job], Any], *, count: Optional[int] = None,
             idle: Optional[float] = None, retry_ms: int = 1000) -> int:
        """Takes jobs until the client is closed, `count` are ended, or none came for `idle`
        seconds; how many were ended. The client must be open with worker_settings().

        A job stays this worker's for as long as `handle` runs: what may hang needs a time limit
        of its own. A capacity above 1 is for as many threads that call work(). What other services
        ask of this client, such as changes of keys that it watches, is passed over: they need a
        client of their own."""
        ended = 0
        while count is None or ended < count:
            try:
                request = next(self.client.server_requests(idle), None)
            except SessionExpired:  # its jobs went to others
                self.client.reopen()
                continue
            if request is None:
                return ended
            if is_job(request):
                ended += self._handle(handle, read_job(request), retry_ms)
            else:
                warnings.warn("the worker ignored a server request that is not a job, such as "
                              "a watch event: use a separate client", RuntimeWarning, 2)
        return ended

    def is_held(self, job: Job) -> bool:
        """For a handler of work(): false once the worker has lost the job."""
        return job in self._held

    def _handle(self, handle: Callable[[Job], Any], job: Job, retry_ms: int) -> int:
        try:
            self.extend(job)  # it may have waited here for longer than it was held
            try:
                with self._kept(job):
                    handle(job)
            except Exception as error:
                self.fail(job, f"{type(error).__name__}: {error}", retry_ms)
            except BaseException as error:  # the process is to end: others need not wait for it
                with suppress(RaftcsError):
                    self.fail(job, type(error).__name__, timeout=LAST_WORD_S)
                raise
            else:
                self.done(job)
        except RaftcsError:
            return 0  # another worker has it, or gets it after the visibility timeout
        return 1

    @contextmanager
    def _kept(self, job: Job) -> Iterator[None]:
        """Meanwhile this job and those that wait here are extended, each third of their time."""
        ended = threading.Event()

        def keep() -> None:
            jobs = [job]
            while True:
                seconds = min(each.visibility_ms for each in jobs) / 1000
                if ended.wait(max(seconds / 3, 0.02)):
                    return
                jobs = [job, *self._waiting()]
                try:
                    own, *others = [self.client.start_submit(self.service, extension(each, None),
                                                             timeout=seconds) for each in jobs]
                    answer_of(own.result())
                    for pending in others:
                        pending.result()
                except LOSSES:
                    self._held.discard(job)
                except RaftcsError:
                    continue  # the next round tries again

        self._held.add(job)
        keeper = threading.Thread(target=keep, name="raftcs queue", daemon=True)
        keeper.start()
        try:
            yield
        finally:
            ended.set()
            keeper.join()
            self._held.discard(job)

    def _waiting(self) -> Iterator[Job]:
        """The jobs that have come and that nobody has taken from the client."""
        for _, request in self.client._requests.copy():
            if isinstance(request, ServerRequest) and is_job(request):
                yield read_job(request)


def worker(settings: Source = None, queues: Union[str, Sequence[str]] = "*",
           capacity: int = 1, *, service: str = "queue", connect_timeout: float = 10.0) -> Queue:
    """A queue over a new client that is a worker. `settings` are those of the client, or addresses
    of servers."""
    client = for_this_process(Client(settings_of_worker(settings, queues, capacity)))
    client.wait_connected(connect_timeout)
    return Queue(client, service)
