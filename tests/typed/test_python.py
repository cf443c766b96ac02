"""What only the Python layer has: declarations, its state types, its clients and test cluster."""
import asyncio
import collections
import enum
import math
import queue
import unittest
from dataclasses import dataclass, field
from types import SimpleNamespace
from typing import Any

import languages  # noqa: F401  (selects the library)

import raftcs
from probe import Guest, Probe, Sample
from raftcs import _typed_state
from raftcs._typed_values import parse


class Colour(enum.Enum):
    RED = 1


@dataclass
class Order:
    item: Any
    notes: list[str] = field(default_factory=list)


@dataclass(frozen=True)
class Point:
    x: int


def encode(value: Any) -> bytes:
    return _typed_state.encode_state(SimpleNamespace(v=value), {'v': b'\xc0'}, globals())


def decode(raw: bytes, **classes: type) -> Any:
    state = SimpleNamespace(v=None)
    _typed_state.decode_state(parse(raw, _typed_state.PARSE_DEPTH_MAX, decode=True), state,
                              globals() | classes)
    return state.v


class State(unittest.TestCase):
    def test_the_stored_format(self) -> None:
        shared: list[int] = []
        value = [(1,), {2, 1}, frozenset(), collections.deque([1], 4), 2**64, Order('x'),
                 Colour.RED, shared, shared]
        raw = (b'\x81\xa1v\x99\x92\xd4\0\1\1\x93\xd4\0\2\1\2\x91\xd4\0\3\x93\xd4\0\4\4\1'
               b'\x92\xd4\0\5\xb30x10000000000000000\x93\xd4\0\6\xa5Order\x81\xa4item\xa1x'
               b'\x93\xd4\0\7\xa6Colour\xa3RED\x92\xd4\0\x08\x90\x92\xd4\0\x09\0')
        self.assertEqual((encode(value), repr(decode(raw))), (raw, repr(value)))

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
        for _ in range(_typed_state.DEPTH_MAX - 2):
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
        for value in (collections.defaultdict(int), object(), bytearray(), extended, {object()}):
            self.assertRaisesRegex(TypeError, "cannot snapshot the attribute 'v'", encode, [value])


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
