"""Does the I/O for the library's watcher and lock state machines (raftcs_kv_recipes.h)."""
from __future__ import annotations

import asyncio
import math
import weakref
from ctypes import byref, c_void_p, sizeof, string_at
from typing import Any, Callable, Optional, Union

from . import _ffi, errors
from ._events import Reply, ServerRequest
from ._kv_commands import MALFORMED, SINCE
from ._kv_refusals import KvError, ServiceTooOld
from ._library import api
from .aio import AsyncClient
from .client import Client

AnyClient = Union[Client, AsyncClient]
Step = _ffi.KvStep
TimeLeft = Callable[[], Optional[float]]  # seconds; None: a call has the configured timeout


class Recipe:
    """One watcher or lock attempt. A returned step is valid until the next call."""

    def __init__(self, service: str, command: str, create: Callable[..., int],
                 *arguments: Union[bytes, int]) -> None:
        self._service, self._since = service, SINCE[command]
        self._handle = c_void_p()
        errors.check(create(*arguments, byref(self._handle)))
        # Not at exit: a daemon thread may still use it.
        weakref.finalize(self, api.raftcs_kv_recipe_destroy, self._handle).atexit = False

    @staticmethod
    def watcher(service: str, key: bytes, prefix: bool, version: Optional[int]) -> Recipe:
        """Without `version`, the existing keys come first."""
        flags = _ffi.KV_WATCHER_PREFIX if prefix else 0
        flags |= 0 if version is None else _ffi.KV_WATCHER_FROM_VERSION
        return Recipe(service, "watch_from", api.raftcs_kv_watcher_create,
                      key, len(key), flags, version or 0, 0)

    @staticmethod
    def lock(service: str, name: bytes, value: Optional[bytes] = None) -> Recipe:
        """With `value` it is an election."""
        flags, value = (0, b"") if value is None else (_ffi.KV_LOCK_ELECTION, value)
        return Recipe(service, "lock", api.raftcs_kv_lock_create,
                      name, len(name), flags, value, len(value))

    def run(self, client: Client, left: TimeLeft, waits: bool = True) -> Optional[Step]:
        """Returns the next result, or None if the wait for a push timed out."""
        while (step := self._next(client)).next < _ffi.KV_STEP_READY:
            try:
                if step.next != _ffi.KV_STEP_WAIT:
                    self._answer(self._send(client, step, left()))
                elif waits and (request := next(client.server_requests(_limit(left)), None)):
                    self._heard(client, request)
                else:
                    return None
            except errors.SessionExpired:
                self._reopen(client, step)
        return step

    async def run_async(self, client: AsyncClient, left: TimeLeft, waits: bool = True) -> Step:
        """Like run, but raises asyncio.TimeoutError instead of returning None."""
        while (step := self._next(client)).next < _ffi.KV_STEP_READY:
            try:
                if step.next != _ffi.KV_STEP_WAIT:
                    self._answer(await self._send(client, step, left()))
                else:
                    self._heard(client, await asyncio.wait_for(
                        client.server_requests().__anext__(), _limit(left) if waits else 0))
            except errors.SessionExpired:
                self._reopen(client, step)
        return step

    def _next(self, client: AnyClient) -> Step:
        step = Step(sizeof(Step))
        errors.check(api.raftcs_kv_recipe_next(self._handle, client._sessions_lost, byref(step)))
        return step

    def _send(self, client: AnyClient, step: Step, timeout: Optional[float]) -> Any:
        send: Any = client.query if step.next == _ffi.KV_STEP_QUERY else client.submit
        return send(self._service, string_at(step.data, step.data_len), timeout=timeout)

    def _answer(self, reply: Reply) -> None:
        code = reply.app_code
        status = api.raftcs_kv_recipe_answer(self._handle, code, reply.data, len(reply.data))
        if status == _ffi.ERR_APPLY_REJECTED:
            raise ServiceTooOld(self._service, self._since) if code == MALFORMED else KvError(code)
        errors.check(status)

    def _heard(self, client: AnyClient, request: ServerRequest) -> None:
        errors.check(api.raftcs_kv_recipe_heard(self._handle, request.data, len(request.data)))
        client._ack_internal(request)

    def _reopen(self, client: AnyClient, step: Step) -> None:
        if step.next == _ffi.KV_STEP_WAIT:
            errors.check(api.raftcs_kv_recipe_lost(self._handle))
        client.reopen()


def _limit(left: TimeLeft) -> Optional[float]:
    seconds = left()
    return None if seconds == math.inf else seconds
