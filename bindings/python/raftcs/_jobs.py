"""Jobs and replies of the queue service (plugins/queue/README.md), for both kinds of client.

raftcs.queue exports the public names.
"""
from __future__ import annotations

from contextlib import suppress
from typing import Any, Dict, List, NamedTuple, Optional, Sequence, Tuple, Union

from . import msgpack
from ._base import Refused, Source, bytes_of, settings_of
from ._events import Reply, ServerRequest
from .errors import Closed, SessionExpired, SessionTaken

Text = Union[bytes, str]

OK = 0
NOT_FOUND = 1
EXISTS = 2
NOT_HELD = 3
MALFORMED = 4
TOO_LARGE = 5
FULL = 6
NOT_EMPTY = 7
_SENTENCES = {NOT_FOUND: "no such queue or job", EXISTS: "the queue exists with other settings",
              NOT_HELD: "the job is not held by this worker",
              MALFORMED: "unknown or malformed queue command",
              TOO_LARGE: "payload or reason is too large", FULL: "the queue is full",
              NOT_EMPTY: "the queue still has jobs"}
QUEUE_FIELDS = ("name", "policy", "visibility_ms", "grace_ms", "attempts_max", "jobs_max",
                "paused", "waiting", "delayed", "assigned", "dead", "enqueued", "done", "failed",
                "timed_out", "moved", "died", "purged")
JOB_FIELDS = ("job", "state", "priority", "attempts", "worker", "enqueued_ns", "due_ns", "bytes",
              "reason", "payload")
WORKER_FIELDS = ("session", "connected", "capacity", "assigned", "blocked", "queues")
LAST_WORD_S = 1.0  # the timeout for returning a job when the worker is interrupted
Row = Dict[str, Any]


class QueueError(Refused):
    """The service refused the command or query. Every replica gives the same code."""

    sentences = _SENTENCES


class NotHeld(QueueError):
    """The job belongs to another worker now, or has ended."""


# After an extension fails with one of these, the worker can no longer end its job.
LOSSES = (NotHeld, SessionExpired, SessionTaken, Closed)


class Job(NamedTuple):
    """A job that is assigned to a worker. `attempt` counts its assignments and never repeats, so
    `id` and `attempt` identify one run of the job."""

    queue: str
    id: int
    attempt: int
    payload: bytes
    visibility_ms: int


def _text(value: Any) -> Any:
    return value.decode(errors="replace") if isinstance(value, bytes) else value


def read_job(request: ServerRequest) -> Job:
    """The job that a server request carries."""
    kind, queue, job, attempt, payload, visibility_ms = msgpack.unpack(request.data)[:6]
    if _text(kind) != "job":
        raise ValueError(f"not a job: {kind!r}")
    return Job(_text(queue), job, attempt, bytes_of(payload), visibility_ms)


def is_job(request: ServerRequest) -> bool:
    """False for a request from another service."""
    with suppress(ValueError, TypeError):
        return read_job(request).id >= 0
    return False


def worker_settings(queues: Union[str, Sequence[str]] = "*", capacity: int = 1) -> Dict[str, str]:
    """Settings that make a client a worker of these queues, with `capacity` jobs at once."""
    names = [queues] if isinstance(queues, str) else list(queues)
    return {"client.capabilities": f"queue.worker={'+'.join(names)},queue.capacity={capacity}"}


def settings_of_worker(source: Source, queues: Union[str, Sequence[str]],
                       capacity: int) -> Dict[str, object]:
    """The user's settings, combined with worker_settings()."""
    return {**settings_of(source), **worker_settings(queues, capacity)}


def extension(job: Job, ms: Optional[int]) -> bytes:
    return msgpack.pack(["extend", job.id, job.attempt, job.visibility_ms if ms is None else ms])


def answer_of(reply: Reply) -> Any:
    if reply.app_code != OK:
        raise (NotHeld if reply.app_code == NOT_HELD else QueueError)(reply.app_code)
    return msgpack.unpack(reply.data) if reply.data else None


def row_of(fields: Tuple[str, ...], values: List[Any]) -> Row:
    row = {name: _text(value) for name, value in zip(fields, values)}
    if isinstance(row.get("queues"), list):
        row["queues"] = [_text(name) for name in row["queues"]]
    if "payload" in row:
        row["payload"] = values[fields.index("payload")]
    return row
