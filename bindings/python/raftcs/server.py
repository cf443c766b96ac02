"""A node of a cluster inside this process.

The node runs on the library's threads and takes no lock of Python. State machines come from
plugins, or are service classes, which run on Python threads of their own.

What must hold: the events of a node are taken by whoever waits on it; a node that nobody waits on
keeps at most one queue of changes, which is why events() and stop() take them.
"""
from __future__ import annotations

import atexit
import itertools
import math
import sys
import threading
import weakref
from collections import deque
from ctypes import byref, c_char_p, c_void_p, sizeof
from types import TracebackType
from typing import (TYPE_CHECKING, Any, Deque, Dict, Iterator, Mapping, NamedTuple, Optional,
                    Sequence, Type, Union)

from . import _ffi, errors
from ._base import document_of, json_text
from ._events import Event, Life, Mailbox, Queue, milliseconds, sweep
from ._leadership import LeaderFunction, Leadership
from ._library import api, c_text, text
from ._table_watch import TableChanges, TableWatch
from ._typed_program import Program
from .client import Client
from .config import Config, Settings, raise_error
from .config import settings as all_settings

# The package imports AsyncClient on first use, which may be by typing.get_type_hints.
if TYPE_CHECKING:
    import raftcs
else:
    raftcs = sys.modules[__package__]

    def __getattr__(name: str) -> object:
        if name != "AsyncClient":
            raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
        return raftcs.AsyncClient

EVENTS_KEPT = 1024
_with_tables: "weakref.WeakSet[Server]" = weakref.WeakSet()


@atexit.register
def _stop_table_servers() -> None:
    """The library's threads must not call a method while the interpreter shuts down."""
    for server in list(_with_tables):
        server.stop()


class ServerInfo(NamedTuple):
    """A node at one moment; see raftcs_server_info in raftcs.h."""

    running: bool
    id: int
    leader: int
    term: int
    commit_index: int
    applied_index: int
    leads: bool
    health: int
    client_address: str
    peer_address: str
    witness: bool = False


