"""Measures indexes and live queries: scripts/bench.sh indexes DIR [--only MEASURE...]

  puts     puts that change two declared indexes, and the same indexes written by hand
  build    puts before, while and after an index is built
  idle     puts with and without watchers of other keys, which share one connection to the leader
  shared   runs of a query for each change, with its watchers on two connections to each member
  delay    from sending a put of 256 bytes to its watcher, compared with etcd. Each system has one
           client process with two connections to the leader, and one put in flight

Each run has three new, durable nodes with default settings. Runs alternate, and ratios are those
of medians. DIR must be on a real disk.
"""
import argparse
import contextlib
import re
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path
from typing import Any

from rig.table_cluster import BUILD, TableCluster, support

ROOT = Path(__file__).resolve().parents[3]

LOAD = BUILD / 'tests/bench/bench_indexes'
NODES = (1, 2, 3)
FILL_ROWS = 5000
Figures = dict[str, float]
Ask = Callable[..., Figures]
Options = argparse.Namespace


def figures_in(text: str) -> Figures:
    return {name: float(value) for name, value in re.findall(r'(\w+)=([0-9.]+)', text)}


def medians(runs: list[Figures]) -> Figures:
    return {name: statistics.median(run[name] for run in runs) for name in runs[0]}


def alternate(options: Options, *systems: Callable[[], Figures]) -> list[Figures]:
    rounds = [[run() for run in systems] for _ in range(options.rounds)]
    return [medians(list(runs)) for runs in zip(*rounds)]


def report(measure: str, value: float, base: float, base_name: str, target: str = '') -> None:
    print(f'| {measure} | {value:,.0f} | {base:,.0f} {base_name} | {value / base:.2f} | {target} |',
          flush=True)


def install(cluster: TableCluster, service: str) -> None:
    for node in NODES:
        cluster.install(node, 'jobs.so', Path(f'{LOAD}_{service}.so').read_bytes())


def status(cluster: TableCluster, node: int) -> dict[str, Any]:
    return next(each for each in cluster.status(node)['services'] if each['name'] == 'jobs')


@contextlib.contextmanager
def cluster_of(service: str, rows: int = 0, settings: Sequence[str] = ()) -> Iterator[TableCluster]:
    with TableCluster(len(NODES), settings) as cluster:
        install(cluster, service)
        cluster.found(NODES)
        jobs = cluster.connect().service('jobs')
        jobs.get(0)
        for first in range(0, rows, FILL_ROWS):
            jobs.fill(first, min(first + FILL_ROWS, rows))
        yield cluster


@contextlib.contextmanager
def client(*arguments: object) -> Iterator[Ask]:
    with subprocess.Popen([LOAD, *map(str, arguments)], text=True, stdin=subprocess.PIPE,
                          stdout=subprocess.PIPE) as process:
        def ask(number: int = 0) -> Figures:
            print(number, file=process.stdin, flush=True)
            return figures_in(process.stdout.readline() or sys.exit('bench: a client has failed'))
        ask()
        yield ask
    if process.returncode != 0:
        sys.exit('bench: a client has failed')


def steady(lap: Ask, seconds: float) -> Figures:
    time.sleep(seconds / 5)
    lap()
    time.sleep(seconds)
    return lap()


def run_puts(options: Options, service: str, watchers: int = 0) -> Figures:
    with cluster_of(service, options.rows) as cluster:
        leader = cluster.client[cluster.leader()]
        with (client(leader, 'watchers', watchers, options.rows, 1),
              client(cluster.endpoints(), 'puts', options.rows, options.window) as lap):
            return steady(lap, options.seconds)


def measure_puts(options: Options) -> None:
    declared, by_hand = alternate(options, lambda: run_puts(options, 'TwoIndexes'),
                                  lambda: run_puts(options, 'TwoByHand'))
    report('puts a second with two indexes', declared['per_second'], by_hand['per_second'],
           'by hand', 'at least 1')


def measure_idle(options: Options) -> None:
    watched, alone = alternate(options, lambda: run_puts(options, 'NoIndex', options.idle_watchers),
                               lambda: run_puts(options, 'NoIndex'))
    report(f'puts a second with {options.idle_watchers:,} watchers of other keys',
           watched['per_second'], alone['per_second'], 'without', 'at least 0.9')


