#!/usr/bin/env python3
"""CPU time of a scan in a Python table service, against sqlite3 making the same dataclasses.

Both run in this process, in memory. RAFTCS_BUILD_DIR names an optimised build. Prints medians as a
Markdown table.
"""
import argparse
import sqlite3
import statistics
import time
from dataclasses import dataclass

from rig.table_cluster import raftcs


@dataclass
class Account:
    id: int
    branch: int
    opened: int
    cents: int
    owner: str
    email: str


def fields_of(number: int) -> tuple[int, int, int, int, str, str]:
    return number, number % 100, 1_700_000_000, 1_000_000, f'{number:x>16}', f'{number:x>24}'


@raftcs.service('org.bench.accounts')
class Accounts:
    accounts = raftcs.Table(int, Account)

    @raftcs.command
    def fill(self, ctx: raftcs.Context, first: int, end: int) -> None:
        for number in range(first, end):
            self.accounts[number] = Account(*fields_of(number))

    @raftcs.query
    def total(self) -> int:
        return sum(account.cents for account in self.accounts.values())


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument('--rows', type=int, default=100_000)
    parser.add_argument('--rounds', type=int, default=5)
    options = parser.parse_args()

    service = raftcs.Harness(Accounts).service(Accounts)
    for first in range(0, options.rows, 1000):
        service.fill(first, min(first + 1000, options.rows))
    database = sqlite3.connect(':memory:')
    database.execute('CREATE TABLE t (id INTEGER PRIMARY KEY, branch, opened, cents, owner, email)')
    database.executemany('INSERT INTO t VALUES (?, ?, ?, ?, ?, ?)',
                         map(fields_of, range(options.rows)))

    def sqlite_total() -> int:
        return sum(Account(*row).cents for row in database.execute('SELECT * FROM t'))

    times_ms = {service.total: [], sqlite_total: []}
    for _ in range(options.rounds):
        for scan, found in times_ms.items():
            start = time.process_time()
            total = scan()
            found.append(1000 * (time.process_time() - start))
            assert total == options.rows * 1_000_000
    table_ms, sqlite_ms = map(statistics.median, times_ms.values())
    print('| rows | table, ms | sqlite3, ms | ratio |\n|---|---|---|---|')
    print(f'| {options.rows:,} | {table_ms:.0f} | {sqlite_ms:.0f} | {table_ms / sqlite_ms:.2f} |')


if __name__ == '__main__':
    main()
