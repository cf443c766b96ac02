"""test_convention.py LANGUAGE: the exact bytes of docs/extend/calling-convention.md."""
import functools
import hashlib
import math
import random
import shutil
import sys
import tempfile
import unittest
from typing import Any, Optional

from languages import LANGUAGES

from host import Failed, Machine, open_plugin
from raftcs.msgpack import pack, unpack

NAME = sys.argv.pop(1)
PROBE, TAPE = 0, 1
NO_EVENTS = None if NAME == 'go' else []
NO_METHOD = (1000001, b'no such method')
BAD_RESULT = (1000003, b'the method ran, but its result is too large or not of the declared type')
SAMPLE = {'flag': True, 'real': 2.0, 'blob': b'\xff', 'rooms': {-200: [{'name': 'é', 'age': None}]}}
ECHO = ('echo(sample: {flag: bool, real: float, blob: bytes, '
        'rooms: map[int, list[{name: str, age: optional[int]}]]})')
# Stored formats: these samples must restore for ever. Release 0.4 stored no defaults.
TIMERS = b'\x93\xaeraftcs.state/1\x82\xa1a\xcd\x03\xf1\xa1b\xcd\x03\xed'
RELEASED = b'\x2e\0\0\0\0\0\0\0' + TIMERS + b'\x82\xa6events\x91\xa23+\xa5total\x05'
SNAPSHOT = (b'\x45\0\0\0\0\0\0\0' + TIMERS + b'\x83\xa6events\xc4\x0e\x81\xa5label\xc4\x05\xa4none'
            b'\xa6events\x91\xa23+\xa5total\x05')
DIGESTED = (b'\x39\0\0\0\0\0\0\0' + TIMERS
            + b'\x83\xa6events\x91\xa23+\xa5label\xa4none\xa5total\x05')
DIGESTS = {
    'cpp': lambda raw: functools.reduce(lambda h, byte: (h ^ byte) * 0x100000001b3 % 2**64, raw,
                                        0xcbf29ce484222325),
    'python': lambda raw: int.from_bytes(hashlib.sha256(raw).digest()[:8], 'little'),
}
DIGESTS.update(go=DIGESTS['cpp'], rust=DIGESTS['cpp'], node=DIGESTS['python'],
               java=DIGESTS['python'])


def wrong(signature: str) -> tuple[int, bytes]:
    return 1000002, f'wrong arguments: expected {signature}'.encode()


def snapshot_of(fields: Any, defaults: Optional[dict[str, Any]] = None) -> bytes:
    header = pack(['raftcs.state/1', {}, fields])
    if defaults:
        table = pack({name: pack(value) for name, value in sorted(defaults.items())})
        header = (header[:-len(pack(fields))] + bytes([0x81 + len(fields)]) + pack(min(fields))
                  + pack(table) + pack(fields)[1:])
    return len(header).to_bytes(8, 'little') + header


