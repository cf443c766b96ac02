"""What the kv service answers when it refuses (plugins/kv/README.md)."""
from __future__ import annotations

from ._base import Refused
from ._kv_commands import FORGOTTEN, MALFORMED, OK, SENTENCES

__all__ = ["MALFORMED", "OK", "KvError", "ServiceTooOld", "VersionForgotten"]


class KvError(Refused):
    """The state machine refused; the same on every replica."""

    sentences = SENTENCES


class ServiceTooOld(KvError):
    """The service runs as a version that does not have this yet."""

    def __init__(self, service: str = "NAME", version: int = 2) -> None:
        super().__init__(MALFORMED)
        self.args = (f"this needs behaviour version {version}: run "
                     f"raftcs service upgrade {service}",)


class VersionForgotten(KvError):
    """A watch cannot begin at this version: some of the changes since then are not remembered. It
    can from `oldest` on. Or read the keys, and watch from `latest`."""

    def __init__(self, oldest: int, latest: int) -> None:
        super().__init__(FORGOTTEN)
        self.oldest = oldest
        self.latest = latest
        self.args = (f"{self.sentences[FORGOTTEN]}: the oldest to watch from is {oldest}",)
