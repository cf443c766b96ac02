"""Locks and elections of the kv service, as context managers; raftcs.kv offers them too.

Each object has a client, and so a session, of its own while it holds or waits: two of them exclude
each other also in one process, and nothing that goes wrong leaves a lock behind.

An attempt that fails closes its session, which also drops a grant that is in flight. It does not
wait for the close: no server may be reachable.
"""
from __future__ import annotations

import math
import threading
import time
from contextlib import suppress
from types import TracebackType
from typing import Any, List, Optional, Tuple, Type, TypeVar, Union

from . import _ffi, errors, msgpack
from ._base import Source, bytes_of
from ._events import Reply, deadline
from ._kv_recipe import Recipe
from ._kv_refusals import MALFORMED, OK, KvError, ServiceTooOld
from .client import Client

Self = TypeVar("Self", bound="Lock")
ANSWER_S = 5.0  # for the answer of who does not want to wait for his turn


def answer_of(reply: Reply, service: str) -> Any:
    """What a command of locks and elections was answered."""
    if reply.app_code == MALFORMED:
        raise ServiceTooOld(service)
    if reply.app_code != OK:
        raise KvError(reply.app_code)
    return msgpack.unpack(reply.data) if reply.data else None


def end_of(timeout: Optional[float]) -> Tuple[float, bool]:
    """When an attempt is over, and whether it waits for others. 0 does not, but needs an answer."""
    waits = timeout is None or not timeout <= 0
    return deadline(timeout if waits else ANSWER_S), waits


def left_until(end: float) -> Optional[float]:
    """Seconds; None is for ever, and for a command the time that the settings give it."""
    return None if end == math.inf else end - time.monotonic()


def not_in_time(sentence: str) -> errors.RaftcsError:
    """The lock is not held, whatever became of the command: the session of the attempt ends."""
    return errors.make(_ffi.ERR_TIMED_OUT, sentence, _ffi.OUTCOME_NOT_APPLIED)


class Lock:
    """`with Lock(config, "name") as lock:` waits for its turn. `lock.fence` is the number of this
    grant: higher than those of all before it, so that what is written to can refuse older ones.
    `timeout` is for the whole attempt, also when no server answers; TimedOut is raised then."""

    _give_back = "unlock"

    def __init__(self, config: Source, name: Union[bytes, str], *, service: str = "kv",
                 timeout: Optional[float] = None) -> None:
        self.name = bytes_of(name)
        self.service = service
        self.fence = 0  # 0: not held
        self._config = config
        self._timeout = timeout
        self._client: Optional[Client] = None
        self._losses = 0  # of the client's sessions, when the lock was granted
        self._used = threading.Lock()

    def acquire(self, timeout: Optional[float] = None) -> int:
        """The fencing number. `timeout`: None is that of the object, 0 does not wait for others."""
        if not self._used.acquire(blocking=False):
            raise RuntimeError("this object holds the lock or waits for it; "
                               "create one object per contender")
        client: Optional[Client] = None
        try:
            client = Client(self._config)
            self.fence = self._wait(client, self._timeout if timeout is None else timeout)
            self._client = client
        except BaseException:
            if client is not None:
                client._leave()
            self._used.release()
            raise
        return self.fence

    def _wait(self, client: Client, timeout: Optional[float]) -> int:
        end, waits = end_of(timeout)
        try:
            grant = self._recipe().run(client, lambda: left_until(end), waits)
        except errors.TimedOut as error:
            raise not_in_time(error.args[0]) from None
        if grant is None:
            raise not_in_time("the lock has another holder")
        self._losses = grant.sessions_lost
        return int(grant.number)

    def _recipe(self) -> Recipe:
        return Recipe.lock(self.service, self.name)

    def _run(self, client: Client, command: List[Any]) -> Any:
        reply = client.submit(self.service, msgpack.pack(command))
        return answer_of(reply, self.service)

    def held(self) -> bool:
        """As far as is known here. After a pause it may be wrong for a moment: what must not happen
        twice needs the fencing number."""
        if self._client is None:
            return False
        self._client.states()  # sees what has come
        return self._client._sessions_lost == self._losses

    def release(self) -> None:
        """Raises SessionExpired or KvError when the lock was lost before."""
        client, fence = self._client, self.fence
        if client is None:
            raise RuntimeError("the lock is not held")
        self._client, self.fence = None, 0
        try:
            self._run(client, [self._give_back, self.name, fence])
        finally:
            self._used.release()
            client.close()

    def __enter__(self: Self) -> Self:
        self.acquire(self._timeout)
        return self

    def __exit__(self, kind: Optional[Type[BaseException]], value: Optional[BaseException],
                 trace: Optional[TracebackType]) -> None:
        if kind is None:
            self.release()
            return
        with suppress(errors.RaftcsError):  # the first error is the one to tell
            self.release()


class Election(Lock):
    """`with Election(config, "name", "me") as leader:` waits until this one leads. Meanwhile the
    key `name` has the leader's value: others read it with Kv.get and follow it with Kv.watch."""

    _give_back = "resign"

    def __init__(self, config: Source, name: Union[bytes, str], value: Union[bytes, str], *,
                 service: str = "kv", timeout: Optional[float] = None) -> None:
        super().__init__(config, name, service=service, timeout=timeout)
        self.value = bytes_of(value)

    def _recipe(self) -> Recipe:
        return Recipe.lock(self.service, self.name, self.value)

    def proclaim(self, value: Union[bytes, str]) -> None:
        """Another value, while it leads."""
        if self._client is None:
            raise RuntimeError("this candidate is not the leader")
        self.value = bytes_of(value)
        command = ["campaign", self.name, self.value]
        if not self.held() or self._run(self._client, command)[0] != self.fence:
            raise errors.make(_ffi.ERR_SESSION_EXPIRED)
