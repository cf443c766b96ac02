"""A page of a scan gives the same bytes as the plain loop."""
import copy
import enum
import unittest
import uuid
from dataclasses import dataclass, field
from datetime import date, datetime, timedelta, timezone
from decimal import Decimal
from itertools import islice
from typing import Annotated, Any, NamedTuple, Optional, TypedDict
from unittest import mock

from python_rig import Rig, RowTest, raftcs

from raftcs import _table_page
from raftcs.msgpack import pack


@dataclass
class Account:
    owner: str
    cents: int


@dataclass
class Later:
    note: Optional[str] = None
    cents: int = 0
    holder: str = raftcs.renamed('owner', default='')
    tags: list[str] = field(default_factory=lambda: ['new'])


class State(enum.Enum):
    OPEN = 'open'
    SOLD = 'sold'


class Point(NamedTuple):
    x: float
    y: Optional[bytes]


class Extra(TypedDict, total=False):
    size: int


@dataclass
class Mixed:
    state: State
    at: datetime
    day: date
    span: timedelta
    id: uuid.UUID
    price: Decimal
    points: list[Point]
    pair: tuple[bool, raftcs.Float32]
    extra: Extra
    a_name_that_is_longer_than_32_bytes: Annotated[int, raftcs.Format('uint64')]


@dataclass
class Shouting:
    owner: str
    cents: int

    def __post_init__(self):
        self.owner = self.owner.upper()


def accounts(count):
    """Their numbers and strings have each width."""
    return [Account('aé'[n % 7 == 0] * (n % 300), (-3) ** (n % 39)) for n in range(count)]


def members(row):
    @dataclass
    class Listing:
        rows: list[row]
        last: Optional[int]

    def scan(it, source, start, reverse):
        return getattr(it, source).scan(start, reverse=reverse)

    def looped(*where, count):
        pairs = list(islice(scan(*where), count))
        return [each for _, each in pairs], pairs[-1][0] if pairs else None

    def paged(*where, count):
        page = scan(*where).page(count)
        return page, page.last_key

    def declare(read, shape, kind):
        result, build = shapes[shape]

        def method(it, ctx: raftcs.Context, source: str, start: int, reverse: bool,
                   count: int) -> result:
            return build(*read(it, source, start, reverse, count=count))

        method.__name__ = f'{read.__name__}_{shape}_{kind}'
        return method.__name__, getattr(raftcs, kind)(method)

    shapes = {'list': (list[row], lambda rows, _: rows), 'record': (Listing, Listing),
              'tuple': (tuple[list[row], Optional[int]], lambda *both: both),
              'nested': (dict[str, list[row]], lambda rows, _: {'rows': rows})}
    found = dict(declare(read, shape, kind) for read in (looped, paged) for shape in shapes
                 for kind in ('query', 'command'))
    table = raftcs.Table(int, row)
    index = raftcs.Index(table, 'cents' if row in (Account, Later, Shouting) else '$key')
    return {**found, 't': table, 'by': index}


def filled(row, rows, **others):
    return Rig(row, **members(row), **others).fill(*rows)


def reply_of(rig, method, *arguments):
    send = rig.harness.query if method.endswith('query') else rig.harness.submit
    reply = send(None, pack([method, *arguments]))
    assert reply.app_code == 0, reply.data
    return reply.data


def decodes(action):
    """Whether the action decodes a row."""
    plain, stored = (mock.PropertyMock(return_value=[]) for _ in range(2))
    with mock.patch.object(_table_page.Page, 'rows', plain), \
            mock.patch.object(_table_page._StoredPage, 'rows', stored):
        action()
    return plain.called or stored.called


