"""Finds out from the source where the values of a record's attributes come from."""
from __future__ import annotations

import ast
import functools
import inspect
from typing import Any, Iterable, Iterator, List, Set, Tuple

from ._table_defaults import is_impure
from ._table_records import Record, is_generated
from ._table_source import (callee_of, constructors_of, functions_from, members_of, parameters_of,
                            scope_of, source_of, steps_of)

# Values flow between names: "x" is a variable, ".x" an attribute, and "x()" what a call passes.
Flow = Tuple[Set[str], Set[str]]  # from and to
CLOCK = "a clock or random numbers"
INIT_VAR = "an argument that is no field"


def _inputs(trees: Iterable[ast.AST], function: Any, owner: type) -> Set[str]:
    nodes = [node for tree in trees for node in ast.walk(tree)]
    variables = {node.id for node in nodes if isinstance(node, ast.Name)}
    attributes = {node.attr for node in nodes if isinstance(node, ast.Attribute)}
    found = variables | {"." + name for name in attributes}
    if is_impure(map(scope_of(function).get, variables), owner, attributes):
        found.add(CLOCK)
    return found


def _flows_in(function: Any, owner: type) -> Iterator[Flow]:
    source, name = source_of(function), function.__code__.co_name
    receiver = parameters_of(function)[:1]

    def name_of(path: Tuple[str, ...]) -> str:
        return "." + path[1] if len(path) > 1 and path[:1] == receiver else path[0]

    def visit(statement: ast.AST, conditions: Set[str]) -> Iterator[Flow]:
        children = list(ast.iter_child_nodes(statement))
        blocks = [each for each in children
                  if any(isinstance(node, ast.stmt) for node in ast.walk(each))]
        head = [each for each in children if each not in blocks]
        inputs = conditions | _inputs(head, function, owner)
        for node in (node for each in head for node in ast.walk(each)):
            if path := source.changed_by(node):
                yield set(inputs), {name_of(path)}
            if isinstance(node, ast.Name) and isinstance(node.ctx, ast.Store):
                yield set(inputs), {node.id}
            elif isinstance(node, ast.alias) and is_impure([function], owner):  # a local import
                yield {CLOCK}, {node.asname or node.name}
            elif isinstance(node, ast.Call):
                passed = _inputs([*node.args, *node.keywords], function, owner)
                yield conditions | passed, {callee_of(node) + "()"}
                # The callee may change its receiver and its arguments in place.
                paths = map(source.path, [*node.args, *(each.value for each in node.keywords)])
                used = conditions | _inputs([node], function, owner)
                yield used, {name_of(each) for each in (*paths, source.path(node.func)[:-1])
                             if each and each != receiver}
        if isinstance(statement, ast.Assign):  # after `a = b = []`, a change to one is one to both
            same = {name_of(each) for each in map(source.path, statement.targets) if each}
            yield same, same
        elif isinstance(statement, ast.Return):
            yield set(inputs), {name, "." + name}
        elif isinstance(statement, (ast.Try, ast.FunctionDef)):  # any part may decide the outcome
            inputs |= _inputs(blocks, function, owner)
            yield set(inputs), {getattr(statement, "name", "")}
        for block in blocks:
            yield from visit(block, inputs)
        if any(isinstance(node, (ast.Return, ast.Break, ast.Continue))
               for node in ast.walk(statement)):
            conditions |= inputs  # they decide whether the next statements run

    conditions = {name + "()"}
    for statement in source.body:
        yield from visit(statement, conditions)


@functools.lru_cache(maxsize=1024)
def _flows_of(record: Record, origin: str) -> List[Flow]:
    """Empty if the constructor does not use `origin`."""
    # A read passes every field, so the factories in a generated __init__ do not run.
    roots = [each for each in constructors_of(record.cls) if not is_generated(each)]
    if not (is_impure(roots, record.cls) if origin == CLOCK else record.other_inputs):
        return []
    flows = [({INIT_VAR}, set(record.other_inputs))]
    if hasattr(record.cls, "__post_init__"):  # it may give them other names
        _, *names = inspect.signature(record.cls.__post_init__).parameters
        flows.append(({INIT_VAR}, set(names)))
    for function in functions_from(roots, record.cls):
        flows += _flows_in(function, record.cls)
    return flows


def _has_setters(cls: type) -> bool:
    members = members_of(cls)
    if inspect.isfunction(members["__setattr__"]) and not is_generated(members["__setattr__"]):
        return True
    return any(each.fset if isinstance(each, property)
               else inspect.isfunction(getattr(type(each), "__set__", None))
               for each in members.values())


def fields_from(origin: str, record: Record, changed: List[str]) -> List[str]:
    """Of the fields that a run of the constructor has changed, those that may depend on `origin`,
    which is CLOCK or INIT_VAR. That includes a field whose assignment is not found."""
    flows = _flows_of(record, origin)
    if not flows:
        return []
    if _has_setters(record.cls):  # any assignment may then change any field
        return changed
    kept = {"." + name for name in record.names if name not in changed}
    assigned = {name for _, outputs in flows for name in outputs}
    reached = {origin, *("." + name for name in changed)} - assigned
    while more := {name for inputs, outputs in flows if inputs & reached
                   for name in outputs} - kept - reached:
        reached |= more
    return [name for name in changed if "." + name in reached]


@functools.lru_cache(maxsize=1024)
def constructor_attributes(cls: type) -> Set[str]:
    """Those that its constructor may set, perhaps only for some arguments."""
    found = set(getattr(cls, "__private_attributes__", ()))  # a validator of pydantic may set them
    for function in functions_from(constructors_of(cls), cls):
        code = function.__code__
        found.update(step.argval for step in steps_of(code) if step.opname == "STORE_ATTR")
        found.update(each for each in code.co_consts if isinstance(each, str))  # for setattr()
    return found
