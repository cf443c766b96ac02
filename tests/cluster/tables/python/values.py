#!/usr/bin/env python3
"""The service of test_values.py in Python."""
from __future__ import annotations

import enum
from dataclasses import dataclass
from datetime import date, datetime, timedelta
from decimal import Decimal
from typing import Annotated, Any, NamedTuple
from uuid import UUID

import raftcs


class State(enum.Enum):
    OPEN = 'open'
    SOLD = 'sold'


@dataclass
class Sample:
    when: datetime
    day: date
    span: timedelta
    id: UUID
    price: Annotated[Decimal, 'In "euros".\nWith tax.']
    state: State
    extra: Any
    ratio: raftcs.Float32
    hash: Annotated[bytes, raftcs.Format('bytes[4]')]
    tags: set[str]
    pair: tuple[str, int]


class Key(NamedTuple):
    price: Decimal
    when: datetime
    id: UUID


@raftcs.service('org.test.values')
class Values:
    """Keeps samples."""

    samples = raftcs.Table(Key, Sample)

    @raftcs.command
    def put(self, ctx: raftcs.Context, sample: Sample) -> Sample:
        """Stores a sample."""
        self.samples[Key(sample.price, sample.when, sample.id)] = sample
        return sample

    @raftcs.query
    def keys(self) -> list[tuple[Decimal, datetime, UUID]]:
        return list(self.samples)


if __name__ == '__main__':
    raftcs.serve(Values)
