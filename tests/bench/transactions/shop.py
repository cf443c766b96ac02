#!/usr/bin/python3
"""The benchmark's service as a Python plugin. See shop.cpp."""
import time
from collections.abc import Sequence
from dataclasses import make_dataclass
from itertools import islice

import raftcs
from raftcs import Context, Table, command, query

DIST = [f"dist{d}" for d in range(10)]


def record(name, integers, texts=""):
    return make_dataclass(name,
                          [(each, int) for each in integers.split()] + [(each, str)
                                                                        for each in texts.split()])


def pad(number, length):
    return str(number).rjust(length, "x")


Account = record("Account", "id branch opened cents", "owner email")
Transfer = record("Transfer", "source target cents made")
Site = record("Site", "tax ytd next_order", "name street city state zip")
Customer = record("Customer", "discount since credit_limit balance ytd payments deliveries",
                  "first last street city state zip phone credit data")
Item = record("Item", "price image", "name data")
Stock = record("Stock", "quantity ytd orders remote", " ".join(DIST) + " data")
Order = record("Order", "customer made carrier lines")
Line = record("Line", "item supplier delivered quantity amount", "dist")


@raftcs.service("org.example.shop", timeout_ms=60000)
class Shop:
    accounts = Table(int, Account)
    history = Table(int, Transfer)
    warehouses = Table(int, Site)
    districts = Table(tuple[int, int], Site)
    customers = Table(tuple[int, int, int], Customer)
    items = Table(int, Item)
    stock = Table(tuple[int, int], Stock)
    orders = Table(tuple[int, int, int], Order)
    undelivered = Table(tuple[int, int, int], bool)
    lines = Table(tuple[int, int, int, int], Line)

    @command
    def transfer(self, ctx: Context, id: int, source: int, target: int, cents: int) -> None:
        payer = self.accounts[source]
        if payer.cents < cents:
            raise raftcs.Refused(1, "no funds")
        payer.cents -= cents
        self.accounts[target].cents += cents
        self.history[id] = Transfer(source, target, cents, int(time.time()))

    @command
    def new_order(self, ctx: Context, w: int, d: int, c: int, wanted: list[int],
                  quantities: list[int]) -> int:
        district = self.districts[w, d]
        order, tax = district.next_order, self.warehouses[w].tax + district.tax
        district.next_order += 1
        discount = self.customers[w, d, c].discount
        self.orders[w, d, order] = Order(c, int(time.time()), 0, len(wanted))
        self.undelivered[w, d, order] = True
        total = 0
        for n, (item, quantity) in enumerate(zip(wanted, quantities)):
            amount = quantity * self.items[item].price
            held = self.stock[w, item]
            held.quantity += -quantity if held.quantity >= quantity + 10 else 91 - quantity
            held.ytd += quantity
            held.orders += 1
            self.lines[w, d, order, n] = Line(item, w, 0, quantity, amount, getattr(held, DIST[d]))
            total += amount
        return total * (100 - discount) * (100 + tax) // 10000

    @query
    def balance(self, id: int) -> int:
        return self.accounts[id].cents

    @query
    def page(self, first: int) -> Sequence[Account]:
        return self.accounts.scan(first).page(100)

    @query
    def filtered_page(self, first: int) -> list[Account]:
        return list(islice((row for _, row in self.accounts.scan(first) if row.cents > 0), 100))

    @query
    def total(self) -> int:
        return sum(account.cents for account in self.accounts.values())

    @command
    def fill_accounts(self, ctx: Context, first: int, end: int) -> None:
        for n in range(first, end):
            self.accounts[n] = Account(n, n % 100, 1700000000, 1000000, pad(n, 16), pad(n, 24))

    @command
    def fill_stock(self, ctx: Context, w: int, d: int) -> None:
        for n in range(d * 1000, (d + 1) * 1000):
            self.stock[w, n] = Stock(50, 0, 0, 0, *[pad(n, 24)] * 10, pad(n, 40))

    @command
    def fill_district(self, ctx: Context, w: int, d: int) -> None:

        def site(n):
            return Site(n, 0, 0, pad(n, 10), pad(n, 30), pad(n, 15), "xx", pad(n, 9))

        if d == 0:
            self.warehouses[w] = site(w)
        self.districts[w, d] = site(d)
        for n in range(100):
            self.customers[w, d, n] = Customer(n % 50, 1700000000, 5000000, 0, 0, 0, 0, pad(n, 12),
                                               pad(n, 16), pad(n, 30), pad(n, 15), "xx", pad(n, 9),
                                               pad(n, 16), "GC", pad(n, 400))
        if w == 0:
            for n in range(d * 1000, (d + 1) * 1000):
                self.items[n] = Item(100 + n, n, pad(n, 20), pad(n, 40))

    @query
    def audit_bank(self, first: int, end: int) -> list[int]:
        accounts = [row for _, row in self.accounts.scan(first, end)]
        moved = [(row.target - row.source) * row.cents for _, row in self.history.scan(first, end)]
        return [
            sum(row.cents for row in accounts),
            sum(row.id * row.cents for row in accounts),
            len(moved),
            sum(moved)
        ]

    @query
    def audit_district(self, w: int, d: int) -> list[int]:
        stock = list(self.stock.scan((w, d * 1000), (w, (d + 1) * 1000)))
        return [
            self.districts[w, d].next_order,
            sum(row.lines for _, row in self.orders.scan(prefix=(w, d))),
            sum(1 for _ in self.undelivered.scan(prefix=(w, d))),
            sum(row.amount for _, row in self.lines.scan(prefix=(w, d))),
            sum(row.ytd * (100 + key[1]) for key, row in stock),
            sum(row.orders for _, row in stock)
        ]


if __name__ == "__main__":
    raftcs.serve(Shop)
