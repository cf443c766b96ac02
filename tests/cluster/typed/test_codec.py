"""The C extension gives the bytes, values and errors of pack() and parse() at their limits."""
import collections
import dataclasses
import enum
import random
import unittest
from typing import Any, Callable, Dict, Iterator, List, Optional, Tuple

import languages  # noqa: F401  (selects the library)

from raftcs import _compiled_codec as codec
from raftcs._layout import declared_layout
from raftcs._table_values import Role, table_value
from raftcs._typed_values import DEPTH_MAX, NIL, parse, type_of
from raftcs.msgpack import pack


class Text(str):
    pass


class Number(enum.IntEnum):
    LARGE = 300


@dataclasses.dataclass
class Row:
    name: str
    sizes: List[int]
    notes: Dict[str, Optional[float]]
    data: bytes


SIZES = (0, 1, 15, 16, 31, 32, 33, 253, 254, 255, 256, 257, 65535, 65536)
SCALARS: List[Any] = [
    None, True, False, 0.0, -0.0, 2.0, 0.1, 1e308, float('inf'), float('nan'), Number.LARGE,
    Text('text'), 'é' * 16, '\ud800', bytearray(b'abc'), memoryview(b'abc'), object(),
    *(sign * (1 << bits) + step for bits in (0, 5, 7, 8, 15, 16, 31, 32, 63, 64)
      for sign in (1, -1) for step in (-1, 0, 1)),
    *(sample * size for sample in ('x', b'\x91') for size in SIZES)]
VALUES = [
    *SCALARS, *([each] for each in SCALARS), *({'key': each} for each in SCALARS), (1, 2),
    *([1] * size for size in (0, 15, 16, 65536)), {str(i): i for i in range(16)},
    {1: True}, {True: True}, {1.0: True}, {Number.LARGE: True}, dict.fromkeys(range(65536), True),
    collections.OrderedDict(a=1), Row('ann', [1, 1 << 40], {'a': None, 'b': 1}, b'\xff'),
    Row('\ud800', [], {}, b''), Row(Text('a'), [Number.LARGE], {}, b'')]
ANNOTATIONS = [bool, int, float, str, bytes, Optional[int], List[int], List[str], List[bytes],
               List[float], Dict[str, int], Dict[str, bytes], Dict[int, bool], Row]
KINDS: List[Any] = [NIL, *map(type_of, ANNOTATIONS),
                    *(table_value(it, Role.SENT) for it in [*ANNOTATIONS, Tuple[int, int], Any])]


def outcome(function: Callable[[Any], Any], argument: Any) -> str:
    try:
        return repr(function(argument))
    except Exception as error:
        return repr((type(error), str(error)))


def encodings() -> Iterator[bytes]:
    yield from map(bytes.fromhex, (
        '', 'c1', '91c1', 'cc05', 'cd0005', 'd005', 'd90161', 'c5000161', 'c600000001ff', 'a1ff',
        'ca3dcccccd', 'c70005', '91c700ff', '91d40100', 'd6ff00000001', 'd7ff' + '00' * 8,
        '8201010102', '8190c0c0', '81810102c0', 'ddffffffff', 'dfffffffff', 'c6ffffffff'))
    for depth in (*range(DEPTH_MAX - 2, DEPTH_MAX + 3), 2000):
        for outer in (b'\x91', b'\x81\x01'):
            yield from (outer * depth + inner for inner in (b'\x01', b'\x90', b'\x80'))
    chance = random.Random(1)
    for value in VALUES:
        try:
            raw = pack(vars(value) if isinstance(value, Row) else value)
        except (TypeError, ValueError):
            continue
        yield raw
        if len(raw) < 300:
            yield from (raw[:-1], raw + b'\0')
            for _ in range(3):
                at = chance.randrange(min(len(raw), 12))
                yield raw[:at] + bytes([chance.randrange(256)]) + raw[at + 1:]


class Limits(unittest.TestCase):
    def test_encoders_equal_pack(self) -> None:
        for kind in KINDS:
            encode = codec.encoder_of(kind)
            for value in VALUES:
                self.assertEqual(outcome(encode, value),
                                 outcome(lambda each: pack(kind.write(each)), value), kind.text)

    def test_fast_pack_equals_pack(self) -> None:
        cycle: List[Any] = []
        cycle.append(cycle)
        nested = [1]
        while len(nested) < DEPTH_MAX + 4:
            nested.append(([nested[-1]], (nested[-1],), {1: nested[-1]})[len(nested) % 3])
        for value in (*VALUES, *nested):
            self.assertEqual(outcome(codec.fast_pack, value), outcome(pack, value))
        self.assertRaises(RecursionError, codec.fast_pack, cycle)

    def test_fast_parse_equals_parse(self) -> None:
        for raw in encodings():
            self.assertEqual(outcome(codec.fast_parse, raw), outcome(parse, raw), raw[:20])

    def test_decoders_equal_parse(self) -> None:
        short = [raw for raw in encodings() if len(raw) < 300 or raw[0] in b'\xc5\xc6']
        for kind in map(table_value, [*ANNOTATIONS, Tuple[int, int], Any]):
            def plain(raw: bytes) -> Any:
                return kind.read(parse(raw))

            decode = codec.result_decoder_of(lambda: declared_layout(kind), plain)
            for raw in short:
                self.assertEqual(outcome(decode, raw), outcome(plain, raw), raw[:20])


if __name__ == '__main__':
    unittest.main()
