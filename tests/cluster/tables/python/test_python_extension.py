"""The C extension gives the values, stored rows and errors of the Python code, and leaks nothing.

An argument names another build of the extension, with the sanitizers or with newer headers."""
import contextlib
import copy
import dataclasses
import datetime
import gc
import os
import random
import signal
import subprocess
import sys
import tempfile
import types
import unittest
import warnings
import weakref
from itertools import islice
from pathlib import Path
from unittest import mock

from generated_rows import KEYS, STRANGERS, any_kind, basic_kind, damaged, record_kind, spoiled
from python_rig import Rig
from rig.table_cluster import raftcs

from raftcs import _compiled_codec, _extension, _layout
from raftcs._plugin_code import program_files
from raftcs._table_values import Role, table_key, table_value
from raftcs._typed_values import parse, type_of
from raftcs.msgpack import pack

SEEDS = int(os.environ.get('SEEDS', 24))


@dataclasses.dataclass
class Account:
    cents: int
    owner: str


def without_extension():
    return mock.patch.object(_extension, 'compiled', None)


def outcome(function, *arguments):
    """repr() tells 1 from True, and 0.0 from -0.0."""
    with warnings.catch_warnings(record=True) as caught:
        warnings.simplefilter('always')
        try:
            result = repr(function(*arguments))
        except Exception as error:
            result = type(error), str(error).splitlines()[0]
    return result, [str(each.message) for each in caught]


def decoder(kind, plain=None):
    return _compiled_codec.result_decoder_of(lambda: _layout.declared_layout(kind),
                                             plain or (lambda raw: kind.read(parse(raw))))


def without_fallback(encoder_of, kind):
    return encoder_of(kind._replace(write=mock.Mock(side_effect=AssertionError('it fell back'))))


def python_calls(function):
    """The names of the Python functions that it runs."""
    names = []
    sys.setprofile(lambda frame, event, _: event == 'call' and names.append(frame.f_code.co_name))
    try:
        function()
    finally:
        sys.setprofile(None)
    return names


def change_in_place(rows, value):
    for row in rows:
        if isinstance(row, dict):
            row['f0'] = value['f0']
        elif dataclasses.is_dataclass(row):
            row.f0 = value.f0


def history(seed):
    """What a service with a generated type answers to generated calls."""
    chance = random.Random(seed)
    kind = any_kind(chance) if seed % 4 == 0 else record_kind(chance)
    key_hint, key = chance.choice(KEYS)
    results = []

    def page(_) -> list[kind.hint]:
        return results

    rig = Rig(kind.hint, key_hint, page=raftcs.query(page))
    reads = [lambda it: list(it.t.items()), lambda it: list(it.t.values()),
             lambda it: list(it.t.scan(key(2), key(11), reverse=True)),
             lambda it: list(islice(it.t.scan(key(4)), 3)), lambda it: it.t[key(7)],
             lambda it: it.t[key(99)]]
    rig.run(lambda it: it.t.update({key(n): kind.sample() for n in range(12)}))
    for read in reads:
        yield from (outcome(rig.look, read), outcome(rig.run, read))
    for n in range(8):
        row = spoiled(chance, kind.sample()) if n else kind.sample()
        results[:] = [kind.sample() for _ in range(n)] + [row]
        yield outcome(lambda: rig.harness.query('rows', pack(['page']))[:2])
        yield from (outcome(rig.typed.page), outcome(rig.named.page))
        yield outcome(rig.run, lambda it: it.t.__setitem__(key(n), copy.copy(row)))
        yield outcome(rig.run, lambda it: change_in_place([it.t[key(n + 1)]], row))
    yield outcome(rig.rows)


