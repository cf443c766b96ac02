"""Compares raftcs with the embedded Raft libraries that Debian packages.

    scripts/bench.sh embedded DIR [--rounds N] [--syncs]

DIR must be on a real disk. Single runs are recorded in DIR/runs.jsonl. The variables are:

  SYSTEMS           columns: c++-tables c++-deterministic c-raft etcd-raft hashicorp
                    py-tables py-deterministic pysyncobj
  PARTS             small large (the default); large-failover adds a kill to the large part
  ROWS              of the small part: put1 put64 put1024 futures stale get1 get64 failover
  LEASE_MS          the leader lease of raftcs in C++, in the small part (0: off)
  WATCH_TABLES      1: each node of c++-tables reads the keys of its change events
  RUN_SECONDS       length of a run of puts in the small part (1.5)
  LARGE_SECONDS     least length of the large part's load (5). A snapshot is requested only if
                    none has come 4.5 s before its end, so a long run shows the defaults alone
  LARGE_IN_FLIGHT   puts in flight in the large part (64)
  PORT              the first of 200 ports on 127.0.0.1 (25000)
  RAFTCS_BUILD      an existing build to measure, instead of building build/release
  RAFTCS_SOURCE     the checkout whose headers and Python binding are measured (this one)
  CXXFLAGS          for the two C++ programs (-O2)
"""
import argparse
import glob
import itertools
import json
import os
import re
import select
import shutil
import signal
import statistics
import subprocess
import sys
import time
from collections.abc import Callable
from time import monotonic as now
from typing import Any

# A node is started with: ID BASE_PORT DIRECTORY KEYS rare|default (its snapshots) KIND (of a raftcs
# service). It reads one command a line, and answers each with one line of NAME=NUMBER:
#
#   leads                   whether it is the leader
#   fill FIRST COUNT        creates so many keys with replicated commands
#   put N                   put number N; numbers start at 1, and decide key and value
#   puts|gets IN_FLIGHT N   starts a load of puts, or of linearizable reads, from number N on
#   futures IN_FLIGHT N     raftcs in C++ only: puts with futures instead of callbacks
#   lease MILLISECONDS      raftcs in C++ only: sets the leader lease
#   acknowledged            how many operations of that load have ended
#   stop                    lets the load drain, and reports it; times are in microseconds
#   stale MILLISECONDS      reads the local replica in a loop
#   applied, check          the replica's count of puts; that and a summary of its contents
#   snapshot, snapshots     asks for one without waiting; how many are complete
Node = subprocess.Popen[bytes]
Figures = dict[str, Any]
Table = dict[str, dict[str, list[float]]]  # the runs of each row and system


def words(variable: str, known: list[str], default: str = '') -> list[str]:
    chosen = (os.environ.get(variable) or default).split() or known
    for word in set(chosen) - set(known):
        sys.exit(f"{variable} has the unknown name {word}; choose from: {' '.join(known)}")
    return chosen


PARSER = argparse.ArgumentParser(prog='scripts/bench.sh embedded', description=__doc__,
                                 formatter_class=argparse.RawDescriptionHelpFormatter)
PARSER.add_argument('folder', metavar='DIR')
PARSER.add_argument('--rounds', type=int, default=3, help='0 only builds')
PARSER.add_argument('--syncs', action='store_true',
                    help='show with strace which systems sync before they acknowledge')
OPTIONS = PARSER.parse_args()
HERE, WORK = os.path.dirname(os.path.abspath(__file__)), OPTIONS.folder
SYSTEMS = {
    'c++-tables': [WORK + '/raftcs_node'],
    'c++-deterministic': [WORK + '/raftcs_node'],
    'c-raft': [WORK + '/craft_node'],
    'etcd-raft': [WORK + '/etcd_node'],
    'hashicorp': [WORK + '/hashicorp_node'],
    'py-tables': [sys.executable, HERE + '/raftcs_node.py'],
    'py-deterministic': [sys.executable, HERE + '/raftcs_node.py'],
    'pysyncobj': [sys.executable, HERE + '/pysyncobj_node.py'],
}
PEERS = ('c-raft', 'etcd-raft', 'hashicorp', 'pysyncobj')
CHOSEN = words('SYSTEMS', list(SYSTEMS))
PARTS = words('PARTS', ['small', 'large', 'large-failover'], 'small large')
ROWS = words('ROWS', 'put1 put64 put1024 futures stale get1 get64 failover'.split())
LEASE_MS = int(os.environ.get('LEASE_MS', 0))
SECONDS = float(os.environ.get('RUN_SECONDS', 1.5))
LARGE_SECONDS = float(os.environ.get('LARGE_SECONDS', 5))
LARGE_IN_FLIGHT = int(os.environ.get('LARGE_IN_FLIGHT', 64))
FIRST_PORT = int(os.environ.get('PORT', 25000))
PORTS = itertools.cycle(range(FIRST_PORT, FIRST_PORT + 200, 10))
PATIENCE_S, CHECK_PATIENCE_S = 60, 300

