"""With and without the C extension, results and calls have the same values and errors."""
import collections
import dataclasses
import datetime
import decimal
import enum
import random
import sys
import unittest
import uuid
from typing import Annotated, Any, Callable, Iterator, NamedTuple, Optional, TypedDict, Union
from unittest import mock

import languages  # noqa: F401  (selects the library)
from test_codec import SCALARS, VALUES, outcome

import raftcs
from raftcs import _extension
from raftcs import _typed_client as client
from raftcs._typed_definition import definition_of
from raftcs.msgpack import pack, unpack


class Colour(enum.Enum):
    RED = 'red'


@dataclasses.dataclass
class Account:
    id: int
    owner: str
    rate: float = 0.5
    is_open: bool = True
    photo: bytes = b'\xff'


class Point(NamedTuple):
    x: int
    label: Optional[str]


class Pair(TypedDict):
    left: int


class Patch(TypedDict, total=False):
    left: int


@dataclasses.dataclass
class Checked:
    cents: int

    def __post_init__(self) -> None:
        if self.cents < 0:
            raise ValueError('negative')


Wide = dataclasses.make_dataclass('Wide', [(f'f{i}', int) for i in range(16)])
ANN = Account(70_000, 'änn')
BASIC = [
    (Account, ANN), (list[Account], [ANN, ANN]), (Optional[Account], ANN), (Wide, Wide(*range(16))),
    (list[Account], [ANN] * 16), (list[Wide], [Wide(*range(16))] * 16),
    (list[Optional[Account]], [ANN, None]), (dict[str, list[Account]], {'a': [ANN], 'b': []}),
    (dict[int, bool], dict.fromkeys(range(16), False)),
    (list[int], [each for each in SCALARS if type(each) is int and -1 << 63 <= each < 1 << 63]),
    (list[str], ['x' * size for size in (0, 31, 32, 256, 65536)]),
    (list[bytes], [b'x' * size for size in (0, 256, 65536)])]
RICH = [
    (Point, Point(-1, None)), (list[Pair], [{'left': 1}]), (frozenset[int], frozenset({1, 2})),
    (tuple[int, ...], (1, 2)), (list[Pair], [{'left': 1}] * 16),
    (collections.Counter[str], collections.Counter('aab')),
    (tuple[Colour, Union[int, str], Any, bytearray, Annotated[int, raftcs.Format('uint64')]],
     (Colour.RED, 'a', {'k': [1]}, bytearray(b'b'), 5)),
    (tuple[datetime.datetime, datetime.timedelta, uuid.UUID, decimal.Decimal],
     (datetime.datetime(2020, 1, 2, tzinfo=datetime.timezone.utc), datetime.timedelta(1),
      uuid.UUID(int=7), decimal.Decimal('1.50')))]
UNSUPPORTED = [(Patch, {}), (list[Checked], [Checked(1)])]
STRANGERS = [None, True, -1, 1 << 63, 2.0, float('nan'), 'a', b'a', [], {}]


def service_of(annotation: Any, value: Any, has_tables: bool = True) -> Any:
    def get(self: Any) -> annotation:
        return value

    tables = {'rows': raftcs.Table(int, int)} if has_tables else {}
    return raftcs.service('org.test.s')(type('Service', (), {'get': raftcs.query(get), **tables}))


def changed(value: Any) -> Iterator[Any]:
    yield from STRANGERS
    if isinstance(value, list) and value:
        yield from ([each] for each in changed(value[0]))
    if isinstance(value, dict):
        items = list(value.items())
        yield from (dict(items[::-1]), dict(items[1:]), {**value, 'added': 1})
        yield from ({**value, key: each} for key, item in items[:5] for each in changed(item))


def variants(raw: bytes) -> Iterator[bytes]:
    chance = random.Random(1)
    yield from (raw, raw[:-1], raw + b'\0', b'\x82\x01\xc2\x01\xc3', b'\xdd\xff\xff\xff\xff')
    yield from map(pack, changed(unpack(raw)))
    for at in range(min(len(raw), 60)):
        yield from (raw[:at], raw[:at] + bytes([chance.randrange(256)]) + raw[at + 1:])


def functions_run(decode: Callable[[bytes], Any], raw: bytes) -> set[str]:
    names = set()
    sys.setprofile(lambda frame, *_: names.add(frame.f_code.co_name))
    try:
        decode(raw)
    finally:
        sys.setprofile(None)
    return names


