"""Stores the rows whose indexed fields a command has changed in place, before an index is read.

Comparing every row at every read would be quadratic. So a row is compared only while it is active,
and it stops being active when a change cannot go unnoticed:
 1 Its reference counts show that the method has dropped it. Reading it makes it active again.
 2 The method holds many rows, and a write barrier reports the next assignment to this one."""
from __future__ import annotations

import contextlib
from collections import Counter
from operator import is_
from sys import getrefcount
from typing import Any, Dict, Iterator, List, Sequence, Tuple, TypeVar

from ._indexed_parts import IndexedParts
from ._table import Table
from ._table_changes import read_back
from ._table_ffi import ORIGIN_UNKNOWN
from ._write_barrier import LISTED_REFERENCES, WriteBarrier, shares_vars

T = TypeVar("T")
# The barrier changes the user's classes, so it is used only beyond both of these.
HELD_ROWS_MAX, COMPARISONS_MAX = 8, 10_000


def _references_in(snapshot: List[Any]) -> Dict[int, int]:
    """How often a snapshot of _table_changes.py refers to each object, at least."""
    found = [id(value) for _, value, _, _ in snapshot]
    for kind, _, contents, _ in snapshot:
        if kind.record:
            found += map(id, contents)
    return Counter(found)


class HeldRows:
    """The rows of one indexed table that the running command has read or assigned."""

    def __init__(self, table: Table[Any, Any], paths: Sequence[Tuple[int, ...]],
                 may_observe: bool) -> None:
        self._table, self._call, self._may_observe = table, table._call, may_observe
        self._parts = IndexedParts(table._row, paths)
        self._leaves_of = self._parts.reader()
        self._stored: Dict[bytes, Sequence[Any]] = {}  # the leaves that the indexes have
        self._active: Dict[bytes, None] = {}  # in a reproducible order
        self._in_snapshot: Dict[bytes, Dict[int, int]] = {}
        self._barrier = WriteBarrier([(record.cls, name) for record, name in self._parts.fields()],
                                     self.check_unchanged)
        self._comparisons = self._next_sweep = 0

    def loaded(self, key: bytes, row: Any) -> Any:
        """The object that the method gets for a row that was just built."""
        if self._parts.has_dict:
            row = self._parts.observable(row)
        self.stored(key, row)
        return row

    def stored(self, key: bytes, row: Any) -> None:
        self._stored[key] = self._leaves_of(row)
        self._active[key] = None

    def check_storable(self, row: Any) -> None:
        """Raises ValueError if a later read would disagree with the indexes."""
        if self._table._row.has_code:
            later = read_back(self._table._row, row)
            for name in self._parts.differences(row, later):
                raise ValueError(f"the constructor would change the indexed field '{name}' when "
                                 "the row is read. Assign its new value yourself")

    def read_again(self, key: bytes) -> None:
        if key not in self._active:
            self.check_unchanged(key)
            self._active[key] = None

    def deleted(self, key: bytes) -> None:
        self._stored.pop(key, None)
        self._active.pop(key, None)
        self._in_snapshot.pop(key, None)

    def flushing(self, rows: Iterator[T]) -> Iterator[T]:
        """Flushes before each step of a scan."""
        self.flush()
        for each in rows:
            yield each
            self.flush()

    def flush(self) -> None:
        self._call.txn()
        if self._barrier.written:
            self._activate_written()
        self._store_changed()
        self._comparisons += len(self._active)
        if self._comparisons > self._next_sweep + 12:
            self._sweep()
            self._next_sweep = self._comparisons + 4 * len(self._active)  # amortizes the sweeps

    def _activate_written(self) -> None:
        while self._barrier.written:
            if (key := self._barrier.written.popitem()[0]) in self._stored:
                self._active[key] = None

    def _store_changed(self) -> None:
        table, tracked = self._table, self._call.tracked or {}
        for key in self._active:
            row = tracked[table._number, key][1]
            old, new = self._stored[key], self._leaves_of(row)
            if len(old) != len(new) or not all(map(is_, old, new)):
                encoded = table._encode_row(row)
                table._put(key, encoded, ORIGIN_UNKNOWN)
                # Without a snapshot, the row is checked and compared when the command ends.
                tracked[table._number, key] = (table, row, None, encoded)
                self._stored[key] = new

    def _sweep(self) -> None:
        held = list(filter(self._is_held, self._active))
        if self._may_observe and len(held) > HELD_ROWS_MAX and self._comparisons > COMPARISONS_MAX:
            # The newest row is the most likely one to change.
            held[:-1] = [key for key in held[:-1] if not self._barrier.observe(
                key, self._parts.containers(self._tracked(key)[1]))]
        self._active = dict.fromkeys(held)

    def _tracked(self, key: bytes) -> Any:
        return (self._call.tracked or {})[self._table._number, key]

    def _is_held(self, key: bytes) -> bool:
        """Any reference that is not accounted for here counts as the method's."""
        call, tracked = self._call, self._tracked(key)
        in_snapshot: Dict[int, int] = {}
        if type(tracked[2]) is list:
            in_snapshot = self._in_snapshot.get(key) or _references_in(tracked[2])
            self._in_snapshot[key] = in_snapshot
        containers = self._parts.containers(tracked[1])
        for place, count in zip(map(id, containers), map(getrefcount, containers)):
            # The 1 is the reference from its parent, or for the row from `tracked`.
            known = 1 + (place in call.origins) + (place in call.derived)
            if count > LISTED_REFERENCES + known + in_snapshot.get(place, 0):
                return True
        return any(map(shares_vars, containers))

    def check_unchanged(self, key: bytes) -> None:
        """Fails the call if a change has bypassed the barrier. A write would hide that."""
        if key in self._active or key in self._barrier.written or key not in self._stored:
            return
        if self._leaves_of(self._tracked(key)[1]) != self._stored[key]:
            text = (f"an indexed field of table '{self._table._name}' was changed without an "
                    "assignment, so a read of an index may have missed that. "
                    "Assign the field instead").encode()
            self._call.functions.fail(self._call.txn(), text, len(text))

    def end(self) -> None:
        with contextlib.suppress(AttributeError):  # such a row cannot be stored either
            for key in self._stored:  # also for a refusal, which may rest on a wrong read
                self.check_unchanged(key)
        self._stored, self._active, self._in_snapshot = {}, {}, {}
        self._comparisons = self._next_sweep = 0
        self._barrier.remove()