class Server:
    """An embedded node. Use as a context manager, or start() and stop().

    `services` are classes with @raftcs.service. `version` identifies their code; the default is a
    hash of their source files."""

    def __init__(self, config: Union[Config, Settings], services: Sequence[type] = (), *,
                 version: Optional[str] = None) -> None:
        program = Program(services, version) if services else None
        sweep()
        self._queue = Queue()
        handle, error = c_void_p(), c_void_p()
        settings = Config.of(config)  # a name, so that it lives until the call returns
        status = api.raftcs_server_create(settings._handle, self._queue.handle, 0, byref(handle),
                                          byref(error))
        if status != _ffi.OK:
            self._queue.destroy()
        raise_error(status, error)
        self._life = Life(handle, self._queue, api.raftcs_server_stop, api.raftcs_server_destroy)
        self._finalizer = weakref.finalize(self, self._life.abandon)
        self._finalizer.atexit = False
        self._events: Deque[Event] = deque(maxlen=EVENTS_KEPT)
        self._replies: Dict[int, Optional[Event]] = {}
        self._table_watches: Dict[int, TableWatch] = {}
        self._tags = itertools.count(1)
        self._mail = Mailbox(self._queue, self._on_event)
        self._started = False
        self._settings = settings
        self._clients: "weakref.WeakSet[Client]" = weakref.WeakSet()
        self._leadership = Leadership()
        self._watcher: Optional[threading.Thread] = None
        self._has_tables = program is not None and bool(program.table_types)
        if program is not None:
            program.register(handle)
            if program.table_types:
                _with_tables.add(self)

    def start(self) -> "Server":
        """Opens the data directory, loads plugins, binds, starts. May be tried again."""
        error = c_void_p()
        raise_error(api.raftcs_server_start(self._handle(), byref(error)), error)
        self._started = True
        return self

    def client(self, settings: Optional[Settings] = None) -> Client:
        """A new client whose queries this node's replica answers. It has the node's client.*
        settings unless `settings` has others, and is closed when the node stops."""
        config = self._local_config(settings)
        client = Client(config)
        if self._has_tables:
            timeout_ms = int(config["client.request.timeout_ms"])
            client._embedded_timeout = timeout_ms / 1000 if timeout_ms > 0 else math.inf
        self._clients.add(client)
        return client

    def async_client(self, settings: Optional[Settings] = None) -> raftcs.AsyncClient:
        """As client(), for asyncio. Close it before the node stops."""
        return raftcs.AsyncClient(self._local_config(settings))

    def _local_config(self, settings: Optional[Settings]) -> Config:
        defaults = Config()
        names = [row.name for row in all_settings() if row.name.startswith("client.")]
        own = {name: self._settings[name] for name in names
               if self._settings[name] != defaults[name]}
        config, error = Config({**own, **(settings or {})}), c_void_p()
        raise_error(api.raftcs_server_configure_client(self._handle(), config._handle,
                                                       byref(error)), error)
        return config

    def join(self, *, learner: bool = False, timeout: float = 60.0) -> None:
        """Makes this node a voter, or a learner, of the cluster that the setting server.join names.
        Safe to repeat, also after TimedOut."""
        error = c_void_p()
        raise_error(api.raftcs_server_join(self._handle(), _ffi.JOIN_LEARNER if learner else 0,
                                           milliseconds(timeout), byref(error)), error)

    def reload(self) -> None:
        """Reads the files of the settings security.* again, after a change of keys or roles.
        It raises if it refuses a file; the other files still apply."""
        error = c_void_p()
        raise_error(api.raftcs_server_reload(self._handle(), byref(error)), error)

    def metrics(self) -> str:
        """This node's metrics in the Prometheus text format."""
        return str(self.admin("metrics")["text"])

    def on_leader(self, function: LeaderFunction) -> LeaderFunction:
        """Calls function(term, cancelled) on a new thread for each term in which this node leads.
        The threading.Event `cancelled` is set when it no longer does. This is not a lock: a
        deposed leader learns of it late, so fence external work with the term."""
        def add() -> None:
            if self._watcher is None:
                errors.check(api.raftcs_server_watch_leadership(self._handle()))
                self._watcher = threading.Thread(target=self._watch, name="raftcs-events",
                                                 daemon=True)
                self._watcher.start()
                atexit.register(self._stop_watching)
            self._leadership.add(function)

        self._mail.between_events(add)
        return function

    def watch_tables(self, service: str, tables: Optional[Sequence[str]] = None) -> TableWatch:
        """The changes that this node applies to these tables, or to all of the service. It needs
        no leader, and may be called before start(). The first item says that anything may have
        changed."""
        if api.raftcs_server_watch_tables is None:
            raise errors.make(_ffi.ERR_UNSUPPORTED, "watch_tables needs libraftcs 0.11; upgrade "
                              "the library", _ffi.OUTCOME_NONE)
        if isinstance(tables, str):
            raise TypeError(f"tables must be a list of names; write [{tables!r}]")
        names = None if tables is None else (c_char_p * (len(tables) + 1))(
            *(c_text("table", name.encode()) for name in tables))
        tag = next(self._tags)

        def unwatch() -> None:
            if self._table_watches.pop(tag, None) and self._life.handle:
                api.raftcs_server_unwatch_tables(self._life.handle, tag)

        watch = self._table_watches[tag] = TableWatch(self._mail, self._life, unwatch)
        try:
            errors.check(api.raftcs_server_watch_tables(
                self._handle(), c_text("service", service.encode()), names, tag))
        except BaseException:
            unwatch()
            raise
        return watch

    def _watch(self) -> None:
        self._mail.wait(lambda: self._life.closed or self._watcher is None)
        self._mail.between_events(self._leadership.stopped)

    def _stop_watching(self) -> None:
        """The watcher must leave the queue before it is destroyed."""
        watcher, self._watcher = self._watcher, None
        if watcher is not None:
            atexit.unregister(self._stop_watching)
            watcher.join()

    def info(self) -> ServerInfo:
        """The node at this moment."""
        row = _ffi.ServerInfo()
        row.struct_size = sizeof(row)
        errors.check(api.raftcs_server_info(self._handle(), byref(row)))
        return ServerInfo(bool(row.running), row.id, row.leader, row.term, row.commit_index,
                          row.applied_index, bool(row.leads), row.health,
                          text(row.client_address), text(row.peer_address),
                          bool(row.witness))

    def wait_leader(self, timeout: float = 10.0) -> int:
        """Until this node knows a leader; its id."""
        self._mail.wait(lambda: self.info().leader != 0, timeout)
        leader = self.info().leader
        if leader == 0:
            raise errors.make(_ffi.ERR_TIMED_OUT, "no leader", _ffi.OUTCOME_NONE)
        return leader

    def admin(self, verb: str, arguments: Optional[Mapping[str, Any]] = None) -> Any:
        """An administration verb at this node; the JSON document it gives."""
        tag = next(self._tags)
        self._replies[tag] = None
        try:
            errors.check(api.raftcs_server_admin(self._handle(), tag, c_text("verb", verb.encode()),
                                                 json_text(arguments)))
            self._mail.wait(lambda: self._replies[tag] is not None)
            reply = self._replies[tag]
        finally:
            del self._replies[tag]
        assert reply is not None
        return document_of(reply)

    def events(self, timeout: Optional[float] = None) -> Iterator[Event]:
        """State changes and log lines, each to one reader; ends at stop, or when `timeout` seconds
        bring none."""
        while True:
            event = self._mail.wait(self._next_event, timeout)
            if not isinstance(event, Event):
                return
            yield event

    def _next_event(self) -> Union[Event, bool]:
        """Takes it, with the mailbox's lock held; else whether there will be none."""
        return self._events.popleft() if self._events else self._life.closed

    def stop(self, timeout: float = 30.0) -> None:
        """Hands leadership over if it can, tells clients, syncs, and frees everything. In a forked
        child it only lets go of what is the parent's."""
        if not self._life.handle:
            return
        for client in list(self._clients):
            client.close()
        if self._started and api.raftcs_server_stop(self._life.handle) != _ffi.ERR_FORKED:
            self._mail.wait(lambda: self._life.closed, timeout)
        for watch in list(self._table_watches.values()):
            watch.close()
        self._stop_watching()
        self._finalizer.detach()
        self._life.end()
        sweep()

    def _handle(self) -> c_void_p:
        if not self._life.handle:
            raise errors.make(_ffi.ERR_CLOSED, "the server is stopped", _ffi.OUTCOME_NOT_APPLIED)
        return self._life.handle

    def _on_event(self, event: Event) -> None:
        self._life.see(event)
        if event.kind == _ffi.EVENT_ADMIN_REPLY:
            if event.tag in self._replies:
                self._replies[event.tag] = event
        elif event.kind == _ffi.EVENT_LEADERSHIP:
            if event.app_code:
                self._leadership.started(event.op_id)
            else:
                self._leadership.stopped()
        elif event.kind == _ffi.EVENT_TABLES_CHANGED:
            if watch := self._table_watches.get(event.tag):
                watch._next = TableChanges(event, self._queue.keep())
        elif event.kind != _ffi.EVENT_CLOSED:
            self._events.append(event)

    def __enter__(self) -> "Server":
        return self.start()

    def __exit__(self, kind: Optional[Type[BaseException]], value: Optional[BaseException],
                 trace: Optional[TracebackType]) -> None:
        self.stop()
