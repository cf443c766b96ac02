#!/usr/bin/env python3
"""Runs a shop's day on three nodes. Fails if anything is lost, needs an operator, or grows.

    scripts/bench.sh day DIR [--minutes 60] [--rate N] [--plot FILE] [--recorded]

DIR keeps the records, in day.jsonl, and the nodes' logs. See docs/internals/benchmarks.md.
"""
import argparse
import asyncio
import sys
import tempfile
from collections.abc import Awaitable, Callable
from contextlib import AsyncExitStack
from dataclasses import asdict
from http.client import HTTPException
from pathlib import Path
from typing import Any

from rig.table_cluster import TableCluster, program
import probe
from customers import SPIKE_FACTOR, Customers, Plan
from journal import Journal, Record, read
from plot import draw
from rig.ports import free_ports
from raftcs.errors import RaftcsError
from shop import ITEMS, Shop
from verdict import NODES, judge
from web_server import VISITS, serve_pages

HERE = Path(__file__).resolve().parent

PATIENCE_S = 180
SOURCE = (HERE / 'shop.py').read_bytes()
# A node that is down or starting has no sample. The verdict needs enough of them.
UNAVAILABLE = (OSError, HTTPException, KeyError, RaftcsError)


class ShopCluster(TableCluster):
    def __init__(self, logs: Path) -> None:
        super().__init__(len(NODES))
        self.logs = logs
        self.http = dict(zip(NODES, free_ports(len(NODES))))

    def server(self, node: int, *more: str) -> Any:
        server = super().server(node, *more, '--http-listen', f'127.0.0.1:{self.http[node]}')
        server.log = self.logs / f'node-{node}.log'
        return server

    def install_shop(self, version: int) -> None:
        for node in NODES:
            self.install(node, 'shop.run',
                         SOURCE.replace(b'VERSION = 1', b'VERSION = %d' % version))

    async def measure(self, node: int) -> Record:
        return await asyncio.to_thread(probe.measure, self.servers[node].process.pid,
                                       self.http[node], Path(self.data(node)))

    async def command(self, *arguments: object) -> None:
        await asyncio.to_thread(self.must, *arguments, timeout_ms=PATIENCE_S * 1000)


