"""What the methods of a table service can do in Python, on one embedded node."""
import datetime
import threading
import time
import unittest
from concurrent.futures import ThreadPoolExecutor  # noqa: F401  (for Shop.run)
from dataclasses import dataclass, field
from typing import Optional

from rig.table_cluster import raftcs, support

from raftcs.msgpack import pack, unpack

RELEASE = threading.Event()


@dataclass
class Line:
    item: str
    count: int = 1


@dataclass
class Order:
    lines: list[Line] = field(default_factory=list)
    note: Optional[str] = None
    made_at: float = field(default_factory=time.time)


@raftcs.service('org.test.shop', timeout_ms=1500)
class Shop:
    orders = raftcs.Table(int, Order)
    words = raftcs.Table(str, int)
    pairs = raftcs.Table(tuple[bytes, int], list[int])
    events = raftcs.Table(int, str)

    def __init__(self):
        self.greeting = 'hello'

    @raftcs.command
    def run(self, ctx: raftcs.Context, source: str) -> str:
        scope = {**globals(), 'self': self, 'ctx': ctx, 'result': None}
        exec(source, scope)
        return repr(scope['result'])

    @raftcs.query
    def look(self, expression: str) -> str:
        return repr(eval(expression, {**globals(), 'self': self}))

    @raftcs.command
    def wrong(self, ctx: raftcs.Context, limit: int = 2) -> int:
        self.words['wrong'] = 1
        return limit if limit != 3 else 'three'

    @raftcs.query
    def lines(self) -> dict[str, list[Optional[Line]]]:
        return {'all': [Line('tea', 2), None]}

    def note(self, text):
        self.events[len(self.events)] = text

    def on_timer(self, ctx, name):
        self.note(f'timer {name}')
        if name == 'fragile' and 'repaired' not in self.words:
            raise LookupError('not repaired')

    def on_session_start(self, ctx):
        self.note(f'start {ctx.session}')
        if 'closed' in self.words:
            raise LookupError('closed')

    def on_session_end(self, ctx):
        self.note(f'end {ctx.session}')


