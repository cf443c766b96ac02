#!/usr/bin/env python3
"""The accounts of ../transactions, with queries that return whole rows and do not use the time."""
from dataclasses import dataclass

import raftcs


@dataclass
class Account:
    id: int
    branch: int
    opened: int
    cents: int
    owner: str
    email: str


@raftcs.service('org.bench.accounts', timeout_ms=60000)
class Accounts:
    accounts = raftcs.Table(int, Account)

    @raftcs.command
    def fill(self, ctx: raftcs.Context, first: int, end: int) -> None:
        for n in range(first, end):
            self.accounts[n] = Account(n, n % 100, 1700000000, 1000000, 'x' * 16, 'x' * 24)

    @raftcs.query
    def row(self, id: int) -> Account:
        return self.accounts[id]

    @raftcs.query
    def page(self, first: int, count: int) -> list[Account]:
        return [account for _, account in self.accounts.scan(first, first + count)]


if __name__ == '__main__':
    raftcs.serve(Accounts)
