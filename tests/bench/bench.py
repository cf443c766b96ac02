#!/usr/bin/env python3
"""bench.py: runs raftcs and its peers in turn on this machine; makes a table of ratios and plots.

    scripts/bench.sh DIR [--rounds N] [--seconds S] [--plots FOLDER] [--without etcd,zookeeper]

DIR must be on a real disk, with 10 GiB free. In each round every system runs the same workloads on
a fresh cluster of three servers with its default durability. The medians of the rounds are
compared, since the machine's speed varies by over 20 % within minutes. Nothing else should run.

Every system gets the same number of client processes, connections and requests in flight. All
sessions of a raftcs process share one connection, so the peers use one connection per process too.
"""
import argparse
import json
import os
import pathlib
import re
import shutil
import statistics
import subprocess
import sys
import threading
import time
from typing import NamedTuple

HERE = os.path.dirname(os.path.abspath(__file__))
ROOT = os.path.dirname(os.path.dirname(HERE))
BIN = os.path.join(ROOT, 'build', 'release', 'bin')
PLUGINS = os.path.join(ROOT, 'build', 'release', 'plugins-out')
SERVERS = ('raftcs-server', 'raftcs-plugin-h', 'etcd', 'java')  # the kernel keeps 15 characters


class Load(NamedTuple):
    kind: str
    processes: int  # with one connection each
    in_flight: int  # per process


LOADS = [Load('put', 1, 1), Load('put', 1, 64), Load('put', 1, 1024),
         Load('get', 1, 64), Load('get', 1, 1024), Load('put', 64, 1)]
OURS = {'built-in kv': [], 'user plugin': ['--replies', 'logged'],
        'user plugin, early replies': ['--replies', 'early'], 'table plugin': []}
SYSTEMS = (*OURS, 'etcd', 'zookeeper')


class Memory(threading.Thread):
    """Samples the total memory of the servers that we started, twice a second."""

    def __init__(self):
        super().__init__(daemon=True)
        self.enough = threading.Event()
        self.begun = time.monotonic()
        self.samples: list[tuple[float, float]] = []

    def run(self) -> None:
        while not self.enough.wait(0.5):
            total = sum(resident_mib(pid) for pid in descendants(os.getpid()))
            self.samples.append((time.monotonic() - self.begun, total))

    def finish(self) -> list[tuple[float, float]]:
        self.enough.set()
        self.join()
        return self.samples


def descendants(parent: int) -> list[int]:
    found = []
    try:
        with open(f'/proc/{parent}/task/{parent}/children', encoding='ascii') as file:
            for child in map(int, file.read().split()):
                found += [child] + descendants(child)
    except OSError:
        pass
    return found


def resident_mib(pid: int) -> float:
    try:
        with open(f'/proc/{pid}/status', encoding='utf-8') as file:
            text = file.read()
    except OSError:
        return 0
    name = re.search(r'^Name:\s*(.*)$', text, re.M)
    size = re.search(r'^VmRSS:\s*(\d+)', text, re.M)
    return int(size[1]) / 1024 if name and size and name[1] in SERVERS else 0


def run(command: list[str]) -> str:
    done = subprocess.run(command, stdout=subprocess.PIPE, text=True, check=False)
    if done.returncode != 0:
        sys.exit(f'bench: {command[0]} ended with {done.returncode}')
    return done.stdout


def as_user_plugin(folder: str) -> str:
    """Returns a plugins directory in which kv has a third party's type id, and so is isolated."""
    plugins = pathlib.Path(folder, 'user-plugins')
    plugins.mkdir(parents=True, exist_ok=True)
    built_in = pathlib.Path(PLUGINS, 'kv.so').read_bytes()
    (plugins / 'kv.so').write_bytes(built_in.replace(b'org.raftcs.kv', b'com.exampl.kv'))
    return str(plugins)


def as_table_plugin(folder: str) -> str:
    """Returns a plugins directory in which kv is a table service."""
    plugins = pathlib.Path(folder, 'table-plugins')
    plugins.mkdir(parents=True, exist_ok=True)
    shutil.copy(os.path.join(ROOT, 'build/release/tests/bench/bench_tables.so'), plugins / 'kv.so')
    return str(plugins)


def raftcs(system: str, folder: str, seconds: float, loads: list[Load]) -> list[dict]:
    install = as_table_plugin if system == 'table plugin' else as_user_plugin
    plugins = PLUGINS if system == 'built-in kv' else install(folder)
    data = os.path.join(folder, 'raftcs')
    shutil.rmtree(data, ignore_errors=True)  # of the round before
    command = [os.path.join(BIN, 'raftcs-bench'), '--start', '3', '--dir', data, '--plugins',
               plugins, '--seconds', str(seconds), '--repeat', '1', '-o', 'json', *OURS[system],
               *(f'{kind}:{count}:{window}:procs={count}' for kind, count, window in loads)]
    results = json.loads(run(command))
    if results['failover']:
        return [{'gap_ms': each['away_ms']} for each in results['failover']]
    return results['results']


def peer_workload(system: str, load: Load) -> str:
    if load.kind == 'failover':
        return 'failover:1' + (':200ms' if system == 'etcd' else '')
    kind = 'set' if (system, load.kind) == ('zookeeper', 'put') else load.kind
    if load.processes > 1:
        return f'{kind}procs:{load.processes}:{load.in_flight}'
    return f'{kind}:1:{load.in_flight}'


