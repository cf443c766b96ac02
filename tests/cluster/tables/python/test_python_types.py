"""The annotations of Python table services, and the harness. Runs on Python 3.9 and later."""
from __future__ import annotations

import collections
import copy
import enum
import ipaddress
import pathlib
import sys
import typing
import unittest
from dataclasses import dataclass, field, make_dataclass
from datetime import date, datetime, time, timedelta, timezone
from decimal import Decimal
from typing import (Annotated, Any, Final, Generic, Literal, Mapping, NamedTuple, NewType, Optional,
                    Sequence, TypedDict, TypeVar, Union)
from uuid import UUID

from rig.table_cluster import raftcs
from values import State, Values

from raftcs.errors import PluginFailed
from raftcs.msgpack import pack, unpack

T = TypeVar('T')
UserId = NewType('UserId', int)
Colour = enum.Enum('Colour', 'RED GREEN')
Level = enum.IntEnum('Level', 'LOW HIGH')
Rights = enum.Flag('Rights', 'READ WRITE')
NOON = datetime(2026, 1, 31, 12, tzinfo=timezone.utc)


class Name(str):
    pass


class Point(NamedTuple):
    x: int
    y: int = 0


class Movie(TypedDict):
    title: str
    year: int | None


class Draft(Movie, total=False):
    notes: list[str]


@dataclass(frozen=True)
class Box(Generic[T]):
    first: T
    rest: tuple[T, ...] = ()


@dataclass
class Job:
    owner: Final[str]
    due: datetime | None = None
    state: State = State.OPEN
    tags: set[str] = field(default_factory=set)


@dataclass
class Tree:
    children: list[Tree]


def service_of(row: Any, key: Any = str) -> Any:
    def put(self, ctx, at, value):
        self.rows[at] = value

    def get(self, at):
        return self.rows[at]

    def keys(self):
        return list(self.rows)

    def run(self, ctx, code):
        exec(code, globals(), {'rows': self.rows, 'ctx': ctx})

    put.__annotations__ = {'at': key, 'value': row, 'return': None}
    get.__annotations__ = {'at': key, 'return': row}
    keys.__annotations__ = {'return': list[key]}
    run.__annotations__ = {'code': str, 'return': None}
    return raftcs.service('org.test.rows')(type('Rows', (), {
        'rows': raftcs.Table(key, row), 'put': raftcs.command(put), 'get': raftcs.query(get),
        'keys': raftcs.query(keys), 'run': raftcs.command(run), 'on_timer': run}))


class Rig:
    def __init__(self, row: Any, key: Any = str) -> None:
        cls = service_of(row, key)
        self.harness = raftcs.Harness(cls)
        self.typed, self.named = self.harness.service(cls), self.harness.service('rows')

    def stored(self) -> Any:
        return unpack(self.harness.query(None, pack(['get', 'k'])).data)


