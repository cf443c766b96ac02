"""Tests the Python-specific parts: declarations, state types, clients and the test cluster."""
import asyncio
import collections
import datetime
import enum
import math
import queue
import unittest
import uuid
from dataclasses import dataclass, field, make_dataclass
from decimal import Decimal
from fractions import Fraction
from types import SimpleNamespace
from typing import Any, NamedTuple

import languages  # noqa: F401  (selects the library)

import raftcs
from probe import Guest, Probe, Sample
from raftcs._typed_state import DEPTH_MAX, PARSE_DEPTH_MAX, StateCodec, decode_state
from raftcs._typed_values import parse


class Colour(enum.Enum):
    RED = 1


class Rights(enum.Flag):
    READ = 1
    WRITE = 2


class Pair(NamedTuple):
    left: int
    right: int


@dataclass
class Order:
    item: Any
    notes: list[str] = field(default_factory=list)


@dataclass(frozen=True)
class Point:
    x: int


ORIGIN = Point(0)
NO_ORDER = Order('none')


def encode(value: Any, **classes: type) -> bytes:
    return StateCodec(SimpleNamespace(v=None), globals() | classes).encode(SimpleNamespace(v=value))


def restore(raw: bytes, fresh: Any, **classes: type) -> Any:
    decode_state(parse(raw, PARSE_DEPTH_MAX, decode=True), fresh, globals() | classes)
    return fresh


def decode(raw: bytes, **classes: type) -> Any:
    return restore(raw, SimpleNamespace(v=None), **classes).v


def account(**defaults: Any) -> type:
    """One build's class Account."""
    return make_dataclass('Account', [(name, Any, value) for name, value in defaults.items()])


