"""Reads annotations alike in every version of Python."""
from __future__ import annotations

import ast
import inspect
import sys
import typing
from typing import Any, Dict


class _Unions(ast.NodeTransformer):
    def visit_BinOp(self, node: ast.BinOp) -> ast.AST:
        self.generic_visit(node)
        if not isinstance(node.op, ast.BitOr):
            return node
        parts = f"{ast.unparse(node.left)}, {ast.unparse(node.right)}"
        return ast.parse(f"__import__('typing').Union[{parts}]", mode="eval").body


def _hints_without_union_operator(owner: Any, extras: bool) -> Dict[str, Any]:
    hints = {}
    for each in reversed(owner.__mro__) if isinstance(owner, type) else [inspect.unwrap(owner)]:
        names = getattr(each, "__globals__", None) or vars(sys.modules[each.__module__])
        annotations = dict(getattr(each, "__annotations__", {}))
        for name, annotation in annotations.items():
            text = getattr(annotation, "__forward_arg__", annotation)
            if isinstance(text, str):
                annotations[name] = ast.unparse(_Unions().visit(ast.parse(text, mode="eval")))
        hints.update(typing.get_type_hints(type("Hints", (), {"__annotations__": annotations}),
                                           names, include_extras=extras))
    return hints


def hints_of(owner: Any, extras: bool = False) -> Dict[str, Any]:
    """As typing.get_type_hints, which in Python 3.9 cannot evaluate a postponed `X | None`."""
    try:
        return typing.get_type_hints(owner, include_extras=extras)
    except TypeError:
        if sys.version_info >= (3, 10):
            raise
        return _hints_without_union_operator(owner, extras)


def own_annotations(cls: type) -> Dict[str, Any]:
    """Without evaluating those that are postponed."""
    if sys.version_info >= (3, 14):
        import annotationlib
        return annotationlib.get_annotations(cls, format=annotationlib.Format.FORWARDREF)
    return dict(vars(cls).get("__annotations__", {}))
