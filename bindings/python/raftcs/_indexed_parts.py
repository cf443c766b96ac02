"""Walks the parts of a row object on which the indexes of its table depend."""
from __future__ import annotations

from typing import Any, Callable, List, Sequence, Tuple

from ._index_fields import without_optional
from ._table_codec import generate, listed
from ._table_records import Record
from ._table_values import TableValue
from ._write_barrier import ObservedDict


class IndexedParts:
    """A tree, whose leaves are the indexed scalars. `paths` are those of IndexField."""

    def __init__(self, kind: TableValue, paths: Sequence[Tuple[int, ...]]) -> None:
        self._is_optional = kind.shape == "optional"
        self._kind = kind = without_optional(kind)
        if () in paths and kind.shape == "tuple":
            paths = [(i,) for i in range(len(kind.parts))]
        self._is_dict = kind.record is not None and issubclass(kind.record.cls, dict)
        self._children: List[Tuple[Any, IndexedParts]] = [
            (kind.record.names[i] if kind.record else i,
             IndexedParts(kind.parts[i], [path[1:] for path in paths if path[:1] == (i,)]))
            for i in sorted({path[0] for path in paths if path})]
        # A field of bytes may hold a bytearray.
        self._is_flat = kind.record is not None and not self._is_optional and not any(
            part._children or part._kind.text.startswith("bytes") for _, part in self._children)
        self.has_dict: bool = self._is_dict or any(part.has_dict for _, part in self._children)

    def fields(self) -> List[Tuple[Record, str]]:
        """The fields of records on the way to the leaves."""
        record = self._kind.record
        own = [(record, name) for name, _ in self._children] if record else []
        return own + [field for _, part in self._children for field in part.fields()]

    def differences(self, a: Any, b: Any, name: Any = "$row") -> List[Any]:
        """The names of the leaves that two valid values would store differently."""
        if a is None or b is None:
            return [] if a is b else [name]
        if not self._children:
            return [] if a == b or self._kind.write(a) == self._kind.write(b) else [name]
        return [found for child, part in self._children
                for found in part.differences(self._child(a, child), self._child(b, child), child)]

    def reader(self) -> Callable[[Any], Sequence[Any]]:
        """A function that gives the leaves of a row, which are immutable."""
        def read(row: Any) -> Sequence[Any]:
            leaves: List[Any] = []
            self._collect(row, leaves, [])
            return leaves

        if not self._is_flat:
            return read
        access = "row.get({!r})" if self._is_dict else "getattr(row, {!r})"
        read_flat: Callable[[Any], Sequence[Any]] = generate(
            "row", ["return " + listed(access.format(name) for name, _ in self._children)], {})
        return read_flat

    def containers(self, row: Any) -> List[Any]:
        """The objects through which a leaf can be replaced."""
        if self._is_flat:
            return [row]
        found: List[Any] = []
        self._collect(row, [], found)
        return found

    def _collect(self, value: Any, leaves: List[Any], containers: List[Any]) -> None:
        if isinstance(value, bytearray):
            containers.append(value)
            leaves += (*value, self)  # small integers are shared objects; `self` marks the end
        elif value is None or not self._children:
            leaves.append(value)
        else:
            containers.append(value)
            for name, part in self._children:
                part._collect(self._child(value, name), leaves, containers)

    def _child(self, value: Any, name: Any) -> Any:
        try:
            return getattr(value, name) if self._kind.record and not self._is_dict else value[name]
        except (AttributeError, LookupError, TypeError):  # absent, or encoding will report it
            return None

    def observable(self, value: Any) -> Any:
        """A value that was just read, with an ObservedDict in place of each dict in the tree."""
        record = self._kind.record
        # A constructor may have kept another reference to the dict.
        if value is None or record is None or record.has_code:
            return value
        parts = {name: part.observable(child) for name, part in self._children
                 if part.has_dict and (child := self._child(value, name)) is not None}
        return ObservedDict(value, **parts) if self._is_dict else record.with_values(value, parts)