class Equivalence(unittest.TestCase):
    def test_services_with_generated_types(self):
        failures = total = 0
        for seed in range(SEEDS):
            with without_extension():
                expected = list(history(seed))
            for step, pair in enumerate(zip(history(seed), expected)):
                self.assertEqual(*pair, f'seed {seed}, step {step}')
            failures += sum(isinstance(result, tuple) for result, _ in expected)
            total += len(expected)
        self.assertTrue(0.1 < failures / total < 0.7, 'both values and errors must be compared')

    def test_damaged_results(self):
        for seed in range(3 * SEEDS):
            chance = random.Random(seed)
            generated = record_kind(chance)
            kind = table_value(list[generated.hint])
            raw = pack(kind.write([generated.sample(), generated.sample()]))
            fast = decoder(kind)
            with without_extension():
                slow = decoder(kind)
            for each in (raw, *damaged(chance, raw)):
                self.assertEqual(outcome(fast, each), outcome(slow, each),
                                 f'seed {seed}: {each[:200]}')

    def test_long_values(self):
        for size in (65535, 65536):
            row = ['x' * size, b'x' * size, [1] * size]
            cls = dataclasses.make_dataclass('Long', [('a', str), ('b', bytes), ('c', list[int])])
            kind, refuse = table_value(cls), mock.Mock(side_effect=AssertionError)
            named = pack(dict(zip('abc', row)))
            self.assertEqual(without_fallback(_compiled_codec.row_encoder_of, kind)(cls(*row)),
                             pack(row))
            self.assertEqual(without_fallback(_compiled_codec.encoder_of, kind)(cls(*row)), named)
            self.assertEqual(decoder(kind, refuse)(named), cls(*row))


class Encoding(unittest.TestCase):
    """An idempotency key compares the bytes of arguments, and replicas those of replies."""

    def compare(self, kind, value_of, encoder_of=_compiled_codec.encoder_of):
        """Returns whether the extension has encoded the value itself."""
        write = mock.Mock(side_effect=kind.write)
        self.assertEqual(outcome(encoder_of(kind._replace(write=write)), value_of()),
                         outcome(lambda value: pack(kind.write(value)), value_of()), kind.text)
        return not write.called

    def compare_generated(self, kind_of, type_for):
        compiled = total = 0
        for seed in range(25 * SEEDS):
            chance = random.Random(seed)
            generated = kind_of(chance)
            kind = type_for(generated.hint)
            for value in (generated.sample(), *(spoiled(chance, generated.sample()) for _ in 'ab')):
                compiled += self.compare(kind, lambda: value)
                total += 1
        self.assertTrue(0.2 < compiled / total < 0.7, 'both codecs must get values')

    def test_generated_arguments_of_table_services(self):
        self.compare_generated(lambda chance: chance.choice([any_kind, record_kind])(chance),
                               lambda hint: table_value(hint, Role.SENT))

    def test_generated_values_of_deterministic_services(self):
        self.compare_generated(basic_kind, type_of)

    def test_keys(self):
        for hint, key in KEYS:
            for value in (key(1), key(20), (1,), (1, 'a', 2), [1, 'a'], (1.0, 'a'), *STRANGERS):
                self.compare(table_key(hint), lambda: value, _compiled_codec.key_encoder_of)

    def test_long_arguments_run_no_python_code(self):
        accounts = [Account(n, 'ann') for n in range(99)]
        for hint, value in ((list[int], [*range(99)]), (list[Account], accounts),
                            (dict[int, Account], dict(enumerate(accounts)))):
            for kind in (type_of(hint), table_value(hint, Role.SENT)):
                encode = _compiled_codec.encoder_of(kind)
                self.assertEqual(python_calls(lambda: encode(value)), ['<lambda>'])

    def test_subclasses_are_left_to_the_plain_codec(self):
        def backwards(base):
            return type('Backwards', (base,), {'__iter__': lambda it: iter([2, 1]),
                                               'items': lambda it: [(2, 2), (1, 1)]})

        for hint, value in ((list[int], backwards(list)([1, 2])),
                            (list[int], backwards(tuple)([1, 2])),
                            (dict[int, int], backwards(dict)({1: 1, 2: 2})),
                            (list[float], [type('Real', (float,), {'__float__': lambda _: 2.})(1)]),
                            (list[str], [type('Text', (str,), {'encode': lambda _: b'b'})('a')]),
                            (list[Account], [type('Savings', (Account,), {'cents': 1})(2, 'ann')])):
            for kind in (type_of(hint), table_value(hint, Role.SENT)):
                self.assertFalse(self.compare(kind, lambda: value))

    def test_an_attribute_in_place_of_a_field_is_reported(self):
        cls = dataclasses.make_dataclass('Row', [('cents', int, 0)])
        row = cls()
        del row.cents
        row.cent = 5
        self.assertFalse(self.compare(table_value(cls, Role.SENT), lambda: row))

    def test_deep_types(self):
        hint, value = int, 1
        for _ in range(40):
            hint, value = list[hint], [value]
            for kind in (type_of(hint), table_value(hint, Role.SENT)):
                self.assertTrue(self.compare(kind, lambda: value))

    def test_code_that_reads_a_field_runs_once(self):
        def emptying_rows():
            rows[:] = [cls(), cls(), None]
            return rows

        def read(*_):
            rows.pop()
            return len(rows)

        rows = []
        for name, member in (('cents', property(read)), ('__getattr__', read),
                             ('__getattribute__', read)):
            cls = dataclasses.make_dataclass('Row', [('cents', int)], init=False)
            kind = type_of(list[cls])
            setattr(cls, name, member)
            self.assertFalse(self.compare(kind, emptying_rows))

    def test_a_container_that_changes_meanwhile_is_encoded_again(self):
        class Changing(datetime.tzinfo):
            def utcoffset(self, _):
                while changes:
                    changes.pop()(value)
                    gc.collect()
                return datetime.timedelta(0)

        def times():
            return [datetime.datetime(2020, 1, day, tzinfo=Changing()) for day in (1, 2, 3)]

        for hint, make, grow in (
                (list[list[datetime.datetime]], lambda: [times(), times()],
                 lambda it: it.extend([[]] * 99)),
                (dict[int, list[datetime.datetime]], lambda: {1: times(), 2: times()},
                 lambda it: it.update(dict.fromkeys(range(3, 99), [])))):
            kind = table_value(hint, Role.SENT)
            for change in (lambda it: it.clear(), lambda it: it.pop(1), grow):
                value, changes = make(), [change]
                self.assertEqual(_compiled_codec.encoder_of(kind)(value), pack(kind.write(value)))


