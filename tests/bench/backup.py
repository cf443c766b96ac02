#!/usr/bin/env python3
"""backup.py: the slowest write during a backup of 1 GiB, compared with the slowest without one.

  backup.py [--rounds N] [--set KEY=VALUE ...]

Three nodes in the folder for temporary files, which must be on a real disk, as is the backup; four
sessions write one small value after another. Takes some two minutes a round.
"""
from __future__ import annotations

import argparse
import json
import os
import subprocess
import sys
import time

from rig import support

WINDOW_S = 5


def bench(endpoints: str, *arguments: object) -> dict[str, float]:
    """The result of one workload."""
    command = [os.path.join(support.BUILD, 'bin', 'raftcs-bench'), '-e', endpoints, '--repeat', '1',
               '-o', 'json', *map(str, arguments)]
    said = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, check=True)
    return json.loads(said.stdout)['results'][0]


def slowest(endpoints: str) -> float:
    """Milliseconds, of the writes of one window."""
    return bench(endpoints, '--seconds', WINDOW_S, '--warmup', 0, '--keys', 1000,
                 'put:4:1')['max_ms']


def main() -> None:
    """Alternates rounds with and without a backup."""
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument('--rounds', type=int, default=3)
    parser.add_argument('--set', action='append', default=[], help='a setting of the servers')
    wanted = parser.parse_args()
    with support.Cluster(3, settings=wanted.set) as cluster:
        bench(cluster.endpoints, '--seconds', 1, '--keys', 1 << 18, '--value-bytes', 4096,
              'put:16:16')
        for _ in range(wanted.rounds):
            without = [slowest(cluster.endpoints) for _ in range(10)]
            file = os.path.join(cluster.folder, 'backup')
            begun, during = time.monotonic(), []
            with subprocess.Popen([support.CLI, '-e', cluster.endpoints, 'backup', file],
                                  stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as backup:
                while backup.poll() is None:
                    during.append(slowest(cluster.endpoints))
            took = time.monotonic() - begun
            if backup.returncode != 0:
                sys.exit('backup: raftcs backup failed')
            os.unlink(file)
            for name, each in (('without', without), (f'a backup of {took:.0f} s', during)):
                print(f'{name}: slowest write of each {WINDOW_S} s, ms:',
                      *(f'{ms:.0f}' for ms in sorted(each)), flush=True)


if __name__ == '__main__':
    main()