class Pages(RowTest):
    def compare(self, rig, *counts):
        for shape in ('list', 'record', 'tuple', 'nested'):
            for where in [(source, start, reverse, count) for source in ('t', 'by')
                          for start, reverse in ((0, False), (2, True), (1 << 62, False))
                          for count in counts]:
                wanted = reply_of(rig, f'looped_{shape}_query', *where)
                for kind in ('query', 'command'):
                    got = reply_of(rig, f'paged_{shape}_{kind}', *where)
                    self.assertEqual(got, wanted, (shape, kind, where))

    def assert_decodes(self, rig, wanted):
        for shape in ('list', 'record', 'tuple'):
            call = (f'paged_{shape}_query', 'by', 0, False, 9)
            self.assertEqual(decodes(lambda: reply_of(rig, *call)), wanted, shape)

    def test_pages_of_any_size(self):
        rig = filled(Account, accounts(300))
        self.compare(rig, 0, 1, 16, 1000)
        self.assert_decodes(rig, False)
        names = [{'owner': each.owner, 'cents': each.cents} for each in accounts(300)]
        self.assertEqual(reply_of(rig, 'paged_list_query', 't', 0, False, 300), pack(names))

    def test_rows_of_another_schema(self):
        rig = filled(Account, accounts(20))
        rig.deploy(Later, **members(Later))
        rig.do('t[3] = Later("x", 5, "ann", [])', Later=Later)
        self.compare(rig, 10)
        self.assert_decodes(rig, False)
        with self.warns('is missing'):
            rig.deploy(Account, **members(Account))
        self.compare(rig, 10)

    def test_types_of_rows(self):
        now = datetime(2026, 1, 31, 8, 30, 0, 5, timezone.utc)
        mixed = Mixed(State.SOLD, now, now.date(), timedelta(3), uuid.UUID(int=7), Decimal('1.50'),
                      [Point(2, None), Point(0.1, b'x')], (True, 0.1), {}, 1 << 63)
        for row, value, is_decoded in (
                (Mixed, mixed, False), (Optional[str], None, False),
                (Shouting, Shouting('ann', 1), True), (set[float], {2.0, -1.0}, True),
                (dict[str, int], {'b': 1, 'a': 2}, True), (Any, {'a': 1.0}, True)):
            with self.subTest(row):
                rig = filled(row, [value] * 4)
                self.compare(rig, 3)
                self.assert_decodes(rig, is_decoded)

    def test_a_constructor_changes_stored_rows(self):
        rig = filled(Account, accounts(5))
        rig.deploy(Shouting, **members(Shouting))
        self.compare(rig, 4)
        self.assertEqual(rig.look(lambda it: it.t.scan(2).page(1))[0].owner, 'AA')

    def test_a_method_uses_the_rows(self):
        def changed(it) -> list[Account]:
            page = it.t.scan().page(3)
            page[0].cents = 77
            del page.rows[1]
            return page

        def as_floats(it) -> tuple[float, ...]:
            return it.n.scan().page(2)

        def mistaken(it) -> list[Shouting]:
            return it.t.scan().page(2)

        rig = filled(Account, accounts(5), n=raftcs.Table(int, int), **{
            each.__name__: raftcs.query(each) for each in (changed, as_floats, mistaken)})
        rig.do('self.n.update({1: 5, 2: 6, 3: 7})')
        self.assertEqual(rig.typed.changed(), [Account('', 77), accounts(3)[2]])
        self.assertEqual(rig.typed.as_floats(), (5.0, 6.0))
        with self.fails('its result must be of type'):
            rig.typed.mistaken()
        page = rig.look(lambda it: it.t.scan(1).page(2))
        self.assertEqual((len(page), page.last_key, copy.deepcopy(page)), (2, 2, accounts(3)[1:]))
        rig.do('t[0].cents = 9; self.by.scan(9).page(1)[0].owner = "bo"')
        self.assertEqual(rig.rows()[0], Account('bo', 9))

    def test_a_scan_continues_after_a_page(self):
        def steps(scan):
            pages = [scan.page(2), scan.page(-1), scan.page(3)]
            middle = next(scan)[1]
            return [*pages[0], *pages[1], *pages[2], middle, *scan.page(9), *scan.page(1)]

        def to_the_end(scan):
            return [len(scan.page(8)), len(scan.page(8)), len(scan.page(8)), list(scan)]

        rig = filled(Account, accounts(8))
        for run in (rig.look, rig.run):
            for source in ('t', 'by'):
                self.assertEqual(run(lambda it: steps(getattr(it, source).scan())),
                                 run(lambda it: [row for _, row in getattr(it, source).scan()]))
                self.assertEqual(run(lambda it: to_the_end(getattr(it, source).scan())),
                                 [8, 0, 0, []])

    def test_a_watch_notices_changes(self):
        rig = filled(Account, [Account('', 2 * n) for n in range(5)])
        for cents, source in ((1, 't'), (3, 'by')):
            with rig.typed.paged_list_query.watch(source, 0, False, 3) as watch:
                next(watch)
                rig.typed.put(1, Account('ann', cents))
                self.assertEqual(next(watch)[1], Account('ann', cents))

    def test_the_limit_of_a_reply(self):
        rig = filled(str, [])
        for key in range(40):
            rig.typed.put(key, 'x' * 500_000)
        self.assertEqual(len(rig.typed.paged_list_query('t', 0, False, 3)), 3)
        for method in (rig.typed.looped_list_query, rig.typed.paged_list_query):
            with self.fails('divide the work'):
                method('t', 0, False, 40)


if __name__ == '__main__':
    unittest.main()
