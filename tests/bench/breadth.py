#!/usr/bin/env python3
"""breadth.py: the CPU time of each kind of call in each client and in the gateway, beside C++'s.

    scripts/bench.sh breadth DIR [--clients NAME...] [--calls NAME...] [--in-flight N...]

A `get` is a query that receives, and a `put` is a command that sends: one integer, 100,000
integers, 10,000 records or 1 MB. `kv_put` writes 256 bytes to the built-in kv. A cell is the CPU
time of all the client's threads for one call, in microseconds, in its best batch. Batches follow
until that has stopped falling, or for 1.5 s. In brackets is the ratio to C++.

Each client is a program in bindings/. For a line `CALL IN_FLIGHT COUNT` on its input, it makes
those calls, and prints how many items they carried. The gateway's load comes from http_load.c.
"""
import argparse
import base64
import json
import subprocess
import sys
import tempfile
import time
from contextlib import ExitStack
from pathlib import Path
from typing import Callable, NamedTuple

from bindings import BUILD, LOADS, PROGRAMS, ROOT, built, environment
from rig.gateway import Gateway
from rig.table_cluster import TableCluster

ITEMS = {'one': 1, 'scalars': 100_000, 'records': 10_000, 'bytes': 1_000_000}
CALLS = {f'{verb}_{name}': items for name, items in ITEMS.items() for verb in ('get', 'put')}
CALLS['kv_put'] = 1
BATCH_S, CELL_S = 0.1, 1.5
# Calls in flight and their count. Java optimizes a method after 15,000 calls, and grows its heap.
SMALL_WARM_UP, LARGE_WARM_UP = (64, 25_600), (2, 150)
STEADY_BATCHES, GAIN_MIN = 3, 0.03  # it is warm when so many batches in a row gain less
LINKING = [f'-I{ROOT}/include', f'-I{ROOT}/bindings/cpp', f'-L{BUILD}', '-lraftcs', '-pthread']
CLIENTS = {
    'c++': ('c++', ['c++', '-std=c++23', '-O2', 'breadth.cpp', '-o', '{out}/cpp', *LINKING],
            ['{out}/cpp']),
    'c': ('cc', ['cc', '-std=c23', '-O2', 'breadth.c', '-o', '{out}/c', *LINKING], ['{out}/c']),
    'python': ('python3', [], [sys.executable, '-B', 'breadth_client.py']),
    'node': (*PROGRAMS['node'][:2], ['node', 'breadth.js']),
    'go': ('go', ['go', 'build', '-o', '{out}/breadth-go', './breadth'], ['{out}/breadth-go']),
    'rust': (*PROGRAMS['rust'][:2], ['{out}/rust/release/breadth']),
    'java': (*PROGRAMS['java'][:2], ['java', '-cp', '{out}/raftcs.jar:{out}/java', 'Breadth']),
    'gateway': ('cc', ['cc', '-std=c23', '-O2', 'http_load.c', '-o', '{out}/http'], ['{out}/http']),
}


class Client(NamedTuple):
    pid: int
    run: Callable[[str, int, int], int]  # as a line of input, and its output

    def cpu_s(self) -> float:
        return time.clock_gettime(~self.pid << 3 | 2)  # what clock_getcpuclockid() gives


def start_program(stack: ExitStack, command: list[str], env: dict[str, str]) -> Client:
    process = stack.enter_context(subprocess.Popen(
        command, cwd=LOADS, env=env, text=True, stdin=subprocess.PIPE, stdout=subprocess.PIPE))

    def run(call: str, in_flight: int, count: int) -> int:
        print(call, in_flight, count, file=process.stdin, flush=True)
        return int(process.stdout.readline() or 0)

    return Client(process.pid, run)


