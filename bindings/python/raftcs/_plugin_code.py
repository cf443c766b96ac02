"""Finds the files of a plugin program's code, and keeps a zipapp independent of its file."""
from __future__ import annotations

import ast
import contextlib
import ctypes
import importlib.util
import inspect
import io
import os
import re
import shutil
import sys
import zipimport
from pathlib import Path
from typing import Any, Iterator, List, Optional, Set, cast

from ._table_source import is_library_file, members_of, methods_of, steps_of
from ._typed_definition import Definition

_PLUGIN_DESCRIPTOR = 3  # the node passes the plugin's file


def _files_on_disk(names: Iterator[object]) -> Set[Path]:
    """A member of an archive stands for the whole archive."""
    paths = [Path(name).absolute() for name in names if isinstance(name, str)]
    return {each for path in paths for each in (path, *path.parents) if os.path.isfile(each)}


def method_files(definitions: List[Definition]) -> Set[Path]:
    return _files_on_disk(inspect.unwrap(method.function).__code__.co_filename
                          for each in definitions
                          for method in (*each.methods.values(), *each.tasks))


def _module_files(definitions: List[Definition]) -> Iterator[object]:
    """Those of the loaded modules, and of the modules that methods will import when they run."""
    for module in list(sys.modules.values()):
        yield members_of(module).get("__file__")
    names = {step.argval.partition(".")[0] for each in definitions
             for function in methods_of(each.cls) for step in steps_of(function.__code__)
             if step.opname == "IMPORT_NAME"}
    for name in names - {"", *sys.modules}:
        with contextlib.suppress(ImportError):
            spec = importlib.util.find_spec(name)
            if spec and spec.has_location:
                yield spec.origin
            elif spec:  # a package without __init__.py
                for folder in spec.submodule_search_locations or ():
                    yield from map(str, Path(folder).rglob("*.py"))


def program_files(definitions: List[Definition]) -> Set[Path]:
    """The user's own code. An installed package counts only where it defines a service."""
    return method_files(definitions) | _files_on_disk(
        name for name in _module_files(definitions)
        if isinstance(name, str) and not is_library_file(name))


def is_plugin_file(path: Path) -> bool:
    try:
        return os.path.samestat(path.stat(), os.fstat(_PLUGIN_DESCRIPTOR))
    except OSError:
        return False


def _own_sources(path: Path, packages: Set[str]) -> Iterator[bytes]:
    """A script, or the modules of a zipapp that are no tests and belong to no dependency."""
    content = path.read_bytes()
    if b"\0" not in content:
        yield content
        return
    import zipfile  # Most programs never need it, and it loads slowly.
    with contextlib.suppress(zipfile.BadZipFile), zipfile.ZipFile(io.BytesIO(content)) as archive:
        installed = {line.partition(",")[0] for name in archive.namelist()
                     if name.endswith(".dist-info/RECORD")
                     for line in archive.read(name).decode(errors="replace").splitlines()}
        for name in archive.namelist():
            package = re.split("[/.]", name.rpartition("-packages/")[2])[0]
            is_own = package in packages or not (
                name in installed or is_library_file(name) or package in ("raftcs", "tests"))
            if name.endswith(".py") and is_own:
                yield archive.read(name)


def _name_of(node: ast.AST) -> str:
    """At most the last two parts of a dotted name."""
    if isinstance(node, ast.Attribute):
        return f"{getattr(node.value, 'id', getattr(node.value, 'attr', ''))}.{node.attr}"
    return node.id if isinstance(node, ast.Name) else ""


def _is_constant(node: ast.AST, value: object) -> bool:
    return isinstance(node, ast.Constant) and node.value == value


def _is_own_path(node: ast.AST) -> bool:
    if isinstance(node, ast.Subscript):
        return _is_constant(node.slice, 0) and _name_of(node.value).endswith(("argv", "sys.path"))
    return _name_of(node).endswith("__file__") or _is_constant(node, "__file__")


def _reads_no_file(node: ast.AST) -> bool:
    """It names a logger, or adds a zipapp's own dependencies to the path."""
    called = _name_of(node.func) if isinstance(node, ast.Call) else ""
    if called == "path.insert":
        return any(_is_constant(each, "site-packages") for each in ast.walk(node))
    return called.endswith("getLogger")


def _uses_own_path(source: bytes) -> bool:
    if not re.search(rb"__file__|(argv|sys\.path)\[0]", source):
        return False
    try:
        pending: List[ast.AST] = [ast.parse(source)]
    except (SyntaxError, ValueError):
        return False  # It cannot run.
    except (RecursionError, MemoryError):
        return True
    while pending:
        node = pending.pop()
        if _is_own_path(node):
            return True
        if not _reads_no_file(node):
            pending.extend(ast.iter_child_nodes(node))
    return False


def reads_beside_itself(files: Set[Path], definitions: List[Definition]) -> bool:
    """Whether the code asks for its own path. A method may do that long after the start."""
    packages = {each.cls.__module__.partition(".")[0] for each in definitions}
    return any(_uses_own_path(source) for path in files for source in _own_sources(path, packages))


def _copy_to_memory(path: str) -> Optional[str]:
    """Returns a name that child processes can open too, or None without /proc."""
    descriptors = os.path.realpath("/proc/self/fd")
    if not os.path.isdir(descriptors):
        return None
    # Some builds of Python lack os.memfd_create.
    writable = ctypes.CDLL(None, use_errno=True).memfd_create(b"raftcs-zipapp", 0)
    if writable < 0:
        raise OSError(f"cannot copy {path} to memory: {os.strerror(ctypes.get_errno())}")
    with open(writable, "wb") as copy, open(path, "rb") as original:
        shutil.copyfileobj(original, copy)
        return f"{descriptors}/{os.open(f'{descriptors}/{writable}', os.O_RDONLY)}"


def pin_zipapp() -> None:
    """Python reopens a zipapp by name for each import, and a deployment replaces that file. So
    later imports read a copy. Loaded modules keep their __file__, to find the files beside it."""
    loader = getattr(sys.modules["__main__"], "__loader__", None)
    if not isinstance(loader, zipimport.zipimporter):
        return
    archive, copy = loader.archive, _copy_to_memory(loader.archive)
    if copy is None:
        return

    def in_copy(path: str) -> str:
        return f"{copy}{path[len(archive):]}" if f"{path}/".startswith(f"{archive}/") else path

    class PinnedImporter(zipimport.zipimporter):
        def __init__(self, path: str) -> None:
            super().__init__(in_copy(path))

        def get_data(self, pathname: str) -> bytes:
            return super().get_data(in_copy(pathname))

    for path, importer in list(sys.path_importer_cache.items()):
        if isinstance(importer, zipimport.zipimporter) and importer.archive == archive:
            # The loaded modules refer to this object for their source and their resources.
            importer.__class__, importer.__dict__ = PinnedImporter, vars(PinnedImporter(path))
    for module in list(sys.modules.values()):
        spec: Any = members_of(module).get("__spec__")
        if isinstance(getattr(spec, "loader", None), PinnedImporter):
            spec.origin = in_copy(spec.origin)  # Python 3.9 finds resources from there
    sys.path_hooks.insert(0, cast(Any, PinnedImporter))
    sys.path[:] = [in_copy(each) if isinstance(each, str) else each for each in sys.path]
