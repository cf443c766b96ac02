"""A typed client's declaration of a method, by which the library adapts calls to other code."""
from __future__ import annotations

from ctypes import byref, sizeof

from . import _ffi

CALL_ON_CALLER = 1  # RAFTCS_CALL_ON_CALLER
CALL_BLOCKING = 2  # RAFTCS_CALL_BLOCKING
CALL_REPEAT = 4  # RAFTCS_CALL_REPEAT
CONSISTENCIES = (_ffi.LINEARIZABLE, _ffi.STALE, _ffi.OWN_WRITES)  # each at its own number


class Declared:
    """It keeps the options of the usual calls, by consistency."""

    def __init__(self, declaration: str, is_blocking_command: bool) -> None:
        self.text = declaration.encode(errors="replace")
        self.flags = CALL_BLOCKING if is_blocking_command else 0
        self.options = tuple(self._options(self.flags, each) for each in CONSISTENCIES)
        self.on_caller = [byref(self._options(CALL_ON_CALLER, each)) for each in CONSISTENCIES]

    def _options(self, flags: int, consistency: int) -> _ffi.CallOptions:
        return _ffi.CallOptions(sizeof(_ffi.CallOptions), flags, consistency=consistency,
                                declaration=self.text)