class Scans(unittest.TestCase):
    def setUp(self):
        self.rows = [Account(n % 7, f'owner {n}') for n in range(300)]
        table = raftcs.Table(int, Account)
        self.rig = Rig(Account, t=table, by_cents=raftcs.Index(table, 'cents')).fill(*self.rows)

    def test_plain_rows_run_no_python_code(self):
        kind = table_value(list[Account])
        decode, raw = decoder(kind), pack(kind.write(self.rows))
        encode = _compiled_codec.row_encoder_of(kind)
        self.assertEqual(python_calls(lambda: encode(self.rows)), ['<lambda>'])
        decode(raw)
        for read in (lambda: decode(raw), lambda: self.rig.look(lambda it: list(it.t.values()))):
            self.assertLess(len(python_calls(read)), len(self.rows) / 2)
        for scan in (lambda it: list(it.t.scan()), lambda it: list(it.by_cents.scan())):
            self.assertNotIn('_walk', python_calls(lambda: self.rig.look(scan)))

    def test_frozen_rows_run_no_python_code(self):
        cls = dataclasses.make_dataclass('Row', [('cents', int), ('tax', int, 0)], frozen=True)
        decode, raw = decoder(table_value(cls)), pack({'cents': 1, 'tax': 2})
        self.assertEqual(python_calls(lambda: decode(raw)), ['<lambda>'])
        self.assertEqual(decode(raw), cls(1, 2))

    def test_a_class_that_changes_during_a_scan_builds_the_next_row(self):
        def doubled(row, name, value):
            object.__setattr__(row, name, value * 2)

        def read(it, cls, name, member):
            scan = iter(it.t.values())
            rows = list(islice(scan, 3))
            setattr(cls, name, member)
            return [vars(row) for row in (*rows, *scan)]

        def rows_with(name, member):
            cls = dataclasses.make_dataclass('Row', [('cents', int)])
            return Rig(cls).fill(*map(cls, range(6))).look(lambda it: read(it, cls, name, member))

        for change in (('__init__', lambda row, cents: doubled(row, 'cents', cents)),
                       ('__new__', lambda _, cents: types.SimpleNamespace(new=cents)),
                       ('__setattr__', doubled),
                       ('cents', property(None, lambda row, cents: doubled(row, 'set', cents)))):
            with without_extension():
                expected = rows_with(*change)
            self.assertNotEqual(expected[3], {'cents': 3})
            self.assertEqual(rows_with(*change), expected)

    def test_a_metaclass_builds_its_rows(self):
        class Marking(type):
            def __call__(cls, *values):
                return super().__call__(values[0] + 1)

        cls = dataclasses.make_dataclass('Row', [('cents', int)], bases=(Marking('Base', (), {}),))
        self.assertEqual(Rig(cls).fill(cls(0)).rows()[0].cents, 2)

    def test_a_row_is_built_when_the_method_reaches_it(self):
        with mock.patch.object(Account, '__init__', return_value=None) as constructor:
            self.rig.look(lambda it: list(islice(it.t.values(), 5)))
        self.assertEqual(constructor.call_count, 5)

    def test_the_python_code_continues_after_an_error_at_any_row(self):
        by_cents = sorted(enumerate(self.rows), key=lambda pair: pair[1].cents)
        for at in (0, 1, 2, 5, 9, 10, 299):
            for scan, expected in ((lambda it: list(it.t.values()), self.rows),
                                   (lambda it: list(it.by_cents.scan()), by_cents)):
                errors = [MemoryError]

                def construct(row, cents, owner):
                    if owner == f'owner {at}' and errors:
                        raise errors.pop()
                    row.cents, row.owner = cents, owner

                with mock.patch.object(Account, '__init__', construct):
                    self.assertEqual(self.rig.look(scan), expected)
                self.assertEqual(errors, [])

    def test_an_interrupt_is_not_retried(self):
        def scan(it):
            with self.assertRaises(KeyboardInterrupt):
                list(it.t.values())

        with mock.patch.object(Account, '__init__', side_effect=KeyboardInterrupt) as constructor:
            self.rig.look(scan)
        self.assertEqual(constructor.call_count, 1)

    def test_the_exception_of_a_signal_handler_is_not_retried(self):
        def ring(*_):
            raise ValueError('too late')

        def construct(*_):
            if constructor.call_count == 1:
                signal.raise_signal(signal.SIGUSR1)

        def scan(it):
            with self.assertRaisesRegex(ValueError, 'too late'):
                list(it.t.values())

        self.addCleanup(signal.signal, signal.SIGUSR1, signal.signal(signal.SIGUSR1, ring))
        with mock.patch.object(Account, '__init__', side_effect=construct) as constructor:
            self.rig.look(scan)
        self.assertEqual(constructor.call_count, 1)

    def test_a_scan_ends_with_its_call(self):
        for count in (0, 1, 2, 3):
            scan, _ = self.rig.look(
                lambda it: (rows := iter(it.t.values()), list(islice(rows, count))))
            with self.assertRaisesRegex(RuntimeError, 'only inside a method'):
                next(scan)

    def test_a_scan_can_be_closed(self):
        def read(it):
            with contextlib.closing(it.t.scan()) as scan:
                first = next(scan)
            return [first, *scan]

        self.assertEqual(self.rig.look(read), [(0, self.rows[0])])


