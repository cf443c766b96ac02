"""raftcs.Index: its values, and rows that a command changes in place."""
import copy
import enum
import random
import unittest
from dataclasses import InitVar, dataclass
from datetime import datetime, time, timezone
from decimal import Decimal
from ipaddress import IPv4Address, IPv4Network, IPv6Address
from pathlib import Path
from typing import NamedTuple, Optional, TypedDict
from unittest import mock
from uuid import UUID

from python_rig import Rig, RowTest, raftcs

from raftcs import _held_rows


@dataclass
class Flat:
    due: int
    other: int = 0


@dataclass(slots=True)
class Slotted:
    due: int
    other: int = 0


class Mapped(TypedDict):
    due: int
    other: int


@dataclass
class Nested:
    inner: Optional[Flat]


@dataclass
class NestedDict:
    inner: Mapped


@dataclass
class Checked(Flat):
    def __post_init__(self):
        assert self.due >= 0


def make(cls, due):
    inner = {Nested: Flat, NestedDict: Mapped}.get(cls)
    return cls(make(inner, due)) if inner else cls(due=due, other=0)


def part_of(row):
    return getattr(row, 'inner', row)


def due_of(row):
    return part['due'] if isinstance(part := part_of(row), dict) else part.due


def assign(row, value, name='due'):
    if isinstance(part := part_of(row), dict):
        part[name] = value
    else:
        setattr(part, name, value)


def with_index(row, *fields, key=int, unique=False):
    table = raftcs.Table(key, row)
    return {'row': row, 'key': key, 't': table, 'i': raftcs.Index(table, *fields, unique=unique)}


def indexed(row, *fields, **options):
    return Rig(**with_index(row, *fields, **options))


def by_due(cls, count, unique=False):
    rig = indexed(cls, 'inner.due' if cls in (Nested, NestedDict) else 'due', unique=unique)
    return rig.fill(*(make(cls, due) for due in range(count)))


def keys(rig, *bounds, **options):
    return rig.look(lambda it: [key for key, _ in it.i.scan(*bounds, **options)])


SHAPES = (Flat, Slotted, Mapped, Nested, NestedDict, Checked)


class Values(RowTest):
    def test_each_type(self):
        State = enum.Enum('State', 'A B')
        times = [datetime(year, 1, 1, tzinfo=timezone.utc) for year in (1960, 2030)]
        for kind, low, high in [(State, *State), (datetime, *times), (bool, False, True),
                                (UUID, UUID(int=1), UUID(int=2)), (bytes, b'', b'\0'),
                                (Decimal, Decimal('9.50'), Decimal('10')), (str, 'ann', 'anna'),
                                (tuple[str, State], ('a', State.B), ('b', State.A))]:
            @dataclass
            class Row:
                value: Optional[kind] = raftcs.renamed('former')

            for name in ('value', 'former'):
                with self.subTest(kind=kind, name=name):
                    rig = indexed(Row, name, unique=True).fill(*map(Row, (high, None, low, None)))
                    self.assertEqual(keys(rig), [1, 3, 2, 0])
                    self.assertEqual([keys(rig, prefix=each) for each in (None, low, (high,))],
                                     [[1, 3], [2], [0]])
                    self.assertEqual(keys(rig, (None, 2), high, reverse=True), [2, 3])
                    self.assertEqual(rig.look(lambda it: [it.i.get(low), it.i.get(None)]),
                                     [(2, Row(low)), None])

    def test_fields_of_the_key_and_whole_rows(self):
        class Key(NamedTuple):
            name: str
            price: Decimal

        first, second = Key('b', Decimal(1)), Key('a', Decimal(2))
        for name in ('price', '$key.1'):
            rig = indexed(str, '$row', name, key=Key)
            rig.run(lambda it: it.t.update({first: 'x', second: 'x'}))
            self.assertEqual(keys(rig, prefix='x'), [first, second])
            self.assertEqual(keys(rig, ('x', Decimal('2.0'), second)), [second])

    def test_mistakes(self):
        self.assertRaisesRegex(TypeError, 'one or more fields', indexed, Flat)
        self.assertRaisesRegex(TypeError, "'due.x'", indexed, Flat, 'due.x')
        self.assertRaisesRegex(raftcs.RaftcsError, 'float', indexed, float, '$row')
        with self.assertRaisesRegex(TypeError, 'Rows.i .* does not have'):
            Rig(Flat, i=raftcs.Index(raftcs.Table(int, Flat), 'due'))
        with self.fails('not unique'):
            by_due(Flat, 1).do('self.i.get(0)')
        for call in ('get("0")', 'get(())', 'get((0, 0))', 'scan(prefix=None)', 'scan((0, 0, 0))'):
            with self.fails(r"index 'i' must have the fields \(due: int\)"):
                by_due(Flat, 1, unique=True).do('self.i.' + call)

    def test_a_duplicate_is_not_applied(self):
        rig = by_due(Flat, 2, unique=True)
        with self.assertRaisesRegex(raftcs.errors.AlreadyExists, "'i'") as caught:
            rig.do('t[0].due = 1')
        self.assertEqual(caught.exception.outcome, raftcs.NOT_APPLIED)
        rig.do('t[0].due = 1; list(self.i.scan()); t[1].due = 0')
        self.assertEqual(keys(rig), [1, 0])


