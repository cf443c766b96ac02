"""Makes up stored values that the usual normalizations change."""
from __future__ import annotations

import ast
import contextlib
from random import Random
from typing import Any, Dict, Sequence

from ._table_values import TableValue

_TEXTS = ("a", "Ab", " a  b ", "", "Ann+b@Example.com", "+1 (555) 123-4567")
_PARSED_TEXTS = ("10.0.0.1", "::1", "09:30:00", "https://example.com/")
_SCALARS: Dict[str, Sequence[Any]] = {
    "str": _TEXTS,
    "bytes": [each.encode() for each in _TEXTS],
    "bool": (False, True),
    "float": (1.0, 0.0, -1.5),
    "int": (1, 0, -1, 127),  # small, because a constructor may allocate that many items
    "uint": (1, 0, 127),
    "timestamp": ("2026-01-31T08:30:00.000000000Z", "2026-01-31T08:30:01.234000000Z"),
    "date": ("2026-01-31",),
    "duration": (0, 1_234_000_000),
    "uuid": ("0b1e6c52-7a2f-4c1d-9e33-5f0a8d2c4b71",),
    "decimal": ("1", "1.23456", "-1"),
    "json": ("1", "{}", '"a"'),
}


def _scalar(kind: TableValue, generator: Random) -> Any:
    name, bracket, rest = kind.text.partition("[")
    if bracket:
        listed = ast.literal_eval(bracket + rest)
        return generator.choice(listed) if name == "enum" else b"A" * listed[0]
    if name == "str" and not (kind.is_basic or kind.has_code):
        for text in _PARSED_TEXTS:
            with contextlib.suppress(ValueError):
                return kind.write(kind.read(text))
    return generator.choice(_SCALARS[name.rstrip("0123456789")])


def sample_of(kind: TableValue, generator: Random) -> Any:
    """In the form that the library pickles."""
    if not kind.shape:
        return _scalar(kind, generator)
    parts = [sample_of(part, generator) for part in kind.parts]
    if kind.shape in ("record", "tuple"):
        return parts
    if kind.shape == "optional":
        return generator.choice([None, parts[0]])
    if kind.shape == "map":
        return generator.choice([{}, {parts[0]: parts[1]}])
    return generator.choice([[], parts])
