"""Searches the source of a record's constructors for assignments that may change a field."""
from __future__ import annotations

import ast
import enum
from typing import Any, Iterator, List, Optional, Sequence, Tuple

from ._table_attributes import CLOCK, INIT_VAR, fields_from
from ._table_records import Field, Record, is_generated
from ._table_source import Path, Source, callee_of, functions_from, parameters_of, source_of

Route = Sequence[Tuple[Record, Field]]  # from a record through nested ones to a scalar
_TAKE_FIELDS = ("__new__", "__init__")


def _run_by_a_read(cls: type) -> List[Any]:
    roots = [getattr(cls, name, None) for name in (*_TAKE_FIELDS, "__post_init__")]
    found = functions_from([each for each in roots if not is_generated(each)], cls)
    overridden = [vars(base).get(each.__name__) for each in found
                  if "super" in each.__code__.co_names for base in cls.__mro__]
    return functions_from([each for each in found + overridden if not is_generated(each)], cls)


def _writes(source: Source) -> Iterator[Tuple[Path, Optional[ast.expr]]]:
    """Each changed attribute or object, with its new value if an expression gives that."""
    values = {id(target): node.value for node in source.nodes
              if isinstance(node, (ast.Assign, ast.AnnAssign))
              for target in (node.targets if isinstance(node, ast.Assign) else [node.target])}
    for node in source.nodes:
        value = values.get(id(node))
        if isinstance(node, ast.Tuple) and isinstance(value, ast.Tuple):
            values.update(zip(map(id, node.elts), value.elts))
        path = source.changed_by(node)
        if path[-1:] == ("__dict__",):
            key = getattr(node, "slice", None)
            yield (*path[:-1], *([str(key.value)] if isinstance(key, ast.Constant) else [])), value
        elif path and isinstance(node, ast.Call) and callee_of(node) in ("setattr", "__setattr__"):
            yield path, node.args[2]
        elif path[1:]:  # a variable that is changed in place is a container, and no record
            yield path, value


class _Function:
    """A constructor, or a function that it may call."""

    def __init__(self, function: Any) -> None:
        self._source = source_of(function)
        self._takes_fields = function.__name__ in _TAKE_FIELDS
        scope = function.__qualname__.rpartition(".")[0]
        is_method = scope and not scope.endswith(">") and parameters_of(function)[:1] == ("self",)
        self._class_name = scope if is_method else None

    def _may_refer_to(self, variable: str, record: Record) -> bool:
        return variable != "self" or self._class_name in (
            None, *(base.__qualname__ for base in record.cls.__mro__))

    def _is_stored(self, value: Optional[ast.expr], field: Field, target: Path = ()) -> bool:
        """Whether the expression has the value that the field was read with."""
        if isinstance(value, ast.Call) and len(value.args) == 1 and not value.keywords:
            return ((field.hint in (str, int, bool, bytes) or isinstance(field.hint, enum.EnumMeta))
                    and callee_of(value) == field.hint.__name__
                    and self._is_stored(value.args[0], field, target))
        if isinstance(value, ast.Attribute):
            return self._source.path(value) == target
        return (self._takes_fields and isinstance(value, ast.Name) and value.id == field.name
                and not any(isinstance(node, ast.Name) and isinstance(node.ctx, ast.Store)
                            and node.id == field.name for node in self._source.nodes))

    def assigns(self, route: Route) -> bool:
        names = tuple(field.name for _, field in route)
        return any(path[1:] == names[:len(path) - 1] and self._may_refer_to(path[0], route[0][0])
                   and not (path[1:] and self._is_stored(value, route[len(path) - 2][1], path))
                   for path, value in _writes(self._source))

    def passes_changed(self, record: Record, field: Field) -> bool:
        """As in `super().__init__(f(city))`."""
        for call in self._source.nodes if self._may_refer_to("self", record) else ():
            if isinstance(call, ast.Call) and callee_of(call) in _TAKE_FIELDS:
                passed = [each.value for each in call.keywords if each.arg == field.name] or [
                    each for each in call.args
                    if any(getattr(node, "id", "") == field.name for node in ast.walk(each))]
                if passed and not any(self._is_stored(each, field) for each in passed):
                    return True
        return False


def find_assignment(route: Route) -> Optional[str]:
    """The name of a function that may give the scalar another value than the stored one."""
    for depth, (record, field) in enumerate(route):
        if not (record.may_derive_fields and record.takes_fields) or any(
                fields_from(origin, record, [field.name]) for origin in (CLOCK, INIT_VAR)):
            continue  # a read runs no constructor, or restores the stored value
        for each in sorted(_run_by_a_read(record.cls), key=lambda it: str(it.__qualname__)):
            function = _Function(each)
            if function.passes_changed(record, field) or any(
                    function.assigns(route[inner:]) for inner in range(depth, len(route))):
                return str(each.__qualname__)
    return None
