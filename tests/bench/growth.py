#!/usr/bin/env python3
"""growth.py: how the cost of raftcs grows with members, values, sessions, state and log.

  growth.py DIR [--seconds S] [--only members,values,sessions,state,log]

DIR must be on a real disk. Prints a table for each of these, in about ten minutes. 4 GiB of state
take 16 GiB of memory. Everything it starts ends with it.
"""
from __future__ import annotations

import argparse
import json
import os
import shutil
import signal
import subprocess
import sys
import time

HERE = os.path.dirname(os.path.abspath(__file__))
ROOT = os.path.dirname(os.path.dirname(HERE))
BIN = os.path.join(ROOT, 'build', 'release', 'bin')
PLUGINS = os.path.join(ROOT, 'build', 'release', 'plugins-out')
CLIENT, PEER = 'tcp://127.0.0.1:18801', 'tcp://127.0.0.1:18802'
MIB = 1 << 20


def bench(*arguments: object) -> list[dict]:
    """The results of one run of raftcs-bench."""
    command = [os.path.join(BIN, 'raftcs-bench'), '--repeat', '1', '-o', 'json',
               *map(str, arguments)]
    said = subprocess.run(command, stdout=subprocess.PIPE, text=True, check=True)
    return json.loads(said.stdout)['results']


def table(head: str, rows: list[list[str]]) -> None:
    """Prints a Markdown table."""
    columns = head.split('|')
    print('| ' + ' | '.join(columns) + ' |\n' + '|---' * len(columns) + '|')
    for row in rows:
        print('| ' + ' | '.join(row) + ' |')
    print(flush=True)


class Growth:
    """Runs the measurements one after another in one folder."""

    def __init__(self, folder: str, seconds: float) -> None:
        self.folder = folder
        self.seconds = ['--seconds', seconds]

    def cluster(self, nodes: int, *arguments: object) -> list[dict]:
        """A fresh cluster's results."""
        folder = os.path.join(self.folder, 'cluster')
        shutil.rmtree(folder, ignore_errors=True)
        results = bench('--start', nodes, '--dir', folder, '--plugins', PLUGINS, *self.seconds,
                        *arguments)
        shutil.rmtree(folder, ignore_errors=True)
        return results

    def members(self) -> None:
        """1 to 7 nodes."""
        rows = []
        for nodes in (1, 3, 5, 7):
            one, many = self.cluster(nodes, 'put:64:1', 'put:16:64')
            rows.append([str(nodes), f"{one['per_second']:,.0f}/s", f"{many['per_second']:,.0f}/s",
                         f"{many['server_cpu_s_per_100k']:.1f}"])
        table('members|64 x 1|16 x 64|CPU seconds of all servers for 100,000', rows)

    def values(self) -> None:
        """16 B to 1 MB: a command may have 1 MiB with its key."""
        rows = []
        for size, keys in ((16, 10_000), (256, 10_000), (4096, 10_000), (65_536, 1_000),
                           (1_000_000, 100)):
            [result] = self.cluster(3, '--value-bytes', size, '--keys', keys, 'put:16:16')
            rows.append([f'{size:,} B', f"{result['per_second']:,.0f}/s",
                         f"{result['per_second'] * size / MIB:,.1f} MiB/s"])
        table('value|16 x 16|of values', rows)

    def sessions(self) -> None:
        """1 to 10,000, one command each."""
        rows = []
        for count in (1, 10, 100, 1_000, 10_000):
            [result] = self.cluster(3, f'put:{count}:1:procs={min(4, count)}')
            rows.append([f'{count:,}', f"{result['per_second']:,.0f}/s",
                         f"{result['p50_ms']:.1f} ms",
                         f"{result['server_cpu_s_per_100k']:.1f}"])
        table('sessions|1 outstanding each|p50|CPU seconds of all servers for 100,000', rows)

    def start(self, folder: str, *settings: str) -> tuple[subprocess.Popen, float]:
        """Starts one node, and measures the time until it serves."""
        command = [os.path.join(BIN, 'raftcs-server'), '--id', '1', '--data', folder, '--plugins',
                   PLUGINS, '--client-listen', CLIENT, '--peer-listen', PEER]
        for setting in settings:
            command += ['--set', setting]
        begun = time.monotonic()
        with open(folder + '.log', 'a', encoding='utf-8') as log:
            server = subprocess.Popen(command, stdout=log, stderr=log)
        while subprocess.run([os.path.join(BIN, 'raftcs'), '-e', CLIENT, '--timeout', '60000', 'kv',
                              'get', 'key-00000000'], stdout=subprocess.DEVNULL, check=False,
                             stderr=subprocess.DEVNULL).returncode not in (0, 1):
            if server.poll() is not None:
                sys.exit(f'growth: the server ended, see {folder}.log')
        return server, time.monotonic() - begun

    def restarted(self, name: str, keys: int, size: int, *settings: str) -> tuple[dict, int, float]:
        """Runs a load on one node, then measures its memory and the time of its next start."""
        folder = os.path.join(self.folder, name)
        shutil.rmtree(folder, ignore_errors=True)
        server, _ = self.start(folder, *settings)
        try:
            [result] = bench('-e', CLIENT, '--keys', keys, '--value-bytes', size, *self.seconds,
                             'put:16:16')
            with open(f'/proc/{server.pid}/statm', encoding='ascii') as f:
                memory = int(f.read().split()[1]) * os.sysconf('SC_PAGE_SIZE')
            server.send_signal(signal.SIGKILL)
            server.wait()
            server, took = self.start(folder, *settings)
        finally:
            server.kill()
            server.wait()
            shutil.rmtree(folder, ignore_errors=True)
        return result, memory, took

    def state(self) -> None:
        """1 MiB to 4 GiB."""
        rows = []
        for mib in (1, 64, 1024, 4096):
            result, memory, took = self.restarted('state', mib * 256, 4096)
            rows.append([f'{mib:,} MiB', f"{result['per_second']:,.0f}/s",
                         f"{result['p99_ms']:.1f} ms", f'{memory / MIB:,.0f} MiB',
                         f'{took:.1f} s'])
        table('values of 4 KiB|one node, 16 x 16|p99|memory|start after a kill', rows)

    def log(self) -> None:
        """Measures the replay of the log at a start."""
        rows = []
        for mib in (16, 64, 256, 1024):
            _, _, took = self.restarted('log', mib * 256, 4096, f'snapshot.log_bytes={1 << 39}',
                                        'snapshot.entries=1000000000')
            rows.append([f'{mib:,} MiB', f'{took:.1f} s'])
        table('log behind the last snapshot, at least|start after a kill', rows)


def main() -> None:
    """The command line."""
    parser = argparse.ArgumentParser(description='how the cost of raftcs grows')
    parser.add_argument('folder', metavar='DIR')
    parser.add_argument('--seconds', type=float, default=3)
    parser.add_argument('--only', default='members,values,sessions,state,log')
    given = parser.parse_args()
    os.makedirs(given.folder, exist_ok=True)
    growth = Growth(given.folder, given.seconds)
    for name in given.only.split(','):
        getattr(growth, name)()


if __name__ == '__main__':
    main()
