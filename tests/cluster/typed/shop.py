#!/usr/bin/env python3
"""A service with default arguments, and with mistakes that the tools must report."""
import math
import uuid
from dataclasses import dataclass, field
from typing import Optional

import raftcs
from raftcs import Context


@dataclass
class Order:
    item: str
    count: Optional[int] = 1
    notes: list[str] = field(default_factory=list)
    tags: Optional[list[str]] = field(default_factory=lambda: ['new'])
    token: Optional[str] = field(default_factory=lambda: str(uuid.uuid4()))


@raftcs.service('org.test.shop')
class Shop:
    def __init__(self) -> None:
        self.balance = 10_000

    @raftcs.command
    def page(self, ctx: Context, limit: Optional[int] = 2) -> str:
        return repr(limit)

    @raftcs.query
    def orders(self, orders: list[Order]) -> str:
        return repr([(each.item, each.count, each.notes, each.tags, each.token) for each in orders])

    @raftcs.query
    def kinds(self, blob: bytes = b'\xff', prices: dict[int, float] = {-1: 2},
              order: Order = Order('tea', token='t'), most: Optional[float] = math.inf,
              text: Optional[str] = '\ud800') -> str:
        """The last two defaults are not of their types."""
        return repr((blob, prices, order.item, order.token, most, text))

    @raftcs.query
    def count(self, prices: dict[str, int]) -> list[str]:
        return [str(len(prices)), *(f'{key}={prices[key]}' for key in list(prices)[:2])]

    @raftcs.query
    def number(self, n: int, x: float = 0) -> str:
        return f'{n} {x!r}'

    @raftcs.command
    def deposit(self, ctx: Context, amount: int) -> int:
        self.balance += amount
        return str(self.balance)  # type: ignore[return-value]

    @raftcs.command
    def withdraw(self, ctx: Context, amount: int) -> None:
        self.balance -= amount
        if amount > 100:
            raise raftcs.Refused(1, 'too much')

    @raftcs.command
    def remind(self, ctx: Context, name: str) -> None:
        ctx.after(1000, name)
        raise raftcs.Refused(2, 'closed')

    @raftcs.command
    def pay(self, ctx: Context, amount: int) -> None:
        if amount > 100:
            raise raftcs.Refused(1, 'too much')
        self.balance -= amount

    @raftcs.query
    def get(self) -> int:
        return self.balance

    def on_timer(self, ctx: Context, name: str) -> None:
        pass


if __name__ == '__main__':
    raftcs.serve(Shop)
