"""Finds and loads libraftcs, once, when the package is imported.

Order: the file named by RAFTCS_LIBRARY; the library bundled in this package; the build folders next
to this package (only when the package is used from a source tree; build/release first);
LD_LIBRARY_PATH; the one that was installed under the same prefix as this package; what else the
system's loader finds. A file that was named but cannot be loaded is an error: another library is
never taken in its place.

What must hold: the library has the major version of the declarations and at least the minor version
OLDEST_MINOR. Functions that were added later are checked where they are used.
"""
from __future__ import annotations

import ctypes
import os
from pathlib import Path

from . import _ffi


INSTALLED = f"libraftcs.so.{_ffi.HEADER_VERSION_MAJOR}"
OLDEST_MINOR = 10  # a service gets the library of its node


def _find() -> str:
    named = os.environ.get("RAFTCS_LIBRARY")
    if named:
        return named
    above = Path(__file__).resolve().parents
    bundled = above[0] / "native" / "lib" / INSTALLED
    if bundled.exists():
        return str(bundled)
    root = above[min(3, len(above) - 1)]  # a package may be as near to / as in /app/raftcs
    built = {}
    if (root / "include" / "raftcs.h").is_file():
        built = {path.parent.name: path for path in root.glob("build/*/libraftcs.so")}
    # A sanitized one cannot be loaded into an ordinary Python.
    for name in sorted(built, key=lambda name: (name != "release", "san" in name, name)):
        return str(built[name])
    folders = os.environ.get("LD_LIBRARY_PATH", "").split(":")
    if any(folder and Path(folder, INSTALLED).exists() for folder in folders):
        return INSTALLED
    # From lib/python*/*-packages/raftcs: lib, Debian's lib/x86_64-linux-gnu, or lib64 beside it.
    beside = [*root.glob(INSTALLED), *root.glob(f"*/{INSTALLED}"),
              *root.parent.glob(f"lib64/{INSTALLED}")]
    return str(beside[0]) if beside else INSTALLED


def _checked(api: _ffi.Api, path: str) -> _ffi.Api:
    if api.raftcs_version is None:
        raise ImportError(f"{path} is not libraftcs")
    version = api.raftcs_version()
    major, minor = version >> 24, version >> 16 & 0xFF
    if major != _ffi.HEADER_VERSION_MAJOR or minor < OLDEST_MINOR:
        raise ImportError(
            f"{path} has version {major}.{minor}; this package needs "
            f"{_ffi.HEADER_VERSION_MAJOR}.{OLDEST_MINOR} or a later minor")
    return api


def _load() -> _ffi.Api:
    path = _find()
    try:
        library = ctypes.CDLL(path)
    except OSError as reason:
        if path != INSTALLED:
            raise ImportError(f"cannot load {path}: {reason}") from reason
        raise ImportError(f"libraftcs was not found ({reason}); set RAFTCS_LIBRARY to the path of "
                          "libraftcs.so, or run ldconfig if it has just been installed") from reason
    return _checked(_ffi.Api(library), path)


api = _load()


def c_text(name: str, raw: bytes) -> bytes:
    """What may be passed as a C string, which would end at a NUL; `name` is for the exception."""
    if b"\0" in raw:
        raise ValueError(f"{name} contains a NUL byte")
    return raw


def text(raw: object) -> str:
    """A borrowed C string as str; None is ''."""
    return raw.decode("utf-8", "replace") if isinstance(raw, bytes) else ""