class State(unittest.TestCase):
    def test_the_stored_format(self) -> None:
        shared: list[int] = []
        value = [(1,), {2, 1}, frozenset(), collections.deque([1], 4), 2**64, Order('x'),
                 Colour.RED, shared, shared]
        raw = (b'\xa1v\x99\x92\xd4\0\1\1\x93\xd4\0\2\1\2\x91\xd4\0\3\x93\xd4\0\4\4\1'
               b'\x92\xd4\0\5\xb30x10000000000000000\x93\xd4\0\6\xa5Order\x81\xa4item\xa1x'
               b'\x93\xd4\0\7\xa6Colour\xa3RED\x92\xd4\0\x08\x90\x92\xd4\0\x09\0')
        defaults = b'\xa1v\xc4\x10\x81\xabOrder.notes\xc4\x01\x90'
        self.assertEqual(encode(value), b'\x82' + defaults + raw)
        for stored in (b'\x82' + defaults + raw, b'\x81' + raw):  # release 0.4 wrote the second
            self.assertEqual(repr(decode(stored)), repr(value))

    def test_the_stored_format_of_library_classes_and_constants(self) -> None:
        value = [Decimal('1.50'), collections.defaultdict(int, a=1), bytearray(b'x'), Pair(1, 2),
                 Rights.READ | Rights.WRITE, ORIGIN]
        raw = (b'\x81\xa1v\x96\x93\xd4\0\x0a\xafdecimal.Decimal\xa41.50'
               b'\x94\xd4\0\x0b\xabdefaultdict\xa3int\x81\xa1a\1\x92\xd4\0\x0c\xc4\1x'
               b'\x94\xd4\0\x0d\xa4Pair\1\2\x93\xd4\0\x0e\xa6Rights\3'
               b'\x94\xd4\0\6\xa5Point\x81\xa1x\0\xa6ORIGIN')
        self.assertEqual((encode(value), repr(decode(raw))), (raw, repr(value)))

    def test_library_classes_survive(self) -> None:
        zone = datetime.timezone(datetime.timedelta(hours=-3), 'west')
        counts = collections.Counter(b=0, a=-1)
        value = [{Decimal('-0.00'), datetime.date.min}, Decimal('NaN'), Fraction(1, 3), -1j,
                 datetime.datetime(2024, 2, 29, 1, 2, 3, 4, zone, fold=1), datetime.time(1),
                 datetime.datetime(2024, 1, 1, tzinfo=datetime.timezone.utc), uuid.UUID(int=7),
                 collections.OrderedDict(z=1, a=2), collections.defaultdict(Decimal), Rights(0),
                 counts, counts]
        copy = decode(encode(value))
        self.assertEqual(repr(copy), repr(value))
        self.assertIs(copy[-1], copy[-2])

    def test_constants_keep_their_identity(self) -> None:
        copy = decode(encode([ORIGIN, Point(0), NO_ORDER, NO_ORDER]))
        self.assertEqual([copy[0] is ORIGIN, copy[1] is ORIGIN], [True, False])
        self.assertTrue(copy[2] is copy[3] is NO_ORDER)

    def test_a_changed_default_keeps_the_stored_values(self) -> None:
        euro, dollar = account(currency='EUR'), account(currency='USD')
        copy = decode(encode([euro(), euro('USD')], Account=euro), Account=dollar)
        self.assertEqual(copy, [dollar('EUR'), dollar('USD')])
        digests = [StateCodec(SimpleNamespace(v=None), {'Account': cls}).encode_for_digest(
            SimpleNamespace(v=cls('EUR'))) for cls in (euro, dollar)]
        self.assertEqual(digests[0], digests[1])

    def test_a_record_in_a_default_gains_and_loses_a_field(self) -> None:
        old, new = account(limit=0), account(limit=0, fee=0)
        for written, initial in ((old(5), new(5, 2)), (new(5, 2), old(5))):
            state = SimpleNamespace(v=written)
            raw = StateCodec(state, {'Account': type(written)}).encode(state)
            copy = restore(raw, SimpleNamespace(v=initial), Account=type(initial))
            self.assertIs(copy.v, initial)
        self.assertEqual(restore(raw, SimpleNamespace(v=old(6)), Account=old).v, old(5))

    def test_a_shared_default_keeps_its_changes(self) -> None:
        limits = {'a': 1}
        shared = account(limits=field(default_factory=lambda: limits))
        state = [shared()]
        state[0].limits['b'] = 2
        raw = encode(state, Account=shared)
        del limits['b']  # as in a new process
        self.assertEqual(decode(raw, Account=shared)[0].limits, {'a': 1, 'b': 2})

    def test_a_change_of_a_shared_initial_value_is_reported_once(self) -> None:
        shared: dict[str, int] = {}
        codec = StateCodec(SimpleNamespace(limits=shared, own=[]), {})
        self.assertEqual(codec.new_warnings(), [])
        shared['a'] = 1
        warning, = codec.new_warnings()
        self.assertIn("initial value of the attribute 'limits'", warning)
        self.assertEqual(codec.new_warnings(), [])

    def test_slots_are_state(self) -> None:
        class Base:
            __slots__ = ('last',)

        class Counter(Base):
            def __init__(self, last: int = 0) -> None:
                self.last = last

        self.assertEqual(restore(StateCodec(Counter(), {}).encode(Counter(2)), Counter()).last, 2)

    def test_types_and_order_survive(self) -> None:
        value = {'z': 1, 'a': 1.0, (1, b'x'): True, Point(1): ['\ud800', -0.0, math.nan, -2**70]}
        self.assertEqual(repr(decode(encode(value))), repr(value))

    def test_shared_objects_and_cycles_survive(self) -> None:
        order = Order(None)
        order.item = {'owner': order}
        raw = encode([order, (order,), order.notes])
        copy = decode(raw)
        self.assertTrue(copy[0] is copy[1][0] is copy[0].item['owner'] and copy[0].notes is copy[2])
        self.assertEqual(encode(copy), raw)

    def test_the_deepest_state_restores(self) -> None:
        chain = [None]
        for _ in range(DEPTH_MAX - 2):
            chain.insert(0, Order(chain[0]))
        self.assertEqual(encode(decode(encode(chain))), encode(chain))
        self.assertRaisesRegex(TypeError, 'nests more than', encode, [chain])

    def test_a_dataclass_gains_a_field(self) -> None:
        @dataclass
        class Later(Order):
            count: int = 3

        self.assertEqual(decode(encode(Order('x')), Order=Later), Later('x'))

    def test_other_values_are_refused(self) -> None:
        extended = Order(1)
        extended.extra = 2
        subclass = type('Money', (Decimal,), {})
        for value in (collections.defaultdict(lambda: 0), object(), extended, {object()},
                      subclass(1), type('Items', (list,), {})()):
            self.assertRaisesRegex(TypeError, "cannot snapshot the attribute 'v'", encode, [value])
        self.assertRaisesRegex(TypeError, "'v': in the field 'item': type", encode, Order(int))
        service = type('Service', (dict,), {})
        self.assertRaisesRegex(TypeError, 'items of Service', StateCodec(service(), {}).encode,
                               service(a=1))