PUTS = 'put, {:,} in flight: a second'
STALE = 'stale read: us'
READ = 'linearizable read, 1: p50 us'
PAUSE = '1M keys: longest pause, ms'
# Language, row, peers, factor. The target is the factor times the best peer's figure, or else the
# factor itself. A rate must be at least its target, and a time at most.
TARGETS = [
    ('c++', PUTS.format(1024), ('c-raft',), 1.25),
    ('c++', STALE, (), 2),
    ('c++', PAUSE, PEERS, 0.25),
    ('py', PUTS.format(64), ('pysyncobj',), 1),
    ('py', PUTS.format(1024), ('pysyncobj',), 1),
    ('py', STALE, (), 10),
    ('py', PAUSE, PEERS, 0.25),
]


class Failed(Exception):
    pass


def read(path: str) -> str:
    try:
        with open(path) as file:
            return file.read()
    except OSError:  # a process or thread that has just ended
        return ''


def machine_cpu() -> float:
    """Seconds. Unlike the time of the processes, it includes the kernel's own threads."""
    user, nice, system, _idle, _iowait, irq, softirq = map(int, read('/proc/stat').split()[1:8])
    return (user + nice + system + irq + softirq) / os.sysconf('SC_CLK_TCK')


class Cluster:
    def __init__(self, system: str, keys: int, snapshots: str,
                 prefix: Callable[[str], list[str]] = lambda member: []) -> None:
        self.keys, self.puts, self.memory = keys, 0, 0.0
        self.nodes: list[Node] = []
        self.data = WORK + '/data'
        shutil.rmtree(self.data, ignore_errors=True)
        port = next(PORTS)
        for member in '123':
            os.makedirs(f'{self.data}/{member}')
            with open(f'{WORK}/logs/{system}-{keys}-{member}.log', 'w') as log:
                self.nodes.append(subprocess.Popen(
                    [*prefix(member), *SYSTEMS[system], member, str(port), f'{self.data}/{member}',
                     str(keys), snapshots, system.rpartition('-')[2]], bufsize=0, process_group=0,
                    stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log))

    def __enter__(self) -> 'Cluster':
        return self

    def __exit__(self, *_: object) -> None:
        for node in list(self.nodes):
            self.kill(node)
        shutil.rmtree(self.data, ignore_errors=True)
        os.sync()  # The next system must not pay for this one's files.

    def kill(self, node: Node) -> None:
        os.killpg(node.pid, signal.SIGKILL)
        self.nodes.remove(node)
        node.wait()

    def sample(self) -> None:
        for node in self.nodes:
            # The rows of a table service are in shared memory.
            kib = re.findall(r'Rss(?:Anon|Shmem):\s+(\d+)', read(f'/proc/{node.pid}/status'))
            self.memory = max(self.memory, sum(map(int, kib)) / 1024)

    def sleep(self, seconds: float) -> None:
        end = now() + seconds
        while now() < end:
            time.sleep(max(0, min(0.05, end - now())))
            self.sample()

    def answer(self, node: Node, command: str) -> Figures:
        end = now() + (CHECK_PATIENCE_S if command == 'check' else PATIENCE_S)
        while not select.select([node.stdout], [], [], 0.05)[0]:
            self.sample()
            if now() > end:
                raise Failed(f"no answer to '{command}'")
        line = node.stdout.readline().decode()
        found = {name: json.loads(number) for name, number in re.findall(r'(\S+)=(\S+)', line)}
        if not found or found.get('failed'):
            raise Failed(f"'{command}' failed: {line.strip() or 'the process has exited'}")
        return found

    def ask_all(self, nodes: list[Node], command: str) -> list[Figures]:
        try:
            for node in nodes:
                node.stdin.write(command.encode() + b'\n')
        except BrokenPipeError:
            raise Failed('a process has exited') from None
        return [self.answer(node, command) for node in nodes]

    def ask(self, command: str) -> Figures:
        return self.ask_all([self.leader], command)[0]

    def until(self, test: Callable[[], Any], what: str, interval: float = 0.02) -> Any:
        end = now() + PATIENCE_S
        while not (found := test()):
            if now() > end:
                raise Failed(what)
            time.sleep(interval)
        return found

    def find_leader(self, interval: float = 0.02) -> None:
        def leaders() -> list[Node]:
            answers = self.ask_all(self.nodes, 'leads')
            return [node for node, answer in zip(self.nodes, answers) if answer['leads']]
        self.leader = self.until(leaders, 'no leader', interval)[0]

    def fill(self) -> None:
        self.find_leader()
        for first in range(0, self.keys, 10000):
            self.ask(f'fill {first} 10000')
        self.put()
        self.settle()
        self.find_leader()  # A raftcs client continues if the leader has changed.

    def put(self) -> None:
        self.puts += 1
        self.ask(f'put {self.puts}')

    def cpu(self) -> float:
        """Seconds of all three processes, with their children."""
        total = 0.0
        for node in self.nodes:
            lists = glob.glob(f'/proc/{node.pid}/task/*/children')
            children = [(child, slice(11, 13)) for child in ''.join(map(read, lists)).split()]
            total += time.clock_gettime(~node.pid << 3 | 2)  # what clock_getcpuclockid(3) gives
            for pid, fields in [(node.pid, slice(13, 15)), *children]:
                ticks = read(f'/proc/{pid}/stat').rpartition(')')[2].split()[fields]
                total += sum(map(int, ticks)) / os.sysconf('SC_CLK_TCK')
        return total

    def load(self, verb: str, in_flight: int, meanwhile: Callable[[], None]) -> Figures:
        self.ask(f'{verb} {in_flight} {self.puts + 1}')
        before, machine_before = self.cpu(), machine_cpu()
        begun = self.ask('acknowledged')['ops']
        meanwhile()
        used, machine_used = self.cpu() - before, machine_cpu() - machine_before
        ended = self.ask('acknowledged')['ops'] - begun
        result = self.ask('stop')
        if not ended:
            raise Failed(f'none of the {verb} ended')
        self.puts += result['ops'] if verb != 'gets' else 0
        return {**result, 'rate': result['ops'] / result['seconds'], 'cpu': 1e6 * used / ended,
                'machine': 1e6 * machine_used / ended}

    def timed(self, verb: str, in_flight: int, seconds: float) -> Figures:
        return self.load(verb, in_flight, lambda: self.sleep(seconds))

    def settle(self) -> None:
        def is_level() -> bool:
            counts = {said['puts'] for said in self.ask_all(self.nodes, 'applied')}
            return len(counts) == 1 and counts.pop() >= self.puts
        self.until(is_level, f'WRONG STATE: a replica lacks some of the {self.puts} puts')

    def verify(self, exact: bool = True) -> None:
        """Each key has the value of the last put to it, and each put was applied once."""
        self.settle()
        states = self.ask_all(self.nodes, 'check')
        right = {**states[0], 'keys': self.keys, 'wrong': 0}
        if exact:
            last_puts = range(max(self.puts - self.keys, 0) + 1, self.puts + 1)
            right.update(puts=self.puts, sum=sum(last_puts))
        if any(state != right for state in states):
            raise Failed(f'WRONG STATE: {states}, not {right}')

    def failover(self) -> float:
        """Milliseconds from kill -9 under load until the next leader acknowledges a put."""
        self.ask(f'puts 64 {self.puts + 1}')
        self.sleep(0.2)
        self.puts += self.ask('acknowledged')['ops']
        killed = now()
        old = self.leader
        os.killpg(old.pid, signal.SIGKILL)
        self.nodes.remove(old)
        try:
            self.find_leader(0.002)
            self.put()
            took = now() - killed
        finally:
            old.wait()
        self.verify(exact=False)  # Puts that were in flight may have been applied too.
        return 1e3 * took


