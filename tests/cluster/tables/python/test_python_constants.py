"""The containers in a service's attributes are constants, and a call that changes one fails."""
import copy
import dataclasses
import heapq
import json
import pickle
import subprocess
import tempfile
import threading
import unittest
from collections import Counter, OrderedDict, UserDict, defaultdict, deque
from decimal import Decimal
from pathlib import Path
from unittest import mock

from python_rig import Rig, RowTest, raftcs
from rig.table_cluster import TableCluster, program

from rig import support

FLAGS = {'on': False}
CHANGES = {
    '{"a": 1}': ['x["a"] += 1', 'del x["a"]', 'x.update(self=1)', 'x |= {1: 1}', 'x.popitem()'],
    '[2, 1]': ['x.append(1)', 'x += [1]', 'x[:] = []', 'x.sort()'],
    '{1}': ['x.add(2)', 'x -= {1}'],
    'bytearray(b"a")': ['x[0] = 1'],
    'deque([1], 3)': ['x.appendleft(2)'],
    'Counter("aab")': ['x["z"] += 1', 'x.subtract("a")'],
    'OrderedDict(a=1, b=2)': ['x.move_to_end("a")'],
    'defaultdict(list, a=[1])': ['x["a"].append(1)', 'x["b"] = [2]'],
    '({"a": [{1}]},)': ['x[0]["a"][0].clear()'],
    '[[0] * 2] * 2': ['x[1][0] = 1']}
NAMES = {each.__name__: each for each in (
    Counter, Decimal, OrderedDict, defaultdict, deque, copy, pickle, threading)}
HIDDEN = '''
    def count(counts):
        counts['calls'] += 1
        return counts['calls']

    @raftcs.service('org.test.hidden', timeout_ms=60_000)
    class Service:
        rows = raftcs.Table(int, int)
        counts = {'calls': 0}

        @raftcs.command
        def add(self, ctx: raftcs.Context) -> int:
            return count(self.counts)
'''


def with_attribute(source, name='x', **members):
    return Rig(int, __init__=lambda it: setattr(it, name, eval(source)), **members)


def clear_x(self, ctx: raftcs.Context) -> None:
    self.x.clear()


def harness_of(cls):
    return raftcs.Harness(raftcs.service('org.test.constants')(cls)).service(cls)


class Runs:
    t = raftcs.Table(int, list[int])

    @raftcs.command
    def run(self, ctx: raftcs.Context, source: str) -> None:
        exec(source)


class Compared(RowTest):
    """No method visibly changes the attribute `x`."""

    def with_attribute(self, source):
        return with_attribute(source)

    def test_a_change_fails_the_call(self):
        for source, changes in CHANGES.items():
            rig = self.with_attribute(source)
            for change in changes:
                with self.subTest(change), self.fails("cannot change 'x'.*'_cache'"):
                    rig.do(f't[0] = 1; x = self.x; {change}')
            self.assertEqual((rig.rows(), rig.look(lambda it: it.x)), ({}, eval(source)))

    def test_a_constant_reads_as_before_and_its_copies_can_be_changed(self):
        for source, changes in CHANGES.items():
            rig, plain = self.with_attribute(source), eval(source)
            rig.do('assert isinstance(self.x, type(plain)) and repr(self.x) == repr(plain)',
                   plain=plain)
            copies = ['copy.deepcopy(self.x)', 'pickle.loads(pickle.dumps(self.x))']
            if not any('][' in each or '].' in each for each in changes):
                copies += ['copy.copy(self.x)', 'self.x.copy()', 'type(self.x)(self.x)']
            for make in copies:
                for change in changes:
                    with self.subTest(source=source, make=make):
                        rig.do(f'x = {make}; assert type(x) is type(plain) and x == plain\n'
                               f'{change}; assert self.x == plain', plain=plain, **NAMES)

    def test_a_defaultdict_can_be_read(self):
        rig = self.with_attribute('defaultdict(lambda: defaultdict(list))')
        rig.do('assert self.x[1][2] == []')
        for change in 'self.x[3][4].append(1)', 'self.x[1][2].append(1)', 'del self.x[1]':
            with self.subTest(change), self.fails("cannot change 'x'"):
                rig.do(change)
        for default in 'Decimal()', 'float("nan")', 'threading.Lock()', '{0: [defaultdict(int)]}':
            self.with_attribute(f'defaultdict(lambda: {default})').do(
                'x = self.x[1]\nif isinstance(x, dict): x[0][0][2]')
        with self.fails("cannot change 'x'"):
            self.with_attribute('defaultdict(Decimal)').do('self.x[1] += 1')

    def test_a_container_may_hold_itself(self):
        rig = self.with_attribute('(lambda x: x.append(x) or x)([])')
        rig.do('assert self.x[0] is self.x')
        with self.fails("cannot change 'x'"):
            rig.do('self.x[0].append(1)')


