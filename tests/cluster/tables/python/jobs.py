#!/usr/bin/env python3
"""The service of test_jobs.py in Python."""
from __future__ import annotations

from dataclasses import dataclass
from itertools import islice

import raftcs

VERSION = 2


@dataclass
class Job:
    name: str
    state: str
    due: int
    owner: str | None
    urgent: bool


@raftcs.service("org.test.jobs")
class First:
    jobs = raftcs.Table(int, Job)

    @raftcs.command
    def put(self, ctx: raftcs.Context, id: int, name: str, state: str, due: int,
            owner: str | None, urgent: bool) -> None:
        self.jobs[id] = Job(name, state, due, owner, urgent)

    @raftcs.command
    def remove(self, ctx: raftcs.Context, id: int) -> None:
        del self.jobs[id]

    @raftcs.query
    def whoami(self, ctx: raftcs.Context) -> int:
        return ctx.session


@raftcs.service("org.test.jobs")
class Jobs(First):
    by_name = raftcs.Index(First.jobs, "name", unique=True)
    by_state = raftcs.Index(First.jobs, "state", "due")
    by_owner = raftcs.Index(First.jobs, "owner", unique=True)
    by_urgent = raftcs.Index(First.jobs, "urgent", "$key")

    @raftcs.query
    def find(self, name: str) -> int:
        return self._named(name)[0]

    @raftcs.query
    def owned(self, owner: str | None) -> list[int]:
        return [id for id, _ in self.by_owner.scan(prefix=owner)]

    @raftcs.query
    def urgent(self) -> list[int]:
        return [id for id, _ in self.by_urgent.scan(prefix=True)]

    @raftcs.query
    def next_up(self, ctx: raftcs.Context, count: int) -> list[str]:
        """Its watchers share a run, because it does not use the context."""
        return [job.name for _, job in islice(self.by_state.scan(prefix="ready"), count)]

    @raftcs.query
    def between(self, state: str, low: int, high: int, reverse: bool) -> list[int]:
        return [id for id, _ in self.by_state.scan((state, low), (state, high), reverse=reverse)]

    @raftcs.command
    def postpone(self, ctx: raftcs.Context, delay: int) -> int:
        count = 0
        for _, job in self.by_state.scan(prefix="ready"):
            job.due += delay
            count += 1
        return count

    @raftcs.command
    def swap(self, ctx: raftcs.Context, first: int, second: int) -> None:
        one, other = self.jobs[first], self.jobs[second]
        one.name, other.name = other.name, one.name

    @raftcs.command
    def rename(self, ctx: raftcs.Context, id: int, name: str) -> int:
        self.jobs[id].name = name
        self._named(name)[1].due += 1
        return self.jobs[id].due

    def _named(self, name: str) -> tuple[int, Job]:
        if found := self.by_name.get(name):
            return found
        raise raftcs.Refused(1, "no such job")


if __name__ == "__main__":
    raftcs.serve(Jobs if VERSION > 1 else First)
