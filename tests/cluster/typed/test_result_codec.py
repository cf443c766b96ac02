"""The generated codecs of results and calls give the values and errors of the general ones.

With the argument `extension`, they use the C extension of the package msgpack; otherwise not."""
import collections
import dataclasses
import datetime
import decimal
import enum
import io
import random
import sys
import unittest
import uuid
from typing import Annotated, Any, Callable, Iterator, NamedTuple, Optional, TypedDict, Union
from unittest import mock

import languages  # noqa: F401  (selects the library)
from test_codec import SCALARS, outcome

import raftcs
from raftcs import _extension, _page_decoder, _result_decoder, _table_codec, _table_service
from raftcs import _typed_client as client
from raftcs._typed_codec import decoder_of, encoder_of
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
    def compare(self, stub_of: Callable[[], client.Stub], raw: bytes, is_generated: bool) -> None:
        def decoder() -> Callable[[bytes], Any]:
            client._declared_decoder.cache_clear()
            client._described_decoder.cache_clear()
            return stub_of().decode

        with mock.patch.object(client, 'result_decoder', lambda _, general: general):
            slow = decoder()
        fast = decoder()
        for each in variants(raw):
            self.assertEqual(outcome(fast, each), outcome(slow, each), each[:80])
        self.assertEqual(functions_run(fast, raw).isdisjoint({'parse_trusted', 'unpack'}),
                         is_generated, raw[:80])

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

    def test_arguments_by_position_equal_those_by_keyword(self) -> None:
        for kind in ('bool', 'int', 'float', 'str', 'bytes', 'json'):
            for applies_defaults in (False, True):
                encode = client._described({
                    'name': 'put', 'kind': 'command', 'applies_defaults': applies_defaults,
                    'arguments': [{'name': 'x', 'type': kind}]}).encode
                for value in SCALARS:
                    self.assertEqual(outcome(lambda each: encode([each], {}), value),
                                     outcome(lambda each: encode([], {'x': each}), value))


def random_page(chance: random.Random) -> list[Account]:
    return [Account(chance.randrange(-1 << 63, 1 << 63) >> chance.randrange(64),
                    chance.choice('xé\0') * chance.randrange(40), chance.uniform(-9, 9),
                    chance.random() < 0.5, chance.randbytes(chance.randrange(9)))
            for _ in range(chance.randrange(16, 20))]


class Pages(unittest.TestCase):
    def test_decoding(self) -> None:
        method = definition_of(service_of(list[Account], [])).methods[b'get']
        fast, slow = client._declared('get', method).decode, decoder_of(method.result.read)
        chance, beginning = random.Random(1), b'\x85\xa2id'
        marker = pack(_page_decoder._MARKER)
        for odd in [*STRANGERS, beginning, marker, _page_decoder._MARKER, b'x' * 9000]:
            for name in vars(ANN):
                rows = list(map(vars, random_page(chance)))
                valid = pack(rows)
                chance.choice(rows)[name] = odd
                at = chance.randrange(len(valid))
                for raw in (valid, pack(rows), pack(rows).replace(beginning, marker, 1), valid[:at],
                            valid[:at] + chance.randbytes(1) + valid[at + 1:]):
                    self.assertEqual(outcome(fast, raw), outcome(slow, raw), raw)

    def test_usual_pages_are_read_by_column_with_the_extension(self) -> None:
        for count in (16, 1 << 16):
            method = definition_of(service_of(list[Pair], [])).methods[b'get']
            rows = [{'left': 300}] * count
            with mock.patch('io.BytesIO', wraps=io.BytesIO) as stream, \
                    mock.patch.object(_extension, 'compiled', None):  # it would read them itself
                self.assertEqual(client._declared('get', method).decode(pack(rows)), rows)
            self.assertEqual(stream.called, _result_decoder.extension is None)

    def test_encoding(self) -> None:
        def reply(harness: raftcs.Harness) -> Any:
            try:
                return harness.query('s', pack(['get']))[:2]
            except raftcs.RaftcsError as error:
                return str(error).splitlines()[0]

        chance, rows = random.Random(1), []
        fast = raftcs.Harness(service_of(list[Account], rows))
        with mock.patch.object(_table_service, 'value_encoder_of',
                               lambda kind: encoder_of(kind.write)), \
                mock.patch.object(_extension, 'compiled', None):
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
    if sys.argv[1:] != ['extension']:
        _result_decoder.extension = _table_codec.extension = None
    elif _result_decoder.extension is None:
        sys.exit('the C extension of msgpack was not found')
    unittest.main(argv=sys.argv[:1])