# An annotation, a value, and its basic form.
ROWS = [
    (State, State.SOLD, 'sold'), (Colour, Colour.GREEN, 'GREEN'), (Level, Level.HIGH, 2),
    (Rights, Rights.READ | Rights.WRITE, 3), (Literal['a"\\\n', 'b'], 'a"\\\n', 'a"\\\n'),
    (Literal[-1, 2, None], None, None), (Union[Literal['a'], Literal['b']], 'b', 'b'),
    (tuple[str, date], ('a', date.min), {'_0': 'a', '_1': '0001-01-01'}),
    (tuple[int, ...], (1, 2), [1, 2]), (tuple[int], (1,), {'_0': 1}),
    (set[int], {8, 1}, [1, 8]), (frozenset[Decimal], frozenset({Decimal('1.50')}), ['1.50']),
    (set[tuple[int, int]], {(1, 2)}, [{'_0': 1, '_1': 2}]), (set[float], {0.5}, [0.5]),
    (set[Point], {Point(1)}, [{'x': 1, 'y': 0}]),
    (datetime, NOON, '2026-01-31T12:00:00.000000000Z'), (timedelta, timedelta(0, -1), -10**9),
    (time, time(8, 30), '08:30:00'), (UUID, UUID(int=1), '00000000-0000-0000-0000-000000000001'),
    (Decimal, Decimal('-1E-12'), '-0.000000000001'), (Any, {'a': [1, None]}, '{"a":[1,null]}'),
    (Any, None, 'null'), (dict[str, Any], {'a': 'é'}, {'a': '"é"'}), (dict, {'a': 1}, {'a': '1'}),
    (list, [True], ['true']), (Union[int, str], 'a', '"a"'), (Union[int, str, None], None, None),
    (UserId, UserId(1), 1), (Name, Name('a'), 'a'), (Point, Point(1, 2), {'x': 1, 'y': 2}),
    (Draft, {'title': 'a', 'year': None}, {'title': 'a', 'year': None, 'notes': None}),
    (Box[Colour], Box(Colour.RED, (Colour.RED,)), {'first': 'RED', 'rest': ['RED']}),
    (Job, Job('a'), {'owner': 'a', 'due': None, 'state': 'open', 'tags': []}),
    (Annotated[list[int], {'not': 'hashable'}], [1], [1]), (Optional[Level], Level.LOW, 1),
    (Sequence[int], [1], [1]), (typing.List[int], [1], [1]),
    (Mapping[date, int], {date.max: 1}, {'9999-12-31': 1}),
    (collections.deque[int], collections.deque([1]), [1]),
    (typing.Counter[str], collections.Counter('aa'), {'a': 2}),
    (bytearray, bytearray(b'a'), b'a'), (raftcs.Float32, 0.1, 0.1),
    (Annotated[bytes, raftcs.Format('bytes[2]')], b'ab', b'ab'),
    (Annotated[int, raftcs.Format('uint64')], 2**64 - 1, 2**64 - 1),
    (pathlib.Path, pathlib.Path('/a'), '/a'),
    (ipaddress.IPv4Address, ipaddress.IPv4Address('127.0.0.1'), '127.0.0.1')]
if sys.version_info >= (3, 12):
    exec('type Pair[U] = tuple[U, U]\ntype Ids = list[int]\n'
         'class Note(TypedDict):\n  text: typing.NotRequired[str]\n'
         'ROWS += [(Pair[int], (1, 2), dict(_0=1, _1=2)), (Ids, [1], [1]),\n'
         '         (Note, {}, dict(text=None))]')
WRONG = [
    (State, 'sold'), (Level, True), (Literal['a'], ['a']), (datetime, datetime(2026, 1, 1)),
    (datetime, datetime.min.replace(tzinfo=timezone(timedelta(hours=1)))), (date, NOON),
    (timedelta, timedelta.max), (timedelta, 5), (Decimal, 0.1), (Decimal, Decimal('NaN')),
    (Decimal, Decimal('1e999999999')), (Any, {1: 2}), (Any, float('inf')), (Any, NOON),
    (Any, '\ud800'), (Union[int, str], 0.5), (tuple[int, int], (1,)), (set[int], [1]),
    (Sequence[str], 'ab'), (collections.deque[int], collections.deque([], 3)),
    (Movie, {'title': 'a', 'yaer': 1}), (Movie, {}), (raftcs.Float32, 1 / 3),
    (Annotated[bytes, raftcs.Format('bytes[2]')], b'a'),
    (Annotated[int, raftcs.Format('int8')], 128)]


