"""total_changes and lastrowid of a connection, which the service does not keep.

A result omits the rows of triggers and cascades, and its id 0 may also mean that no row has got an
id. Extra statements in the same message, the probes, supply what is missing.
"""
from __future__ import annotations

import re
from typing import Optional, Set, Tuple

from . import msgpack
from ._sql_rows import Result
from ._sql_text import Statement

# The library sends the earlier id with this one, so a 0 after it is the id of a row.
ID_PROBE = "SELECT last_insert_rowid()"
# With the space, the library does not take this for changes(), which would cost a PRAGMA.
TOTAL_PROBE = "SELECT total_changes ()n"
_PACKED_ZERO = re.compile(b"\0|\xc2|\xa10")
_HARMLESS_MAX = 1024

Zeros = Tuple[bytes, Tuple[bool, ...]]  # an INSERT, and which of its parameters are 0


class Counts:
    """Follows the results of one connection."""

    def __init__(self) -> None:
        self.changes = 0
        self.last_id = 0
        self.is_watched = False  # the program has read `changes`
        self.lacks_total = False  # a write has run since the last total
        self.changes_before = 0  # the present command or transaction
        self._service_id = 0  # last_insert_rowid() within that
        self._harmless: Set[Zeros] = set()

    def restart(self) -> None:
        """The service counts from 0 in each command and transaction."""
        self.changes_before, self._service_id, self.lacks_total = self.changes, 0, False

    def add(self, result: Result) -> None:
        self.changes += result.changes
        if result.changes and not result.final_id and (self._service_id or result.last_id):
            self.last_id = result.last_id = 0
        self.last_id = result.last_id or self.last_id
        if result.number:  # else the library has answered by itself
            self._service_id = result.final_id

    def add_total(self, total: object) -> None:
        """Takes the service's total_changes() of the present command or transaction."""
        assert isinstance(total, int)
        self.changes, self.lacks_total = max(self.changes, self.changes_before + total), False

    def suspect_zeros(self, statement: Statement, packed_values: bytes,
                      in_transaction: bool) -> Optional[Zeros]:
        """The zeros of an INSERT that needs ID_PROBE, because one may be the id of its row."""
        if not statement.inserts or not self.last_id or in_transaction and self._service_id:
            return None
        if not statement.has_zero and not _PACKED_ZERO.search(packed_values):
            return None
        values, _ = msgpack.unpack_at(packed_values, 0)
        if isinstance(values, dict):
            values = [values[name] for name in sorted(values, key=str)]
        places = tuple(value in (0, "0") for value in values)
        zeros = (statement.packed, places)
        is_suspect = (statement.has_zero or any(places)) and zeros not in self._harmless
        return zeros if is_suspect else None

    def note_harmless(self, zeros: Zeros) -> None:
        """These zeros have given a row another id, so they need no further probes."""
        if len(self._harmless) == _HARMLESS_MAX:
            self._harmless.clear()
        self._harmless.add(zeros)
