"""Tasks and capabilities in the Python binding, on the harness."""
import unittest
from dataclasses import dataclass
from datetime import date, datetime, timedelta, timezone
from typing import Any, Callable

from python_rig import RowTest
from rig.table_cluster import raftcs

HOUR = timedelta(hours=1)
Step = Callable[[Any, raftcs.Context], object]
steps: list[Step] = []


@dataclass
class Order:
    items: list[str]
    day: date = date(2030, 1, 2)


@raftcs.service('org.test.tasks')
class Base:
    events = raftcs.Table(int, str)

    @raftcs.command
    def run(self, ctx: raftcs.Context) -> None:
        steps.pop()(self, ctx)

    @raftcs.query
    def look(self, ctx: raftcs.Context) -> None:
        steps.pop()(self, ctx)

    @raftcs.query
    def history(self) -> list[str]:
        return list(self.events.values())

    def on_session_start(self, ctx: raftcs.Context) -> None:
        if ctx.capabilities:
            self.events[ctx.index] = repr(ctx.capabilities)


@raftcs.service('org.test.tasks')
class Shop(Base):
    @raftcs.task
    def ship(self, ctx: raftcs.Context, order: Order, rate: float = 0.19) -> None:
        """A doc comment is part of the declaration."""
        self.events[ctx.index] = f'{order.items} {order.day.year} {rate}'


def variant(**members: Any) -> type:
    return raftcs.service('org.test.tasks')(type('Variant', (Base,), members))