class Types(unittest.TestCase):
    def test_values_pass_exactly(self) -> None:
        for annotation, value, basic in ROWS:
            with self.subTest(annotation):
                rig = Rig(annotation)
                rig.typed.put('k', value)
                result = rig.typed.get('k')
                self.assertEqual((result, type(result), rig.stored()), (value, type(value), basic))
                rig.named.put('k', rig.named.get('k'))
                self.assertEqual(rig.stored(), basic)

    def test_other_values_are_refused_and_never_stored(self) -> None:
        for i, (annotation, value) in enumerate(WRONG):
            with self.subTest(annotation, value=value):
                rig = Rig(annotation)
                self.assertRaisesRegex(raftcs.Refused, 'wrong arguments', rig.typed.put, 'k', value)
                self.assertRaises(PluginFailed, rig.typed.run, f'rows["k"] = WRONG[{i}][1]')
                self.assertEqual(rig.typed.keys(), [])

    def test_unsupported_annotations_are_reported_at_once(self) -> None:
        for annotation, text in ((Tree, 'recursive'), (complex, 'not supported'),
                                 (Union[Job, Point], 'not supported'), (Literal[1, 'a'], 'either'),
                                 (dict[Point, int], 'key of a dict'),
                                 (Annotated[str, raftcs.Format('uint8')], 'does not apply')):
            self.assertRaisesRegex(TypeError, text, raftcs.Table, str, annotation)
        for key in (Any, Optional[int], tuple[int, ...], tuple[int, Point], Job):
            self.assertRaisesRegex(TypeError, "cannot be a table's key", raftcs.Table, key, int)

    def test_keys_are_ordered_by_value(self) -> None:
        east = NOON.replace(tzinfo=timezone(timedelta(hours=5)))
        for annotation, keys in ((Decimal, [Decimal(-10), Decimal('9.5'), Decimal(10)]),
                                 (datetime, [east, NOON]), (Level, list(Level)),
                                 (timedelta, [timedelta(-1), timedelta(0)]),
                                 (Point, [Point(-1, 5), Point(1)]),
                                 (tuple[State, UUID], [(State.OPEN, UUID(int=n)) for n in (1, 2)])):
            rig = Rig(int, annotation)
            for key in reversed(keys):
                rig.typed.put(key, 0)
            self.assertEqual(rig.typed.keys(), keys)

    def test_equal_keys_give_one_row_object(self) -> None:
        rig = Rig(list[int], tuple[Decimal, int])
        rig.typed.put((Decimal('-0.0'), 1), [])
        rig.typed.run('rows[Decimal("0.00"), 1].append(1); rows[Decimal("-0"), 1].append(2)\n'
                      'for _, row in rows.scan(prefix=0): row.append(3)')
        self.assertEqual(rig.typed.get((Decimal(0), 1)), [1, 2, 3])

    def test_changes_in_place_are_stored(self) -> None:
        for annotation, value, change, expected in (
                (Any, {}, '["a"] = 1', {'a': 1}), (bytearray, b'', '.append(1)', b'\1'),
                (Optional[set[int]], set(), '.add(1)', {1}),
                (tuple[int, list[int]], (1, []), '[1].append(2)', (1, [2])),
                (Movie, {'title': 'a'}, '["year"] = 1', {'title': 'a', 'year': 1})):
            rig = Rig(annotation)
            rig.typed.put('k', value)
            rig.typed.run('rows["k"]' + change)
            self.assertEqual(rig.typed.get('k'), expected)

    def test_digits_that_python_lacks_survive_a_rewrite(self) -> None:
        times = [f'1969-12-31T23:59:59.999999{ns}Z' for ns in ('000', '001', '999')]
        for annotation, basic in ((set[datetime], times), (set[timedelta], [-1, 0, 1, 2]),
                                  (Any, '[1.10,0.1000000000000000055511,1e2]')):
            rig = Rig(annotation)
            self.assertEqual(rig.harness.submit(None, pack(['put', 'k', basic])).app_code, 0)
            rig.typed.put('k', copy.deepcopy(rig.typed.get('k')))
            rig.named.put('k', rig.named.get('k'))
            self.assertEqual(rig.stored(), basic)

    def test_calls_by_name_convert_by_the_description(self) -> None:
        rig = Rig(Job)
        rig.named.put('k', Job('a', NOON, State.SOLD, {'x'}))
        self.assertEqual(rig.named.get('k'),
                         {'owner': 'a', 'due': NOON, 'state': 'sold', 'tags': {'x'}})
        rig.named.put(value={'owner': 'b', 'due': '2026-01-31T13:00:00+01:00'}, at='k')
        self.assertEqual(rig.typed.get('k'), Job('b', NOON))
        for arguments in (('k', timedelta(1)), ('k', 1, 2), ('k',)):
            self.assertRaises(raftcs.Refused, Rig(int).named.put, *arguments)

    def test_a_call_by_name_refuses_a_number_as_a_duration(self) -> None:
        lease = make_dataclass('Lease', [('ttl', timedelta)])
        for annotation, around in ((timedelta, lambda x: x), (Optional[timedelta], lambda x: x),
                                   (list[timedelta], lambda x: [x]), (lease, lambda x: {'ttl': x}),
                                   (dict[timedelta, int], lambda x: {x: 1}),
                                   (tuple[int, timedelta], lambda x: (1, x))):
            rig, good = Rig(annotation), around(timedelta(seconds=30))
            rig.named.put('k', good)
            with self.subTest(annotation), self.assertRaisesRegex(raftcs.Refused, 'timedelta, not'):
                rig.named.put('k', around(30))
            self.assertEqual(rig.named.get('k'), good)
        Rig(Optional[timedelta]).named.put('k', None)

    def test_a_client_ignores_new_fields_at_any_depth(self) -> None:
        rig = Rig(tuple[int, Draft])
        rig.typed.put('k', (1, {'title': 'a', 'year': 2, 'notes': []}))
        self.assertEqual(rig.harness.service(service_of(tuple[int, Movie])).get('k'),
                         (1, {'title': 'a', 'year': 2}))

    def test_doc_comments(self) -> None:
        described = unpack(raftcs.Harness(Values).query(None, pack(['$methods'])).data)[1]
        put = described['methods'][1]
        self.assertEqual([described['doc'], put['doc'], put['result'][1][4]['doc']],
                         ['Keeps samples.', 'Stores a sample.', 'In "euros".\nWith tax.'])