class Convention(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        folder = tempfile.mkdtemp()
        cls.addClassCleanup(shutil.rmtree, folder)
        LANGUAGES[NAME].install(folder)
        cls.plugin = open_plugin(f'{folder}/probe{LANGUAGES[NAME].suffix}')

    def machine(self, number: int = PROBE) -> Machine:
        machine = Machine(self.plugin, number, 1)
        self.addCleanup(machine.destroy)
        return machine

    def test_bad_calls_are_refused(self) -> None:
        probe, add = self.machine(), b'\x92\xa3add'
        for call in (b'', b'\xc1', [], [1], 'add', ['nope'], ['get'], ['$methods'], add,
                     add + b'\1\1', b'\xdd\xff\xff\xff\xff', add + b'\x91' * 32 + b'\1',
                     b'\xdd\0\x08\0\0' * 200_000):
            self.assertEqual(probe.apply(call), [NO_METHOD], call[:40])
        for call in (['add', 1], ['$methods', 1]):
            self.assertEqual(probe.query(call), NO_METHOD)
        for call in (['add'], ['add', 1, 2], add + b'\xd4\0\0', add + b'\x91' * 31 + b'\1',
                     *(['add', n] for n in ('1', None, True, 1.5, 2**63, 2.0**54, math.nan, {}))):
            self.assertEqual(probe.apply(call), [wrong('add(n: int)')], call)
        for name in (b'\xff', b'\xc0\x80', b'\xed\xa0\x80', b'\xf4\x90\x80\x80', b'\xe2\x82'):
            self.assertEqual(probe.apply(['alarm', name, 1]),
                             [wrong('alarm(name: str, ms: optional[int])')])
        for change in ({'flag': 1}, {'real': math.inf}, {'more': 1}, {'rooms': {'1': []}},
                       {'rooms': []}, {'rooms': {1: [{'age': 1}]}}):
            self.assertEqual(probe.query(['echo', SAMPLE | change]), wrong(ECHO), change)
        initial = {'events': NO_EVENTS, 'label': 'none', 'total': 0}
        self.assertEqual(probe.snapshot(), snapshot_of({'total': 0}, initial))

    def test_results(self) -> None:
        probe = self.machine()
        self.assertEqual(probe.apply([b'add', 200.0], ['add', -1], ['square', 1e200]),
                         [(0, b'\xcc\xc8'), (7, b'out of range'), BAD_RESULT])
        loose = {'rooms': {-200.0: [{b'name': 'é'.encode()}]}, 'blob': 'x', 'real': 2, 'flag': True}
        self.assertEqual(probe.query(['echo', loose]), (0, pack(SAMPLE | {'blob': b'x'})))
        most = (16 << 20) - 5
        largest, too_large = probe.apply(['zeros', most], ['zeros', most + 1])
        self.assertEqual((largest[0], len(largest[1]), too_large), (0, 16 << 20, BAD_RESULT))
        with self.assertRaisesRegex(Failed, 'from 1 to 999999'):
            probe.apply(['refuse', 0])

    def test_corrupt_calls_never_fail(self) -> None:
        probe, numbers = self.machine(), random.Random(1)
        codes = set()
        for _ in range(500):
            call = bytearray(pack(['echo', SAMPLE]))
            call[numbers.randrange(len(call))] = numbers.randrange(256)
            codes.add(probe.query(bytes(call))[0])
        self.assertEqual(codes, {0, 1000001, 1000002})

    def test_a_method_exists_from_its_version_on(self) -> None:
        probe = self.machine()
        self.assertEqual(probe.apply(['relabel', 'x'], ['relabel']), [NO_METHOD] * 2)
        marker, old = unpack(probe.query(['$methods'])[1])
        self.assertEqual((marker, old['type'], old['version']),
                         ('raftcs.methods/1', 'org.test.probe', 1))
        probe.version = 2
        new = unpack(probe.query(['$methods'])[1])[1]['methods']
        self.assertEqual(new.pop(6), {'name': 'relabel', 'kind': 'command', 'result': 'nil',
                                      'arguments': [{'name': 'text', 'type': 'str'}]})
        self.assertEqual(new, old['methods'])
        self.assertEqual(probe.apply(['relabel', '']), [(0, b'\xc0')])
        self.assertEqual(probe.snapshot(),
                         snapshot_of({'label': ''}, {'events': NO_EVENTS, 'total': 0}))

    def test_timers_and_hooks(self) -> None:
        probe = self.machine()
        probe.apply(*(['alarm', *each] for each in [
            ('b', 5), ('a', 2), ('a', 5), ('c', -9), ('x', 1), ('x', None), ('z', 2**63 - 1)]))
        self.assertEqual(probe.next_timer_ns(), 1_001_000_000)
        probe.timer(1_005_000_000)
        self.assertEqual(probe.pushes, [(3, ['rang', name, 1005]) for name in 'cab'])
        self.assertEqual(probe.next_timer_ns(), 9 * 10**18)
        probe.apply(*(['alarm', str(n), 9] for n in range(1001)))
        probe.timer(2_000_000_000)
        self.assertEqual((len(probe.pushes), probe.next_timer_ns()), (1003, 1_009_000_000))
        probe.session('session_started', 4)
        probe.session('session_ended', 4)
        probe.leap(99)
        self.assertEqual([probe.query(['history']), probe.query(['get'])],
                         [(0, pack(['4+', '4-'])), (0, pack(99))])

    def test_automatic_snapshot(self) -> None:
        probe = self.machine()
        probe.session('session_started', 3)
        probe.apply(['add', 5], ['alarm', 'b', 5], ['alarm', 'a', 9])
        for each in (probe, self.machine().restore(SNAPSHOT), self.machine().restore(RELEASED)):
            self.assertEqual((each.snapshot(), each.digest(), each.next_timer_ns()),
                             (SNAPSHOT, DIGESTS[NAME](DIGESTED), 1_005_000_000))
        with self.assertRaisesRegex(Failed, "this build has no field 'sum'"):
            self.machine().restore(snapshot_of({'sum': 1}))
        for corrupt in (SNAPSHOT[:-1], SNAPSHOT + b'\0'):
            self.assertRaises(Failed, self.machine().restore, corrupt)

    def test_a_changed_default_keeps_the_stored_value(self) -> None:
        other_build = snapshot_of({'total': 5}, {'events': NO_EVENTS, 'label': 'old'})
        self.assertEqual(self.machine().restore(other_build).snapshot(),
                         snapshot_of({'label': 'old', 'total': 5}, {'events': NO_EVENTS}))
        untouched = snapshot_of({'total': 9}, {'events': NO_EVENTS, 'label': 'none', 'total': 9})
        self.assertEqual(self.machine().restore(untouched).query(['get']), (0, pack(9)))

    def test_a_field_of_a_later_build_is_skipped_until_it_is_used(self) -> None:
        later = snapshot_of({'total': 5}, {'added': 3, 'events': NO_EVENTS, 'label': 'none'})
        self.assertEqual(self.machine().restore(later).query(['get']), (0, pack(5)))
        untouched = snapshot_of({'added': 3}, {'added': 3, 'total': 0})
        self.assertEqual(self.machine().restore(untouched).query(['get']), (0, pack(0)))

    def test_own_snapshot(self) -> None:
        text = 'x' * (3 << 20)
        own = snapshot_of(None) + len(text).to_bytes(8, 'little') + text.encode()
        self.assertTrue(self.machine(TAPE).restore(snapshot_of({'text': text})).snapshot() == own)
        self.assertTrue(self.machine(TAPE).restore(own, 2).snapshot() == own)


if __name__ == '__main__':
    unittest.main()