def peer(system: str, folder: str, seconds: float, loads: list[Load]) -> list[dict]:
    texts = [peer_workload(system, load) for load in loads]
    warm = ['warm'] if system == 'zookeeper' and texts[0][0] != 'f' else []
    said = run([os.path.join(HERE, 'peers', system + '.sh'), '-d', os.path.join(folder, system),
                '-r', '1', '-s', str(max(1, round(seconds))), *warm, *texts])
    results = []
    for line in said.splitlines():
        value = dict(re.findall(r'(\S+)=([0-9.]+)', line))
        if 'cluster_gap_ms' in value:
            results.append({'gap_ms': float(value['cluster_gap_ms'])})
        elif 'ops/s' in value:
            results.append({'per_second': float(value['ops/s']),
                            'p50_ms': float(value['p50us']) / 1000,
                            'p99_ms': float(value.get('p99us', 'nan')) / 1000})
    if len(results) != len(loads):
        sys.exit(f'bench: {system} gave {len(results)} results for {len(loads)} workloads')
    return results


def measure(system: str, folder: str, seconds: float, loads: list[Load]) -> list[dict]:
    print(f'{system}: {len(loads)} workloads', file=sys.stderr, flush=True)
    if system in OURS:
        return raftcs(system, folder, seconds, loads)
    return peer(system, folder, seconds, loads)


def median(rounds: list[list[dict]], i: int, key: str) -> float:
    return statistics.median(each[i][key] for each in rounds)


def table(results: dict[str, list[list[dict]]]) -> str:
    bases = [s for s in ('built-in kv', 'etcd', 'zookeeper') if s in results]
    head = ['workload', 'processes = connections', 'in flight in each', 'system', 'per second',
            'p50, ms', 'p99, ms', *(f'/ {base}' for base in bases)]
    lines = ['| ' + ' | '.join(head) + ' |', '|---' * len(head) + '|']
    for i, load in enumerate(LOADS):
        rate = {s: median(rounds, i, 'per_second') for s, rounds in results.items()}
        for system, rounds in results.items():
            row = [*map(str, load), system, f'{rate[system]:,.0f}',
                   *(f'{median(rounds, i, key):.1f}' for key in ('p50_ms', 'p99_ms')),
                   *(f'{rate[system] / rate[base]:.2f}' for base in bases)]
            lines.append('| ' + ' | '.join(row) + ' |')
    return '\n'.join(lines)


def plot(folder: str, results: dict, gaps: dict, memory: dict) -> None:
    import matplotlib  # pylint: disable=import-outside-toplevel
    matplotlib.use('svg')
    matplotlib.rcParams.update({'svg.hashsalt': 'raftcs', 'font.size': 9,
                                'svg.fonttype': 'none'})
    from matplotlib import pyplot  # pylint: disable=import-outside-toplevel
    os.makedirs(folder, exist_ok=True)

    def save(name: str, x: str, y: str) -> None:
        pyplot.xlabel(x)
        pyplot.ylabel(y)
        pyplot.legend()
        pyplot.grid(alpha=0.3)
        pyplot.savefig(os.path.join(folder, name + '.svg'), metadata={'Date': None},
                       bbox_inches='tight')
        pyplot.close()

    rising = [i for i, load in enumerate(LOADS) if (load.kind, load.processes) == ('put', 1)]
    pyplot.figure(figsize=(6, 3.5))
    for system, rounds in results.items():
        pyplot.loglog([median(rounds, i, 'per_second') for i in rising],
                      [median(rounds, i, 'p50_ms') for i in rising], marker='o', label=system)
    save('load', 'durable writes a second, 1 to 1,024 in flight', 'median latency, ms')
    pyplot.figure(figsize=(6, 1.8))
    for system, values in gaps.items():
        pyplot.scatter(values, [system] * len(values), label=system)
    pyplot.xscale('log')
    save('failover', 'ms without a success after kill -9 of the leader', '')
    pyplot.figure(figsize=(6, 3))
    for system, samples in memory.items():
        pyplot.plot([t for t, _ in samples], [mib for _, mib in samples], label=system)
    save('memory', 'seconds', 'MiB of three servers')


def main() -> None:
    parser = argparse.ArgumentParser(description='raftcs and its peers by turns')
    parser.add_argument('folder', metavar='DIR')
    parser.add_argument('--rounds', type=int, default=3)
    parser.add_argument('--seconds', type=float, default=4)
    parser.add_argument('--failovers', type=int, default=3)
    parser.add_argument('--memory', type=float, default=60, help='seconds of writes; 0: none')
    parser.add_argument('--plots', default='')
    parser.add_argument('--without', default='')
    options = parser.parse_args()
    systems = [s for s in SYSTEMS if s.partition(',')[0] not in options.without.split(',')]
    folder = os.path.abspath(options.folder)
    results: dict[str, list[list[dict]]] = {s: [] for s in systems}
    for _ in range(options.rounds):
        for system in systems:
            results[system].append(measure(system, folder, options.seconds, LOADS))
    print(table(results))
    for system in [s for s in systems if s in OURS]:
        cost_us = 10 * median(results[system], -1, 'client_cpu_s_per_100k')
        print(f'{system}: {cost_us:.0f} microseconds of client CPU per call in the last row')
    gaps: dict[str, list[float]] = {s: [] for s in systems}
    for _ in range(options.failovers):
        for system in systems:
            gaps[system].append(measure(system, folder, 4, [Load('failover', 1, 1)])[0]['gap_ms'])
    memory = {}
    for system in systems if options.memory else []:
        watch = Memory()
        watch.start()
        measure(system, folder, options.memory, [Load('put', 1, 1024)])
        memory[system] = watch.finish()
    for system in systems:
        text = ', '.join(f'{gap:.0f}' for gap in sorted(gaps[system]))
        most = max((mib for _, mib in memory.get(system, [])), default=0)
        print(f'{system}: without a success for {text} ms; {most:.0f} MiB at most')
    if options.plots:
        plot(options.plots, results, gaps, memory)


if __name__ == '__main__':
    main()