def start_gateway(stack: ExitStack, endpoints: str, generator: list[str]) -> Client:
    gateway = stack.enter_context(Gateway(endpoints))
    bodies = {'kv_put': b'v' * 256}

    def last_reply(call: str, in_flight: int, count: int) -> bytes:
        target = 'PUT /v1/kv/key' if call == 'kv_put' else f'POST /v1/services/breadth/{call}'
        body = bodies.get(call, b'')
        head = f'{target} HTTP/1.1\r\nHost: localhost\r\nContent-Length: {len(body)}\r\n\r\n'
        return subprocess.check_output([*generator, *map(str, (gateway.port, in_flight, count))],
                                       input=head.encode() + body)

    for name in ITEMS:
        value = json.loads(last_reply(f'get_{name}', 1, 1))['result']
        bodies[f'put_{name}'] = json.dumps([value], separators=(',', ':')).encode()

    def items_in(call: str, reply: bytes) -> int:
        result = 1 if call == 'kv_put' else json.loads(reply)['result']
        if call == 'get_bytes':
            result = base64.b64decode(result['base64'])
        return result if isinstance(result, int) else len(result)

    def run(call: str, in_flight: int, count: int) -> int:
        return count * items_in(call, last_reply(call, in_flight, count))

    return Client(gateway.process.pid, run)


def cpu_us(client: Client, call: str, in_flight: int) -> float:
    """Doubles the batch until it is long enough, and repeats it until its cost is steady."""
    count, costs, end_s = in_flight, [], time.monotonic() + CELL_S
    while not costs or time.monotonic() < end_s:
        begun_s, cpu_before_s = time.monotonic(), client.cpu_s()
        if (items := client.run(call, in_flight, count)) != count * CALLS[call]:
            raise SystemExit(f'breadth.py: {count} calls of {call} carried {items} items')
        if time.monotonic() - begun_s < BATCH_S and not costs:
            count *= 2
            continue
        costs.append((client.cpu_s() - cpu_before_s) / count * 1e6)
        earlier, last = costs[:-STEADY_BATCHES], costs[-STEADY_BATCHES:]
        if earlier and min(last) > min(earlier) * (1 - GAIN_MIN):
            break
    return min(costs)


def print_table(clients: dict[str, Client], calls: list[str], windows: list[int]) -> None:
    print('| call | in flight | ' + ' | '.join(clients) + ' |')
    print('|---' * (2 + len(clients)) + '|')
    for call in calls:
        for name in {'java', 'node'} & clients.keys():
            clients[name].run(call, *(SMALL_WARM_UP if CALLS[call] == 1 else LARGE_WARM_UP))
        for in_flight in windows:
            costs = {name: cpu_us(client, call, in_flight) for name, client in clients.items()}
            cells = [f'{cost:,.{int(cost < 100)}f}'
                     + (f' ({cost / costs["c++"]:.1f})' if 'c++' in costs.keys() - {name} else '')
                     for name, cost in costs.items()]
            print(f'| {call} | {in_flight} | ' + ' | '.join(cells) + ' |', flush=True)


def main() -> None:
    names = list(CLIENTS)
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument('dir', type=Path, help='for the data and the programs')
    parser.add_argument('--no-build', action='store_true', help="use the last run's programs")
    parser.add_argument('--clients', nargs='+', choices=names, default=names)
    parser.add_argument('--calls', nargs='+', choices=CALLS, default=list(CALLS))
    parser.add_argument('--in-flight', nargs='+', type=int, default=[1, 64], metavar='N')
    options = parser.parse_args()
    out = options.dir.resolve() / 'breadth'
    out.mkdir(parents=True, exist_ok=True)
    tempfile.tempdir = str(out)
    env = environment(str(out))
    commands = built({name: (tool, [] if options.no_build else build, run)
                      for name, (tool, build, run) in CLIENTS.items() if name in options.clients},
                     str(out), env)
    with TableCluster(1) as cluster, ExitStack() as stack:
        cluster.install(1, 'breadth.run', Path(LOADS, 'breadth_service.py').read_bytes())
        cluster.found()
        cluster.wait('the service',
                     lambda: cluster.cli('service', 'describe', 'breadth').returncode == 0)
        env['RAFTCS_ENDPOINTS'] = cluster.endpoints()
        clients = {name: start_gateway(stack, cluster.endpoints(), command) if name == 'gateway'
                   else start_program(stack, command, env) for name, command in commands.items()}
        print_table(clients, options.calls, options.in_flight)


if __name__ == '__main__':
    main()
