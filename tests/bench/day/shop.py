#!/usr/bin/env python3
"""A shop whose orders expire. Each run of a command or a timer leaves a row of its own."""
import time
from dataclasses import dataclass
from itertools import islice

import raftcs

VERSION = 1
ITEMS = 20


@dataclass
class Item:
    placed: int = 0
    expired: int = 0


@raftcs.service('org.bench.shop')
class Shop:
    items = raftcs.Table(int, Item)
    orders = raftcs.Table(int, int)  # receipt: order number
    expiries = raftcs.Table(int, tuple[int, int, int])  # order number, receipt, lateness in ms

    @raftcs.command
    def order(self, ctx: raftcs.Context, number: int, work_s: float, hold_ms: int) -> int:
        """Returns a receipt. It sleeps, so that an overload takes little CPU time."""
        time.sleep(work_s)
        if number % ITEMS not in self.items:
            self.items[number % ITEMS] = Item()
        self.items[number % ITEMS].placed += 1
        self.orders[ctx.index] = number
        ctx.after(hold_ms, f'{number} {ctx.index} {ctx.now_ms + hold_ms}')
        return ctx.index

    def on_timer(self, ctx: raftcs.Context, name: str) -> None:
        number, receipt, due_ms = map(int, name.split())
        self.orders.pop(receipt, None)
        self.items[number % ITEMS].expired += 1
        self.expiries[ctx.index] = (number, receipt, ctx.now_ms - due_ms)

    @raftcs.command
    def archive(self, ctx: raftcs.Context, keys: list[int]) -> None:
        for key in keys:
            self.expiries.pop(key, None)

    @raftcs.query
    def expired(self) -> list[tuple[int, int, int, int]]:
        return [(key, *row) for key, row in islice(self.expiries.scan(), 5000)]

    @raftcs.query
    def counts(self, item: int) -> list[int]:
        row = self.items.get(item, Item())
        return [row.placed, row.expired]

    @raftcs.query
    def unfinished(self) -> int:
        return len(self.orders) + len(self.expiries)

    @raftcs.query
    def version(self) -> int:
        return VERSION


if __name__ == '__main__':
    raftcs.serve(Shop)