class References(unittest.TestCase):
    def conversions(self, seed):
        """A function that runs each part of the extension, and the objects that it is given."""
        chance = random.Random(seed)
        generated = record_kind(chance)
        kind = table_value(generated.hint)
        keys = _compiled_codec.stored_decoder_of(table_value(int))
        values = [generated.sample(), *(spoiled(chance, generated.sample()) for _ in range(4))]
        raw, named = _compiled_codec.row_encoder_of(kind)(values[0]), pack(kind.write(values[0]))
        written, quiet = kind.write(values[0]), kind._replace(write=id)
        inputs = [raw, named, *damaged(chance, raw), *damaged(chance, named)]
        versions = {0: object()}

        def convert():
            for encode in (_compiled_codec.row_encoder_of(quiet), _compiled_codec.encoder_of(quiet),
                           _compiled_codec.untyped_encoder(id)):
                for value in (*values, written):
                    encode(value)
            any_plan = _compiled_codec._plan('any')
            for decode in (decoder(kind, id), _extension.compiled.Codec(any_plan, id).decode):
                for each in inputs:
                    decode(each)
            if rows := _compiled_codec.stored_decoder_of(kind):
                for each in inputs:
                    batch = _extension.compiled.Batch(keys, rows, (b'\xcd\1\2' + each) * 2,
                                                      len(each) % 2, versions, 0, versions[0])
                    list(batch), batch.progress()

        fields = [getattr(value, name, keys) for value in values for name in kind.record.names]
        watched = [generated.hint, keys, id, versions, versions[0], *values, *inputs, *fields,
                   *(vars(each) for each in values if hasattr(each, '__dict__')), written,
                   _extension.compiled.Codec, _extension.compiled.Batch, None, True, False]
        return convert, watched

    def test_conversions_leak_no_references_and_no_objects(self):
        cases = [self.conversions(seed) for seed in range(SEEDS // 2)]
        # The counts themselves refer to small integers. That of an immortal object means nothing.
        watched = [each for _, objects in cases for each in objects
                   if not (type(each) is int and -6 < each < 257 or sys.getrefcount(each) >> 29)]

        def counts_after(rounds):
            for convert, _ in cases * rounds:
                convert()
            sys._clear_type_cache()
            gc.collect()
            return [len(gc.get_objects()), sys.getallocatedblocks(), *map(sys.getrefcount, watched)]

        # A leak changes a count in every round. The test's own objects change some just once.
        rounds = 8
        counts_after(2)
        before, after = counts_after(0), counts_after(rounds)
        self.assertEqual([(i, new - old) for i, (old, new) in enumerate(zip(before, after))
                          if abs(new - old) >= rounds + (i == 1) * len(watched)], [])

    def test_a_cycle_through_a_codec_is_collected(self):
        def fallback(_):
            pass

        fallback.codec = _extension.compiled.Codec(_compiled_codec.Plan(0), fallback)
        reference = weakref.ref(fallback)
        del fallback
        gc.collect()
        self.assertIsNone(reference())


class Status(unittest.TestCase):
    def test_the_command_shows_whether_the_extension_is_in_use(self):
        for setting, text in (('', 'in use, from'), ('0', 'not in use, because RAFTCS_PYTHON')):
            environment = os.environ | {'RAFTCS_PYTHON_EXTENSION': setting, 'LD_PRELOAD': ''}
            self.assertIn(f'C extension: {text}', subprocess.check_output(
                [sys.executable, '-m', 'raftcs'], env=environment, text=True))

    def test_the_extension_does_not_count_as_code_of_a_service(self):
        self.assertEqual([path for path in program_files([]) if '.so' in path.suffixes], [])

    def test_an_unusable_file_is_ignored(self):
        with mock.patch.object(_extension, 'INTERFACE', 0):
            self.assertRegex(str(_extension._load()), r'^\(None, .*another version')
        with tempfile.TemporaryDirectory() as folder:
            path = Path(folder, '_rows.abi3.so.0')
            with mock.patch.object(_extension, '_path', lambda: path):
                self.assertRegex(str(_extension._load()), r'^\(None, .*is missing')
                path.write_text('no library')
                self.assertRegex(str(_extension._load()), r'^\(None, .*cannot be loaded')


if __name__ == '__main__':
    if _extension.compiled is None:
        sys.exit(f'the C extension is {_extension.status}')
    if sys.argv[1:] and sys.argv[1].endswith('.so.0'):
        with mock.patch.object(_extension, '_path', return_value=Path(sys.argv.pop(1))):
            _extension.compiled, status = _extension._load()
        if _extension.compiled is None:
            sys.exit(f'the other build of the extension is {status}')
    unittest.main()
