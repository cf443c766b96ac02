#!/usr/bin/env python3
"""budget.py: what a durable write costs on each thread of leader, follower and client.

  budget.py [--seconds S] [--system-calls] [WORKLOAD ...]

Three nodes in the folder for temporary files, which must be on a real disk. Prints microseconds of
processor time for a command, and how much of them the kernel took. --system-calls also counts
those of all servers; it needs Debian's linux-perf, and root.
"""
from __future__ import annotations

import argparse
import collections
import glob
import json
import os
import subprocess
import sys
import time

from rig import support

TICK_US = 1_000_000 / os.sysconf('SC_CLK_TCK')
Times = dict[str, tuple[float, float]]


def threads(process: int) -> Times:
    """Returns the total and the kernel CPU time in microseconds, by thread name."""
    found: dict[str, list[float]] = collections.defaultdict(lambda: [0.0, 0.0])
    for path in glob.glob(f'/proc/{process}/task/*/stat'):
        try:
            with open(path, encoding='utf-8') as file:
                before, after = file.read().rsplit(')', 1)
        except OSError:
            continue  # the thread has exited
        user, kernel = (int(x) * TICK_US for x in after.split()[11:13])
        name = before.split('(', 1)[1]
        found[name][0] += user + kernel
        found[name][1] += kernel
    return {name: (total, kernel) for name, (total, kernel) in found.items()}


def spent(before: Times, after: Times) -> Times:
    """Returns the CPU time used between two samples."""
    return {name: (total - before.get(name, (0, 0))[0], kernel - before.get(name, (0, 0))[1])
            for name, (total, kernel) in after.items()}


def system_calls(processes: list[int], seconds: float) -> int:
    """Counts the system calls of all the servers' threads during the next interval."""
    said = subprocess.run(['perf', 'stat', '-x,', '-e', 'raw_syscalls:sys_enter', '-p',
                           ','.join(map(str, processes)), '--', 'sleep', str(seconds)],
                          stderr=subprocess.PIPE, text=True, check=True).stderr
    return int(said.splitlines()[-1].split(',')[0])


def measure(cluster: support.Cluster, workload: str, seconds: float, counts_calls: bool) -> None:
    """Measures one workload and prints its table."""
    leader = cluster.leader()
    one, other = (i for i in cluster.servers if i != leader)
    nodes = {'leader': leader, 'follower': one, 'other follower': other}
    processes = {who: cluster.servers[i].process.pid for who, i in nodes.items()}
    with subprocess.Popen([os.path.join(support.BUILD, 'bin', 'raftcs-bench'), '-e',
                           cluster.endpoints, '--repeat', '1', '-o', 'json', '--seconds',
                           str(seconds + 3), '--warmup', '1', workload],
                          stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True) as load:
        time.sleep(3)  # let the load create its keys and warm up
        with open(f'/proc/{load.pid}/task/{load.pid}/children', encoding='ascii') as file:
            processes['client'] = int((file.read().split() or [load.pid])[0])
        begin = {who: threads(pid) for who, pid in processes.items()}
        calls = 0
        if counts_calls:
            calls = system_calls([processes[who] for who in nodes], seconds)
        else:
            time.sleep(seconds)
        end = {who: threads(pid) for who, pid in processes.items()}
        result = json.loads(load.communicate()[0])['results'][0]
    commands = result['per_second'] * seconds
    print(f"\n{workload}: {result['per_second']:,.0f}/s\n\n| on | thread | us a command | "
          'of them in the kernel |\n|---|---|---|---|')
    servers_us = 0.0
    for who in processes:
        for name, (total, kernel) in sorted(spent(begin[who], end[who]).items(),
                                            key=lambda each: -each[1][0]):
            servers_us += total / commands if who in nodes else 0
            if total / commands >= 0.05:
                print(f'| {who} | {name} | {total / commands:.2f} | {kernel / commands:.2f} |')
    print(f'\nmicroseconds of the three servers for a command: {servers_us:.2f}')
    if counts_calls:
        print(f'system calls of the three servers for a command: {calls / commands:.1f}')
    sys.stdout.flush()


def main() -> None:
    """Each workload on the same cluster."""
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument('workloads', nargs='*', default=['put:1:1', 'put:64:1', 'put:16:64'])
    parser.add_argument('--seconds', type=float, default=10)
    parser.add_argument('--system-calls', action='store_true')
    wanted = parser.parse_args()
    with support.Cluster(3) as cluster:
        for workload in wanted.workloads:
            measure(cluster, workload, wanted.seconds, wanted.system_calls)


if __name__ == '__main__':
    main()
