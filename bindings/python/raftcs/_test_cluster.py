"""A cluster of embedded servers, for tests."""
from __future__ import annotations

import weakref
from contextlib import ExitStack
from ctypes import byref, c_void_p
from typing import Any, Dict, Optional, Sequence, cast

from . import errors
from ._library import api
from .client import Client
from .config import Config, Settings, Value, raise_error
from .server import Server


class TestCluster:
    """`size` servers in this process, on free loopback ports and in a temporary directory.

    Use it as a context manager. Nodes are numbered from 0; cluster[i] is a running Server."""

    __test__ = False  # pytest collects classes whose name begins with Test

    def __init__(self, size: int, services: Sequence[type] = (),
                 settings: Optional[Settings] = None) -> None:
        self._size = size
        self._services = services
        self._settings = dict(settings or {})
        self._nodes: Dict[int, Server] = {}
        self._clients: weakref.WeakSet[Client] = weakref.WeakSet()
        self._handle, error = c_void_p(), c_void_p()
        raise_error(api.raftcs_test_cluster_create(size, byref(self._handle), byref(error)), error)
        with ExitStack() as on_failure:
            on_failure.callback(self.close)
            for i in range(size):
                self.start(i)
            on_failure.pop_all()

    def start(self, i: int) -> Server:
        """Starts a stopped node, with the data that it had."""
        if i not in self._nodes:
            self._nodes[i] = Server(self._config(i), self._services).start()
        return self._nodes[i]

    def stop(self, i: int) -> None:
        """Stops a running node, and keeps its data."""
        self._nodes.pop(i).stop()

    def client(self) -> Client:
        """A new client of all nodes. It is closed with the cluster."""
        client = Client(self._config(0))
        self._clients.add(client)
        return client

    def close(self) -> None:
        """Stops all nodes and deletes their data."""
        for client in list(self._clients):
            client.close(keep_session=True)  # ending a session would wait for a majority
        for i in list(self._nodes):
            self.stop(i)
        handle, self._handle = self._handle, c_void_p()
        api.raftcs_test_cluster_destroy(handle)

    def _config(self, i: int) -> Config:
        if not 0 <= i < self._size:
            raise IndexError(f"the cluster has no node {i}")
        config = Config()
        errors.check(api.raftcs_test_cluster_configure(self._handle, i, config._handle))
        for name, value in self._settings.items():
            config.set(name, cast(Value, value))
        return config

    def __getitem__(self, i: int) -> Server:
        return self._nodes[i]

    def __enter__(self) -> TestCluster:
        return self

    def __exit__(self, *_: Any) -> None:
        self.close()