class Changes(RowTest):
    def random_command(self, it, cls, model, choose):
        held = []  # each with its counterpart in the model

        def hold(key):
            pair = it.t[key], model[key]
            held.append(pair if choose(2) else tuple(map(part_of, pair)))

        for _ in range(300):
            action, key, due = choose(10), choose(30), choose(20)
            pair = held[choose(len(held))] if held else ()
            if action == 0 or key not in model:
                it.t[key], model[key] = make(cls, due), make(cls, due)
            elif action == 1:
                del it.t[key], model[key]
            elif action == 2 and pair and isinstance(pair[1], type(model[key])):
                it.t[key], model[key] = pair
            elif action == 3:
                hold(key)
            elif action == 4 and pair and hasattr(model[key], 'inner'):
                it.t[key].inner, model[key].inner = map(part_of, pair)
            elif action < 8:
                for row in (it.t[key], model[key]) if action == 5 else pair:
                    assign(row, due, 'due' if key % 4 else 'other')
            else:
                self.assertEqual(list(it.i.scan(prefix=due)), [
                    (each, model[each]) for each in sorted(model) if due_of(model[each]) == due])

    def test_random_programs(self):
        for cls in SHAPES:
            rig, model = by_due(cls, 0), {}
            for seed in range(8):
                with mock.patch.object(_held_rows, 'COMPARISONS_MAX', seed % 2 * 10**9):
                    choose = random.Random(seed).randrange
                    rig.run(lambda it: self.random_command(it, cls, model, choose))
                self.assertEqual(rig.rows(), model, (cls, seed))
                model = {key: copy.deepcopy(row) for key, row in model.items()}

    def test_a_running_scan_sees_changes(self):
        def command(it):
            last, seen = it.t[9], []
            for key, row in it.i.scan(0, 100):
                self.assertIs(row, it.t[key])
                seen.append(key)
                if key == 3:
                    last.due, it.t[5].due, row.due = 4, 100, 50
            return seen

        self.assertEqual(by_due(Flat, 10).run(command), [0, 1, 2, 3, 4, 9, 6, 7, 8])

    def test_changes_inside_a_field(self):
        @dataclass
        class Row:
            data: bytearray
            pair: tuple[int, int]

        indexed(Row, 'data', 'pair', unique=True).fill(Row(bytearray(b'a'), (1, 2))).do(
            'data = t[0].data; t[0].pair = pair = [3, 4]\n'
            'for n in range(50): assert self.i.get((b"a", (3, 4)))\n'
            'data += b"b"; assert self.i.get((b"ab", (3, 4)))\n'
            'pair[0] = 5; assert self.i.get((b"ab", (5, 4)))')

    def test_loops_are_linear(self):
        count = 500
        self.enterContext(mock.patch.object(_held_rows, 'COMPARISONS_MAX', 0))
        for cls in SHAPES:
            rig = by_due(cls, count, unique=True)
            for loop in ('for k, row in self.i.scan(): assign(row, k + n)',
                         'for k in range(n): assign(self.i.get(k + n)[1], k)',
                         'for k, row in list(self.i.scan()): assign(row, k + n); '
                         'assert self.i.get(k + n)[1] is row',
                         'for k in range(n): t[k] = make(cls, k); assert self.i.get(k)'):
                with self.subTest(cls=cls, loop=loop):
                    rig.do(loop + '\nassert t._held._comparisons < 50 * n',
                           n=count, cls=cls, make=make, assign=assign)
            self.assertNotIn('__setattr__', vars(cls))

    def test_a_change_without_an_assignment(self):
        rig = by_due(Flat, 500, unique=True)
        rig.do('for k, row in self.i.scan(): vars(row).update(due=~k); assert self.i.get(~k)')

    def test_a_bypass_that_the_source_shows_is_seen(self):
        update = dict.update

        def unbound(self, row, due):
            dict.update(row, due=due)

        def aliased(self, row, due):
            update(row, due=due)

        def unhooked(self, row, due):
            object.__getattribute__(row, '__dict__')['due'] = due

        for cls, change in (Mapped, unbound), (Mapped, aliased), (Flat, unhooked):
            rig = Rig(**with_index(cls, 'due', unique=True), change=change)
            rig.fill(*(make(cls, due) for due in range(500)))
            with self.subTest(change.__name__):
                rig.do('rows = dict(self.i.scan())\n'
                       'self.change(rows[9], -1); found = self.i.get(-1)\n'
                       'self.change(rows[9], 9); assert found')

    def test_a_hidden_bypass_in_a_typed_dict_fails_the_command(self):
        rig = by_due(Mapped, 500, unique=True)
        for later in ('pass', 'rows[400]["due"] = 400', 't[400] = rows[400]', 'del t[400]'):
            with self.subTest(later=later), self.fails('without an assignment'):
                rig.do('rows = dict(self.i.scan()); dict.update(rows[400], due=-1)\n'
                       f'self.i.get(-1); {later}')
        self.assertEqual(keys(rig, prefix=-1), [])

    def test_vars_of_an_observed_row_may_be_kept(self):
        by_due(Flat, 500, unique=True).do(
            'rows = dict(self.i.scan()); fields = [vars(rows[k]) for k in range(20)]\n'
            'for n in range(99): self.i.get(-1)\n'
            'for due in -1, 9: dict.update(fields[9], due=due); assert self.i.get(due)')

    def test_a_brief_change_without_an_assignment(self):
        for cls, first, change in [(Flat, '', 'vars(rows[9]).update(due=due)'),
                                   (Flat, '', 'dict.update(vars(rows[9]), due=due)'),
                                   (Flat, '', 'dict.update(rows[9].__dict__, due=due)'),
                                   (Flat, 'fields = vars(t[9])', 'fields["due"] = due'),
                                   (Flat, '', 'object.__setattr__(rows[9], "due", due)'),
                                   (Slotted, '', 'object.__setattr__(rows[9], "due", due)')]:
            before = dict(vars(cls))
            for hold in 'rows = dict(self.i.scan())', *['len(list(self.i.scan()))'] * bool(first):
                with self.subTest(change=change, hold=hold):
                    by_due(cls, 500, unique=True).do(
                        f'{first}\n{hold}\nfor due in range(99): self.i.get(-1)\n'
                        f'for due in -1, 9: {change}; assert self.i.get(due)')
            self.assertEqual(dict(vars(cls)), before)


