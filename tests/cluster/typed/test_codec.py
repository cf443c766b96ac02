"""The codec's shortcuts give the bytes, values and errors of pack() and parse().

With the argument `extension`, they use the C extension of the package msgpack; otherwise not."""
import collections
import dataclasses
import enum
import random
import sys
import unittest
from typing import Any, Callable, Dict, Iterator, List, Optional, Tuple

import languages  # noqa: F401  (selects the library)

from raftcs import _typed_codec as codec
from raftcs._table_values import table_value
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
    collections.OrderedDict(a=1), Row('ann', [1, 1 << 40], {'a': None, 'b': 1}, b'\xff'),
    Row('\ud800', [], {}, b''), Row(Text('a'), [Number.LARGE], {}, b'')]
ANNOTATIONS = [bool, int, float, str, bytes, Optional[int], List[int], List[str], List[bytes],
               List[float], Dict[str, int], Dict[str, bytes], Row]
KINDS: List[Any] = [NIL, *map(type_of, ANNOTATIONS), *map(table_value, ANNOTATIONS),
                    table_value(Tuple[int, int]), table_value(Any)]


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


class Shortcuts(unittest.TestCase):
    def test_encoders_equal_pack(self) -> None:
        for kind in KINDS:
            encode = codec.encoder_of(kind.write)
            for value in VALUES:
                self.assertEqual(outcome(encode, value),
                                 outcome(lambda each: pack(kind.write(each)), value), kind.text)

    def test_parse_trusted_equals_parse(self) -> None:
        for raw in encodings():
            self.assertEqual(outcome(codec.parse_trusted, raw), outcome(parse, raw), raw[:20])

    def test_decoders_equal_parse(self) -> None:
        short = [raw for raw in encodings() if len(raw) < 300 or raw[0] in b'\xc5\xc6']
        for kind in KINDS:
            decode = codec.decoder_of(kind.read)
            for raw in short:
                self.assertEqual(outcome(decode, raw),
                                 outcome(lambda each: kind.read(parse(each)), raw), raw[:20])


if __name__ == '__main__':
    if sys.argv[1:] != ['extension']:
        codec.extension = None
    elif codec.extension is None:
        sys.exit('the C extension of msgpack was not found')
    unittest.main(argv=sys.argv[:1])
