"""Finds the fields of an index in the types of its table, and encodes values as those types."""
from __future__ import annotations

from typing import Any, List, NamedTuple, Optional, Tuple

from ._table_records import former_names_in
from ._table_values import TableValue


class IndexField(NamedTuple):
    name: str
    kind: TableValue  # never an optional
    may_be_absent: bool
    is_in_key: bool
    path: Tuple[int, ...]  # the position in each record or tuple

    def write(self, value: Any) -> Any:
        if value is None and self.may_be_absent:
            return None
        return (self.kind.write_key or self.kind.write)(value)


def without_optional(kind: TableValue) -> TableValue:
    return kind.parts[0] if kind.shape == "optional" else kind


def leaf_paths(kind: TableValue) -> List[Tuple[int, ...]]:
    """To the elements of a tuple, or else to the value itself."""
    is_tuple = kind.shape in ("tuple", "record")
    return [(i,) for i in range(len(kind.parts))] if is_tuple else [()]


def _has_spellings(kind: TableValue) -> bool:
    return kind.has_spellings or any(map(_has_spellings, kind.parts))


def _position(kind: TableValue, name: str, is_key: bool) -> Optional[int]:
    kind = without_optional(kind)
    for position, field in enumerate(kind.record.fields if kind.record else ()):
        if name in (field.name, *(field.former_names or former_names_in(field.hint))):
            return position
    is_numbered = is_key or kind.shape == "tuple"
    return int(name) if is_numbered and name in map(str, range(len(kind.parts))) else None


def find_field(key: TableValue, row: TableValue, name: str) -> IndexField:
    """The library checks whether an index can have a field of that type."""
    steps = name.split(".")
    is_key = steps[0] != "$row" and _position(row, steps[0], False) is None
    kind, path, may_be_absent = key if is_key else row, [], False
    for step in steps[steps[0] in ("$key", "$row"):]:
        position = _position(kind, step, is_key)
        if position is None:
            raise TypeError(f"cannot index '{name}': the table has no such field. Name a field of "
                            f"{row.text}, or '$key'")
        may_be_absent = may_be_absent or kind.shape == "optional"
        kind = without_optional(kind).parts[position]
        path.append(position)
    if _has_spellings(kind):
        raise TypeError(f"cannot index '{name}': its type is stored as text with several "
                        "spellings, so the index would miss older and imported rows. Declare the "
                        "field as str, and store str(value) in your commands")
    return IndexField(name, without_optional(kind), may_be_absent or kind.shape == "optional",
                      is_key, tuple(path))
