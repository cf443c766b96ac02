"""Settings: names and values, checked by the library when they are set.

A thin mapping over raftcs_config: the names, types and ranges are the library's, so a setting that
a newer library adds works without a change here. Python values are written the library's way.

What must hold: [serial] in the C API means one thread at a time; a lock here keeps that.
"""
from __future__ import annotations

import os
import threading
from ctypes import byref, c_char_p, c_void_p, sizeof
from typing import Any, Iterable, Mapping, NamedTuple, Optional, Union, cast

from . import _ffi, errors
from ._fork import HasLock
from ._library import api, c_text, text

Value = Union[str, int, bool, Iterable[str]]
# A type checker takes a dict with values of several kinds for one of objects.
Settings = Mapping[str, object]


class Setting(NamedTuple):
    """One row of the library's table of settings."""

    name: str
    type: str
    default: str
    range: str
    unit: str
    text: str


def settings() -> "list[Setting]":
    """Every setting that the loaded library knows."""
    rows: "list[Setting]" = []
    row = _ffi.Setting()
    row.struct_size = sizeof(row)
    while api.raftcs_setting_at(len(rows), byref(row)) == _ffi.OK:
        rows.append(Setting(text(row.name), text(row.type), text(row.default_value),
                            text(row.range), text(row.unit), text(row.text)))
        row.struct_size = sizeof(row)
    return rows


def raise_error(status: int, error: c_void_p) -> None:
    """Raises for a failed call and frees its error object."""
    if status == _ffi.OK:
        return
    sentence = text(api.raftcs_error_text(error)) if error.value else ""
    api.raftcs_error_destroy(error)
    raise errors.make(status, sentence)


def _written(name: str, value: Value) -> str:
    if isinstance(value, bool):
        return "true" if value else "false"
    if isinstance(value, (str, int)):
        return str(value)
    if isinstance(value, Iterable) and not isinstance(value, (bytes, bytearray, memoryview)):
        return ",".join(str(item) for item in value)
    raise TypeError(f"the value of {name} must be a str, an int, a bool or a list of str, not "
                    f"{type(value).__name__}")


class Config(HasLock):
    """Settings of clients and servers. One object can make many; they copy it. Until others are
    given, the servers that a client looks for are those of the variable RAFTCS_ENDPOINTS."""

    def __init__(self, values: Optional[Settings] = None,
                 file: Optional["Union[str, os.PathLike[str]]"] = None) -> None:
        self._lock = threading.Lock()
        super().__init__()
        self._handle = c_void_p()
        errors.check(api.raftcs_config_create(byref(self._handle)))
        endpoints = os.environ.get("RAFTCS_ENDPOINTS")
        if endpoints:
            self.set("client.endpoints", endpoints)
        if file is not None:
            self.load(file)
        for name, value in (values or {}).items():
            self.set(name, cast(Value, value))

    def _renew_lock(self) -> None:
        self._lock = threading.Lock()

    @classmethod
    def of(cls, source: "Union[Config, Settings]") -> "Config":
        """A Config as it is, or one made of a mapping."""
        if isinstance(source, Config):
            return source
        if not isinstance(source, Mapping):
            raise TypeError("settings must be a Config, or a mapping of names to values, not "
                            f"{type(source).__name__}")
        return cls(source)

    def set(self, name: str, value: Value) -> "Config":
        """Raises for a name or value that the library does not take."""
        error = c_void_p()
        key = c_text("name", name.encode())
        written = c_text(f"value of {name}", _written(name, value).encode())
        with self._lock:
            status = api.raftcs_config_set(self._handle, key, written, byref(error))
        raise_error(status, error)
        return self

    def get(self, name: str) -> str:
        """The value as text: the one that was set, or the default."""
        key, value = c_text("name", name.encode()), c_char_p()
        with self._lock:
            errors.check(api.raftcs_config_get(self._handle, key, byref(value)), name)
            return text(value.value)

    def load(self, path: "Union[str, os.PathLike[str]]") -> "Config":
        """Reads a TOML file; a table [client.request] with key timeout_ms sets
        client.request.timeout_ms."""
        error = c_void_p()
        raw = c_text("path", os.fsencode(path))
        with self._lock:
            status = api.raftcs_config_load_file(self._handle, raw, byref(error))
        raise_error(status, error)
        return self

    __setitem__ = set
    __getitem__ = get

    def __del__(self, _destroy: Any = api.raftcs_config_destroy) -> None:
        handle = getattr(self, "_handle", None)
        if handle:
            _destroy(handle)