class Tasks(RowTest):
    def setUp(self) -> None:
        super().setUp()
        self.harness = self.enterContext(raftcs.Harness(Shop))
        self.shop = self.harness.service(Shop)

    def do(self, step: Step) -> None:
        steps.append(step)
        self.shop.run()

    def test_arguments_are_copied_when_they_are_scheduled(self) -> None:
        def step(shop: Shop, ctx: raftcs.Context) -> None:
            order = Order(['a'])
            ctx.schedule(HOUR, shop.ship, order)
            order.items.append('b')
            ctx.schedule(datetime.now(timezone.utc) + 2 * HOUR, shop.ship, order, 0.5)
            ctx.schedule(timedelta.max, shop.ship, order)

        self.do(step)
        self.harness.advance(HOUR - timedelta(milliseconds=1))
        self.assertEqual(self.shop.history(), [])
        self.harness.advance(2 * HOUR)
        self.assertEqual(self.shop.history(), ["['a'] 2030 0.19", "['a', 'b'] 2030 0.5"])

    def test_a_wrong_schedule_fails_the_command(self) -> None:
        order = Order([])
        for reason, step in (
                ('wrong arguments.*missing', lambda it, ctx: ctx.schedule(HOUR, it.ship)),
                ('too many', lambda it, ctx: ctx.schedule(HOUR, it.ship, order, 1.0, 2)),
                ('expected ship', lambda it, ctx: ctx.schedule(HOUR, it.ship, Order([1]))),
                ("'run'.*@raftcs.task", lambda it, ctx: ctx.schedule(HOUR, it.run)),
                ("'ship'.*self.NAME", lambda it, ctx: ctx.schedule(HOUR, 'ship', order)),
                ('timedelta.*not int', lambda it, ctx: ctx.schedule(5, it.ship, order)),
                ('time zone', lambda it, ctx: ctx.schedule(datetime.now(), it.ship, order)),
                ('must be a str', lambda it, ctx: ctx.schedule(HOUR, it.ship, order, name=1))):
            with self.subTest(reason), self.fails(reason):
                self.do(step)
        steps.append(lambda it, ctx: ctx.schedule(HOUR, it.ship, order))
        with self.fails('query'):
            self.shop.look()

    def test_a_typed_client_has_no_tasks(self) -> None:
        self.assertFalse(hasattr(self.shop, 'ship'))

    def test_a_call_waits_for_code_whose_arguments_fit(self) -> None:
        @dataclass
        class Later:
            day: date
            goods: list[str] = raftcs.renamed('items')

        def unfit(self: Base, ctx: raftcs.Context, order: int, rate: float) -> None:
            raise AssertionError('it must not run')

        def send(self: Base, ctx: raftcs.Context, order: Later, rate: float,
                 by: str = 'air') -> None:
            self.events[ctx.index] = f'{order.goods} {rate} {by}'

        self.do(lambda it, ctx: ctx.schedule(HOUR, it.ship, Order(['a']), 0.19))
        with self.warns("task 'ship' is due, and waits"):
            self.harness.deploy(variant(ship=raftcs.task(unfit)))
            self.harness.advance(HOUR)
        self.harness.deploy(variant(ship=raftcs.task(send)))
        self.harness.advance(0)
        self.assertEqual(self.shop.history(), ["['a'] 0.19 air"])

    def test_new_calls_do_not_use_an_alias(self) -> None:
        self.harness.deploy(variant(ship=Shop.ship, dispatch=Shop.ship))
        self.do(lambda it, ctx: ctx.schedule(HOUR, it.ship, Order([])))
        with self.warns('dispatch'):
            self.harness.deploy(Shop)
        self.harness.advance(HOUR)
        self.assertEqual(len(self.shop.history()), 1)

    def test_the_alias_of_a_periodic_task_keeps_its_only_schedule(self) -> None:
        @raftcs.task(every=HOUR)
        def charge_fee(self: Base, ctx: raftcs.Context) -> None:
            self.events[ctx.index] = str(timedelta(milliseconds=ctx.now_ms))

        for names in ['charge'], ['charge_fee', 'charge'], ['charge_fee', 'charge', 'bill']:
            self.harness.deploy(variant(ship=Shop.ship, **dict.fromkeys(names, charge_fee)))
            self.harness.advance(HOUR * 0.7)
        self.assertEqual(self.shop.history(), ['0:00:00', '1:00:00', '2:00:00'])
        with self.warns('charge'):
            self.harness.deploy(Shop)
        self.harness.advance(HOUR)  # The schedule ends without a warning.
        self.assertEqual(len(self.shop.history()), 3)

    def test_a_periodic_task_can_also_be_scheduled(self) -> None:
        @raftcs.task(every=HOUR)
        def tick(self: Base, ctx: raftcs.Context, cause: str = 'period') -> None:
            """Its doc comment follows the period."""
            self.events[ctx.index] = cause

        self.harness.deploy(variant(ship=Shop.ship, tick=tick))
        self.harness.advance(0)
        self.do(lambda it, ctx: ctx.schedule(HOUR / 2, it.tick, 'hand'))
        self.harness.advance(2 * HOUR)
        self.assertEqual(self.shop.history(), ['period', 'hand', 'period', 'period'])

    def test_wrong_declarations(self) -> None:
        def counts(self: Base, ctx: raftcs.Context) -> int: ...
        def takes(self: Base, ctx: raftcs.Context, seat: str) -> None: ...
        def bare(self: Base) -> None: ...

        for reason, declare in (
                ('positive timedelta', lambda: raftcs.task(every=60)),
                ('positive timedelta', lambda: raftcs.task(every=timedelta(0))),
                ('every=', lambda: raftcs.task(HOUR)),
                ('both a task', lambda: raftcs.command(Shop.ship)),
                ('both a task', lambda: raftcs.task(Base.run)),
                ('a task takes a raftcs.Context', lambda: variant(a=raftcs.task(bare))),
                ('use ctx.after', lambda: raftcs.service('a.b')(type('A', (), {'a': Shop.ship})))):
            with self.subTest(reason), self.assertRaisesRegex(TypeError, reason):
                declare()
        for reason, task in (('no result', raftcs.task(counts)),
                             ('needs a default', raftcs.task(every=HOUR)(takes))):
            with self.subTest(reason), self.assertRaisesRegex(raftcs.RaftcsError, reason):
                raftcs.Harness(variant(a=task))

    def test_only_the_start_hook_has_capabilities(self) -> None:
        self.harness.use_session(2, capabilities={'zone': 'eü', 'gpu': 'a=1'})
        with self.fails('only in on_session_start'):
            self.do(lambda it, ctx: ctx.capabilities)
        self.assertEqual(self.shop.history(), ["{'gpu': 'a=1', 'zone': 'eü'}"])
        with self.assertRaises(raftcs.errors.BadState):
            self.harness.use_session(2, capabilities={})
        with self.assertRaisesRegex(ValueError, 'comma'):
            self.harness.use_session(3, capabilities={'zone': 'eu,gpu=1'})


if __name__ == '__main__':
    unittest.main()
