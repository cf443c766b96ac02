"""Locks of objects that a forked child inherits.

Another thread may hold a lock at the moment of the fork. The child does not have that thread, so
the lock would never be released there.
"""
from __future__ import annotations

import os
import weakref


class HasLock:
    """Renews its lock in each forked child."""

    def __init__(self) -> None:
        """Call this after creating the lock: another thread may fork at once."""
        _living.add(self)

    def _renew_lock(self) -> None:
        raise NotImplementedError


_living: "weakref.WeakSet[HasLock]" = weakref.WeakSet()


def _in_child() -> None:
    for each in list(_living):
        each._renew_lock()


os.register_at_fork(after_in_child=_in_child)
