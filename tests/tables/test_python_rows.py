"""Python keeps docs/extend/row-contract.md. Runs on Python 3.9 and later."""
import copy
import datetime
import functools
import itertools
import random
import sys
import time
import unittest
import uuid
from dataclasses import InitVar, dataclass, field, make_dataclass
from decimal import Decimal
from pathlib import Path
from typing import Annotated, Any, NamedTuple, Optional, TypedDict
from unittest import mock

from python_rig import Rig, RowTest, raftcs


@dataclass
class Job:
    owner: str
    cents: int = 0


@dataclass
class NewerJob(Job):
    token: str = ''


@dataclass
class Team(Job):
    jobs: dict[str, list[Job]] = field(default_factory=dict)


@dataclass
class Checked(Job):
    def __post_init__(self):
        if self.cents < 0:
            raise ValueError('cents is negative')
        self.euros = self.cents / 100
        self.notes = []


ANN, BOB = Job('ann', 1), Job('bob', 2)
NEWER_ANN, NEWER_BOB = NewerJob('ann', 1, 'a'), NewerJob('bob', 2, 'b')


def with_factory(kind, factory):
    return make_dataclass('Added', [('id', kind, field(default_factory=factory))], bases=(Job,))


def with_post_init(function, *fields):
    return make_dataclass('Row', fields, bases=(Job,), namespace={'__post_init__': function})


def seconds():
    return int(time.time())


def after_rollback(source):
    rig = Rig(NewerJob).fill(NEWER_ANN, NEWER_BOB)
    rig.deploy(Job)
    rig.do(source, Job=Job, copy=copy.copy)
    rig.deploy(NewerJob)
    return rig


