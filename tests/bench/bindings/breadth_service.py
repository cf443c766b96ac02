#!/usr/bin/env python3
"""The service of ../breadth.py. A `put` returns the number of items that it has received."""
from dataclasses import dataclass

import raftcs


@dataclass(frozen=True)
class Account:
    id: int
    branch: int
    opened: int
    cents: int
    owner: str
    email: str


SCALARS = tuple(range(100_000))
RECORDS = tuple(Account(i, i % 100, 1_700_000_000, 1_000_000, 'x' * 16, 'x' * 24)
                for i in range(10_000))
BYTES = b'\xff' * 1_000_000


@raftcs.service('org.bench.breadth', timeout_ms=60_000)
class Breadth:
    unused = raftcs.Table(int, int)

    @raftcs.query
    def get_one(self) -> int:
        return 1

    @raftcs.query
    def get_scalars(self) -> list[int]:
        return SCALARS

    @raftcs.query
    def get_records(self) -> list[Account]:
        return RECORDS

    @raftcs.query
    def get_bytes(self) -> bytes:
        return BYTES

    @raftcs.command
    def put_one(self, ctx: raftcs.Context, value: int) -> int:
        return value

    @raftcs.command
    def put_scalars(self, ctx: raftcs.Context, value: list[int]) -> int:
        return len(value)

    @raftcs.command
    def put_records(self, ctx: raftcs.Context, value: list[Account]) -> int:
        return len(value)

    @raftcs.command
    def put_bytes(self, ctx: raftcs.Context, value: bytes) -> int:
        return len(value)


if __name__ == '__main__':
    raftcs.serve(Breadth)
