"""Reads the user's code without running it: what it can reach, and what it changes."""
from __future__ import annotations

import ast
import collections
import contextlib
import dis
import functools
import linecache
import os
import sys
import types
from typing import Any, Dict, Iterable, List, Tuple

Path = Tuple[str, ...]  # a variable and its attributes, without subscripts: a.b[0].c is (a, b, c)
_LIBRARIES = (os.path.dirname(ast.__file__) + "/", os.path.dirname(__file__) + "/", "<frozen")
_CHANGES_RECEIVER = {"add", "append", "appendleft", "clear", "difference_update", "discard",
                     "extend", "extendleft", "insert", "intersection_update", "move_to_end", "pop",
                     "popitem", "popleft", "remove", "reverse", "rotate", "setdefault", "sort",
                     "subtract", "symmetric_difference_update", "update"}
_CHANGES_ARGUMENT = {"heapify", "heapify_max", "heappop", "heappop_max", "heappush", "heappush_max",
                     "heappushpop", "heappushpop_max", "heapreplace", "heapreplace_max", "insort",
                     "insort_left", "insort_right", "next", "shuffle"}
_WRAPPERS = {functools.partial: ("func",), functools.cached_property: ("func",),
             property: ("fget", "fset"), staticmethod: ("__func__",), classmethod: ("__func__",),
             types.MethodType: ("__func__", "__self__"), types.BuiltinMethodType: ("__self__",),
             types.MethodWrapperType: ("__self__",)}


def is_a(value: Any, *classes: type) -> bool:
    """Unlike isinstance(), this runs no code of a proxy object."""
    return issubclass(type(value), classes)


def members_of(value: Any) -> Dict[str, Any]:
    found: Dict[str, Any] = {}
    for base in reversed((value if is_a(value, type) else type(value)).__mro__):
        found.update(vars(base))
    with contextlib.suppress(Exception):  # a proxy may compute its __dict__
        found.update(object.__getattribute__(value, "__dict__"))
    return found


@functools.lru_cache(maxsize=1024)
def steps_of(code: types.CodeType) -> List[dis.Instruction]:
    """The instructions that name a global variable or an attribute, also in nested functions."""
    steps = [each for each in dis.get_instructions(code) if each.opcode in dis.hasname]
    for each in code.co_consts:
        if isinstance(each, types.CodeType):
            steps += steps_of(each)
    return steps


def scope_of(function: Any) -> Dict[str, Any]:
    """The values that it takes from outside, by name."""
    found = {}
    for step in steps_of(function.__code__):
        if step.opname == "LOAD_GLOBAL":
            found[step.argval] = function.__globals__.get(step.argval)
        elif step.opname == "IMPORT_NAME":
            found[step.argval] = sys.modules.get(step.argval)
    for name, cell in zip(function.__code__.co_freevars, function.__closure__ or ()):
        with contextlib.suppress(ValueError):  # it is not assigned yet
            found[name] = cell.cell_contents
    found.update(zip(reversed(parameters_of(function)), reversed(function.__defaults__ or ())))
    return found


def parameters_of(function: Any) -> Tuple[str, ...]:
    return tuple(function.__code__.co_varnames[:function.__code__.co_argcount])


def is_library_file(file: str) -> bool:
    return file.startswith(_LIBRARIES) or "-packages/" in file


def is_own(value: Any, owner: type) -> bool:
    """Whether it is a function of the program that declares `owner`, and not of a library."""
    if not is_a(value, types.FunctionType):
        return False
    file = value.__code__.co_filename
    package = str(value.__globals__.get("__name__")).partition(".")[0]
    return package == owner.__module__.partition(".")[0] or not is_library_file(file)


def constructors_of(cls: type) -> List[Any]:
    return [vars(base)[name] for base in cls.__mro__[:-1]
            for name in ("__new__", "__init__", "__post_init__") if name in vars(base)]


def reachable(roots: Iterable[Any], owner: type, attributes: Iterable[str] = ()) -> List[Any]:
    """What using `roots` may use, up to the first function of a library. Types are unknown, so each
    attribute that the code names is looked up in `owner` and in every object that is found."""
    found: Dict[int, Any] = {}
    pending, names = list(roots), {"__call__", "__wrapped__", *attributes}
    spaces = [members_of(owner)]
    while True:
        pending += [space.pop(name) for space in spaces for name in names.intersection(space)]
        if not pending:
            return list(found.values())
        while pending:
            value = pending.pop()
            if value is owner or id(value) in found:
                continue
            found[id(value)] = value
            spaces.append(members_of(value))
            pending += [getattr(value, name) for name in _WRAPPERS.get(type(value), ())]
            if is_own(value, owner):
                pending += scope_of(value).values()
                names.update(step.argval for step in steps_of(value.__code__)
                             if step.opname in ("LOAD_ATTR", "LOAD_METHOD", "IMPORT_FROM"))
            elif is_a(value, type):
                pending += constructors_of(value)


