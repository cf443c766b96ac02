"""Three members, each in a memory cgroup, must survive 95 % of their quota and lose nothing.

A client rewrites rows throughout, while the cluster serves four stalled scans, takes snapshots and
a backup, builds an index, sends a snapshot to a lagging member, and restarts after kill -9 of all.
This is the stage `memory` of scripts/release-check.sh.
"""
import argparse
import re
import subprocess
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from fractions import Fraction
from pathlib import Path
from typing import Any, Callable, Iterator

from cgroups import MemoryCgroup, create_cgroups
from rig.table_cluster import TableCluster, program, support

MIB = 1 << 20
NODES = (1, 2, 3)
PATIENCE_S = 1200
FULL, INDEX_PART = 0.95, 0.03  # of the quota
INDEX_ENTRY_BYTES = 33
BATCH_BYTES = 200_000
WINDOW_BYTES = 24 * MIB  # more than a leader has in flight to a member
# The type of a key, the key of a scattered number, and the size of a row's padding.
KINDS = {'ordinary': ('int', 'number', 180), 'long-keys': ('str', "f'{number:016x}' * 62", 8)}
SOURCE = '''
    def key_of(place):
        number = place * 0x9E3779B97F4A7C15 % (1 << 62)
        return {key}

    def row_of(place, version):
        return (place << 16 | version).to_bytes(8, 'big') + bytes({padding})

    @raftcs.service('org.test.full', timeout_ms=120_000)
    class Service:
        rows = raftcs.Table({key_type}, bytes)
        tags = raftcs.Table(int, int)
        counters = raftcs.Table(str, int)
        {index}

        @raftcs.command
        def tag(self, ctx: raftcs.Context, first: int, count: int) -> None:
            for place in range(first, first + count):
                self.tags[(1 << 40) + place] = place * 0x9E3779B97F4A7C15 % (1 << 62)

        @raftcs.command
        def fill(self, ctx: raftcs.Context, first: int, count: int) -> None:
            for place in range(first, first + count):
                self.rows[key_of(place)] = row_of(place, 0)

        @raftcs.command
        def rewrite(self, ctx: raftcs.Context, count: int, total: int) -> int:
            first = self.counters.get('rewritten', 0)
            for step in range(first, first + count):
                self.rows[key_of(step % total)] = row_of(step % total, step // total + 1)
            self.counters['rewritten'] = first + count
            return first + count

        @raftcs.query
        def find_wrong(self, first: int, stop: int, stride: int, total: int,
                       rewritten: int) -> list[int]:
            passes, rest = divmod(rewritten, total)
            return [place for place in range(first, stop, stride)
                    if self.rows.get(key_of(place)) != row_of(place, passes + (place < rest))]

        @raftcs.query
        def sizes(self) -> list[int]:
            return [len(self.rows), len(self.tags)]
'''


def require(holds: object, failure: str) -> None:
    if not holds:
        raise AssertionError(failure)


class LimitedCluster(TableCluster):
    def __init__(self, groups: dict[int, MemoryCgroup]) -> None:
        # A member that misses a snapshot needs it, and a busy machine causes no election.
        super().__init__(len(groups),
                         ['snapshot.trailing_entries=0', 'raft.election_timeout_ms=3000'])
        self.groups = groups

    def server(self, node: int, *more: str) -> Any:
        server = super().server(node, *more)
        server.arguments[:0] = self.groups[node].prefix()
        return server


