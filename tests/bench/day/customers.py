"""The shop's clients. They record what they are told, and judge nothing."""
import asyncio
import itertools
import random
from dataclasses import dataclass
from typing import Any

import raftcs
from journal import Journal
from raftcs.errors import OutcomeUnknown, RaftcsError
from shop import Shop

TIMEOUT_S, ATTEMPTS = 2, 3
CAPACITY_FACTOR, SPIKE_FACTOR = 4, 8  # multiples of the ordinary rate


@dataclass
class Plan:
    day_s: float
    rate: float
    keep_s: int
    hold_ms: int


class Customers:
    def __init__(self, plan: Plan, journal: Journal, endpoints: str) -> None:
        self.plan, self.journal, self.endpoints = plan, journal, endpoints
        self.numbers = itertools.count()
        self.random = random.Random(1)
        self.seen: dict[int, list[int]] = {}  # item: its watcher's last result

    def connect(self, reads_from: str = '') -> raftcs.AsyncClient:
        return raftcs.AsyncClient({'client.endpoints': self.endpoints, 'client.expiry': 'renew',
                                   'client.reads_from': reads_from})

    async def order(self, shop: Any, due_s: float) -> None:
        """Retries an unknown outcome, and a tenth of the successes, as if their reply was lost."""
        number, receipts, errors = next(self.numbers), [], []
        is_unknown, latencies_ms = False, []
        call = shop.order.options(name=f'order-{number:030}', timeout=TIMEOUT_S)
        for _ in range(ATTEMPTS):
            try:
                receipts.append(await call(number, 1 / self.plan.rate / CAPACITY_FACTOR,
                                           self.plan.hold_ms))
                latencies_ms.append(round((self.journal.now_s() - due_s) * 1000, 1))
                if self.random.random() >= 0.1:
                    break
            except RaftcsError as error:
                errors.append(error.name)
                if not isinstance(error, OutcomeUnknown):
                    break
                is_unknown = True
            await asyncio.sleep(self.random.uniform(0, self.plan.keep_s / 5))
        outcome = 'acknowledged' if receipts else 'unknown' if is_unknown else 'not applied'
        self.journal.write('order', number=number, due_s=round(due_s, 3), outcome=outcome,
                           receipts=receipts, errors=errors,
                           latency_ms=min(latencies_ms, default=None))

    async def offer(self, shops: list[Any], rate: float, until_s: float) -> None:
        """An open loop: orders arrive at random times, whether or not others are answered."""
        due_s = self.journal.now_s()
        async with asyncio.TaskGroup() as orders:
            while (due_s := due_s + self.random.expovariate(rate)) < until_s:
                await asyncio.sleep(due_s - self.journal.now_s())
                orders.create_task(self.order(self.random.choice(shops), due_s))

    async def visit(self, is_vanishing: bool) -> None:
        client = self.connect()
        try:
            shop = client.service(Shop)
            async with shop.counts.watch(0) as watch:
                await watch.next(30)
                await self.order(shop, self.journal.now_s())
            self.journal.write('visit')
        except RaftcsError as error:
            self.journal.write('error', of='visitor', name=error.name)
        finally:
            await client.close(keep_session=is_vanishing)

    async def visitors(self) -> None:
        """Short-lived clients. Every fifth leaves its session to expire."""
        async with asyncio.TaskGroup() as visits:
            for count, due_s in enumerate(range(0, int(self.plan.day_s), 2)):
                await asyncio.sleep(due_s - self.journal.now_s())
                visits.create_task(self.visit(count % 5 == 0))

    async def watch(self, shop: Any, item: int) -> None:
        self.seen[item] = [0, 0]
        async with shop.counts.watch(item) as watch:
            while True:
                try:
                    self.seen[item] = await watch.next()
                    self.journal.write('result', item=item, counts=self.seen[item])
                except RaftcsError as error:
                    self.journal.write('error', of='watcher', name=error.name)
                    await asyncio.sleep(0.2)

    async def archive(self, shop: Any) -> None:
        """Moves expired orders to the journal, so that the shop's data stays level."""
        while True:
            await asyncio.sleep(2)
            try:
                if rows := await shop.expired():
                    self.journal.write('expiries', rows=rows)
                    await shop.archive([row[0] for row in rows])
            except RaftcsError as error:
                self.journal.write('error', of='archive', name=error.name)