def functions_from(roots: Iterable[Any], owner: type) -> List[Any]:
    return [each for each in reachable(roots, owner) if is_own(each, owner)]


@functools.lru_cache(maxsize=1024)
def methods_of(cls: type) -> List[Any]:
    """Its methods other than constructors, and the program's functions that they may call."""
    return functions_from([member for name, member in members_of(cls).items()
                           if name not in ("__new__", "__init__", "__post_init__")], cls)


@functools.lru_cache(maxsize=16)
def _functions_in(source: str) -> Dict[Tuple[str, int], Any]:
    found: Dict[Tuple[str, int], Any] = {}
    with contextlib.suppress(SyntaxError):  # the file has been replaced
        for node in ast.walk(ast.parse(source)):
            if isinstance(node, ast.FunctionDef):
                line = node.decorator_list[0].lineno if node.decorator_list else node.lineno
                found[node.name, line] = node
    return found


class Source:
    """The syntax of a function. It is empty for a lambda, or if there is no source file."""

    def __init__(self, function: Any) -> None:
        code = function.__code__
        text = "".join(linecache.getlines(code.co_filename, function.__globals__))
        tree = _functions_in(text).get((code.co_name, code.co_firstlineno))
        self.body: List[ast.stmt] = tree.body if tree else []
        self.nodes = [node for statement in self.body for node in ast.walk(statement)]
        # After `for job in self.jobs`, a change to `job` is one to `self.jobs`.
        self._aliases: Dict[str, Path] = {}
        counts = collections.Counter(node.id for node in self.nodes if isinstance(node, ast.Name)
                                     and isinstance(node.ctx, ast.Store))
        for node in self.nodes:
            if isinstance(node, (ast.Assign, ast.For)):
                target = node.target if isinstance(node, ast.For) else node.targets[0]
                path = self.path(node.iter if isinstance(node, ast.For) else node.value)
                for each in getattr(target, "elts", [target]):
                    if path and isinstance(each, ast.Name) and counts[each.id] == 1:
                        self._aliases[each.id] = path

    def path(self, node: ast.AST) -> Path:
        """Empty for an expression that makes a new object."""
        if isinstance(node, ast.Name):
            return self._aliases.get(node.id, (node.id,))
        if isinstance(node, ast.Attribute):
            return (*(self.path(node.value) or ("",)), node.attr)
        if isinstance(node, ast.Subscript) and not isinstance(node.slice, ast.Slice):
            return self.path(node.value)
        if isinstance(node, ast.Call):
            if callee_of(node) == "type" and node.args:
                return (*self.path(node.args[0]), "__class__")
            if callee_of(node) in ("get", "setdefault", "values", "items"):
                return self.path(node.func)[:-1]
        return ()

    def changed_by(self, node: ast.AST) -> Path:
        """The attribute that this node assigns, or the object that it changes in place."""
        if isinstance(node, (ast.Attribute, ast.Subscript)) and not isinstance(node.ctx, ast.Load):
            return self.path(node if isinstance(node, ast.Attribute) else node.value)
        if not isinstance(node, ast.Call):
            return ()
        callee = callee_of(node)
        if callee in ("setattr", "__setattr__") and len(node.args) == 3:
            path, name = self.path(node.args[0]), node.args[1]
            return (*path, str(name.value)) if isinstance(name, ast.Constant) else path
        is_unbound = callee in _CHANGES_RECEIVER and self.path(node.func)[:-1] == ("dict",)
        if (is_unbound or callee in _CHANGES_ARGUMENT) and node.args:
            return self.path(node.args[0])
        return self.path(node.func)[:-1] if callee in _CHANGES_RECEIVER else ()


@functools.lru_cache(maxsize=None)
def source_of(function: Any) -> Source:
    """First called when a service loads. A worker may keep running after its file is replaced."""
    return Source(function)


def callee_of(call: ast.Call) -> str:
    return str(getattr(call.func, "attr", getattr(call.func, "id", "")))
