"""server.py: compares the server of examples/rocksdb on three members with the same one alone.

All clients connect to the leader. A round runs each workload on each form of server.cpp in turn.
"""
import collections
import contextlib
import os
import re
import signal
import statistics
import subprocess
import time
from pathlib import Path
from typing import Optional

from cluster.engines.servers import Connection, ServerCluster
from rig import support

PROGRAM = os.path.join(support.BUILD, 'plugins-engines/bench_engine_server')
KEYS, VALUE_BYTES = 10_000, 64
FORMS = {'alone': 'without raftcs', 'queries': 'with queries', 'reads': 'with direct reads'}
LEASED_GET, GET, SET = ('GET with a lease, 50 clients', 'GET without a lease, 50 clients',
                        'SET, 50 clients with 16 in flight')
LOCAL_READS = ('a stale read', 'a read under a lease')


def cpu_seconds(c: ServerCluster) -> float:
    """Of all members. The kernel's clock of a process is exact, unlike the ticks in /proc."""
    return sum(time.clock_gettime(~server.process.pid << 3 | 2) for server in c.servers.values())


def leader_of(c: ServerCluster) -> int:
    return int(c.leader()) if len(c.servers) > 1 else 1


def run_load(c: ServerCluster, command: str, count: int, in_flight: int = 1) -> tuple[float, float]:
    """The microseconds of CPU time for each request, and the requests a second."""
    port = c.port[leader_of(c)]
    before = cpu_seconds(c)
    done = subprocess.run(
        ['redis-benchmark', *map(str, ('-p', port, '-t', command, '-n', count, '-c', 50, '-P',
                                       in_flight, '-r', KEYS, '-d', VALUE_BYTES, '--csv'))],
        capture_output=True, text=True, check=True)  # it fails at the first error reply
    spent = cpu_seconds(c) - before
    return spent / count * 1e6, float(done.stdout.splitlines()[-1].split('"')[3])


def time_local_reads(c: ServerCluster) -> list[float]:
    server = c.servers[leader_of(c)]

    def lines() -> list[str]:
        return re.findall(r'^timed (.*)\n', server.text(), re.M)

    before = len(lines())
    server.process.send_signal(signal.SIGUSR1)
    support.wait_until(lambda: len(lines()) > before, 'the times of local reads')
    return [float(word) for word in lines()[-1].split()]


def start(stack: contextlib.ExitStack, form: str, library: Optional[Path]) -> ServerCluster:
    other = (library / 'libraftcs.so').resolve(True) if library and form == 'queries' else None
    preload = ['env', f'LD_PRELOAD={other}'] if other else []
    nodes = (1,) if form == 'alone' else (1, 2, 3)
    c: ServerCluster = stack.enter_context(ServerCluster(len(nodes), [*preload, PROGRAM, form]))
    c.settings = []  # the defaults
    c.found(nodes)
    if other:
        maps = Path(f'/proc/{c.servers[1].process.pid}/maps').read_text()
        assert set(re.findall(r'/\S*/libraftcs\.so\S*', maps)) == {str(other)}
    with contextlib.closing(Connection(c.port[1])) as connection:
        for first in range(0, KEYS, 500):
            replies = connection.pipeline(*[('SET', f'key:{key:012}', 'x' * VALUE_BYTES)
                                            for key in range(first, first + 500)])
            assert set(replies) == {'OK'}, replies[0]
    return c


def measure_server(rounds: int, gets: int, library: Optional[Path]) -> dict[str, dict[str, str]]:
    """A column for each form. Cells are medians, and ratios are taken within each round."""
    loads: dict[tuple[str, str], list[tuple[float, float]]] = collections.defaultdict(list)
    local: dict[str, list[list[float]]] = collections.defaultdict(list)
    with contextlib.ExitStack() as stack:
        clusters = {form: start(stack, form, library) for form in FORMS}
        # The SETs come last, so that every GET finds the same database.
        for workload in (LEASED_GET, GET, SET):
            for form in ('queries', 'reads'):
                clusters[form].must('leader', 'lease', '400ms' if workload == LEASED_GET else 'off')
            for number in range(rounds):
                for form, c in list(clusters.items())[::-1 if number % 2 else 1]:
                    loads[form, workload].append(run_load(c, 'set', 4 * gets, 16)
                                                 if workload == SET else run_load(c, 'get', gets))
                    if workload == LEASED_GET and form != 'alone':
                        local[form].append(time_local_reads(c))

    def column(form: str) -> dict[str, str]:
        cells = {}
        for i, read in enumerate(LOCAL_READS, 1):
            added = [times[i] - direct[0] for times, direct in zip(local[form], local['reads'])]
            cells[f'{read}: added time'] = (
                f'{statistics.median(added) / 1000:.2f} µs' if added else '')
        for workload in (LEASED_GET, GET, SET):
            cpu_us, rates = zip(*loads[form, workload])
            ratios = [own / alone for own, (alone, _) in zip(cpu_us, loads['alone', workload])]
            cells[f'{workload}: CPU time of all members'] = (
                f'{statistics.median(cpu_us):.1f} µs' if form == 'alone' else
                f'{statistics.median(ratios):.2f} times ({min(ratios):.2f} to {max(ratios):.2f})')
            cells[f'{workload}: requests a second'] = f'{statistics.median(rates):,.0f}'
        return cells

    return {title: column(form) for form, title in FORMS.items()}