class Frozen(Compared):
    """A method visibly changes the attribute `x`."""

    def with_attribute(self, source):
        with self.warns('Rows.x is frozen'):
            return with_attribute(source, clear_x=raftcs.command(clear_x))

    def test_values_that_cannot_change_do_not_prevent_freezing(self):
        self.with_attribute('{"a": Decimal(1), "b": Path(), "c": frozenset()}')


class Attributes(RowTest):
    def test_a_constant_is_the_users_own_object(self):
        for source in CHANGES:
            value, exact = with_attribute(source).look(lambda it: it.x), eval(source)
            self.assertIs(type(value), type(exact))
        with_attribute('{"a": [{}]}').do('assert type(self.x["a"][0]) is dict')

    def test_a_constant_can_be_encoded(self):
        box = dataclasses.make_dataclass('Box', [('items', dict[str, list[int]])])
        rig = Rig(box, __init__=lambda it: setattr(it, 'x', {'a': [1]}))
        self.assertEqual(rig.run(lambda it: json.dumps(it.x)), '{"a": [1]}')
        rig.do('t[0] = box(self.x); asdict(t[0])["items"]["a"].append(2)', box=box,
               asdict=dataclasses.asdict)
        rig.do('t[0].items["a"].append(3)')
        self.assertEqual(rig.rows(), {0: box({'a': [1, 3]})})

    def test_an_item_need_not_be_comparable(self):
        class Array:
            def __eq__(self, other):
                raise ValueError('the truth value is ambiguous')

        rig = Rig(int, x=[Array()])
        rig.do('self.x[0]')
        with self.fails("cannot change 'x'"):
            rig.do('self.x[0] = type(self.x[0])()')

    def test_class_attributes_and_slots(self):
        class Base(Runs):
            inherited = {'a': []}

        class Service(Base):
            __slots__ = ('slot', 'unset')
            names = ['a']

            def __init__(self):
                self.slot, self.alias = [], self.names
                self.names.append('b')

        service = harness_of(Service)
        for name in 'type(self).names', 'self.alias', 'self.slot', 'self.inherited["a"]':
            with self.subTest(name), self.fails('cannot change'):
                service.run(f'{name}.append(1)')
        with mock.patch.dict(Service.inherited, b=[]):
            service.run('assert "b" in self.inherited and self.alias is self.names')
        with mock.patch.object(Service, 'names', []), self.fails("cannot change 'names'"):
            service.run('self.names.append(1)')
        self.assertEqual(Service().names, ['a', 'b', 'b'])
        with self.fails("cannot change 'inherited'"):
            harness_of(type('Other', (Base,), {})).run('self.inherited.clear()')

    def test_caches_and_objects_are_left_alone(self):
        for name in 'rate_cache', 'rateCache', '_cache', 'cache', 'RATE_CACHE':
            with_attribute('{1: []}', name).do(f'self.{name}[1].append(1); self.{name}[2] = 1')
        with_attribute('[UserDict()]').do('self.x[0][1] = 1')
        hits = {}
        Rig(int, everything=[hits], hits_cache=hits).do('self.hits_cache[1] = 1')

    def test_a_cache_can_be_assigned_and_deleted(self):
        rig = Rig(int, rates_cache=None, page_cache=raftcs.Table(int, int))
        for name in 'rates_cache', 'newCache', 'RATE_CACHE':
            rig.do(f'self.{name} = {{}}; self.{name}[1] = 2')
            self.assertEqual(rig.look(lambda it: getattr(it, name)), {1: 2})
            rig.look(lambda it: delattr(it, name))
            self.assertIsNone(rig.look(lambda it: getattr(it, name, None)))
        for change in 'self.page_cache = {}', 'del self.page_cache', 'self.cache_ttl = 1':
            with self.subTest(change), self.fails('cannot assign'):
                rig.do(change)

    def test_a_container_with_another_owner_stays_the_same_object(self):
        class Service(Runs):
            def __init__(self):
                self.library = UserDict()
                self.parts = [FLAGS, self.library.data]
                self.cycle = []
                self.cycle.append(self.cycle)
                self.tables = {'t': self.t}

            @raftcs.command
            def store(self, ctx: raftcs.Context) -> None:
                self.tables['t'][0] = [1]

        service = harness_of(Service)
        service.store()
        service.run('assert self.parts[0] is FLAGS and self.parts[1] is self.library.data')

    def test_a_visible_change_is_reported_at_load(self):
        class Service(Runs):
            flags, heap = FLAGS, []

            @raftcs.command
            def enable(self, ctx: raftcs.Context) -> None:
                self.flags['on'] = True

            @raftcs.command
            def push(self, ctx: raftcs.Context) -> None:
                heapq.heappush(self.heap, 1)

        with self.warns('Service.flags is frozen'):
            service = harness_of(Service)
        for method in service.enable, service.push:
            with self.fails('cannot change'):
                method()
        service.run('assert not self.heap and not self.flags["on"]')

    def test_other_visible_changes(self):
        class Base(Runs):
            heap, __private, of_class, of_base = [], [], [], []

            @classmethod
            def note(cls):
                cls.of_class.append(1)

            @raftcs.command
            def change(self, ctx: raftcs.Context) -> None:
                heapq.heappush_max(self.heap, 1)  # of Python 3.14
                self.__private.append(1)
                self.note()
                Base.of_base.append(1)

        with self.warns('is frozen') as caught:
            harness_of(type('Service', (Base,), {}))
        for name in 'heap', '_Base__private', 'of_class', 'of_base':
            self.assertIn(f'Service.{name} is', ''.join(str(x.message) for x in caught.warnings))

    def test_a_shallow_copy_of_a_global_is_frozen_throughout(self):
        empty = {'failures': []}

        class Service(Runs):
            def __init__(self):
                self.log = dict(empty)

            @raftcs.command
            def fail(self, ctx: raftcs.Context) -> None:
                self.log['failures'].append(1)

        with self.warns('Service.log is frozen'):
            service = harness_of(Service)
        with self.fails("cannot change 'log'"):
            service.fail()

    def test_a_refused_call_fails_for_its_change_and_the_next_does_not(self):
        class Service(Runs):
            heap = []

            @raftcs.command
            def push(self, ctx: raftcs.Context) -> None:
                heapq.heappush(self.heap, 1)
                raise raftcs.Refused(1, 'wrong password')

        with self.warns('Service.heap is frozen'):
            service = harness_of(Service)
        with self.fails("cannot change 'heap'"):
            service.push()
        service.run('assert not self.heap')

    def test_plugin_check_lists_what_a_method_changes(self):
        with tempfile.TemporaryDirectory() as folder:
            file = Path(folder, 'counts.run')
            file.write_bytes(program('''
                @raftcs.service('org.test.counts', timeout_ms=60_000)
                class Service:
                    rows = raftcs.Table(int, int)
                    counts, rates = {}, {'a': 1}

                    @raftcs.command
                    def add(self, ctx: raftcs.Context, key: str) -> None:
                        if key == 'a rare key':
                            self.counts[key] = self.rates['a']
            '''))
            file.chmod(0o755)
            report = subprocess.check_output(
                ['raftcs-plugin-check', '--timeout', '60000', '--count', '5', file], text=True)
        self.assertIn('Service.counts is frozen', report)
        self.assertNotIn('rates', report)


