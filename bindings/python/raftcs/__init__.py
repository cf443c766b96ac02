"""raftcs for Python: replicated state machines as a service, over libraftcs by ctypes.

    import raftcs
    with raftcs.Client({"client.endpoints": "tcp://127.0.0.1:5000"}) as client:
        reply = client.submit("kv", command)

Client is for threads, AsyncClient for asyncio, Server embeds a node. Importing the package loads
libraftcs (see _library.py) and makes one exception class per status of its table.

What must hold: nothing here retries. A command is sent again by the library, under its own number,
until an answer arrives or its deadline passes; the outcome of an exception is the whole truth.
"""
from __future__ import annotations

import typing as _typing

from . import _ffi, errors
from ._base import ClientInfo
from ._events import Event, Reply, ServerRequest, StateEvent
from ._harness import Harness, Push
from ._index import Index as Index
from ._library import api as _api
from ._library import c_text as _c_text
from ._library import text as _text
from ._live_query import AsyncWatch as AsyncWatch
from ._live_query import Watch as Watch
from ._table import Table
from ._table_page import Page as Page
from ._table_records import renamed
from ._table_values import Float32, Format
from ._table_watch import TableChanges as TableChanges
from ._table_watch import TableWatch as TableWatch
from ._test_cluster import TestCluster
from ._typed_definition import Refused, command, query, service
from ._typed_definition import task as task
from ._typed_program import serve
from ._typed_replica import Context
from .client import Client, Pending
from .config import Config, Setting, settings
from .errors import OutcomeUnknown, RaftcsError
from .server import Server, ServerInfo

# Importing asyncio is slow, and workers and blocking clients never need it. Type checkers must not
# see __getattr__, because they would then accept any misspelled name.
if _typing.TYPE_CHECKING:
    from .aio import AsyncClient
else:
    def __getattr__(name: str) -> object:
        if name not in ("AsyncClient", "aio"):
            raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
        from .aio import AsyncClient  # This also binds the name aio.
        globals()["AsyncClient"] = AsyncClient
        return globals()[name]

    def __dir__() -> list[str]:
        return sorted({*globals(), "AsyncClient", "aio"})

OUTCOME_NONE = _ffi.OUTCOME_NONE
APPLIED = _ffi.OUTCOME_APPLIED
NOT_APPLIED = _ffi.OUTCOME_NOT_APPLIED
UNKNOWN = _ffi.OUTCOME_UNKNOWN

DISCONNECTED = _ffi.CLIENT_DISCONNECTED
CONNECTING_NEW = _ffi.CLIENT_CONNECTING_NEW
CONNECTING_EXISTING = _ffi.CLIENT_CONNECTING_EXISTING
CONNECTED = _ffi.CLIENT_CONNECTED

# Without Index, Page, task and the watches: `import *` would replace such names in programs.
__all__ = [
    "APPLIED", "AsyncClient", "CONNECTED", "CONNECTING_EXISTING", "CONNECTING_NEW", "Client",
    "ClientInfo", "Config", "DISCONNECTED", "Event", "NOT_APPLIED", "OUTCOME_NONE",
    "OutcomeUnknown", "Pending", "RaftcsError", "Reply", "Server", "ServerInfo", "ServerRequest",
    "Setting", "StateEvent", "UNKNOWN", "errors", "has", "library_version", "settings",
    "Context", "Refused", "TestCluster", "command", "query", "serve", "service",
    "Table", "renamed", "Float32", "Format", "Harness", "Push",
]


def library_version() -> str:
    """The version of the loaded library."""
    return _text(_api.raftcs_version_string())


def has(feature: str) -> bool:
    """Does the loaded library have a feature: "client", "server", "plugins"?"""
    return bool(_api.raftcs_has(_c_text("feature", feature.encode())))