class Lower(str):
    def __new__(cls, text):
        return super().__new__(cls, text.lower())


class Modern(str):
    """Changes only one value."""

    def __new__(cls, text):
        return super().__new__(cls, text.replace('Bombay', 'Mumbai'))


def place(convert=None, city_type=str):
    @dataclass
    class Place:
        city: city_type
        size: int = 0

        if convert:
            def __setattr__(self, name, value):
                super().__setattr__(name, convert(value) if name == 'city' else value)

    return Place


class ChangedByReading(RowTest):
    def test_code_may_normalize_a_field(self):
        for cls in place(str.lower), place(city_type=Optional[Lower]):
            rig = indexed(cls, 'city')
            rig.named.put(0, {'city': 'ROME'})
            self.assertEqual(keys(rig, prefix='rome'), [0])

    def test_a_constructor_may_assign_an_equal_value(self):
        def required(name):
            if not name:
                raise ValueError('the name is empty')
            return name

        @dataclass
        class Item:
            name: str
            price: Decimal

            def __init__(self, name, price):
                name = required(name)
                self.name, self.price = name, price
                self.price = Decimal(self.price)

        rig = indexed(Item, 'name', 'price').fill(Item('tea', '1.50'))
        self.assertEqual(keys(rig, prefix=('tea', Decimal('1.5'))), [0])

    def test_an_assignment_that_keeps_the_stored_value(self):
        class Invalid(ValueError):
            def __init__(self, city):
                self.city = city.upper()

        @dataclass
        class Visit:
            city: str
            ticket: int = 0
            length: int = 0
            note: InitVar[str] = ''

            def __post_init__(self, note):
                if not self.city:
                    raise Invalid(self.city)
                self.city = str(self.city)
                self.ticket = self.ticket or random.randrange(1, 99)
                self.length = self.length or len(note)

        rig = indexed(Visit, 'city', 'ticket', 'length').fill(Visit('Rome', 7, note='abc'))
        self.assertEqual(keys(rig, prefix=('Rome', 7, 3)), [0])

    def test_code_that_keeps_the_value_is_accepted(self):
        moment = datetime(2030, 1, 1, tzinfo=timezone.utc)
        for value, convert in [('Rome', str), (b'a', bytearray), (True, bool),
                               (Decimal('1.50'), Decimal.normalize), (moment, datetime.astimezone),
                               (UUID(int=1), copy.copy)]:
            cls = place(convert, type(value))
            with self.subTest(value):
                rig = indexed(cls, 'city')
                self.assertEqual(keys(rig.fill(cls(value)), prefix=value), [0])

    def test_a_row_is_unreadable_until_it_is_stored_again(self):
        @dataclass
        class Assigns(place()):
            def __post_init__(self):
                self.city = Modern(self.city)

        for cls in place(Modern), place(city_type=Modern), Assigns:
            old = place()
            rig = Rig(old).fill(old('Bombay'), old('Rome'))
            rig.deploy(**with_index(cls, 'city', unique=True))
            for read in ('it.t[0]', 'list(it.t.values())', 'list(it.i.scan())',
                         'try: it.t[0]\nexcept Exception: pass'):
                for call in rig.run, rig.look:
                    with self.fails("table 't'.* 'city' .* index 'i'.* store each row again"):
                        call(lambda it: exec(read, {'it': it}))
            with self.fails("'city'|Bombay"):
                rig.do('vars(t[1])["city"] = "Bombay"')
            rig.deploy(cls)
            rig.do('for key in t: t[key] = t[key]')
            rig.deploy(**with_index(cls, 'city', unique=True))
            self.assertEqual(keys(rig, prefix='Mumbai'), [0])

    def test_a_negative_flag_is_unreadable(self):
        access = enum.Flag('Access', 'READ WRITE')
        rig = Rig(int).fill(-1, 1)
        rig.deploy(**with_index(access, '$row'))
        self.assertEqual(keys(rig, prefix=access.READ), [1])
        with self.fails("index 'i'"):
            rig.rows()

    def test_a_key_is_unreadable_until_its_row_is_moved(self):
        rig = Rig(int, str)
        rig.do('t["Bombay"] = 1')
        rig.deploy(**with_index(int, '$key', key=Modern))
        with self.fails("index 'i'.* move the row"):
            rig.rows()
        rig.deploy(int, str)
        rig.do('t["Mumbai"] = t.pop("Bombay")')
        rig.deploy(**with_index(int, '$key', key=Modern))
        self.assertEqual(keys(rig), ['Mumbai'])