def small(system: str) -> Figures:
    rows = {}
    with Cluster(system, 10_000, 'rare') as cluster:
        cluster.fill()
        if LEASE_MS and system.startswith('c++'):
            cluster.ask(f'lease {LEASE_MS}')
        cluster.timed('puts', 64, 0.3)
        for in_flight in [each for each in (1, 64, 1024) if f'put{each}' in ROWS]:
            got = cluster.timed('puts', in_flight, SECONDS)
            name = f'put, {in_flight:,} in flight: '
            rows.update({PUTS.format(in_flight): got['rate'], name + 'p50 ms': got['p50'] / 1e3,
                         name + 'p99 ms': got['p99'] / 1e3, name + 'CPU us': got['cpu'],
                         name + 'CPU us, machine': got['machine']})
        if 'futures' in ROWS and system.startswith('c++'):
            for in_flight in (64, 1024):
                got = cluster.timed('futures', in_flight, SECONDS)
                rows[PUTS.format(in_flight) + ', futures'] = got['rate']
        rows['peak memory of a node, MiB'] = cluster.memory
        cluster.verify()
        if 'stale' in ROWS:
            before = cluster.cpu()
            got = cluster.ask('stale 150')  # short, as it blocks the loop of c-raft
            rows[STALE] = 1e6 * got['seconds'] / got['ops']
            rows['stale read: CPU us'] = 1e6 * (cluster.cpu() - before) / got['ops']
        if 'get1' in ROWS:
            got = cluster.timed('gets', 1, max(SECONDS / 5, 0.3))
            rows.update({READ: got['p50'], 'linearizable read, 1: CPU us': got['cpu']})
        if 'get64' in ROWS:
            got = cluster.timed('gets', 64, max(SECONDS / 5, 0.3))
            rows.update({'linearizable read, 64: a second': got['rate'],
                         'linearizable read, 64: CPU us': got['cpu']})
        if 'failover' in ROWS:
            rows['failover after kill -9, ms'] = cluster.failover()
    return rows


