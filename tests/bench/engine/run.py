#!/usr/bin/env python3
"""Measures examples/rocksdb on three members, and prints Markdown tables.

Start it with `scripts/bench.sh engine`; with RAFTCS_BUILD_DIR, that builds nothing.
docs/internals/benchmarks.md describes the method. DIR needs about 12 times the largest size.
"""
import argparse
import collections
import contextlib
import json
import os
import re
import subprocess
import sys
import tempfile
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any, Callable, Iterator

from bench.engine.server import measure_server
from cluster.engines.stores import StoreCluster
from rig import support
from rig.support import wait_until

BUILD = Path(support.BUILD)
PUT_BYTES, VALUE_BYTES = 4112, 4096
ENDLESS = 10**9
PATIENT = ('client.request.timeout_ms=300000', 'client.session_timeout_ms=300000')
Column = dict[str, str]
Span = tuple[float, float]


def note(text: str) -> None:
    print(time.strftime('%T'), text, file=sys.stderr, flush=True)


class Node:
    """A program that answers the requests of load.hpp."""

    def __init__(self, stack: contextlib.ExitStack, program: str, *arguments: object) -> None:
        self.process = stack.enter_context(subprocess.Popen(
            [*support.WITH_US, str(BUILD / 'tests/bench' / program), *map(str, arguments)],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True))
        stack.callback(self.process.kill)

    def ask(self, *words: object) -> Any:
        assert self.process.stdin and self.process.stdout
        self.process.stdin.write(' '.join(map(str, words)) + '\n')
        self.process.stdin.flush()
        answer = self.process.stdout.readline()
        if not answer:
            raise RuntimeError(f'{self.process.args!r} has exited')
        return json.loads(answer)

    def puts(self, in_flight: int, keys: int, count: int = ENDLESS, seconds: float = ENDLESS,
             rate: float = 0) -> Any:
        return self.ask('puts', in_flight, keys, count, seconds, rate)


# --- what the kernel and RocksDB report -----------------------------------------------------------

def written_bytes(folder: Path) -> int:
    return int(re.findall(r'^write_bytes: (\d+)', (folder / 'io').read_text(), re.M)[0])


def cpu_seconds(folder: Path) -> float:
    fields = (folder / 'stat').read_text().rsplit(')', 1)[1].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf('SC_CLK_TCK')


def by_thread(processes: list[int], measure: Callable[[Path], float]) -> dict[str, float]:
    """The sums for each thread name. `rocksdb` has all its background threads."""
    sums: dict[str, float] = collections.defaultdict(float)
    for folder in (Path(f'/proc/{process}') for process in processes):
        for thread in (folder / 'task').iterdir():
            with contextlib.suppress(FileNotFoundError, ProcessLookupError):
                name = (thread / 'comm').read_text().strip().split(':')[0]
                amount = measure(thread)
                sums[name] += amount
                sums['exited threads'] -= amount
        sums['exited threads'] += measure(folder)
    return sums


def host_bytes(c: StoreCluster, node: int) -> float:
    sums = by_thread(c.processes(node), written_bytes)
    note(f'MB written by node {node}: ' +
         ', '.join(f'{name} {size / 1e6:.1f}' for name, size in sums.items() if size > 50_000))
    return sum(size for name, size in sums.items() if name not in ('rocksdb', 'rcs-log'))


def peak_megabytes(process: int) -> float:
    status = Path(f'/proc/{process}/status').read_text()
    return int(re.findall(r'VmHWM:\s*(\d+)', status)[0]) * 1024 / 1e6


def received_by_socket(process: int) -> dict[str, int]:
    listed = subprocess.run(['ss', '-tinpHO'], capture_output=True, text=True, check=True).stdout
    return {' '.join(line.split()[3:5]): int(found[1]) for line in listed.splitlines()
            if f'pid={process},' in line and (found := re.search(r'bytes_received:(\d+)', line))}


def checkpoint_flushes(c: StoreCluster, node: int) -> list[Span]:
    """When RocksDB's CreateCheckpoint ran, which is mostly a flush. plugin.cpp logs it."""
    return [(float(began), float(ended)) for began, ended in
            re.findall(r'flushed from ([\d.]+) to ([\d.]+)', c.servers[node].text())]


# --- one size -------------------------------------------------------------------------------------

def has_caught_up(c: StoreCluster, node: int, index: int, lag: int = 0) -> bool:
    status = c.status(node)
    store: Any = next((each for each in status.get('services', []) if each['name'] == 'store'), {})
    return bool(status.get('applied', 0) >= index and store.get('phase') == 'running' and
                store.get('lag', ENDLESS) <= lag and 'behind' not in store)