class Day:
    def __init__(self, cluster: ShopCluster, plan: Plan, journal: Journal) -> None:
        self.cluster, self.plan, self.journal = cluster, plan, journal
        self.customers = Customers(plan, journal, cluster.endpoints())
        self.shops: list[Any] = []  # of three clients, each of which reads from another node

    async def wait(self, what: str, condition: Callable[[], Awaitable[bool]]) -> None:
        begun_s, is_met = self.journal.now_s(), False
        while not is_met and self.journal.now_s() < begun_s + PATIENCE_S:
            await asyncio.sleep(1)
            try:
                is_met = await condition()
            except UNAVAILABLE as error:
                self.journal.write('error', of=what, name=repr(error))
        self.journal.write('wait', what=what, is_met=is_met,
                           waited_s=self.journal.now_s() - begun_s)

    async def is_healthy(self) -> bool:
        result = await asyncio.to_thread(self.cluster.cli, 'status', '--check')
        self.journal.write('health', text=result.stdout.strip())
        return result.returncode == 0

    async def is_drained(self) -> bool:
        return await self.shops[0].unfinished() == 0 and all(
            [await self.shops[0].counts(item) == seen
             for item, seen in self.customers.seen.items()])

    async def is_deserted(self) -> bool:
        samples = [await self.cluster.measure(node) for node in NODES]
        return not any(each['sessions'] or each['watchers'] or each['timers'] for each in samples)

    async def sample(self, node: int) -> None:
        while True:
            try:
                self.journal.write('sample', node=node, **await self.cluster.measure(node))
            except UNAVAILABLE as error:
                self.journal.write('error', of=f'sample of node {node}', name=repr(error))
            await asyncio.sleep(min(10, self.plan.day_s / 40))

    async def spike(self) -> None:
        await self.customers.offer(self.shops, (SPIKE_FACTOR - 1) * self.plan.rate,
                                   self.journal.now_s() + max(12, self.plan.day_s / 60))

    async def deploy(self, version: int) -> None:
        async def answers() -> bool:
            return all([await shop.version() == version for shop in self.shops])
        self.cluster.install_shop(version)
        await self.cluster.command('deployment', 'wait', 'shop',
                                   self.cluster.folder_of(1) / 'shop.run')
        await self.wait(f'version {version} on every node', answers)

    async def back_up(self) -> None:
        path = Path(self.cluster.folder, 'backup')
        await self.cluster.command('backup', path)
        await self.cluster.command('backup', 'verify', path)

    async def kill_leader(self) -> None:
        server = self.cluster.servers[await asyncio.to_thread(self.cluster.leader)]
        await asyncio.to_thread(server.kill)
        await asyncio.sleep(5)
        server.launch()  # as a service manager would

    async def events(self) -> None:
        for part, name, action in ((0.1, 'spike', self.spike),
                                   (0.25, 'deployment', lambda: self.deploy(2)),
                                   (0.3, 'rollback', lambda: self.deploy(1)),
                                   (0.35, 'backup', self.back_up),
                                   (0.4, 'leader kill', self.kill_leader)):
            await asyncio.sleep(part * self.plan.day_s - self.journal.now_s())
            print(f'{self.journal.now_s():.0f} s: {name}', flush=True)
            self.journal.write('event', name=name)
            await action()
            await self.wait(f'health after the {name}', self.is_healthy)

    async def run(self) -> None:
        customers = self.customers
        async with AsyncExitStack() as clients, asyncio.TaskGroup() as tasks:
            async def connect(reads_from: str = '') -> Any:
                client = await clients.enter_async_context(customers.connect(reads_from))
                return client.service(Shop)
            self.shops = [await connect(self.cluster.client[node]) for node in NODES]
            office = await connect()
            background = [tasks.create_task(each) for each in (
                *map(self.sample, NODES), customers.archive(office),
                *(customers.watch(shop, item) for item, shop in enumerate([office, *self.shops])))]
            await asyncio.gather(self.events(), customers.visitors(), serve_pages(customers),
                                 customers.offer(self.shops, self.plan.rate, self.plan.day_s))
            await asyncio.sleep(self.plan.hold_ms / 1000)
            await self.wait('the last timers and results', self.is_drained)
            counts = [[await shop.counts(item) for item in range(ITEMS)] for shop in self.shops]
            unfinished = await office.unfinished()
            for task in background:
                task.cancel()
        await self.wait('no sessions, watchers or timers left', self.is_deserted)
        await self.wait('health at the end', self.is_healthy)
        self.journal.write('end', counts=counts, unfinished=unfinished,
                           watched=list(customers.seen))


def record(path: Path, day_s: float, rate: float) -> None:
    plan = Plan(day_s, rate, keep_s=max(15, int(day_s / 24)), hold_ms=max(3000, int(day_s * 10)))
    path.parent.mkdir(parents=True, exist_ok=True)
    tempfile.tempdir = str(path.parent)
    with ShopCluster(path.parent) as cluster:
        cluster.install_shop(1)
        for node in NODES:
            cluster.install(node, 'visits.run', program(VISITS))
        cluster.found(NODES)
        cluster.wait('the shop', lambda: cluster.cli('invoke', 'shop', 'version').returncode == 0)
        cluster.must('service', 'keys', 'shop', '--keep', f'{plan.keep_s}s')
        with path.open('x') as file:
            journal = Journal(file)
            journal.write('plan', **asdict(plan))
            asyncio.run(Day(cluster, plan, journal).run())


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument('directory', type=Path)
    parser.add_argument('--minutes', type=float, default=60)
    parser.add_argument('--rate', type=float, default=7, help='orders a second (%(default)s)')
    parser.add_argument('--plot', type=Path, help='an SVG file (DIR/day.svg)')
    parser.add_argument('--recorded', action='store_true',
                        help='judge and plot the records in DIR, without a run')
    options = parser.parse_args()
    path = options.directory.resolve() / 'day.jsonl'
    plot = options.plot or path.with_suffix('.svg')
    if options.minutes < 2 or options.rate < 1 or plot.suffix != '.svg':
        parser.error('--minutes must be at least 2, --rate at least 1, and --plot end in .svg')
    if path.exists() != options.recorded:
        parser.error(f'{path} is missing: run without --recorded first' if options.recorded else
                     f'{path} exists: pass --recorded, or choose another directory')
    if not options.recorded:
        record(path, options.minutes * 60, options.rate)
    records = read(path)
    checks = list(judge(records))
    for is_met, text in checks:
        print('ok    ' if is_met else 'FAILED', text)
    plot.write_text(draw(records))
    return 0 if all(is_met for is_met, _ in checks) else 1


if __name__ == '__main__':
    sys.exit(main())