def large(system: str) -> Figures:
    with Cluster(system, 1_000_000, 'default') as cluster:
        cluster.fill()
        count = 0

        def meanwhile() -> None:
            nonlocal count
            begin, ask_at = now(), LARGE_SECONDS - 4.5
            while now() - begin < LARGE_SECONDS or not count:
                cluster.sleep(0.25)
                count = cluster.ask('snapshots')['done']
                if not count and now() - begin > ask_at:
                    cluster.ask('snapshot')
                    # A snapshot that had begun before the load may satisfy the request.
                    ask_at = now() - begin + 10
                if now() - begin > LARGE_SECONDS + PATIENCE_S:
                    raise Failed('no snapshot')

        got = cluster.load('puts', LARGE_IN_FLIGHT, meanwhile)
        memory = cluster.memory
        cluster.verify()
        name = f'1M keys, put, {LARGE_IN_FLIGHT:,}: '
        rows = {name + 'a second': got['rate'], name + 'p50 ms': got['p50'] / 1e3,
                name + 'p99 ms': got['p99'] / 1e3, name + 'CPU us': got['cpu'],
                PAUSE: got['pause'] / 1e3, '1M keys: seconds of load': got['seconds'],
                '1M keys: snapshots of the leader': count,
                '1M keys: peak memory of a node, MiB': memory}
        if 'large-failover' in PARTS:
            rows['1M keys: failover after kill -9, ms'] = cluster.failover()
    return rows