class Harness(unittest.TestCase):
    def test_timers_run_in_order_and_a_failure_is_raised(self) -> None:
        rig = Rig(int)
        rig.typed.run('for ms in (20, 10): ctx.after(ms, "ctx.push(1, \'at\', ctx.now_ms)")\n'
                      'ctx.after(5, "ctx.push(2, \'it\', NOON, {Colour.RED}, Point(1))")\n'
                      'ctx.after(30, "1 / 0")')
        rig.harness.advance(timedelta(milliseconds=29))
        self.assertEqual(rig.harness.pushes(), [
            (2, 'it', ['2026-01-31T12:00:00.000000000Z', ['RED'], {'x': 1, 'y': 0}]),
            (1, 'at', [10])])
        with self.assertRaisesRegex(PluginFailed, 'ZeroDivisionError') as caught:
            rig.harness.advance(1)
        self.assertEqual(caught.exception.outcome, raftcs.NOT_APPLIED)

    def test_a_delay_may_be_a_timedelta_and_a_wrong_time_is_explained(self) -> None:
        rig = Rig(datetime)
        rig.typed.run('ctx.after(timedelta(seconds=1.0005), "ctx.push(1, \'at\', ctx.now_ms)")')
        rig.harness.advance(2000)
        self.assertEqual(rig.harness.pushes(), [(1, 'at', [1001])])
        self.assertRaisesRegex(PluginFailed, 'not a date', rig.typed.run, 'ctx.at(NOON.date(), "")')
        self.assertRaisesRegex(raftcs.Refused, 'time zone', rig.typed.put, 'k', datetime.now())

    def test_mistakes(self) -> None:
        rig = Rig(int)
        rig.typed.put('k', 1)
        self.assertRaises(raftcs.errors.VersionMismatch, rig.harness.deploy, service_of(str))
        self.assertEqual(rig.typed.get('k'), 1)
        self.assertRaises(ValueError, rig.harness.advance, 1 << 64)
        self.assertRaises(ValueError, rig.harness.use_session, -1)
        self.assertRaisesRegex(TypeError, 'TestCluster', raftcs.Harness,
                               raftcs.service('a.b')(type('Plain', (), {})))
        rig.harness.close()
        self.assertRaises(raftcs.errors.Closed, rig.typed.get, 'k')


if __name__ == '__main__':
    unittest.main()