class Results(unittest.TestCase):
    def compare(self, stub_of: Callable[[], client.Stub], raw: bytes, is_compiled: bool) -> None:
        def decoder() -> Callable[[bytes], Any]:
            client._declared_decoder.cache_clear()
            client._described_decoder.cache_clear()
            return stub_of().decode

        with mock.patch.object(_extension, 'compiled', None):
            slow = decoder()
        fast = decoder()
        for each in variants(raw):
            self.assertEqual(outcome(fast, each), outcome(slow, each), each[:80])
        self.assertEqual(functions_run(fast, raw).isdisjoint({'decode_plain'}),
                         is_compiled and _extension.compiled is not None, raw[:80])

    def test_a_table_service_by_class_and_by_name(self) -> None:
        for case in BASIC + RICH + UNSUPPORTED:
            service = service_of(*case)
            harness, method = raftcs.Harness(service), definition_of(service).methods[b'get']
            raw = harness.query('s', pack(['get'])).data
            described, = unpack(harness.query('s', pack(['$methods'])).data)[1]['methods']
            self.compare(lambda: client._declared('get', method), raw, case not in UNSUPPORTED)
            self.compare(lambda: client._described(described), raw, True)

    def test_a_deterministic_service_by_class_and_by_name(self) -> None:
        for annotation, value in BASIC:
            method = definition_of(service_of(annotation, value, False)).methods[b'get']
            raw = method.encode_result(value)
            self.compare(lambda: client._declared('get', method), raw, True)
            self.compare(lambda: client._described(method.description), raw, True)

    def test_deep_types(self) -> None:
        for depth in (16, 17, 33):
            method = {'name': 'get', 'kind': 'query', 'arguments': [], 'result': 'int'}
            for _ in range(depth):
                method['result'] = ['list', method['result']]
            raw = b'\x91' * depth + b'\x01'
            self.assertEqual(outcome(lambda each: client._described(method).decode(each), raw),
                             outcome(unpack, raw))

    def test_the_arguments_of_a_call_by_name(self) -> None:
        records = [['record', [{'name': 'key', 'type': 'int'}, {'name': 'n', 'type': 'int', **it}]]
                   for it in ({}, {'default': 7})]
        for kind in ('bool', 'int', 'float', 'str', 'bytes', 'json', 'uuid', ['list', 'json'],
                     ['set', 'int'], ['tuple', 'int', 'int'], ['map', 'str', 'float'], *records):
            for applies_defaults in (False, True):
                method = {'name': 'put', 'kind': 'command', 'applies_defaults': applies_defaults,
                          'arguments': [{'name': 'x', 'type': kind}]}
                with mock.patch.object(_extension, 'compiled', None):
                    plain = client._described(method, checks_fields=False).encode
                encode = client._described(method).encode
                for value in (each for each in VALUES if len(repr(each)) < 999):
                    expected = outcome(lambda each: plain([each], {}), value)
                    self.assertEqual(outcome(lambda each: encode([each], {}), value), expected)
                    self.assertEqual(outcome(lambda each: encode([], {'x': each}), value), expected)


def random_page(chance: random.Random) -> list[Account]:
    return [Account(chance.randrange(-1 << 63, 1 << 63) >> chance.randrange(64),
                    chance.choice('xé\0') * chance.randrange(40), chance.uniform(-9, 9),
                    chance.random() < 0.5, chance.randbytes(chance.randrange(9)))
            for _ in range(chance.randrange(16, 20))]


class Pages(unittest.TestCase):
    def test_encoding(self) -> None:
        def reply(harness: raftcs.Harness) -> Any:
            try:
                return harness.query('s', pack(['get']))[:2]
            except raftcs.RaftcsError as error:
                return str(error).splitlines()[0]

        chance, rows = random.Random(1), []
        fast = raftcs.Harness(service_of(list[Account], rows))
        with mock.patch.object(_extension, 'compiled', None):
            slow = raftcs.Harness(service_of(list[Account], rows))
        for odd in SCALARS:
            for name in vars(ANN):
                rows[:] = random_page(chance)[:5]
                setattr(chance.choice(rows), name, odd)
                self.assertEqual(reply(fast), reply(slow), name)

    def test_a_scan_gives_the_rows_that_lookups_give(self) -> None:
        cases = [(kind, [value] * 3) for kind, value in BASIC + RICH + UNSUPPORTED]
        for kind, values in [(Account, random_page(random.Random(1))), *cases]:
            @raftcs.service('org.test.s')
            class Service:
                rows = raftcs.Table(int, kind)

                @raftcs.command
                def fill(self, ctx: raftcs.Context) -> None:
                    self.rows.update(enumerate(values))

                @raftcs.query
                def read(self, scans: bool) -> str:
                    return repr(list(self.rows.scan()) if scans
                                else [(key, self.rows[key]) for key in self.rows])

            service = raftcs.Harness(Service).service(Service)
            service.fill()
            self.assertEqual(service.read(True), service.read(False))

    def test_a_scan_interns_no_keys_because_python_3_12_never_frees_them(self) -> None:
        name = sys.intern('order 4711')

        @raftcs.service('org.test.s')
        class Service:
            rows = raftcs.Table(int, list[dict[str, int]])

            @raftcs.command
            def fill(self, ctx: raftcs.Context) -> None:
                self.rows[1] = [{name: 1}]

            @raftcs.query
            def are_interned(self) -> list[bool]:
                return [key is name for _, row in self.rows.scan() for key in row[0]]

        service = raftcs.Harness(Service).service(Service)
        service.fill()
        self.assertEqual(service.are_interned(), [False])


if __name__ == '__main__':
    unittest.main()