class Declarations(unittest.TestCase):
    def test_mistakes_are_reported_at_once(self) -> None:
        def untyped(self, ctx, n) -> None: ...
        def no_context(self, n: int) -> None: ...
        def unsupported(self, ctx, n: set[int]) -> None: ...
        async def waits(self, ctx) -> None: ...

        for member, text in ((untyped, 'annotate'), (no_context, 'Context'), (waits, 'async'),
                             (unsupported, 'not supported'), ({}, 'not replicated')):
            cls = type('Wrong', (), {'it': raftcs.command(member) if member else member})
            self.assertRaisesRegex(TypeError, f'Wrong.it: .*{text}', raftcs.service('a.b'), cls)


class Clients(unittest.TestCase):
    def test_in_a_test_cluster(self) -> None:
        cluster = raftcs.TestCluster(3, [Probe], {'client.request.timeout_ms': 60000}).__enter__()
        self.addCleanup(cluster.__exit__, None, None, None)
        client = cluster.client()
        declared, described = client.service(Probe), client.service('probe')
        self.assertEqual([declared.add(), declared.add(n=2), described.add(n=3)], [1, 3, 6])
        sample = Sample(True, 0.5, b'\xff', {1: [Guest('ann', None)]})
        self.assertEqual(declared.echo(sample), sample)
        self.assertEqual(described.echo(sample)['rooms'], {1: [{'name': 'ann', 'age': None}]})
        for probe in (declared, described):
            self.assertRaisesRegex(raftcs.Refused, r'expected add\(n: int\)', probe.add, 'x')
            self.assertRaisesRegex(raftcs.Refused, 'wrong arguments', probe.add, m=1)
        self.assertRaisesRegex(raftcs.Refused, 'no such method', described.nope)
        self.assertFalse(hasattr(declared, 'nope'))
        self.assertIn('raftcs_', cluster[0].metrics())

        async def add() -> list[int]:
            async with cluster[1].async_client() as local:
                return [await local.service(each).add(1) for each in (Probe, 'probe')]

        cluster.stop(0)
        self.assertEqual(asyncio.run(add()), [7, 8])
        local = cluster.start(0).client().service(Probe)
        self.assertEqual(local.get(), 8)
        cluster.stop(1)
        cluster.stop(2)
        self.assertEqual(local.get.options(stale=True)(), 8)

    def test_stopping_cancels_the_leader_function(self) -> None:
        terms: queue.Queue[Any] = queue.Queue()
        with raftcs.TestCluster(1) as cluster:
            cluster[0].on_leader(lambda *term: terms.put(term))
            term, cancelled = terms.get(timeout=60)
            self.assertEqual((term, cancelled.is_set()), (cluster[0].info().term, False))
        self.assertTrue(cancelled.is_set() and terms.empty())


if __name__ == '__main__':
    unittest.main()