class OnANode(unittest.TestCase):
    def test_production_fails_only_visible_changes(self):
        with TableCluster(1) as cluster:
            cluster.install(1, 'hidden.run', program(HIDDEN + '''
        heap = []

        @raftcs.command
        def push(self, ctx: raftcs.Context) -> None:
            __import__('heapq').heappush(self.heap, 1)
            '''))
            cluster.found()
            service = cluster.connect().service('hidden')
            self.assertEqual(service.add(), 1)
            with self.assertRaisesRegex(raftcs.errors.PluginFailed, "cannot change 'heap'"):
                service.push()

    def test_raftcs_dev_compares_the_constants(self):
        folder = self.enterContext(tempfile.TemporaryDirectory())
        file = Path(folder, 'hidden.run')
        file.write_bytes(program(HIDDEN))
        file.chmod(0o755)
        dev = self.enterContext(subprocess.Popen(
            [*support.WITH_US, 'raftcs', '-o', 'json', 'dev', '--plugins', folder, '--nodes', '1'],
            stdout=subprocess.PIPE))
        self.addCleanup(dev.terminate)
        endpoints = json.loads(dev.stdout.readline())['endpoints']
        self.assertIn("cannot change 'counts'",
                      support.cli('-e', endpoints, 'invoke', 'hidden', 'add').stderr)


if __name__ == '__main__':
    unittest.main()
