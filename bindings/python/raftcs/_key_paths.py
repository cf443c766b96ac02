"""Makes the paths of key files absolute, for settings that open further clients after a chdir."""
from __future__ import annotations

import os
from typing import TYPE_CHECKING, Dict, Mapping, cast

from .config import Config, Value, _written, settings

if TYPE_CHECKING:
    from ._base import Source

_KEY_SETTINGS = ("security.key", "security.server_keys")


def _absolute(item: str) -> str:
    """An item that is no file is a key. A list cannot hold a path with a comma."""
    name = item.strip()
    if os.path.isabs(name) or not os.path.exists(name) or "," in os.getcwd():
        return item
    return os.path.join(os.getcwd(), name) if os.path.exists(os.getcwd()) else item


def absolute_key_paths(values: Mapping[str, object]) -> Dict[str, str]:
    """Returns new values for the settings that name a relative file."""
    given = {name: _written(name, cast(Value, values[name]))
             for name in _KEY_SETTINGS if name in values}
    return {name: absolute for name, text in given.items()
            if (absolute := ",".join(map(_absolute, text.split(",")))) != text}


def with_absolute_key_paths(source: Source) -> Source:
    """Returns the source itself if it names no relative file, and otherwise a copy."""
    values: Mapping[str, object] = {}
    if isinstance(source, Config):
        values = {row.name: source[row.name] for row in settings()
                  if source[row.name] != row.default}
    elif isinstance(source, Mapping):
        values = source
    absolute = absolute_key_paths(values)
    if not absolute:
        return source
    copy = {**values, **absolute}
    return Config(copy) if isinstance(source, Config) else copy
