"""The C extension gives the values, stored rows and errors of the Python code, and leaks nothing.

An argument names another build of the extension, with the sanitizers or with newer headers."""
import contextlib
import copy
import dataclasses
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

from generated_rows import KEYS, any_kind, damaged, record_kind, spoiled
from python_rig import Rig
from rig.table_cluster import raftcs

from raftcs import _compiled_codec, _extension, _layout, _result_decoder
from raftcs._plugin_code import program_files
from raftcs._table_codec import value_encoder_of
from raftcs._table_values import table_value
from raftcs._typed_codec import decoder_of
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


def decoder(kind):
    return _result_decoder.result_decoder(lambda: _layout.declared_layout(kind),
                                          decoder_of(kind.read))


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
            fast, slow = decoder(kind), decoder(kind)
            for each in (raw, *damaged(chance, raw)):
                with without_extension():
                    expected = outcome(slow, each)
                self.assertEqual(outcome(fast, each), expected, f'seed {seed}: {each[:200]}')

    def test_long_values(self):
        for size in (65535, 65536):
            row = ['x' * size, b'x' * size, [1] * size]
            cls = dataclasses.make_dataclass('Long', [('a', str), ('b', bytes), ('c', list[int])])
            kind, refuse = table_value(cls), mock.Mock(side_effect=AssertionError)
            encode = _compiled_codec.compiled_encoder_of(kind, refuse)
            self.assertEqual(encode(cls(*row)), pack(row))
            decode = _compiled_codec.result_decoder_of(_layout.declared_layout(kind), refuse)
            self.assertEqual(decode(pack(dict(zip('abc', row)))), cls(*row))


class Scans(unittest.TestCase):
    def setUp(self):
        self.rows = [Account(n % 7, f'owner {n}') for n in range(300)]
        table = raftcs.Table(int, Account)
        self.rig = Rig(Account, t=table, by_cents=raftcs.Index(table, 'cents')).fill(*self.rows)

    def test_plain_rows_run_no_python_code(self):
        kind = table_value(list[Account])
        decode, raw = decoder(kind), pack(kind.write(self.rows))
        encode = _compiled_codec.compiled_encoder_of(kind, value_encoder_of(kind))
        self.assertEqual(python_calls(lambda: encode(self.rows)), ['<lambda>'])
        decode(raw)
        for read in (lambda: decode(raw), lambda: self.rig.look(lambda it: list(it.t.values()))):
            self.assertLess(len(python_calls(read)), len(self.rows) / 2)
        for scan in (lambda it: list(it.t.scan()), lambda it: list(it.by_cents.scan())):
            self.assertNotIn('_walk', python_calls(lambda: self.rig.look(scan)))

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
        raw, named = value_encoder_of(kind)(values[0]), pack(kind.write(values[0]))
        inputs = [raw, named, *damaged(chance, raw), *damaged(chance, named)]
        versions = {0: object()}

        def convert():
            encode = _compiled_codec.compiled_encoder_of(kind, id)
            for value in values:
                encode(value)
            if rows := _compiled_codec.stored_decoder_of(kind):
                decode = _compiled_codec.result_decoder_of(_layout.declared_layout(kind), id)
                for each in inputs:
                    decode(each)
                    batch = _extension.compiled.Batch(keys, rows, (b'\xcd\1\2' + each) * 2,
                                                      len(each) % 2, versions, 0, versions[0])
                    list(batch), batch.progress()

        fields = [getattr(value, name, keys) for value in values for name in kind.record.names]
        watched = [generated.hint, keys, id, versions, versions[0], *values, *inputs, *fields,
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