class Trial:
    def __init__(self, options: argparse.Namespace, kind: str, cleanups: ExitStack) -> None:
        self.kind, self.cleanups = kind, cleanups
        self.limit_bytes, self.share = options.limit_mib * MIB, options.share
        self.groups = dict(zip(NODES, create_cgroups(len(NODES), self.limit_bytes, cleanups)))
        self.cluster = cleanups.enter_context(LimitedCluster(self.groups))
        self.peaks = dict.fromkeys(NODES, 0)
        self.rows = self.tags = self.rewritten = 0
        self.batch_rows = 1
        self.scans: list[subprocess.Popen[bytes]] = []
        self.has_ended, self.stops_writing = threading.Event(), threading.Event()
        self.pool = ThreadPoolExecutor(8)
        cleanups.callback(self.end_threads)
        self.sampler = self.pool.submit(self.sample_memory)

    def end_threads(self) -> None:
        self.has_ended.set()
        self.stops_writing.set()
        self.pool.shutdown(wait=False)  # a pending call ends when its client closes

    def sample_memory(self) -> None:
        while not self.has_ended.wait(0.02):
            for node, group in self.groups.items():
                self.peaks[node] = max(self.peaks[node], group.used_bytes())

    @contextmanager
    def phase(self, name: str) -> Iterator[None]:
        self.peaks = {node: group.used_bytes() for node, group in self.groups.items()}
        begun, before = time.monotonic(), self.rewritten
        try:
            yield
            self.check_alive()
        finally:
            peaks = ' '.join(f'{peak // MIB:5}' for peak in self.peaks.values())
            print(f'{name:<16} {time.monotonic() - begun:6.1f} s   peaks {peaks} MiB   '
                  f'{self.rewritten - before:8} rows rewritten', flush=True)

    def check_alive(self) -> None:
        if self.sampler.done():
            self.sampler.result()
        for node, group in self.groups.items():
            require(group.oom_kills() == 0, f'the kernel killed a process of member {node}')
            require(self.cluster.servers[node].running(), f'member {node} has exited')

    def wait(self, what: str, condition: Callable[[], object]) -> None:
        def holds() -> object:
            self.check_alive()
            if self.writer.done():
                self.writer.result()
            return condition()
        support.wait_until(holds, what, seconds=PATIENCE_S)

    def run_tool(self, *words: object) -> None:
        self.cluster.must(*words, timeout_ms=PATIENCE_S * 1000)

    def connect(self, node: int | None = None) -> Any:
        return self.cluster.connect(node, **{'client.session_timeout_ms': 600_000,
                                             'client.request.timeout_ms': PATIENCE_S * 1000})

    def ask(self, node: int, verb: str) -> Any:
        return self.client.admin(verb, endpoint=self.cluster.client[node])

    def deploy(self, index: str) -> Path:
        key_type, key, padding = KINDS[self.kind]
        code = program(SOURCE.format(key_type=key_type, key=key, padding=padding, index=index))
        for node in NODES:
            self.cluster.install(node, 'full.run', code)
        return self.cluster.folder_of(1) / 'full.run'

    def start(self) -> None:
        self.deploy(index='')
        self.cluster.found(NODES)
        self.client = self.connect()
        self.service = self.client.service('full')
        self.service.sizes()
        usable_bytes = self.limit_bytes - min(512 * MIB, self.limit_bytes // 2)
        self.quota_bytes = int(usable_bytes * self.share)
        if self.share != Fraction(1, 3):
            self.run_tool('table', 'quota', self.quota_bytes)
        support.wait_until(
            lambda: self.client.admin('table_quota')['quota_bytes'] == self.quota_bytes,
            f'a quota of {self.quota_bytes} bytes')
        print(f'== {self.kind}: a limit of {self.limit_bytes // MIB} MiB, '
              f'and a quota of {self.quota_bytes // MIB} MiB', flush=True)

    def used_bytes(self) -> int:
        return int(self.client.admin('table_quota')['used_bytes'])

    def call_in_batches(self, method: Any, first: int, stop: int, size: int) -> None:
        list(self.pool.map(lambda at: method(at, min(size, stop - at)), range(first, stop, size)))

    def fill(self) -> None:
        self.tags = int(INDEX_PART * self.quota_bytes) // INDEX_ENTRY_BYTES
        self.call_in_batches(self.service.tag, 0, self.tags, 5000)
        before, sample = self.used_bytes(), 100
        self.service.fill(0, sample)
        row_bytes = (self.used_bytes() - before) // sample
        self.rows = int(FULL * self.quota_bytes - before) // row_bytes
        self.batch_rows = BATCH_BYTES // row_bytes
        self.call_in_batches(self.service.fill, sample, self.rows, self.batch_rows)
        filled = self.used_bytes() / self.quota_bytes
        require(abs(filled - FULL) < 0.01, f'the rows take {filled:.1%} of the quota')
        print(f'{self.rows} rows of {row_bytes} bytes and {self.tags} small ones take '
              f'{filled:.1%} of the quota', flush=True)
        self.writer = self.pool.submit(self.write)

    def write(self) -> None:
        while not self.stops_writing.is_set():
            reached = self.service.rewrite(self.batch_rows, self.rows)
            require(reached == self.rewritten + self.batch_rows, 'a command was lost or repeated')
            self.rewritten = reached

    def await_rewrites(self, count: int) -> None:
        goal = self.rewritten + count
        self.wait(f'{count} rewritten rows', lambda: self.rewritten >= goal)

    def take_snapshots(self) -> None:
        self.await_rewrites(1)
        list(self.pool.map(lambda node: self.ask(node, 'snapshot'), NODES))

    def stall_scans(self) -> None:
        """Together they need the old versions of two and a half times the rows."""
        self.scanned_term = self.ask(1, 'status')['term']
        for _ in range(4):
            scan = self.cleanups.enter_context(subprocess.Popen(
                [support.CLI, '-e', self.cluster.endpoints(), '--timeout', str(PATIENCE_S * 1000),
                 'table', 'scan', 'full', 'rows'],
                stdout=subprocess.PIPE, stderr=subprocess.PIPE, bufsize=0))
            self.cleanups.callback(scan.kill)
            self.scans.append(scan)
            require(scan.stdout and scan.stdout.read(1), 'a scan did not begin')
            self.await_rewrites(self.rows // 4)

    def back_up(self) -> None:
        self.run_tool('backup', Path(self.cluster.folder, 'backup'))

    def build_index(self) -> None:
        before = self.used_bytes()
        code = self.deploy(index="by_value = raftcs.Index(tags, '$row')")
        self.run_tool('deployment', 'wait', 'full', code)
        require(self.used_bytes() - before > self.tags * INDEX_ENTRY_BYTES // 2, 'no index exists')

    def finish_scans(self) -> None:
        causes = 'run out of memory'
        if self.ask(1, 'status')['term'] != self.scanned_term:
            causes += '|the leader has changed'
        for number, scan in enumerate(self.scans, 1):
            assert scan.stdout and scan.stderr
            output = scan.stdout
            lines = sum(part.count(b'\n') for part in iter(lambda: output.read(MIB), b''))
            errors = scan.stderr.read().decode().strip()
            print(f'scan {number}: {errors or "complete"}', flush=True)
            if scan.wait() == 0:
                require(lines == self.rows, f'scan {number} has {lines} of {self.rows} rows')
            else:
                require(re.search(causes, errors), f'scan {number} failed without its cause')

    def install_snapshot(self) -> None:
        """The member gets the leader's snapshot while it holds its own full tables."""
        self.lagging = self.cluster.leader() % len(NODES) + 1
        server = self.cluster.servers[self.lagging]
        others = [node for node in NODES if node != self.lagging]
        server.pause()
        # The leader sends it entries only until its window is full.
        self.await_rewrites(WINDOW_BYTES // BATCH_BYTES * self.batch_rows)
        missed = self.ask(others[0], 'status')['commit']

        def has_compacted(node: int) -> bool:
            self.ask(node, 'snapshot')
            return bool(self.ask(node, 'status')['first_index'] > missed)
        self.wait('log compaction', lambda: all(list(self.pool.map(has_compacted, others))))
        server.go_on()
        goal = self.ask(others[0], 'status')['commit']
        self.wait('the lagging member', lambda: self.ask(self.lagging, 'status')['applied'] >= goal)
        require(self.ask(self.lagging, 'status')['first_index'] > missed, 'it got no snapshot')
        drops = 'has dropped its tables' in server.text()
        print(f'member {self.lagging} {"dropped" if drops else "kept"} its old tables', flush=True)

    def kill_all(self) -> None:
        for server in self.cluster.servers.values():
            server.kill()
        for server in self.cluster.servers.values():
            server.launch()
        for server in self.cluster.servers.values():
            server.wait_ready(PATIENCE_S)
        self.await_rewrites(self.rows // 50)

    def verify(self) -> None:
        """Reads every row of the member that has installed a snapshot, and a tenth elsewhere."""
        self.stops_writing.set()
        self.writer.result()
        for node in NODES:
            service = self.connect(node).service('full')
            require(service.sizes() == [self.rows, self.tags], f'member {node} lacks rows')
            stride = 1 if node == self.lagging else 10

            def check(first: int, count: int) -> None:
                wrong = service.find_wrong(first, first + count, stride, self.rows, self.rewritten)
                require(not wrong, f'member {node} has wrong rows: {wrong[:10]}')
            self.call_in_batches(check, 0, self.rows, 20_000)
        self.run_tool('status', '--converged')

    def run(self) -> None:
        self.start()
        for step in (self.fill, self.stall_scans, self.take_snapshots, self.back_up,
                     self.build_index, self.install_snapshot, self.finish_scans, self.kill_all,
                     self.verify):
            with self.phase(step.__name__.replace('_', ' ')):
                step()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument('--limit-mib', type=int, default=2048, help='the memory of each member')
    parser.add_argument('--share', type=Fraction, default=Fraction(1, 3),
                        help='the quota, as a part of the memory after the reserve, such as 1/2')
    parser.add_argument('--rows', choices=KINDS, action='append', help='by default each in turn')
    options = parser.parse_args()
    for kind in options.rows or KINDS:
        with ExitStack() as cleanups:
            Trial(options, kind, cleanups).run()
    print('all members survived, and nothing was lost')


if __name__ == '__main__':
    main()
