"""Finds out whether a command has changed a row, and whether storing the row would lose anything.

A snapshot holds the objects in a row, which are compared by identity. That needs no encoding, and
tells 1 from True and Decimal("1.5") from Decimal("1.50")."""
from __future__ import annotations

from collections import abc, deque
from itertools import chain, cycle
from math import isclose
from operator import is_
from typing import Any, Callable, Dict, Iterable, Iterator, List, NamedTuple, Sequence, Set, Tuple

from ._table_attributes import constructor_attributes
from ._compiled_codec import fast_pack, fast_parse
from ._table_codec import generate, listed, variables
from ._table_records import MISSING, Record, slots_of
from ._table_values import TableValue

# By the id() of a record: that record, and its attributes as they were when it was read.
Derived = Dict[int, Tuple[Any, Dict[str, Any]]]
CONTAINERS = (list, dict, set, deque, bytearray)


def _contents(kind: TableValue, value: Any) -> Sequence[Any]:
    if kind.record is not None:
        return kind.record.values(value)
    if isinstance(value, bytearray):
        return bytes(value)
    return tuple(chain.from_iterable(value.items()) if isinstance(value, abc.Mapping) else value)


def _containers(kind: TableValue, value: Any) -> Iterator[Tuple[TableValue, Any, Sequence[Any]]]:
    """The records and collections in a valid value, each with its type and contents."""
    kind = kind.parts[0] if kind.shape == "optional" else kind
    if value is None or not (kind.shape or isinstance(value, (dict, list, tuple, bytearray))):
        return
    contents = _contents(kind, value)
    yield kind, value, contents
    parts = [kind] if kind.text == "json" else kind.parts
    if any(part.is_mutable or part.has_code for part in parts):
        for part, item in zip(cycle(parts), contents):
            if part.is_mutable or part.has_code:
                yield from _containers(part, item)


def _is_equal(a: Any, b: Any) -> bool:
    try:
        return a is b or bool(a == b)
    except (ValueError, TypeError, RecursionError):  # an array of numpy, or a cycle
        return False


class Watcher(NamedTuple):
    snapshot: Callable[[Any, Derived], Any]
    is_unchanged: Callable[[Any, Any], bool]  # takes a row and its snapshot
    needs_check: Callable[[Any], bool]  # False: check_row() would find nothing


def is_simple(kind: TableValue) -> bool:
    """Whether it is a record that only an assignment can change."""
    record = kind.record
    return not (record is None or kind.has_code or issubclass(record.cls, dict)
                or any(part.is_mutable for part in kind.parts)
                or not set(slots_of(record.cls)) <= set(record.names))


def watcher_of(kind: TableValue) -> Watcher:
    record = kind.record
    if record is None or not is_simple(kind):
        has_records = "{" in kind.text
        return Watcher(lambda row, derived: _snapshot(kind, row, derived), _is_unchanged,
                       lambda row: has_records)
    fields = [f"row.{name}" for name in record.names]
    is_plain = "type(row) is cls"
    if record.cls.__dictoffset__:
        is_plain += f" and len(row.__dict__) == {len({*record.names} - {*slots_of(record.cls)})}"
    is_same = " and ".join([*(f"{field} is v{i}" for i, field in enumerate(fields)), is_plain])
    scope = {"cls": record.cls}
    return Watcher(generate("row, derived", [f"return {listed(fields)}"], scope),
                   generate("row, old", [f"{variables(kind)} = old", f"return {is_same}"], scope),
                   generate("row", [f"return not ({is_plain})"], scope))


def _copy_of(item: Any, depth: int = 4) -> Any:
    """Copies nested containers, but not the objects in them. The depth ends a cycle."""
    if depth == 0 or not isinstance(item, CONTAINERS):
        return item
    if type(item) is list:
        return [_copy_of(each, depth - 1) for each in item]
    copy = item.copy()
    if isinstance(copy, dict):
        for key, each in list(copy.items()):
            copy[key] = _copy_of(each, depth - 1)
    return copy


def _copied(attributes: Iterable[Tuple[str, Any]]) -> Dict[str, Any]:
    return {name: _copy_of(item) for name, item in attributes}


def _snapshot(row_kind: TableValue, row: Any, derived: Derived) -> List[Any]:
    snapshot = []
    for kind, value, contents in _containers(row_kind, row):
        extras = kind.record and kind.record.extras(value)
        if extras or (kind.record and kind.record.has_code):
            extras = _copied(extras.items()) if extras else {}
            derived[id(value)] = (value, extras)
        if kind.record and kind.record.may_derive_fields:
            derived[id(value)] = (value, _copied(zip(kind.record.names, contents)) | (extras or {}))
        snapshot.append((kind, value, contents, extras))
    return snapshot


def _is_unchanged(_row: Any, snapshot: List[Any]) -> bool:
    for kind, value, old, extras in snapshot:
        new = _contents(kind, value)
        if len(new) != len(old) or not all(map(is_, new, old)):
            return False
        if kind.record and not _is_equal(kind.record.extras(value), extras):
            return False
    return True


def read_back(kind: TableValue, value: Any) -> Any:
    return kind.read(fast_parse(fast_pack(kind.write(value))))


def _is_close(a: Any, b: Any) -> bool:
    """A running total and a new sum differ by rounding."""
    return isclose(a, b, rel_tol=1e-14) if type(a) is type(b) is float else _is_equal(a, b)


