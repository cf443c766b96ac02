"""Locks and elections of the kv service, as context managers. raftcs.kv exports them too.

Each object has its own client, and so its own session, while it holds or waits. Two objects
therefore exclude each other even in one process, and no failure leaves a lock behind.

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
from ._base import Source, bytes_of, for_this_process
from ._events import Reply, deadline
from ._key_paths import with_absolute_key_paths
from ._kv_recipe import Recipe
from ._kv_refusals import MALFORMED, OK, KvError, ServiceTooOld
from .client import Client

Self = TypeVar("Self", bound="Lock")
ANSWER_S = 5.0  # how long an attempt with timeout=0 waits for its reply


def answer_of(reply: Reply, service: str) -> Any:
    """Decodes the reply to a lock or election command, or raises its refusal."""
    if reply.app_code == MALFORMED:
        raise ServiceTooOld(service)
    if reply.app_code != OK:
        raise KvError(reply.app_code)
    return msgpack.unpack(reply.data) if reply.data else None


def end_of(timeout: Optional[float]) -> Tuple[float, bool]:
    """The deadline of an attempt, and whether it waits for another holder."""
    waits = timeout is None or not timeout <= 0
    return deadline(timeout if waits else ANSWER_S), waits


def left_until(end: float) -> Optional[float]:
    """The seconds until `end`. None means no limit, and the configured timeout for a command."""
    return None if end == math.inf else end - time.monotonic()


def not_in_time(sentence: str) -> errors.RaftcsError:
    """The outcome is "not applied" even if the command ran, because the attempt's session ends."""
    return errors.make(_ffi.ERR_TIMED_OUT, sentence, _ffi.OUTCOME_NOT_APPLIED)


class Lock:
    """`with Lock(config, "name") as lock:` waits for the lock. `lock.fence` is the fencing token:
    it is higher than that of every earlier grant, so other systems can refuse older holders.
    `timeout` covers the whole attempt, even if no server answers, and then TimedOut is raised."""

    _give_back = "unlock"

    def __init__(self, config: Source, name: Union[bytes, str], *, service: str = "kv",
                 timeout: Optional[float] = None) -> None:
        self.name = bytes_of(name)
        self.service = service
        self.fence = 0  # 0: not held
        self._config = with_absolute_key_paths(config)
        self._timeout = timeout
        self._client: Optional[Client] = None
        self._losses = 0  # how many sessions the client had lost when the lock was granted
        self._used = threading.Lock()

    def acquire(self, timeout: Optional[float] = None) -> int:
        """Waits for the lock, and returns the fencing token. A `timeout` of None is the object's,
        and 0 does not wait for another holder."""
        if not self._used.acquire(blocking=False):
            raise RuntimeError("this object holds the lock or waits for it; "
                               "create one object per contender")
        client: Optional[Client] = None
        try:
            client = for_this_process(Client(self._config))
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
        """Whether this client still believes that it holds the lock. After a pause, that may be
        wrong for a moment, so protect other systems with the fencing token."""
        if self._client is None:
            return False
        self._client.states()  # handles the events that have arrived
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
        with suppress(errors.RaftcsError):  # the body's exception takes precedence
            self.release()


class Election(Lock):
    """`with Election(config, "name", "me") as leader:` waits until this candidate leads. While it
    does, the key `name` has its value, which others can read with Kv.get or Kv.watch."""

    _give_back = "resign"

    def __init__(self, config: Source, name: Union[bytes, str], value: Union[bytes, str], *,
                 service: str = "kv", timeout: Optional[float] = None) -> None:
        super().__init__(config, name, service=service, timeout=timeout)
        self.value = bytes_of(value)

    def _recipe(self) -> Recipe:
        return Recipe.lock(self.service, self.name, self.value)

    def proclaim(self, value: Union[bytes, str]) -> None:
        """Changes the leader's value. This candidate must be the leader."""
        if self._client is None:
            raise RuntimeError("this candidate is not the leader")
        self.value = bytes_of(value)
        command = ["campaign", self.name, self.value]
        if not self.held() or self._run(self._client, command)[0] != self.fence:
            raise errors.make(_ffi.ERR_SESSION_EXPIRED)