class StoredAsText(RowTest):
    SPELLINGS = {Path: 'a/b/', IPv6Address: '2001:DB8::0001', IPv4Network: '10.0.0.1',
                 time: '09:30'}

    def test_an_index_is_refused(self):
        for cls in self.SPELLINGS:
            for row, field in (Optional[cls], '$row'), (tuple[int, cls], '$row'), (int, '$key'):
                with self.subTest(row), self.assertRaisesRegex(TypeError, 'several spellings'):
                    with_index(row, field, key=cls)

    def test_a_type_with_one_spelling_is_accepted(self):
        address = IPv4Address('10.0.0.1')
        self.assertEqual(keys(indexed(IPv4Address, '$row').fill(address), prefix=address), [0])

    def test_a_key_in_another_spelling_is_unreadable_until_its_row_is_moved(self):
        for cls, text in self.SPELLINGS.items():
            value = getattr(cls, 'fromisoformat', cls)(text)
            rig = Rig(int, tuple[int, str])
            rig.typed.put((0, text), 1)
            rig.deploy(int, tuple[int, cls])
            with self.fails("table 't'.* another spelling.* move the row"):
                rig.rows()
            rig.deploy(int, tuple[int, str])
            rig.do('t[0, str(value)] = t.pop((0, text))', value=value, text=text)
            rig.deploy(int, tuple[int, cls])
            self.assertEqual(rig.rows(), {(0, value): 1})


if __name__ == '__main__':
    unittest.main()
