"""What a forked child needs to give an inherited client a session of its own."""
from __future__ import annotations

import functools
import threading
from ctypes import c_void_p
from typing import Dict

from ._fork import HasLock
from ._key_paths import absolute_key_paths
from ._library import api
from .config import Config, settings


@functools.lru_cache(maxsize=None)
def _defaults() -> Dict[str, str]:
    return {row.name: row.default for row in settings()}


class Inheritance(HasLock):
    """It copies the settings, because a child cannot read its parent's Config."""

    def __init__(self, config: Config, opens: bool) -> None:
        self.settings = {name: value for name, default in _defaults().items()
                         if (value := config[name]) != default}
        self.settings.update(absolute_key_paths(self.settings))
        self.opens = opens
        self.is_allowed = "inproc://" not in self.settings.get("client.endpoints", "")
        self.is_due = False  # the client still has the handle of another process
        self.lock = threading.RLock()
        super().__init__()

    def _renew_lock(self) -> None:
        self.lock = threading.RLock()
        self.is_due = self.is_allowed

    def may_replace(self, client: c_void_p) -> bool:
        return self.is_due and bool(api.raftcs_client_is_replaceable(client))
