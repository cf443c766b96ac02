"""What a table stores of Python's records, with their constructors and attributes."""
import copy
import datetime
import functools
import itertools
import sys
import unittest
from dataclasses import dataclass, field, make_dataclass
from decimal import Decimal
from typing import Annotated, Any, NamedTuple, Optional, TypedDict

from python_records import (
    ANN, BOB, NEWER_ANN, Checked, Job, NewerJob, seconds, with_factory, with_post_init)
from python_rig import Rig, RowTest, raftcs


class Records(RowTest):
    def test_a_row_must_pass_its_own_validation_when_the_command_ends(self):
        rig = Rig(list[Checked]).fill([Checked('ann')])
        with self.fails('cents is negative'):
            rig.do('t[0][0].cents = -1')
        rig.do('t[0][0].cents = -1; t[0] = t[0]; t[0][0].cents = 200')
        self.assertEqual(rig.rows()[0][0].euros, 2)

    def test_a_derived_attribute_cannot_hold_data(self):
        rig = Rig(Checked).fill(Checked('ann'))
        for name, change in ('euros', ' = 5'), ('notes', '.append(1)'):
            with self.fails(f"has no field '{name}'"):
                rig.do(f't[0].{name}{change}')
        cls = make_dataclass('Cached', [], bases=(Job,),
                             namespace={'size': functools.cached_property(lambda row: row.cents)})
        Rig(cls).fill(cls('ann')).do('t[0].cents = t[0].size + 1')

    def test_a_field_that_the_constructor_would_derive_again_warns(self):
        cls = make_dataclass('Taxed', [('tax', int, 0)], bases=(Job,), namespace={
            '__post_init__': lambda row: setattr(row, 'tax', row.cents // 10)})
        rig = Rig(cls).fill(cls('ann', 10))
        with self.warns('Taxed.tax is stored as it is, but the constructor changes it'):
            rig.do('t[0].cents = 50')
        self.assertEqual(rig.rows()[0].tax, 5)
        rig.do('t[0].cents, t[0].tax = 70, 7')

    def test_a_list_that_the_constructor_sorts_is_read_sorted(self):
        cls = with_post_init(lambda row: row.bids.sort(),
                             ('bids', list[int], field(default_factory=list)))
        rig = Rig(cls).fill(cls('ann', 0, [2]))
        with self.warns('Row.bids is stored as it is'):
            rig.do('t[0].bids.append(1)')
        self.assertEqual(rig.rows()[0].bids, [1, 2])

    def test_an_added_derived_field_is_computed_for_old_rows(self):
        rig = Rig(Job).fill(BOB)
        rig.deploy(with_post_init(lambda row: setattr(row, 'tax', row.cents), ('tax', int, 0)))
        self.assertEqual(rig.rows()[0].tax, 2)

    def test_a_change_that_the_constructor_would_overwrite_fails(self):
        def reset(row):
            row.left, row.tags = row.cents, []

        cls = with_post_init(reset, ('left', int, 0), ('tags', Optional[list[str]], None))
        rig = Rig(cls).fill(cls('ann', 10))
        for name, change in ('left', ' -= 3'), ('tags', '.append("x")'):
            with self.fails(f'overwrites Row.{name}'):
                rig.do(f't[0].{name}{change}')

    def test_a_change_deep_inside_a_derived_attribute_fails(self):
        cls = with_post_init(lambda row: setattr(row, 'groups', {'a': []}))
        rig = Rig(cls).fill(cls('ann'))
        with self.fails("has no field 'groups'"):
            rig.do('t[0].groups["a"].append(1)')

    def test_the_constructor_fills_in_an_added_field(self):
        def fill(row):
            row.tags, row.title = row.tags or [], row.title or row.owner

        cls = with_post_init(fill, ('tags', Optional[list[str]], None), ('title', str, ''))
        rig = Rig(Job).fill(ANN, BOB)
        rig.deploy(cls)
        rig.do('t[0].tags.append("x")')
        self.assertEqual(rig.rows(), {0: cls('ann', 1, ['x'], 'ann'), 1: cls('bob', 2, [], 'bob')})
        with self.warns('Row.title is stored as it is'):
            rig.do('t[0].title = ""')

    def test_the_constructor_does_not_invent_a_value_for_each_read(self):
        counter = itertools.count(1)
        for fill in (lambda row: setattr(row, 'id', row.id or seconds()),
                     lambda row: setattr(row, 'id', row.id or min(itertools.islice(counter, 1)))):
            rig = Rig(Job).fill(ANN)
            rig.deploy(with_post_init(fill, ('id', Optional[int], None)))
            with self.warns('Row.id is stored and read as it is'):
                self.assertIsNone(rig.rows()[0].id)

    def test_a_fixed_time_is_a_constant_default(self):
        rig = Rig(Job).fill(ANN)
        rig.deploy(with_factory(datetime.time, lambda: datetime.time(9)))
        self.assertEqual(rig.rows()[0].id, datetime.time(9))

    def test_a_derived_float_may_be_kept_up_to_date(self):
        rig = Rig(Checked).fill(Checked('ann', 10))
        rig.do('t[0].cents += 20; t[0].euros += 0.2')
        self.assertEqual(rig.rows()[0].euros, 0.3)

    def test_an_outer_constructor_may_derive_an_attribute(self):
        def link(row):
            for job in row.jobs:
                job.parent = row

        cls = with_post_init(link, ('jobs', list[Checked], field(default_factory=list)))
        with self.warns('Checked.parent is not a field'):
            rig = Rig(cls).fill(cls('ann', 0, [Checked('bob')]))
        rig.do('t[0].jobs[0].parent.cents = 5')
        self.assertEqual(rig.rows()[0].cents, 5)
        with self.warns('Checked.parent is not a field'):
            rig.do('t[0] = cls("eve", 0, t[0].jobs)', cls=cls)
        with self.fails("has no field 'parent'"):
            rig.do('t[0].jobs[0].parent = None')

    def test_a_late_change_to_a_row_that_was_copied_warns(self):
        for kind, make in (bytes, bytearray), (tuple[int, int], list):
            rig = Rig(kind)
            rig.do('t[0] = row = make([1, 2]); row[0] = 3; t[0] = row; hash(t[0])', make=make)
            rig.do('t[1] = row = make([1, 2]); del t[1]; row[0] = 3', make=make)
            with self.warns("table 't'.*changed after it was stored"):
                rig.do('t.setdefault(1, make([1, 2]))[0] = 3', make=make)

    def test_a_client_warns_of_an_attribute_that_it_does_not_send(self):
        for cls in Job, Checked:
            rig = Rig(cls)
            for client in rig.typed, rig.named:
                client.put(0, row := cls('ann'))
                row.is_done = True
                with self.warns('is_done is not a field'):
                    client.put(0, row)
        with self.warns('token is not a field'):
            Rig(Job).typed.put(0, NEWER_ANN)

    def test_a_client_by_name_warns_of_a_second_conversion(self):
        cls = with_post_init(lambda row: setattr(row, 'cents', row.cents * 100))
        with self.warns("changes 'cents' again"):
            self.assertEqual(Rig(Job).named.put(0, cls('ann', 1))['cents'], 100)
        loose = make_dataclass('Loose', [('owner', int)])
        unresolved = make_dataclass('Unresolved', [('owner', 'Unknown')])
        for cls in loose, unresolved:
            self.assertEqual(Rig(Job).named.put(0, cls('ann'))['owner'], 'ann')

    def test_a_subclass_is_not_cut_silently(self):
        class Slotted(Job):
            __slots__ = ('token',)

        slotted = Slotted('ann')
        point = NamedTuple('Point', [('x', int)])
        for kind, row in ((Job, slotted), (list[Job], [slotted]),
                          (point, type('Pixel', (point,), {})(1))):
            with self.fails('lose its class'):
                Rig(kind).fill(row)
        slotted.token = 'a'
        for row in NEWER_ANN, slotted:
            with self.fails("has no field 'token'"):
                Rig(Job).fill(row)

    def test_a_subclass_that_the_constructor_chooses_is_kept(self):
        @dataclass
        class Shape:
            sides: int

            def __new__(cls, sides):
                return object.__new__(Square if sides == 4 else cls)

        class Square(Shape):
            pass

        self.assertIs(type(Rig(Shape).fill(Shape(4)).rows()[0]), Square)

    def test_a_private_attribute_cannot_hold_data(self):
        cls = with_post_init(lambda row: setattr(row, '_failures', 0))
        rig = Rig(cls).fill(cls('ann'))
        with self.fails("has no field '_failures'.*'_cache'"):
            rig.do('t[0].cents = 5; t[0]._failures += 1')
        self.assertEqual(rig.rows(), {0: cls('ann')})

    def test_what_the_constructor_sets_never_fails(self):
        def remember(row):
            row._token = object()
            if row.cents == 1:
                row._first = row.owner

        cls = with_post_init(remember)
        with self.warns('is not a field'):
            rig = Rig(cls)
            rig.do('t[0], t[1] = cls("ann", 1), cls("bob", 1); t[0].cents = 2', cls=cls)
        rig.do('t[0].cents = 1; t[1].cents = 2')
        self.assertEqual(rig.rows(), {0: cls('ann', 1), 1: cls('bob', 2)})

    def test_a_row_that_is_not_reached_fails_nothing(self):
        rig = Rig(Job).fill(ANN, Job('bob', -1))
        rig.deploy(Checked)
        rig.do('next(t.scan())')
        with self.fails('cents is negative'):
            rig.rows()

    def test_a_key_error_of_a_constructor_is_not_a_missing_row(self):
        rig = Rig(Job).fill(ANN)
        rig.deploy(make_dataclass('Known', [], bases=(Job,),
                                  namespace={'__post_init__': lambda row: {}[row.owner]}))
        with self.fails('rejects its values'):
            rig.do('t.get(0)')

    def test_a_conversion_is_never_applied_twice(self):
        @dataclass
        class Logged:
            log: list[str]

            def __post_init__(self):
                self.log.append('built')

        rig = Rig(Logged).fill(Logged([]))
        rig.do('t[0].log.append("changed")')
        self.assertEqual(rig.rows()[0].log, ['built', 'changed'])
        self.assertRaisesRegex(raftcs.Refused, "changes 'log' again", rig.typed.put, 0, Logged([]))

    def test_a_scalar_that_would_be_read_differently_is_refused(self):
        class Lower(str):
            def __new__(cls, text):
                return super().__new__(cls, text.lower())

        class Zone(datetime.tzinfo):
            def utcoffset(self, when):
                return None

        rig = Rig(Lower, Lower)
        rig.do('t["a"] = "b"')
        for source in 't["A"] = "b"', 't["a"] = "B"':
            with self.fails('would be read back as'):
                rig.do(source)
        with self.fails('only a fixed offset'):
            Rig(datetime.time).fill(datetime.time(8, tzinfo=Zone()))

    def test_a_change_to_an_equal_value_is_stored(self):
        for kind, old, new in ((list[Decimal], Decimal('1.5'), Decimal('1.50')), (Any, 1, True),
                               (list[float], 0.0, -0.0)):
            rig = Rig(kind).fill([old])
            rig.do('t[0][0] = new', new=new)
            self.assertEqual(repr(rig.rows()[0]), repr([new]))

    def test_numbers_and_strings_of_every_width(self):
        jobs = [Job('é' * (bits * 3) + 'x' * less, sign * (2**bits - less))
                for bits in range(63) for sign in (1, -1) for less in (0, 1)]
        jobs += [Job('\0' * 70_000, -2**63), Job('', 2**63 - 1)]
        self.assertEqual(list(Rig(Job).fill(*jobs).rows().values()), jobs)

    def test_other_ways_to_declare_a_record(self):
        fields = [('holder', Annotated[str, raftcs.renamed('owner')]), ('cents', int)]
        options = ['frozen'] + ['slots', 'kw_only'] * (sys.version_info >= (3, 10))
        for cls in (NamedTuple('Row', fields), TypedDict('Row', dict(fields)),
                    *(make_dataclass('Row', fields, **{each: True}) for each in options)):
            rig = Rig(NewerJob).fill(NEWER_ANN)
            rig.roll_back(cls, 'token')
            rig.do('t[1] = t.pop(0); t[2] = new', new=cls(holder='bob', cents=2))
            rig.deploy(NewerJob)
            self.assertEqual(rig.rows(), {1: NEWER_ANN, 2: NewerJob('bob', 2)})

    def test_a_hook_cannot_leave_work_for_later(self):
        rig = Rig(int, on_session_start=lambda it, ctx: (it.t.pop(key) for key in [1]))
        with self.fails('must finish its work'):
            rig.do('pass')


class Patch(TypedDict, total=False):
    name: str
    email: Optional[str]


class Tables(RowTest):
    def test_reordering_the_fields_of_a_key_is_a_hazard(self):
        rig = Rig(int, NamedTuple('Key', [('number', str), ('sku', str)]))
        rig.deploy(int, NamedTuple('Key', [('order', str), ('sku', str)]))
        with self.warns(r'holds this deployment.*\(order, sku\) are stored'):
            rig.deploy(int, NamedTuple('Key', [('sku', str), ('order', str)]))

    def test_a_copy_is_a_dict(self):
        rig = Rig(Job).fill(ANN, BOB)
        rig.do('copy.copy(t).pop(0); copy.deepcopy(t)[1].cents = 9', copy=copy)
        self.assertEqual(rig.rows(), {0: ANN, 1: BOB})


class Patches(RowTest):
    def test_an_omitted_key_stays_absent_in_an_argument(self):
        def patch(service, ctx, changes: Patch) -> None:
            service.t[0].update(changes)

        rig = Rig(Patch, patch=raftcs.command(patch))
        for client in rig.typed, rig.named:
            rig.fill({'email': 'a@x'})
            client.patch({'name': 'b'})
            self.assertEqual(rig.rows(), {0: {'name': 'b', 'email': 'a@x'}})
            client.patch({'email': None})
            self.assertEqual(rig.rows(), {0: {'name': 'b', 'email': None}})

    def test_a_row_fails_if_it_would_gain_a_key(self):
        with self.fails("Patch lacks 'email'"):
            Rig(Patch).fill({})


if __name__ == '__main__':
    unittest.main()