class Idioms(RowTest):
    def test_each_idiom_has_a_case(self):
        for line in Path(__file__).with_name('idioms.txt').read_text().splitlines():
            if not line.startswith('#'):
                self.assertIn('test_' + line.split()[0], vars(Idioms))

    def test_change_in_place(self):
        rig = Rig(Team).fill(Team('ann', 0, {'a': [BOB], 'b': []}))
        rig.do('t[0].jobs["a"][0].cents += 1')
        rig.do('for row in t.values(): row.jobs["a"] = row.jobs.pop("a")')
        self.assertEqual(list(rig.rows()[0].jobs.items()), [('b', []), ('a', [Job('bob', 3)])])

    def test_read_twice(self):
        rig = Rig(Job).fill(ANN)
        rig.do('a, b, (c,) = t[0], t.get(0.0), t.values()\nfor row in a, b, c: row.cents += 1')
        self.assertEqual(rig.rows(), {0: Job('ann', 4)})
        Rig(Job, tuple[int, bytes]).do(
            't[1, b""] = row; assert t[1.0, bytearray()] is next(t.scan(1))[1] is row', row=BOB)

    def test_keep_old_row(self):
        rig = Rig(Job).fill(ANN, BOB)
        rig.do('a, b = t[0], t[1]; t[0] = new; del t[1]; u[0], u[1] = a, b', new=Job('eve'))
        self.assertEqual((rig.rows(), rig.rows('u')), ({0: Job('eve')}, {0: ANN, 1: BOB}))

    def test_swap(self):
        rig = Rig(Job).fill(ANN, BOB)
        rig.do('t[0], t[1] = t[1], t[0]')
        self.assertEqual(rig.rows(), {0: BOB, 1: ANN})

    def test_move(self):
        rig = Rig(Job).fill(ANN)
        rig.do('t[5] = row = t.pop(0); row.cents = 9')
        self.assertEqual(rig.rows(), {5: Job('ann', 9)})

    def test_read_only(self):
        for default in (), (field(default=10),):
            cls = make_dataclass(
                'Bonus', [('owner', str), ('cents', int), ('bonus', InitVar[int], *default)],
                namespace={'__post_init__': lambda row, n: setattr(row, 'cents', row.cents + n)})
            rig = Rig(cls)
            self.assertEqual(rig.typed.put(0, cls('ann', 1, 5)).cents, 6)
            rig.do('assert t[0].cents == 6')
            rig.deploy(Job)
            self.assertEqual(rig.rows(), {0: Job('ann', 6)})
        for row in ANN, Checked('ann'), Team('ann', 0, {'a': [BOB]}):
            rig = Rig(type(row)).fill(row, row)
            with mock.patch.object(raftcs.Table, '_encode_row', side_effect=AssertionError):
                rig.do('t[0], list(t.values())')

    def test_write_during_scan(self):
        def scan(service):
            for key, row in service.t.items():
                if key == 200:
                    service.t[201].cents = 7
                if key == 210:
                    del service.t[211]
                if key == 397:
                    service.t.update({398: BOB, 400: BOB})
                yield key, row.cents

        seen = Rig(Job).fill(*[ANN] * 400).run(lambda it: list(scan(it)))
        self.assertEqual(seen, [(key, {201: 7, 398: 2, 400: 2}.get(key, 1))
                                for key in range(401) if key != 211])

    def test_nested_scans(self):
        seen = Rig(int).fill(*range(12)).run(
            lambda it: [(a, it.t[b]) for a in it.t.values() for b in reversed(it.t)])
        self.assertEqual(seen, list(itertools.product(range(12), reversed(range(12)))))

    def test_pop_in_turn(self):
        rig, seen = Rig(int).fill(*range(50)), []
        rig.do('u.update(t)')
        rig.do('while t: seen += [t.popitem()[1], u.pop(next(iter(u)))]', seen=seen)
        self.assertEqual((seen, rig.rows(), rig.rows('u')), (sorted([*range(50)] * 2), {}, {}))

    def test_failure_discards_all(self):
        rig = Rig(Job).fill(ANN, BOB)
        with self.fails('KeyError'):
            rig.do('t[0].cents = 0; u[0] = t.pop(1); t[9]')
        self.assertEqual((rig.rows(), rig.rows('u')), ({0: ANN, 1: BOB}, {}))

    def test_service_state(self):
        def in_global(service):
            global last
            last = 1

        def in_class(service):
            type(service).last += 1

        with self.fails("cannot assign to 'last'"):
            Rig(int).do('self.last = 1')
        for members in ({'__init__': lambda it: vars(it).update(last=[])}, {'count': in_global},
                        {'__init__': lambda it: vars(it).update(last=itertools.count())},
                        {'last': 0, 'count': in_class}):
            with self.warns("last' is not stored"):
                Rig(int, **members)
        Rig(int, __init__=lambda it: vars(it).update(cache={}, RATES=[1], greeting='hello'))

    def test_undeclared_field(self):
        unannotated = make_dataclass('Flagged', [], bases=(Job,), namespace={'is_done': False})
        for cls in Job, Team, Checked, unannotated:
            for source in 't[0].is_done = True', 't[1] = row = cls("bob"); row.is_done = True':
                with self.fails("has no field 'is_done'"):
                    Rig(cls).fill(cls('ann')).do(source, cls=cls)
        with self.warns('Job._secret is not a field'):
            Rig(Job).fill(ANN).do('t[0]._secret = 1')
        with self.warns("'Tagged.tags' is not stored"):
            Rig(make_dataclass('Tagged', [], bases=(Job,), namespace={'tags': []}))

    def test_inexact_number(self):
        for kind, number in (float, 2**53 + 1), (int, 2**63), (int, 0.5), (int, True):
            cls = make_dataclass('Number', [('size', kind)])
            rig = Rig(cls).fill(cls(1))
            with self.fails('Number.size'):
                rig.do(f't[0].size = {number}')
            for client in rig.typed, rig.named:
                self.assertRaises(raftcs.Refused, client.put, 0, cls(number))

    def test_equal_map_keys(self):
        rig = Rig(dict[Decimal, int])  # to a dict, Decimal('1.5') and Decimal('1.50') are one key
        for other in '1.50', '1.5':
            with self.assertRaisesRegex(raftcs.Refused, 'two keys'):
                rig.named.put(0, {Decimal('1.5'): 1, other: 2})
        with self.fails('two keys'):
            Rig(dict[Path, int]).named.put(0, {'a': 1, 'a/': 2})

    def test_computed_argument(self):
        for kind in uuid.UUID, Optional[uuid.UUID]:
            rig = Rig(with_factory(kind, uuid.uuid4))
            self.assertEqual(len({rig.named.put(n, {'owner': 'a'})['id'] for n in range(3)}), 3)

    def test_computed_new_field(self):
        rig = Rig(Job).fill(ANN)
        for kind, factory in ((uuid.UUID, uuid.uuid4), (datetime.date, datetime.date.today),
                              (int, lambda: seconds()), (int, [*range(9)].pop),
                              (int, functools.partial(random.randrange, 1))):
            with self.assertRaisesRegex(raftcs.errors.VersionMismatch, "'id'.*computed"):
                rig.deploy(with_factory(kind, factory))
        rig.deploy(with_factory(Decimal, lambda: Decimal(5)))
        self.assertEqual(rig.rows()[0].id, 5)

    def test_rollback_update(self):
        self.assertEqual(after_rollback('t[0].cents = 5; t[1] = Job("eve")').rows(),
                         {0: NewerJob('ann', 5, 'a'), 1: NewerJob('eve', 0, 'b')})

    def test_rollback_move(self):
        rig = after_rollback('row = t.pop(0); row.owner = "eve"; t[7] = row; u[0] = copy(t.pop(1))')
        self.assertEqual((rig.rows(), rig.rows('u')),
                         ({7: NewerJob('eve', 1, 'a')}, {0: NEWER_BOB}))

    def test_rollback_swap(self):
        for source in 't[0], t[1] = t[1], t[0]', 't[1], t[0] = t.values()':
            self.assertEqual(after_rollback(source).rows(), {0: NEWER_BOB, 1: NEWER_ANN})

    def test_rollback_new_row(self):
        self.assertEqual(after_rollback('del t[0]; t[0] = Job("eve")').rows()[0], NewerJob('eve'))

    def test_swapped_bounds(self):
        with self.warns('lower bound first'):
            Rig(int).do('list(t.scan(5, 1, reverse=True))')

    def test_failure_details(self):
        def with_cause(service):
            raise LookupError('outer') from OSError('inner')

        def too_long(service):
            service.t['k' * 2000] = 1

        for function, reason, details in ((with_cause, 'outer', '(?s)inner.*in with_cause'),
                                          (too_long, 'the limit is', 'in too_long')):
            with self.fails(reason) as caught:
                Rig(int, str).run(function)
            self.assertNotIn('Traceback', str(caught.exception))
            self.assertRegex(str(caught.exception.__cause__), details)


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
        with self.warns('loses its class'):
            Rig(Job).fill(slotted)
        slotted.token = 'a'
        for row in NEWER_ANN, slotted:
            with self.fails("has no field 'token'"):
                Rig(Job).fill(row)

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
            rig.deploy(cls)
            rig.do('t[1] = t.pop(0); t[2] = new', new=cls(holder='bob', cents=2))
            rig.deploy(NewerJob)
            self.assertEqual(rig.rows(), {1: NEWER_ANN, 2: NewerJob('bob', 2)})

    def test_a_hook_cannot_leave_work_for_later(self):
        rig = Rig(int, on_session_start=lambda it, ctx: (it.t.pop(key) for key in [1]))
        with self.fails('must finish its work'):
            rig.do('pass')

    def test_an_older_library_is_reported(self):
        with mock.patch('raftcs._table_service.api', library=object()):
            self.assertRaisesRegex(raftcs.errors.Unsupported, 'Upgrade the library', Rig, int)


