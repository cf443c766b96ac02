#!/usr/bin/env python3
"""The service of test_tasks.py."""
from datetime import datetime, timedelta, timezone

import raftcs


@raftcs.service('org.test.seats', timeout_ms=30_000)
class Seats:
    counts = raftcs.Table(str, int)

    @raftcs.command
    def hold(self, ctx: raftcs.Context, seat: str, ms: int) -> None:
        ctx.schedule(timedelta(milliseconds=ms), self.release, seat, 1, name=seat)

    @raftcs.command
    def tip(self, ctx: raftcs.Context, seat: str, unix_ms: int) -> None:
        ctx.schedule(datetime.fromtimestamp(unix_ms / 1000, timezone.utc), self.release, seat, 10)

    @raftcs.command
    def keep(self, ctx: raftcs.Context, seat: str) -> None:
        ctx.cancel(seat)

    @raftcs.task
    def release(self, ctx: raftcs.Context, seat: str, amount: int) -> None:
        self.counts[seat] = self.count(seat) + amount

    @raftcs.task(every=timedelta(hours=1))
    def tick(self, ctx: raftcs.Context) -> None:
        self.count_hour(ctx)

    @raftcs.task
    def count_hour(self, ctx: raftcs.Context) -> None:
        self.release(ctx, 'tick', 1)

    @raftcs.query
    def count(self, key: str) -> int:
        return self.counts.get(key, 0)

    @raftcs.query
    def clock(self, ctx: raftcs.Context) -> int:
        return ctx.now_ms

    def on_session_start(self, ctx: raftcs.Context) -> None:
        if 'zone' in ctx.capabilities:
            self.release(ctx, 'zone:' + ctx.capabilities['zone'], 1)


if __name__ == '__main__':
    raftcs.serve(Seats)
