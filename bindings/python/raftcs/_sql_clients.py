"""Clients that connections share: those of one process with the same settings have one session.

So a pool of connections costs the cluster no more than one of them. And its transactions give new
rows numbers without gaps: the service leaves room only for what other sessions add.

What must hold: the last connection that goes ends the session. A forked process has none of these.
"""
from __future__ import annotations

import os
import threading
from collections import deque
from typing import Deque, Dict, Generic, TypeVar, Union

from ._base import Source, for_this_process, settings_of
from ._fork import HasLock
from .client import Client
from .config import Config, Settings

Kind = TypeVar("Kind")


def with_renewal(source: Source) -> Union[Config, Settings]:
    """A connection continues in a new session after an expiry or a restore. A Config that the
    program passes is used unchanged."""
    if isinstance(source, Config):
        return source
    settings: Dict[str, object] = {"client.expiry": "renew_any"}
    settings.update(settings_of(source))
    return settings


def name_of(settings: Settings) -> str:
    """The same for connections that can share a client."""
    return repr((sorted(settings.items()), os.environ.get("RAFTCS_ENDPOINTS")))


class Shared(Generic[Kind]):
    """A client and how many have it."""

    def __init__(self, client: Kind) -> None:
        self.client = client
        self.users = 0


class Clients(HasLock):
    """All that are shared."""

    def __init__(self) -> None:
        self._renew_lock()
        super().__init__()

    def _renew_lock(self) -> None:
        self._lock = threading.Lock()
        self._shared: Dict[str, Shared[Client]] = {}
        self._given: Deque[Client] = deque()

    def take(self, source: Source) -> Client:
        """One for these settings. Those of a Config may still change: it has one by itself."""
        settings = with_renewal(source)
        if isinstance(settings, Config):
            return for_this_process(Client(settings))
        name = name_of(settings)
        with self._lock:
            if name not in self._shared:
                self._shared[name] = Shared(for_this_process(Client(settings)))
            shared = self._shared[name]
            shared.users += 1
        self._settle(False)
        return shared.client

    def give(self, client: Client, wait: bool = True) -> None:
        """Ends its session if nobody else has it. A finaliser does not wait: it may run while its
        own thread has the lock, and whoever has that does the rest."""
        self._given.append(client)
        self._settle(wait)

    def _settle(self, wait: bool) -> None:
        while self._given and self._lock.acquire(wait):
            try:
                client = self._given.popleft() if self._given else None
                is_free = client is not None and self._is_free(client)
            finally:
                self._lock.release()
            if client is not None and is_free:
                if wait:
                    client.close()
                else:
                    client._leave()

    def _is_free(self, client: Client) -> bool:
        for name, shared in self._shared.items():
            if shared.client is client:
                shared.users -= 1
                if shared.users == 0:
                    del self._shared[name]
                return shared.users == 0
        return True


clients = Clients()
