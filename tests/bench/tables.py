#!/usr/bin/env python3
"""Compares table services, at two sizes, with the built-in kv and a deterministic service.

    scripts/bench.sh tables DIR [--rounds N] [--seconds S] [--rows N] [--idle N] [--feed-rounds N]

Three durable nodes with default settings, and one client connection. A row has a key and a value of
100 bytes. DIR is on a real disk. Ten million rows need 20 GiB of it, and 12 GiB of memory.
"""
import argparse
import json
import os
import re
import shutil
import statistics
import subprocess
import sys
import tempfile
import time
from pathlib import Path

from rig.table_cluster import BUILD, TableCluster, program, support
from table_feed import measure_feed

SMALL_ROWS, KEY_BYTES, VALUE_BYTES = 10_000, 12, 100
WINDOWS = (1, 64, 1024)
PYTHON = '''
    @raftcs.service('org.bench.kv')
    class Service:
        %s

        @raftcs.command
        def put(self, ctx: raftcs.Context, key: str, value: str) -> None:
            self.rows[key] = value

        @raftcs.query
        def get(self, key: str) -> str:
            return self.rows[key]
'''
SYSTEMS = {
    'built-in kv': ('kv.so', (BUILD / 'plugins-out/kv.so').read_bytes()),
    'C++ tables': ('kv.so', (BUILD / 'tests/bench/bench_tables.so').read_bytes()),
    'Python, deterministic': ('kv.run', program(PYTHON % 'def __init__(self): self.rows = {}')),
    'Python tables': ('kv.run', program(PYTHON % 'rows = raftcs.Table(str, str)'))}
BASELINES = {'C++ tables': 'built-in kv', 'Python tables': 'Python, deterministic'}


def start(cluster, system):
    for node in (1, 2, 3):
        shutil.rmtree(cluster.folder_of(node))
        Path(cluster.folder, f'plugins-{node}').mkdir()
        cluster.install(node, *SYSTEMS[system])
    cluster.found((1, 2, 3))


def puts(cluster, rows, seconds, windows, meanwhile=lambda: None):
    command = [BUILD / 'bin/raftcs-bench', '-e', cluster.endpoints(), '--keys', str(rows),
               '--value-bytes', str(VALUE_BYTES), '--seconds', str(seconds), '--repeat', '1',
               '-o', 'json', *(f'put:1:{window}' for window in windows)]
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE) as bench:
        first_line = bench.stderr.readline()  # comes when the rows are loaded
        meanwhile()
        output, errors = bench.communicate()
    if bench.returncode != 0:
        sys.exit((first_line + errors).decode())
    return json.loads(output)['results']


def compare_systems(options):
    rates = {system: [] for system in SYSTEMS}
    for _ in range(options.rounds):
        for system, runs in rates.items():
            with TableCluster(3) as cluster:
                start(cluster, system)
                runs.append([each['per_second']
                             for each in puts(cluster, SMALL_ROWS, options.seconds, WINDOWS)])
    medians = {system: list(map(statistics.median, zip(*runs))) for system, runs in rates.items()}
    print('| service | 1 in flight | 64 | 1,024 |\n|---|---|---|---|')
    for system, row in medians.items():
        ratios = ([f' ({rate / base:.2f})' for rate, base in zip(row, medians[BASELINES[system]])]
                  if system in BASELINES else [''] * len(row))
        print(f'| {system} |', *(f'{rate:,.0f}{ratio} |' for rate, ratio in zip(row, ratios)))


def proportional_bytes(pid):
    texts = [Path(f'/proc/{each}/smaps_rollup').read_text()
             for each in (pid, *support.processes_of(pid))]
    return sum(int(re.search(r'^Pss:\s*(\d+)', text, re.M)[1]) << 10 for text in texts)


def measure_size(rows, seconds):
    with TableCluster(3) as cluster:
        start(cluster, 'C++ tables')
        leader = cluster.leader()

        def snapshot():
            cluster.must('-e', cluster.client[leader], 'snapshot', timeout_ms=300_000)

        def snapshot_under_load():
            # The client first prepares a command for each row, which takes long for a large table.
            idle = cluster.status(leader)['applied']
            while cluster.status(leader)['applied'] < idle + 100:
                time.sleep(0.5)
            time.sleep(seconds / 4)
            snapshot()

        # A large table takes snapshots so rarely that a run would miss the pause of one.
        result, = puts(cluster, rows, seconds, [1024], snapshot_under_load)
        snapshot()
        memory = proportional_bytes(cluster.servers[leader].process.pid)
        follower = leader % 3 + 1
        cluster.servers[follower].stop(300)
        begun = time.monotonic()
        cluster.servers[follower].start()
        cluster.connect(follower).service('kv').get('')
        restart_s = time.monotonic() - begun
    print(f'| {rows:,} | {result["per_second"]:,.0f} | {result["max_ms"]:.0f} ms | '
          f'{memory >> 20:,} MiB ({memory / rows / (KEY_BYTES + VALUE_BYTES):.1f}) | '
          f'{restart_s:.1f} s |', flush=True)


def cpu_seconds(pid):
    return time.clock_gettime(~pid << 3 | 2)  # what clock_getcpuclockid(3) gives


def measure_idle(count, options):
    with TableCluster(3) as cluster:
        start(cluster, 'C++ tables')
        for number in range(count):
            cluster.must('service', 'create', f'idle{number}', 'org.bench.kv')
        time.sleep(10)
        leader = cluster.servers[cluster.leader()].process.pid
        before = cpu_seconds(leader)
        time.sleep(5)
        share = (cpu_seconds(leader) - before) / 5
        threads, memory = len(os.listdir(f'/proc/{leader}/task')), proportional_bytes(leader)
        runs = [[each['per_second'] for each in puts(cluster, SMALL_ROWS, options.seconds, WINDOWS)]
                for _ in range(3)]
    print(f'| {count:,} | {share:.1%} | {threads:,} | {memory >> 20:,} MiB |',
          *(f'{statistics.median(rates):,.0f} |' for rates in zip(*runs)), flush=True)


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument('folder', metavar='DIR')
    parser.add_argument('--rounds', type=int, default=3)
    parser.add_argument('--seconds', type=float, default=3)
    parser.add_argument('--rows', type=int, default=10_000_000, help='of the large table; 0: none')
    parser.add_argument('--size-seconds', type=float, default=30)
    parser.add_argument('--idle', type=int, default=0, help='also beside so many idle services')
    parser.add_argument('--feed-rounds', type=int, default=3, help='with a change feed; 0: none')
    options = parser.parse_args()
    os.makedirs(options.folder, exist_ok=True)
    tempfile.tempdir = os.path.abspath(options.folder)
    if options.rounds:
        compare_systems(options)
    if options.feed_rounds:
        measure_feed(lambda cluster: start(cluster, 'C++ tables'), puts, options)
    if options.idle:
        print('\n| idle services | CPU at rest | threads | memory | puts: 1 | 64 | 1,024 |')
        print('|---|---|---|---|---|---|---|')
        for count in (0, options.idle):
            measure_idle(count, options)
    if options.rows:
        print('\n| rows | puts a second | longest call | memory (of the rows\' bytes) | restart |')
        print('|---|---|---|---|---|')
        for rows in (SMALL_ROWS, options.rows):
            measure_size(rows, options.size_seconds)


if __name__ == '__main__':
    main()
