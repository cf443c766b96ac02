#!/usr/bin/env python3
"""gateway.py: writes per second through raftcs-gateway, compared with the client library.

    tests/bench/gateway.py DIR [--rounds N] [--seconds S]

DIR must be on a real disk. In each round 64 HTTP connections write to one server and to three,
without and with an Idempotency-Key, alternating with one session of raftcs-bench that has 64 writes
in flight. Prints the medians as a table.
"""
import argparse
import json
import os
import statistics
import subprocess
import tempfile

from rig import support
from rig.gateway import Gateway

HERE = os.path.dirname(os.path.abspath(__file__))

CONNECTIONS = 64


def library_rate(endpoints: str, seconds: int) -> float:
    command = [os.path.join(support.BUILD, 'bin', 'raftcs-bench'), f'put:1:{CONNECTIONS}',
               '--seconds', str(seconds), '--warmup', '1', '--repeat', '1', '-o', 'json']
    result = subprocess.run(command, env={**os.environ, 'RAFTCS_ENDPOINTS': endpoints},
                            capture_output=True, text=True, check=True)
    return float(json.loads(result.stdout)['results'][0]['per_second'])


def gateway_rate(load: str, port: int, seconds: int, *named: str) -> float:
    result = subprocess.run([load, str(port), str(CONNECTIONS), str(seconds), *named],
                            capture_output=True, text=True, check=True)
    return float(result.stdout)


def main() -> None:
    parser = argparse.ArgumentParser(description='writes a second through raftcs-gateway')
    parser.add_argument('dir', help='a folder on a real disk')
    parser.add_argument('--rounds', type=int, default=3)
    parser.add_argument('--seconds', type=int, default=3)
    options = parser.parse_args()
    print('| servers | library, 1 connection | gateway, 64 connections | with Idempotency-Key |')
    print('|---' * 4 + '|')
    with tempfile.TemporaryDirectory(dir=os.path.abspath(options.dir)) as out:
        tempfile.tempdir = out  # the servers' data too
        load = os.path.join(out, 'load')
        subprocess.run(['c++', '-std=c++23', '-O2', os.path.join(HERE, 'gateway_load.cpp'), '-o',
                        load], check=True)
        for size in (1, 3):
            rates = []
            for _ in range(options.rounds):
                with support.Cluster(size, plugins=('kv.so',)) as cluster, \
                        Gateway(cluster.endpoints) as gateway:
                    cluster.leader()
                    rates.append((library_rate(cluster.endpoints, options.seconds),
                                  gateway_rate(load, gateway.port, options.seconds),
                                  gateway_rate(load, gateway.port, options.seconds, 'named')))
            medians = [statistics.median(each) for each in zip(*rates)]
            cells = [f'{rate:,.0f}/s' for rate in medians]
            print(f'| {size} | ' + ' | '.join(cells) + ' |', flush=True)


if __name__ == '__main__':
    main()
