"""The exceptions for refusals of the kv service (plugins/kv/README.md)."""
from __future__ import annotations

from ._base import Refused
from ._kv_commands import FORGOTTEN, MALFORMED, OK, SENTENCES

__all__ = ["MALFORMED", "OK", "KvError", "ServiceTooOld", "VersionForgotten"]


class KvError(Refused):
    """The service refused the command or query. Every replica gives the same code."""

    sentences = SENTENCES


class ServiceTooOld(KvError):
    """The service's behaviour version does not have this command yet."""

    def __init__(self, service: str = "NAME", version: int = 2) -> None:
        super().__init__(MALFORMED)
        self.args = (f"this needs behaviour version {version}: run "
                     f"raftcs service upgrade {service}",)


class VersionForgotten(KvError):
    """A watch cannot begin at this version, because the service no longer has all changes since
    then. Watch from `oldest` or later, or read the keys and watch from `latest`."""

    def __init__(self, oldest: int, latest: int) -> None:
        super().__init__(FORGOTTEN)
        self.oldest = oldest
        self.latest = latest
        self.args = (f"{self.sentences[FORGOTTEN]}: the oldest to watch from is {oldest}",)
