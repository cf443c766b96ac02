#!/usr/bin/env python3
"""Services that exercise the typed layer. probe.hpp has the same in C++."""
import os
from dataclasses import dataclass
from typing import BinaryIO, Optional

import raftcs
from raftcs import Context


@dataclass
class Guest:
    name: str
    age: Optional[int]


@dataclass
class Sample:
    flag: bool
    real: float
    blob: bytes
    rooms: dict[int, list[Guest]]


@raftcs.service('org.test.probe')
class Probe:
    def __init__(self) -> None:
        self.total = 0
        self.events: list[str] = []
        self.label = 'none'

    @raftcs.command
    def add(self, ctx: Context, n: int = 1) -> int:
        if not 0 <= n <= 1_000_000:
            raise raftcs.Refused(7, 'out of range')
        self.total += n
        return self.total

    @raftcs.command
    def risky(self, ctx: Context, path: str) -> int:
        """A bug that a test corrects by deleting the file."""
        self.total += 1000
        if os.path.exists(path):
            raise RuntimeError('half done')
        return self.total

    @raftcs.command
    def refuse(self, ctx: Context, code: int) -> None:
        raise raftcs.Refused(code, 'no')

    @raftcs.command
    def square(self, ctx: Context, x: float) -> float:
        return x * x

    @raftcs.command
    def zeros(self, ctx: Context, size: int) -> bytes:
        return bytes(size)

    @raftcs.command
    def alarm(self, ctx: Context, name: str, ms: Optional[int]) -> None:
        if ms is None:
            ctx.cancel(name)
        else:
            ctx.after(ms, name)

    @raftcs.command(since=2)
    def relabel(self, ctx: Context, text: str) -> None:
        self.label = text

    @raftcs.query
    def echo(self, sample: Sample) -> Sample:
        return sample

    @raftcs.query
    def get(self) -> int:
        return self.total

    @raftcs.query
    def history(self) -> list[str]:
        return self.events

    def on_timer(self, ctx: Context, name: str) -> None:
        ctx.push(3, 'rang', name, ctx.now_ms)

    def on_session_start(self, ctx: Context) -> None:
        self.events.append(f'{ctx.session}+')

    def on_session_end(self, ctx: Context) -> None:
        self.events.append(f'{ctx.session}-')

    def on_index_jump(self, index: int) -> None:
        self.total = index


@raftcs.service('org.test.tape', snapshot_version=2, early_replies=True)
class Tape:
    """Had automatic snapshots in format 1, and writes its own in format 2."""

    def __init__(self) -> None:
        self.text = ''

    @raftcs.command
    def append(self, ctx: Context, more: str) -> None:
        self.text += more

    def write_snapshot(self, out: BinaryIO) -> None:
        raw = self.text.encode()
        out.write(len(raw).to_bytes(8, 'little') + raw)

    def read_snapshot(self, source: BinaryIO, snapshot_version: int) -> None:
        self.text = source.read(int.from_bytes(source.read(8), 'little')).decode()


if __name__ == '__main__':
    raftcs.serve(Probe, Tape)
