"""A case for each idiom of docs/extend/row-contract.md. Runs on Python 3.9 and later."""
import copy
import datetime
import functools
import itertools
import random
import unittest
import uuid
from contextlib import nullcontext
from dataclasses import InitVar, field, make_dataclass
from decimal import Decimal
from pathlib import Path
from typing import Optional
from unittest import mock

from python_records import (
    ANN, BOB, NEWER_ANN, NEWER_BOB, Checked, Job, NewerJob, Team, seconds, with_factory)
from python_rig import Rig, RowTest, raftcs


def after_rollback(source):
    rig = Rig(NewerJob).fill(NEWER_ANN, NEWER_BOB)
    rig.roll_back(Job, 'token')
    rig.do(source, Job=Job, copy=copy.copy)
    rig.deploy(NewerJob)
    return rig


class Idioms(RowTest):
    def test_each_idiom_has_a_case(self):
        for line in (Path(__file__).resolve().parents[1] / 'idioms.txt').read_text().splitlines():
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
            with self.warns('keeps the value that was sent') if default else nullcontext():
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
        with self.fails("cannot assign to 'last'"):
            Rig(int).do('self.last = 1')
        Rig(int, __init__=lambda it: vars(it).update(rates={'a': 1}), names=['a'])

    def test_undeclared_field(self):
        unannotated = make_dataclass('Flagged', [], bases=(Job,), namespace={'is_done': False})
        for cls in Job, Team, Checked, unannotated:
            for source in 't[0].is_done = True', 't[1] = row = cls("bob"); row.is_done = True':
                with self.fails("has no field 'is_done'"):
                    Rig(cls).fill(cls('ann')).do(source, cls=cls)
        with self.fails("Job has no field '_secret'"):
            Rig(Job).fill(ANN).do('t[0]._secret = 1')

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


if __name__ == '__main__':
    unittest.main()