class SortedDict(dict):
    def scan(self, start, stop, reverse):
        last = None
        while keys := [key for key in self if start <= key < stop
                       and (last is None or (key < last if reverse else key > last))]:
            last = max(keys) if reverse else min(keys)
            yield last, self[last]


def random_program(seed, cls, keys, tables):
    """Returns all that it has seen."""
    choose, held, scans, seen = random.Random(seed).choice, [cls('first')], [iter(())], []
    for step in range(60):
        table, key, row = choose(tables), choose(keys), choose(held)
        action = choose('get new new store pop change deep scan step step'.split())
        if action == 'get':
            held.append(table.get(key, row))
        elif action == 'new':
            held.append(table.setdefault(key, cls(f'{seed}.{step}')))
        elif action == 'store':
            table[key] = row
        elif action == 'pop':
            held.append(table.pop(key, row))
        elif action == 'change':
            row.cents -= step
        elif action == 'deep' and cls is Team:
            row.jobs.setdefault(choose('ab'), [Job('inner')])[0].cents += 1
        elif action == 'scan':
            scans.append(table.scan(*sorted([key, choose(keys)]), reverse=choose([False, True])))
        else:
            for key, row in itertools.islice(choose(scans), choose([1, 3])):
                seen.append(key)
                held.append(row)
        seen.append((len(table), key in table, repr(held[-1])))
    return seen


class Programs(RowTest):
    def test_tables_behave_as_sorted_dicts(self):
        numbers = range(-200, 400, 20)
        for cls, key_type, keys in ((Job, int, numbers),
                                    (Team, tuple[str, int], [('a', n) for n in numbers])):
            rig, models = Rig(cls, key_type), [SortedDict(), SortedDict()]
            for seed in range(60):
                seen = rig.run(lambda it: random_program(seed, cls, keys, [it.t, it.u]))
                self.assertEqual(seen, random_program(seed, cls, keys, models), f'seed {seed}')
                stored = [SortedDict(rig.rows(name)) for name in 'tu']
                self.assertEqual(stored, models, f'seed {seed}')
                models = stored  # rows share objects only within a command


if __name__ == '__main__':
    unittest.main()
