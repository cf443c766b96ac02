"""Commits a transaction so that rowcount and lastrowid are right when they are read afterwards.

COMMIT re-executes the statements, and replies only with the total of changes and the last row id.
Other values that a cursor can still show are sent as expectations. The program has not seen them,
so a mismatch is no conflict: they are refreshed, and the refused COMMIT is sent again.
"""
from __future__ import annotations

from copy import copy
from typing import List, Set, Tuple

from . import _ffi, _sql_wire as wire, msgpack
from ._sql_errors import ServiceError
from ._sql_rows import Result
from ._sql_text import kind_of
from ._sql_wire import Ask, Step, Talk

ATTEMPTS = 8  # with expectations; then it commits without them, and the values are unknown
# Reserved row ids leave gaps, so they are used only when other writers keep taking the next id.
RESERVES_FROM = 2


def commit(steps: List[Step], readable: Set[Result], name: bytes,
           turn: int) -> Talk[Tuple[int, int]]:
    """Returns the total of changes and the last row id. Cursors refer to the `readable` results."""
    last = next((i for i in reversed(range(len(steps))) if _may_insert(steps[i])), 0)
    counts = {step.result for step in steps if step.result in readable
              and kind_of(step.sql).changes and not step.result.saw_changes}
    ids = {step.result for step in steps[:last] if step.result in readable
           and kind_of(step.sql).verb in ("INSERT", "REPLACE") and not _saw_id(step)}
    unseen = counts | ids
    # Without digests a step was never tried, as with late_errors.
    expected = {i: step.result for i, step in enumerate(steps)
                if step.result in unseen and step.digests}
    reply, is_too_large = None, False
    for attempt in range(ATTEMPTS if expected else 0):
        sent = list(steps)
        for i, result in expected.items():
            sent[i] = _copy(steps[i], copy(result), result not in ids or attempt >= RESERVES_FROM)
            sent[i].result.saw_changes |= result in counts
            sent[i].result.saw_id |= result in ids and bool(result.changes and result.last_id)
        try:
            reply = yield Ask(True, wire.commit(sent, name))
        except ServiceError as error:
            if error.status != _ffi.ERR_TOO_LARGE:
                raise
            is_too_large = True
            break
        first = min(expected)
        if (reply.app_code not in (wire.CONFLICT, wire.REFUSED)
                or msgpack.unpack(reply.data)[0] < first):
            unseen.difference_update(expected.values())
            break
        failed, reply = msgpack.unpack(reply.data)[0], None
        reserved = ids if attempt + 1 >= RESERVES_FROM else set()
        if failed not in expected or not (yield from _refresh(steps, first, reserved, name, turn)):
            break
    if reply is None:
        reply = yield Ask(True, wire.commit(steps, name))
    changes, last_id = wire.committed(reply, steps)
    if is_too_large and changes == sum(step.result.changes for step in steps):
        counts.clear()  # a bulk load has no room for expectations, so its total has to do
    for result in unseen:
        result.lacks_changes, result.lacks_id = result in counts, result in ids
    for step in steps[last:]:
        step.result.last_id = last_id
    return changes, last_id


def _may_insert(step: Step) -> bool:
    kind = kind_of(step.sql)
    return not (kind.reads or kind.savepoint or kind.verb in ("UPDATE", "DELETE"))


def _saw_id(step: Step) -> bool:
    return step.result.saw_id or step.result.fetched > 0


def _copy(step: Step, result: Result, may_reserve_id: bool) -> Step:
    other = copy(step)
    other.result = result
    if not may_reserve_id:  # the service reserves one only if the text begins with its verb
        other.sql = ";" + step.sql
    return other


def _refresh(steps: List[Step], first: int, reserved: Set[Result], name: bytes,
             turn: int) -> Talk[bool]:
    """Tries the steps from `first` on again, and updates the values that the program has not seen.
    Returns False if a step fails."""
    old = [step for step in steps[first:] if not step.refused]
    again = steps[:first] + [_copy(step, Result(), step.result in reserved or _saw_id(step))
                             for step in old]
    reply = yield Ask(False, wire.attempt(again, name, 0, turn))
    if reply.app_code != wire.OK:
        return False
    for step, new in zip(old, wire.tried(reply, again)):
        if step.digests and not step.result.saw_changes:
            step.result.changes = new.changes
        if not _saw_id(step):
            step.result.last_id = new.last_id
    return True