def restart_cost(c: StoreCluster, node: int) -> str:
    """Starts the node, and waits until its replica is up to date."""
    index = c.status(c.leader())['commit']
    c.servers[node].start()
    wait_until(lambda: has_caught_up(c, node, index), f'node {node} to catch up', 300)
    sums = by_thread(c.processes(node), cpu_seconds)
    return f'{sum(sums.values()):.2f} ({sums["rocksdb"]:.2f})'


@contextlib.contextmanager
def steady_load(load: Node, keys: int, rate: float) -> Iterator[list[Any]]:
    """Yields the reports, which grow by one each second."""
    reports: list[Any] = []
    stop = threading.Event()

    def keep_putting() -> None:
        while not stop.is_set():
            reports.append(load.puts(64, keys, seconds=1, rate=rate))

    with ThreadPoolExecutor(1) as pool:
        running = pool.submit(keep_putting)
        try:
            yield reports
        finally:
            stop.set()
        running.result()


def add_member(c: StoreCluster, load: Node, keys: int, rate: float, seconds: float) -> Column:
    files = c.paths(c.leader(), 'checkpoint-*')
    latest = Path(max(files, key=lambda path: int(path.split('-')[-2])), 'files')
    checkpoint_bytes = sum(path.stat().st_size for path in latest.rglob('*') if path.is_file())
    received: dict[str, int] = {}
    c.start_joining(4)
    began, caught_up = time.monotonic(), False
    with steady_load(load, keys, rate) as reports:
        c.must('member', 'add', 4, c.peer[4], c.client[4], timeout_ms=60000)
        while not caught_up and time.monotonic() - began < seconds:
            time.sleep(1)  # rarely, because each look takes CPU time from the members
            caught_up = has_caught_up(c, 4, c.status(c.leader())['commit'], lag=int(rate / 4))
            received.update(received_by_socket(c.servers[4].process.pid))
        took = time.monotonic() - began
    received.update(received_by_socket(c.servers[4].process.pid))
    puts = sum(report['puts'] for report in reports)
    achieved = puts / (time.monotonic() - began)
    return {
        'a new member: puts a second meanwhile': f'{achieved:,.0f} of {rate:,.0f}',
        'seconds until it has caught up': f'{took:.0f}' if caught_up else f'not in {took:.0f}',
        'bytes that it receives, for each byte of checkpoint and commands':
            f'{sum(received.values()) / (checkpoint_bytes + puts * PUT_BYTES):.2f}'}


def pauses(filled: Any, flushes: list[Span]) -> Column:
    spans: list[Span] = filled['pauses']
    at_checkpoints = [(begin, end) for begin, end in spans
                      if any(begin < last and first < end for first, last in flushes)]

    def longest(some: list[Span]) -> str:
        return f'{max(end - begin for begin, end in some) * 1000:,.0f}' if some else 'none'

    return {'longest pause of commands at a checkpoint, ms': longest(at_checkpoints),
            "RocksDB's longest flush for a checkpoint, ms": longest(flushes),
            'longest pause for any reason, ms': longest(spans)}


