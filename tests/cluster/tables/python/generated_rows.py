"""Generates types of rows from a seed, with values that fit them and values that do not."""
import collections
import copy
import dataclasses
import datetime
import decimal
import enum
import sys
import uuid
from typing import Annotated, Any, Callable, NamedTuple, Optional, TypedDict

from rig.table_cluster import raftcs


class Colour(enum.Enum):
    RED = 'red'
    BLUE = 'blue'


class Text(str):
    pass


class Kind(NamedTuple):
    hint: Any
    sample: Callable[[], Any]


INTEGERS = [sign * (1 << bits) + step for bits in (0, 5, 7, 8, 15, 16, 31, 32, 62)
            for sign in (1, -1) for step in (-1, 0)] + [-1 << 63, (1 << 63) - 1]
TEXTS = ['', 'a\0', 'änn', '\U0001f600', *('x' * size for size in (31, 32, 255, 256, 1500))]
USUAL = [(int, INTEGERS), (str, TEXTS), (bool, [False, True]), (float, [0.0, -0.0, 1.5, 1e300]),
         (bytes, [each.encode() for each in TEXTS])]
CONVERTED = [
    (Colour, list(Colour)), (uuid.UUID, [uuid.UUID(int=7)]), (bytearray, [bytearray(b'ab')]),
    (decimal.Decimal, [decimal.Decimal('1.50')]), (datetime.date, [datetime.date(2020, 1, 2)]),
    (datetime.datetime, [datetime.datetime(2020, 1, 2, tzinfo=datetime.timezone.utc)]),
    (Annotated[int, raftcs.Format('uint8')], [0, 255]), (raftcs.Float32, [0.5]),
    (Annotated[int, raftcs.Format('uint64')], [1, 2, 3, 1 << 63]), (frozenset[int], [{1, 300}])]
UNUSUAL = [(Any, [1, {'k': [None]}]), (dict[str, int], [{}, {'a': 1}]), (Text, [Text('t')]),
           (dict[int, list[str]], [{300: ['a'], -1: []}]), (dict[Colour, int], [{Colour.RED: 1}])]
STRANGERS = [None, True, 1, 2.0, 2.5, 1 << 63, (-1 << 63) - 1, float('nan'), float('inf'), 'a',
             '\ud800', Text('t'), b'a', bytearray(b'a'), [], (), {}, [None],
             enum.IntEnum('N', 'A').A]
KEYS = [(int, lambda n: n * 9000 - 40_000), (str, lambda n: f'é{n:03}'),
        (tuple[int, str], lambda n: (n // 3, str(n))), (uuid.UUID, lambda n: uuid.UUID(int=n)),
        (Annotated[int, raftcs.Format('uint64')], lambda n: (1 << 63) - 5 + n)]


def record_kind(chance, depth=0):
    count = chance.choice([1, 2, 3, 5] if depth else [1, 2, 3, 5, 16])
    parts = {f'f{i}': any_kind(chance, depth + 1 + count // 16 * 2) for i in range(count)}
    fields = [(name, part.hint) for name, part in parts.items()]
    options = [{}, {}, {'frozen': True}]
    if sys.version_info >= (3, 10):
        options += [{'slots': True}, {'kw_only': True}]
    form = chance.randrange(10)
    if form == 0:
        cls = TypedDict('Row', dict(fields))
    elif form == 1:
        cls = NamedTuple('Row', fields)
    elif form == 2:
        cls = dataclasses.make_dataclass('Row', fields, namespace={'__post_init__': lambda _: None})
    else:
        cls = dataclasses.make_dataclass('Row', fields, **chance.choice(options))
    return Kind(cls, lambda: cls(**{name: part.sample() for name, part in parts.items()}))


def any_kind(chance, depth=0):
    form = chance.randrange(14) if depth < 3 else None
    if form == 0:
        return record_kind(chance, depth)
    if form not in (1, 2, 3, 4):
        hint, values = chance.choice(chance.choices([USUAL, CONVERTED, UNUSUAL], [30, 8, 1])[0])
        return Kind(hint, lambda: copy.deepcopy(chance.choice(values)))
    hint, sample = any_kind(chance, depth + 1)
    if form == 1:
        return Kind(Optional[hint], lambda: sample() if chance.random() < 0.7 else None)
    if form == 2:
        return Kind(tuple[hint, int], lambda: (sample(), 300))
    hint, make = (list[hint], list) if form == 3 else chance.choice(
        [(tuple[hint, ...], tuple), (collections.deque[hint], collections.deque)])
    return Kind(hint, lambda: make(sample() for _ in range(chance.choice([0, 1, 2, 2, 16]))))


def basic_kind(chance, depth=0):
    """A type of a deterministic service."""
    form = chance.randrange(6) if depth < 3 else None
    if form not in (0, 1, 2, 3):
        hint, values = chance.choice(USUAL)
        return Kind(hint, lambda: chance.choice(values))
    if form == 0:
        parts = {f'f{i}': basic_kind(chance, depth + 1) for i in range(chance.choice([1, 2, 16]))}
        cls = dataclasses.make_dataclass('Row', [(name, it.hint) for name, it in parts.items()])
        return Kind(cls, lambda: cls(*(part.sample() for part in parts.values())))
    hint, sample = basic_kind(chance, depth + 1)
    if form == 1:
        return Kind(Optional[hint], lambda: sample() if chance.random() < 0.7 else None)
    if form == 2:
        return Kind(list[hint], lambda: [sample() for _ in range(chance.choice([0, 1, 2, 16]))])
    key, keys = chance.choice(USUAL[:2])
    return Kind(dict[key, hint], lambda: {chance.choice(keys): sample() for _ in range(3)})


def spoiled(chance, value):
    """The value with a stranger at one place, or with a field removed or added."""
    if chance.random() < 0.1:
        return copy.copy(chance.choice(STRANGERS))
    if dataclasses.is_dataclass(value):
        name, form = chance.choice(dataclasses.fields(value)).name, chance.randrange(12)
        if form == 0:
            object.__delattr__(value, name)
        elif form == 1 and hasattr(value, '__dict__'):
            object.__setattr__(value, 'added', 1)
        else:
            object.__setattr__(value, name, spoiled(chance, getattr(value, name)))
    elif isinstance(value, (list, dict)) and value:
        at = chance.choice(list(value) if isinstance(value, dict) else range(len(value)))
        value[at] = spoiled(chance, value[at])
    elif hasattr(value, '_replace'):
        return value._replace(f0=spoiled(chance, value.f0))
    else:
        return copy.copy(chance.choice(STRANGERS))
    return value


def damaged(chance, raw):
    """Variants of an encoded value, most of them invalid."""
    yield from (b'', raw + b'\0', b'\xdd\xff\xff\xff\xff', b'\xdb\xff\xff\xff\xff')
    for _ in range(8):
        at = chance.randrange(min(len(raw), 200))
        yield from (raw[:at], raw[:at] + chance.randbytes(1) + raw[at + 1:])
