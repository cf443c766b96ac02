"""Loads the optional C extension. Without it, `compiled` is None and `status` says why."""
from __future__ import annotations

import importlib.machinery
import importlib.util
import os
import sys
from pathlib import Path
from typing import Any, Tuple

from ._callback import is_interrupt
from ._library import api

INTERFACE = 3  # as in extension/module.c
_MODULE = "raftcs._rows"
_FILE = "_rows.abi3.so.0"  # setup.py says why it does not end in ".so"


def _path() -> Path:
    """In a source tree, CMake builds the extension next to the library."""
    package, library = Path(__file__).resolve().parent, api.library._name
    if os.path.isfile(package.parent / "extension/module.c") and "/" in library:
        return Path(library).resolve().with_name(_FILE)
    return package / _FILE


def _load() -> Tuple[Any, str]:
    if os.environ.get("RAFTCS_PYTHON_EXTENSION") == "0":
        return None, "not in use, because RAFTCS_PYTHON_EXTENSION is 0"
    # A free-threaded Python may list the suffix, but has another ABI.
    if ".abi3.so" not in importlib.machinery.EXTENSION_SUFFIXES or "t" in sys.abiflags:
        return None, "not in use, because this Python lacks CPython's stable ABI"
    path = _path()
    if not os.path.isfile(path):
        return None, f"not in use, because {path} is missing"
    loader = importlib.machinery.ExtensionFileLoader(_MODULE, str(path))
    try:
        module = importlib.util.module_from_spec(
            importlib.machinery.ModuleSpec(_MODULE, loader, origin=str(path)))
        loader.exec_module(module)
    except ImportError as error:
        return None, f"not in use, because it cannot be loaded: {error}"
    if module.INTERFACE != INTERFACE:
        return None, f"not in use, because {path} was built for another version of this package"
    module.set_interrupt_check(is_interrupt)
    return module, f"in use, from {path}"


compiled, status = _load()