def measure_size(megabytes: int, join_seconds: float) -> Column:
    keys = megabytes * 1_000_000 // VALUE_BYTES
    with StoreCluster(4, 'timed', 'store') as c, contextlib.ExitStack() as stack:
        c.settings = []  # the defaults
        c.found((1, 2, 3))
        load = Node(stack, 'bench_engine', 'client', f'client.endpoints={c.endpoints()}', *PATIENT)
        peaks: dict[bool, float] = collections.defaultdict(float)

        def record_memory() -> None:
            for node in c.servers:
                for i, process in enumerate(c.processes(node)):
                    peaks[i == 0] = max(peaks[i == 0], peak_megabytes(process))

        at_start = {node: host_bytes(c, node) for node in c.servers}
        note(f'writing {megabytes} MB')
        with ThreadPoolExecutor(1) as pool:
            filled = load.puts(64, keys, count=keys // 2)
            snapshot = pool.submit(c.snapshot)  # so that at least one is under load
            rest = load.puts(64, keys, count=keys - keys // 2)
            snapshot.result()
        filled = {name: filled[name] + rest[name] for name in filled}
        rate = keys / filled['seconds']
        leader = c.leader()
        killed, stopped = (node for node in (1, 2, 3) if node != leader)
        paused = pauses(filled, checkpoint_flushes(c, leader))
        record_memory()

        note('kill -9')
        index = c.status(leader)['commit']
        wait_until(lambda: has_caught_up(c, killed, index), 'the follower', 300)
        c.servers[killed].kill()
        after_kill = restart_cost(c, killed)

        note('a clean restart')
        c.snapshot()
        written = host_bytes(c, stopped) - at_start[stopped]
        record_memory()
        c.servers[stopped].stop(120)
        clean = restart_cost(c, stopped)
        written += host_bytes(c, stopped)

        note('a new member')
        joined = add_member(c, load, keys, rate / 2, join_seconds)
        record_memory()
        for server in c.servers.values():
            server.kill()
    return {
        'puts a second while filling': f'{rate:,.0f}',
        "bytes that the host writes for checkpoints and a clean restart, % of the commands'":
            f'{100 * written / (keys * PUT_BYTES):.2f}',
        "CPU seconds of a clean restart (of RocksDB's background threads)": clean,
        'the same after `kill -9`': after_kill,
        "peak memory of a node, without the engine's process, MB": f'{peaks[True]:.0f}',
        "peak memory of the engine's process, MB": f'{peaks[False]:.0f}',
        **joined, **paused}


# --- throughput -----------------------------------------------------------------------------------

def start_raftcs(c: StoreCluster, stack: contextlib.ExitStack, replies: str) -> list[Node]:
    members = ','.join(f'{n}=tcp://{c.peer[n]}/tcp://{c.client[n]}' for n in c.peer)
    nodes = [Node(stack, 'bench_engine', 'server', f'server.id={n}', f'server.data={c.data(n)}',
                  f'server.client_listen={c.client[n]}', f'server.peer_listen={c.peer[n]}',
                  f'server.cluster={members}', f'server.plugins={c.plugins}', *PATIENT)
             for n in c.peer]
    c.in_cluster = set(c.peer)
    c.await_service()
    c.clients.close()
    c.must('service', 'set', 'store', '--replies', replies)
    return nodes


def start_craft(c: StoreCluster, stack: contextlib.ExitStack) -> list[Node]:
    return [Node(stack, 'bench_engine_craft', n, c.data(n), f'{c.plugins}/store.so',
                 *c.peer.values()) for n in c.peer]


def measure_rates(start: Callable[[StoreCluster, contextlib.ExitStack], list[Node]],
                  seconds: float) -> Column:
    with StoreCluster(3, 'timed', 'store') as c, contextlib.ExitStack() as stack:
        nodes = start(c, stack)
        wait_until(lambda: any(node.ask('leads') for node in nodes), 'a leader')
        leader = next(node for node in nodes if node.ask('leads'))
        leader.puts(1, 100_000, count=20)
        reports = {in_flight: leader.puts(in_flight, 100_000, seconds=seconds)
                   for in_flight in (1, 64)}
    return {f'puts a second, {in_flight} in flight': f'{report["puts"] / report["seconds"]:,.0f}'
            for in_flight, report in reports.items()}


def print_table(columns: dict[str, Column]) -> None:
    print('\n| | ' + ' | '.join(columns) + ' |\n' + '|---' * (len(columns) + 1) + '|')
    for row in next(iter(columns.values())):
        print(f'| {row} | ' + ' | '.join(column[row] for column in columns.values()) + ' |')
    sys.stdout.flush()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument('folder', metavar='DIR', type=Path, help='on a real disk')
    parts = ('server', 'rates', 'sizes')
    parser.add_argument('--only', nargs='+', choices=parts, default=parts)
    parser.add_argument('--rounds', type=int, default=5, help='of the server')
    parser.add_argument('--requests', type=int, default=30_000,
                        help='GETs in each round of the server; it has four times as many SETs')
    parser.add_argument('--library', metavar='BUILD', type=Path,
                        help='the server with queries uses this build, such as one of 0.10')
    parser.add_argument('--megabytes', type=int, nargs='*', default=[250, 2500],
                        help='the sizes of the values, together')
    parser.add_argument('--seconds', type=float, default=5, help='of each rate')
    parser.add_argument('--join-seconds', type=float, default=150,
                        help='the time that a new member gets to catch up')
    options = parser.parse_args()
    options.folder.mkdir(parents=True, exist_ok=True)
    tempfile.tempdir = str(options.folder.resolve())
    if 'server' in options.only:
        print_table(measure_server(options.rounds, options.requests, options.library))
    if 'rates' in options.only:
        print_table({
            'raftcs': measure_rates(lambda c, s: start_raftcs(c, s, 'logged'), options.seconds),
            'raftcs, early replies':
                measure_rates(lambda c, s: start_raftcs(c, s, 'early'), options.seconds),
            'C raft': measure_rates(start_craft, options.seconds)})
    columns = {}
    try:
        for size in options.megabytes if 'sizes' in options.only else ():
            columns[f'{size:,} MB'] = measure_size(size, options.join_seconds)
    finally:  # a failure at one size keeps the results of the others
        if columns:
            print_table(columns)


if __name__ == '__main__':
    main()
