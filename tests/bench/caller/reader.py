"""Reads accounts as dataclasses, from a raftcs endpoint or a PostgreSQL URL.

The input is as in reader.h, with the kinds `row` and `page`.
"""
import sys
from typing import Callable

import psycopg2
import raftcs
from accounts import Account, Accounts

KEYS, KEY_STEP, PAGE_ROWS = 10_000, 7919, 100
Queries = tuple[Callable[[int], Account], Callable[[int, int], list[Account]]]


def open_raftcs(endpoint: str) -> Queries:
    service = raftcs.Client({'client.endpoints': endpoint}).service(Accounts)
    return lambda id: service.row(id), lambda first, count: service.page(first, count)


def open_postgres(url: str) -> Queries:
    connection = psycopg2.connect(url)
    connection.autocommit = True
    cursor = connection.cursor()

    def row(id: int) -> Account:
        cursor.execute('select * from accounts where id = %s', (id,))
        return Account(*cursor.fetchone())

    def page(first: int, count: int) -> list[Account]:
        cursor.execute('select * from accounts where id >= %s order by id limit %s', (first, count))
        return [Account(*each) for each in cursor.fetchall()]

    return row, page


def main(address: str) -> None:
    row, page = (open_postgres if address.startswith('postgresql:') else open_raftcs)(address)
    for kind, count in map(str.split, sys.stdin):
        for n in range(int(count)):
            id = n * KEY_STEP % KEYS
            if kind == 'row':
                assert row(id).id == id
            else:
                assert page(id, PAGE_ROWS)[-1].id == id + PAGE_ROWS - 1
        print(f'calls={count}', flush=True)


if __name__ == '__main__':
    main(sys.argv[1])