def syncs(system: str) -> Figures:
    """Delays every sync by 20 ms. A put that waits for one cannot be faster than that."""
    calls = 'fsync,fdatasync,msync,sync_file_range'

    def strace(member: str) -> list[str]:
        return ['strace', '-f', '--seccomp-bpf', '-o', f'{WORK}/logs/{system}-{member}.strace',
                '-e', f'trace={calls},openat,io_submit', '-e', f'inject={calls}:delay_exit=20000']

    def traces() -> list[str]:
        return [read(f'{WORK}/logs/{system}-{member}.strace') for member in '123']

    with Cluster(system, 10_000, 'rare', strace) as cluster:
        cluster.fill()
        before, end = None, now() + 20
        while before != (before := traces()) and now() < end:  # raftcs prepares log files
            cluster.sleep(0.5)
        got = cluster.timed('puts', 1, 2)
        after = traces()
        cluster.verify()
    during = ''.join(whole[len(start):] for start, whole in zip(before, after))
    sync_calls = len(re.findall(r' (?:%s)\(' % calls.replace(',', '|'), during))
    return {'p50 ms of a put, if a sync call takes 20': got['p50'] / 1e3,
            'sync calls a put, of three nodes': sync_calls / got['ops'],
            'io_submit calls a put, of three nodes': during.count(' io_submit(') / got['ops'],
            'files opened with O_DSYNC or O_SYNC': len(re.findall(r'O_D?SYNC', ''.join(after)))}


def cell(runs: list[float]) -> str:
    if not runs:
        return '-'
    value = statistics.median(runs)
    decimals = 0 if value >= 100 or value == int(value) else 1 if value >= 10 else 2
    return f'{value:,.{decimals}f}'


def print_table(lines: list[list[str]]) -> None:
    first, *widths = (max(3, *map(len, column)) for column in zip(*lines))
    rule = ['-' * first, *('-' * (width - 1) + ':' for width in widths)]
    for name, *cells in [lines[0], rule, *lines[1:]]:
        print(f'| {name:{first}} |', *(f'{each:>{width}} |' for each, width in zip(cells, widths)))


def print_targets(table: Table) -> None:
    kinds = ('tables', 'deterministic')
    lines = [['speed / target (1 or more meets it)', 'rule', 'target', *kinds]]
    for language, row, peers, factor in TARGETS:
        medians = {system: statistics.median(runs) for system, runs in table.get(row, {}).items()}
        ours = [medians.get(f'{language}-{kind}') for kind in kinds]
        measured = [peer for peer in peers if peer in medians]
        if not any(ours) or peers and not measured:
            continue
        is_rate = row.endswith('a second')
        rule, target = 'fixed', factor
        if peers:
            best = (max if is_rate else min)(measured, key=medians.__getitem__)
            rule, target = f'{factor} x {best}', factor * medians[best]
        ratios = [f'{value / target if is_rate else target / value:.2f}' if value else '-'
                  for value in ours]
        lines.append([f'{language}: {row}', rule, cell([target]), *ratios])
    if len(lines) > 1:
        print()
        print_table(lines)


def main() -> bool:
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(2))
    os.makedirs(WORK + '/logs', exist_ok=True)
    parts = [part for part in (small, large) if part.__name__ in ' '.join(PARTS)]
    parts, rounds = ([syncs], 1) if OPTIONS.syncs else (parts, OPTIONS.rounds)
    if rounds == 0:
        return False
    table: Table = {}
    failures = []
    with open(WORK + '/runs.jsonl', 'w') as record:
        for turn, part in itertools.product(range(rounds), parts):
            for system in CHOSEN[turn % len(CHOSEN):] + CHOSEN[:turn % len(CHOSEN)]:
                begin, run = now(), f'round {turn + 1}, {part.__name__}, {system}'
                try:
                    rows, outcome = part(system), 'state verified'
                except Failed as why:
                    rows, outcome = {}, str(why)
                    failures.append(f'{run}: {why}')
                print(f'{run}: {outcome} ({now() - begin:.0f} s)', file=sys.stderr)
                print(json.dumps({'run': run, 'outcome': outcome, **rows}), file=record, flush=True)
                for name, value in rows.items():
                    table.setdefault(name, {}).setdefault(system, []).append(value)
    print_table([[f'median of {rounds}', *CHOSEN],
                 *([name, *(cell(runs.get(system, [])) for system in CHOSEN)]
                   for name, runs in table.items())])
    print_targets(table)
    if 'pysyncobj' in CHOSEN:
        print('\npysyncobj never syncs its journal, so its puts are not durable.')
    for failure in failures:
        print('Left out: ' + failure)
    return bool(failures)


if __name__ == '__main__':
    sys.exit(main())