def _stale_fields(kind: TableValue, record: Record, copy: Any) -> List[str]:
    """Warnings about the fields that the constructor would derive or normalize differently. One
    that changes each time, such as a hash, was converted on purpose. May change `copy`."""
    def rebuilt(value: Any) -> Any:
        return record.build(dict(zip(record.names, record.values(value))))

    # A dataclass of pydantic 1 resets a field that has an alias.
    if not record.has_code or hasattr(record.cls, "__pydantic_model__"):
        return []
    stored = kind.write(copy)  # the constructor may change a list in place
    try:
        once = kind.write(copy := rebuilt(copy))
        twice = once if once == stored else kind.write(rebuilt(copy))
    except Exception:  # it need not accept its own results
        return []
    return [f"{record.cls.__name__}.{name} is stored and read as it is, although the constructor "
            "would change it. Assign it yourself, or make it a @property"
            for name in record.names if stored[name] != once[name] == twice[name]]


def stale_fields_in(row_kind: TableValue, row: Any) -> Iterator[str]:
    """Warnings about a row that was read, which older code may have stored."""
    for kind, value, _ in _containers(row_kind, row):
        if kind.record and kind.record.has_code:
            yield from _stale_fields(kind, kind.record, read_back(kind, value))


def _set_by_constructors(row_kind: TableValue, row: Any, derived: Derived) -> Set[str]:
    """The attributes that the row's new records may have set, also in the records inside them."""
    new = {kind.record.cls for kind, value, _ in _containers(row_kind, row)
           if kind.record and kind.record.has_code and id(value) not in derived}
    rebuilt = _containers(row_kind, read_back(row_kind, row)) if new else ()
    return {name for kind, value, _ in rebuilt if kind.record
            for name in kind.record.extras(value)}.union(*map(constructor_attributes, new))


def _is_overwritten(kind: TableValue, record: Record, value: Any, name: str) -> bool:
    """Whether the constructor sets this field without regard to the value that it gets."""
    values = dict(zip(record.names, record.values(read_back(kind, value))))
    try:
        return _is_equal(getattr(record.build({**values, name: object()}), name), values[name])
    except Exception:  # so it uses the value
        return False


def _check_derived_fields(kind: TableValue, record: Record, value: Any, copy: Any,
                          as_read: Dict[str, Any]) -> Iterator[str]:
    """`copy` is the value as a later call will read it."""
    stored, later = kind.write(value), kind.write(copy)
    for name, part in zip(record.names, kind.parts):
        item, place = getattr(value, name), f"{record.cls.__name__}.{name}"
        if (_is_close(stored[name], later[name])
                or repr(part.write(read_back(part, item))) == repr(later[name])):
            continue
        # In a new record, an assigned field looks the same as an outdated one.
        is_assigned = not _is_equal(item, as_read.get(name, item))
        if is_assigned and _is_overwritten(kind, record, value, name):
            raise ValueError(f"the constructor overwrites {place} in each read, so its new value "
                             "would be lost. Set the first value outside the constructor")
        yield (f"{place} is stored as it is, but the constructor changes it when the row is read. "
               "Assign it yourself, or make it a @property")


def _class_name(value: Any) -> str:
    """A module may have been reloaded, and pydantic makes a subclass for each `Model[T]`."""
    return type(value).__name__.partition("[")[0]


def check_row(row_kind: TableValue, row: Any, derived: Derived) -> Iterator[str]:
    """Raises ValueError if the row could not be read back as it is. Yields a warning where what
    would be lost may come from a constructor. Requires: the row can be encoded."""
    constructed: Set[str] = set()
    for kind, value, _ in _containers(row_kind, row):
        record = kind.record
        if record is None:
            continue
        owner = record.cls.__name__
        if isinstance(value, dict):
            for name in sorted(record.unset(value) and read_back(kind, value).keys() - value):
                raise ValueError(f"{owner} lacks '{name}', which would be read back as None. "
                                 "Store None, or declare the key without Optional")
            continue
        extras = record.extras(value)
        if not (record.has_code or extras) and type(value) is record.cls:
            continue
        copy = read_back(kind, value)
        as_read = derived.get(id(value), (None, {}))[1]
        for name, item in extras.items():
            if (name.endswith("_cache") or _is_close(item, getattr(copy, name, MISSING))
                    or _is_equal(item, as_read.get(name, MISSING))):
                continue
            # The constructor of a new record may have derived it from a field's earlier value.
            constructed = constructed or _set_by_constructors(row_kind, row, derived)
            if name not in constructed or (id(value) in derived and hasattr(copy, name)):
                raise ValueError(f"{owner} has no field '{name}', so it would be lost. Declare it "
                                 "as one, or end the name of a cache with '_cache'")
            yield (f"{owner}.{name} is not a field, so its value is not stored. Declare it as one, "
                   "or end its name with '_cache'")
        if _class_name(value) != _class_name(copy):
            raise ValueError(f"a {type(value).__name__} would be read back as a {owner}, and lose "
                             f"its class. Store a {owner}, with a field for its kind")
        if record.may_derive_fields:
            yield from _check_derived_fields(kind, record, value, copy, as_read)
        yield from _stale_fields(kind, record, copy)