def run_build(options: Options) -> Figures:
    with (cluster_of('NoIndex', options.build_rows, options.build_set) as cluster,
          client(cluster.endpoints(), 'puts', options.build_rows, options.window) as lap):
        leader = cluster.leader()

        def states() -> list[str]:
            return [index['state'] for index in status(cluster, leader).get('indexes', [])]

        before = steady(lap, options.seconds)
        install(cluster, 'OneIndex')
        support.wait_until(states, 'the start of the build')
        starting, start = lap(), time.monotonic()
        if states() == ['ready']:
            sys.exit('bench: the build was too short to measure; raise --build-rows')
        while states() == ['building']:
            time.sleep(0.25)
        during, seconds = lap(), time.monotonic() - start
        if states() != ['ready']:
            sys.exit(f'bench: the build has failed: {status(cluster, leader)}')
        time.sleep(0.5)  # Calls that wait for the activation count for the longest one.
        longest = max(each['max_ms'] for each in (starting, during, lap()))
        return {'before': before['per_second'], 'during': during['per_second'],
                'after': steady(lap, options.seconds)['per_second'], 'seconds': seconds,
                'longest': longest, 'longest_before': before['max_ms']}


def measure_build(options: Options) -> None:
    runs = [run_build(options) for _ in range(options.build_rounds)]
    median = medians(runs)
    report(f'puts a second while {options.build_rows:,} rows are indexed in '
           f'{median["seconds"]:.1f} s', median['during'], median['before'], 'before',
           'at least 0.5')
    report('the same', median['during'], median['after'], 'with the ready index')
    report('longest call of all builds, ms', max(run['longest'] for run in runs),
           max(run['longest_before'] for run in runs), 'before', 'at most 100 ms for the build')


def measure_shared(options: Options) -> None:
    with cluster_of('NoIndex') as cluster, contextlib.ExitStack() as stack:
        members = [cluster.client[node] for node in NODES] * 2
        counts = [len(range(i, options.shared_watchers, len(members))) for i in range(len(members))]
        waits = [stack.enter_context(client(member, 'watchers', count, 0, 0))
                 for member, count in zip(members, counts) if count]
        jobs = cluster.connect().service('jobs')

        def runs() -> list[int]:
            return [status(cluster, node)['watches']['runs'] for node in NODES]

        before = runs()
        for due in range(1, options.changes + 1):
            jobs.put(0, {'due': due})
            for wait in waits:
                wait(due)
        report(f'runs for {options.shared_watchers:,} watchers of one call, on the busiest member',
               max(now - then for now, then in zip(runs(), before)), options.changes, 'changes',
               '1')


def measure_delay(options: Options) -> None:
    def output_of(*command: object) -> Figures:
        return figures_in(subprocess.check_output(list(map(str, command)), text=True))

    def run_raftcs() -> Figures:
        with cluster_of('NoIndex') as cluster:
            return output_of(LOAD, cluster.endpoints(), 'delay', options.seconds)

    ours, etcd = alternate(options, run_raftcs, lambda: output_of(
        ROOT / 'tests/bench/peers/etcd.sh', '-d', options.folder / 'etcd', '-r', 1,
        '-s', options.seconds, 'watch'))
    report('from a write to its watcher, median, µs', ours['p50us'], etcd['p50us'], 'etcd',
           'at most 1')
    report('the same, 99th percentile', ours['p99us'], etcd['p99us'], 'etcd')


MEASURES = {'puts': measure_puts, 'build': measure_build, 'idle': measure_idle,
            'shared': measure_shared, 'delay': measure_delay}
SIZES = (('rounds', 3, 'rounds of puts, idle and delay'),
         ('seconds', 5.0, 'length of a run; idle watches are renewed every 5 s'),
         ('window', 1024, 'puts in flight'),
         ('rows', 100_000, 'rows for puts and idle'),
         ('build-rows', 5_000_000, 'rows for build'),
         ('build-rounds', 1, 'rounds of build'),
         ('idle-watchers', 10_000, 'watchers for idle'),
         ('shared-watchers', 1000, 'watchers for shared'),
         ('changes', 100, 'changes for shared'))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument('folder', metavar='DIR', type=Path)
    parser.add_argument('--only', nargs='+', choices=MEASURES, default=MEASURES, metavar='MEASURE')
    parser.add_argument('--build-set', nargs='+', default=[], metavar='KEY=VALUE',
                        help='settings of the nodes for build')
    for name, default, text in SIZES:
        parser.add_argument(f'--{name}', type=type(default), default=default, metavar='N',
                            help=f'{text} (default: {default:,})')
    options = parser.parse_args()
    for name, _, _ in SIZES:
        if getattr(options, name.replace('-', '_')) <= 0:
            parser.error(f'--{name} must be positive; select measures with --only')
    options.folder.mkdir(parents=True, exist_ok=True)
    tempfile.tempdir = str(options.folder.resolve())
    print('| measure | raftcs | compared with | ratio | target |\n|---|---|---|---|---|')
    for name in options.only:
        MEASURES[name](options)


if __name__ == '__main__':
    main()