class Methods(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = raftcs.TestCluster(1, [Shop])
        cls.addClassCleanup(cls.cluster.close)
        cls.client = cls.cluster.client()
        cls.shop = cls.client.service(Shop)

    def setUp(self):
        self.shop.run('for table in self.orders, self.words, self.pairs: table.clear()')

    def look(self, expression):
        return eval(self.shop.look(expression))

    def fails(self, reason):
        return self.assertRaisesRegex(raftcs.errors.PluginFailed, reason)

    def test_a_table_behaves_as_a_sorted_dict(self):
        self.shop.run('self.words.update(b=2, ab=3, a=1, c=4); del self.words["c"]\n'
                      'self.words["b"] += self.words.pop("nothing", 5)')
        self.assertEqual(self.look('list(self.words.items())'), [('a', 1), ('ab', 3), ('b', 7)])
        self.assertEqual(self.look('list(reversed(self.words))'), ['b', 'ab', 'a'])
        self.assertEqual(self.look('len(self.words), "a" in self.words, self.words.get("z")'),
                         (3, True, None))
        self.assertEqual(self.look('dict(self.words.scan(prefix="a"))'), {'a': 1, 'ab': 3})
        self.assertEqual(self.look('list(self.words.scan("aa", "c", reverse=True))'),
                         [('b', 7), ('ab', 3)])

    def test_tuple_keys_scan_by_their_leading_elements(self):
        self.shop.run('for key in (b"x", -1), (b"x", 300), (b"xy", 0), (b"", 5): '
                      'self.pairs[key] = []')
        self.assertEqual(self.look('[key for key, _ in self.pairs.scan(prefix=b"x")]'),
                         [(b'x', -1), (b'x', 300)])
        self.assertEqual(self.look('[key for key, _ in self.pairs.scan((b"x", 0), (b"y",))]'),
                         [(b'x', 300), (b'xy', 0)])

    def test_changes_to_a_row_in_place_are_stored(self):
        self.shop.run('self.orders[1] = order = Order(); order.lines.append(Line("tea"))\n'
                      'self.orders.setdefault(2, Order()).note = "new"')
        self.shop.run('self.orders[1].lines[0].count += 1; self.orders[1].lines[0].count += 1\n'
                      'for order in self.orders.values(): order.made_at = 1\n'
                      'gone = self.orders[2]; del self.orders[2]; gone.note = "ghost"')
        self.assertEqual(self.look('dict(self.orders)'), {1: Order([Line('tea', 3)], None, 1.0)})

    def test_a_mistake_fails_the_call_and_changes_nothing(self):
        self.shop.run('self.orders[1] = Order()')
        for mistake, reason in {
                'self.orders[2]': r"method 'run' failed: KeyError: 2 \(test_methods.py:\d+\)",
                'self.orders["1"]': "a key of table 'orders' must be of type int",
                'self.orders[1].note = 5': "a row of table 'orders': Order.note: expected str",
                'self.orders[1].ntoe = "typo"': "Order has no field 'ntoe'",
                'ctx.after(5, 17)': 'the name of a timer must be a str',
                'self.words["k" * 2000] = 1': 'the limit is 1024',
                'self.pairs[b"short"] = []': r'must be of type \(bytes, int\)',
                'self.orders[1].note = "n" * (9 << 20)': 'the limit is 8388608',
                'try: self.words["k" * 2000] = 1\nexcept Exception: pass': 'the limit is 1024',
                'ThreadPoolExecutor().submit(self.words.clear).result()': 'on the thread that runs',
                'import json; json.loads("x")': r'JSONDecodeError: .* \(test_methods.py:\d+\)',
                'self.last = self.greeting': "cannot assign to 'last'",
                'ctx.at(datetime.datetime.now(), "t")': 'needs a time zone',
                'raise raftcs.Refused(0)': 'from 1 to 999999',
                'raise SystemExit(3)': 'SystemExit'}.items():
            with self.subTest(mistake), self.fails(reason) as caught:
                self.shop.run(f'self.words["before"] = 1\n{mistake}')
            self.assertEqual(caught.exception.outcome, raftcs.NOT_APPLIED)
        with self.assertRaises(raftcs.Refused):
            self.shop.run('self.words["before"] = 1; raise raftcs.Refused(1, "no")')
        with self.fails('its result must be of type int'):
            self.shop.wrong(3)
        with self.fails('a query cannot write'):
            self.shop.look('self.words.update(a=1)')
        self.assertEqual(self.look('len(self.words), self.orders[1].note'), (0, None))

    def test_an_omitted_argument_gets_its_default(self):
        self.assertEqual(unpack(self.client.submit('shop', pack(['wrong'])).data), 2)
        self.assertEqual(self.client.service('shop').wrong(), 2)

    def test_an_older_client_ignores_a_new_field_of_a_result(self):
        @dataclass
        class OldLine:
            item: str

        @raftcs.service('org.test.shop')
        class OldShop:
            @raftcs.query
            def lines(self) -> dict[str, list[Optional[OldLine]]]:
                raise NotImplementedError

        self.assertEqual(self.client.service(OldShop).lines(), {'all': [OldLine('tea'), None]})

    def test_a_call_beyond_its_deadline_fails_and_its_thread_is_abandoned(self):
        self.addCleanup(RELEASE.set)
        with self.fails("method 'run' failed: .* deadline of 1500 ms"):
            self.shop.run('RELEASE.wait(); self.words["late"] = 1')
        with self.fails('deadline of 1500 ms'):
            self.shop.look('RELEASE.wait()')
        self.shop.run('self.words["next"] = 1')
        with self.fails('deadline of 1500 ms'):  # the thread that took over is watched too
            self.shop.run('RELEASE.wait(); self.words["later"] = 1')
        RELEASE.set()
        self.assertEqual(self.look('list(self.words)'), ['next'])

    def events(self):
        return self.look('list(self.events.values())')

    def test_a_failing_timer_shows_in_health_and_blocks_no_other(self):
        self.shop.run('ctx.after(1, "fragile"); ctx.after(50, "sound")\n'
                      'ctx.at(datetime.datetime.now(datetime.timezone.utc), "clock")')
        support.wait_until(lambda: {'timer sound', 'timer clock'} <= set(self.events()), 'timers')
        self.assertRegex(self.cluster[0].admin('status')['health'],
                         "timer 'fragile' has failed and will be retried: LookupError")
        self.assertNotIn('timer fragile', self.events())
        self.shop.run('self.words["repaired"] = 1')
        support.wait_until(lambda: self.cluster[0].admin('status')['health'] == 'ok', 'health')
        self.assertEqual(self.events().count('timer fragile'), 1)

    def test_session_hooks_run_once_around_the_commands_of_their_session(self):
        with self.cluster.client() as other:
            session = other.service(Shop).run('self.note(f"call {ctx.session}"); '
                                              'result = ctx.session')
        support.wait_until(lambda: f'end {session}' in self.events(), 'the end hook')
        self.assertEqual([each for each in self.events() if each.endswith(f' {session}')],
                         [f'{what} {session}' for what in ('start', 'call', 'end')])

    def test_the_end_hook_runs_although_the_start_hook_has_failed(self):
        self.shop.run('self.words["closed"] = 1')
        with self.cluster.client() as other:
            session = other.service(Shop).run('result = ctx.session')
        support.wait_until(lambda: f'end {session}' in self.events(), 'the end hook')
        self.assertNotIn(f'start {session}', self.events())
        self.assertEqual(self.cluster[0].admin('status')['health'], 'ok')

    def test_a_push_to_a_full_window_is_reported_and_never_dropped(self):
        with self.cluster.client() as deaf:
            session = deaf.service(Shop).run('result = ctx.session')
            flood = f'result = sum(ctx.push({session}, "n", i) for i in range(2000))'
            accepted = [int(self.shop.run(flood)) for _ in range(8)]
            self.assertEqual((accepted[0], accepted[-1]), (2000, 0))
            requests = deaf.server_requests(30)
            self.assertEqual([unpack(next(requests).data)[1] for _ in range(sum(accepted))],
                             list(range(2000)) * accepted.count(2000))

    def test_options_of_the_other_kind_of_service_are_refused(self):
        with self.assertRaisesRegex(TypeError, 'no use for version'):
            raftcs.service('org.test.a', version=2)(type('A', (), {'t': raftcs.Table(int, int)}))
        with self.assertRaisesRegex(TypeError, 'declares no raftcs.Table'):
            raftcs.service('org.test.b', timeout_ms=5)(type('B', (), {}))
        table = raftcs.Table(int, int)
        with self.assertRaisesRegex(TypeError, 'two names'):
            raftcs.service('org.test.d')(type('D', (), {'t': table, 'u': table}))
        with self.assertRaisesRegex(TypeError, r'must take \(self, ctx, name\)'):
            raftcs.service('org.test.e')(type('E', (), {'t': table, 'on_timer': lambda _, n: 0}))
        annotated = type('C', (), {'__annotations__': {'t': raftcs.Table[int, int]}})
        with self.assertRaisesRegex(TypeError, 'is only annotated'):
            raftcs.service('org.test.c')(annotated)
        with self.assertRaisesRegex(TypeError, "cannot be a table's key"):
            raftcs.Table(list[datetime.date], int)


if __name__ == '__main__':
    unittest.main()
