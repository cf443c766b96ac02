"""The interface of the C extension, whose source is in bindings/python/extension."""
from typing import Any, Callable, Dict, Tuple

INTERFACE: int


def set_interrupt_check(check: Callable[[BaseException], bool], /) -> None:
    """An exception for which `check` is true reaches the caller, and causes no fallback."""


class Codec:
    """Converts the usual values of one type, and calls `fallback` with any other input."""

    def __init__(self, plan: Tuple[Any, ...], fallback: Callable[[Any], Any], /) -> None: ...
    def decode(self, raw: bytes, /) -> Any: ...
    def encode(self, value: Any, /) -> bytes: ...


class Batch:
    """Iterates over the rows in `raw`, where keys and rows alternate. It stops early at an unusual
    key or row, and when `versions[table]` is no longer `version`."""

    def __init__(self, keys: Codec, rows: Codec, raw: bytes, with_keys: bool,
                 versions: Dict[int, object], table: int, version: object, /) -> None: ...

    def __iter__(self) -> Batch: ...
    def __next__(self) -> Any: ...

    def progress(self) -> Tuple[bytes, bool]:
        """The key of the last row that it gave, if any, and whether it has given all rows."""
