"""A node in a memory cgroup, within its automatic quota, survives writes that only overwrite.

This is part of the stage `memory` of scripts/release-check.sh.
"""
import ctypes
import os
import unittest
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import Any, Callable, Iterator

from cgroups import create_cgroups
from rig.table_cluster import program, support
from survive_full import MIB, PATIENCE_S, LimitedCluster

PTRACE_ATTACH, PTRACE_DETACH, WAIT_FOR_ANY_KIND = 16, 17, 0x40000000
LARGE_ROWS = '''
    @raftcs.service('org.test.NAME', timeout_ms=120_000)
    class Service:
        rows = raftcs.Table(int, bytes)

        @raftcs.command
        def put(self, ctx: raftcs.Context, key: int, version: int) -> None:
            self.rows[key] = bytes([version]) * 1_000_000
'''
LONG_KEYS = '''
    @raftcs.service('org.test.NAME', timeout_ms=120_000)
    class Service:
        rows = raftcs.Table(str, int)
        by_value = raftcs.Index(rows, '$row')

        @raftcs.command
        def put(self, ctx: raftcs.Context, first: int, count: int, version: int) -> None:
            for place in range(first, first + count):
                number = place * 0x9E3779B97F4A7C15 % (1 << 60)
                self.rows[f'{number:015x}' * 66] = hash((number, version)) % (1 << 60)
'''


@contextmanager
def stopped_thread(pid: int, name: str) -> Iterator[None]:
    thread = next(int(each.parent.name) for each in Path(f'/proc/{pid}/task').glob('*/comm')
                  if each.read_text().strip() == name)
    libc = ctypes.CDLL(None, use_errno=True)
    if libc.ptrace(PTRACE_ATTACH, thread, None, None) != 0:
        raise OSError(ctypes.get_errno(), f'cannot stop the thread {name}')
    os.waitpid(thread, WAIT_FOR_ANY_KIND)
    try:
        yield
    finally:
        if libc.ptrace(PTRACE_DETACH, thread, None, None) != 0:  # it was killed
            os.waitpid(thread, WAIT_FOR_ANY_KIND)


class Bursts(unittest.TestCase):
    def begin(self, limit_mib: int, source: str, names: list[str]) -> list[Any]:
        cleanups = self.enterContext(ExitStack())
        self.group, = create_cgroups(1, limit_mib * MIB, cleanups)
        self.peak_bytes = 0
        cleanups.callback(lambda: print(f'a peak of {self.peak_bytes // MIB} of {limit_mib} MiB'))
        self.cluster = cleanups.enter_context(LimitedCluster({1: self.group}))
        for name in names:
            self.cluster.install(1, f'{name}.run', program(source.replace('NAME', name)))
        self.cluster.found((1,))
        self.client = self.connect()
        return [self.connect().service(name) for name in names]

    def connect(self) -> Any:
        return self.cluster.connect(**{'client.request.timeout_ms': PATIENCE_S * 1000})

    def new_pool(self, threads: int) -> ThreadPoolExecutor:
        pool = ThreadPoolExecutor(threads)
        self.addCleanup(pool.shutdown, wait=False, cancel_futures=True)
        return pool

    def wait(self, what: str, condition: Callable[[], object]) -> None:
        def holds() -> object:
            self.peak_bytes = max(self.peak_bytes, self.group.used_bytes())
            self.assertEqual(self.group.oom_kills(), 0, 'the kernel has killed a process')
            return condition()
        support.wait_until(holds, what, seconds=PATIENCE_S)

    def finish(self, calls: list[Future[Any]]) -> None:
        self.wait('all calls', lambda: all(call.done() for call in calls))
        for call in calls:
            call.result()

    def is_delayed(self) -> bool:
        return 'applying is delayed' in self.cluster.servers[1].text()

    def test_ten_services_with_fifty_large_calls_each(self) -> None:
        services = self.begin(1024, LARGE_ROWS, [f's{number}' for number in range(10)])
        pools = [self.new_pool(50) for _ in services]
        self.finish([pool.submit(service.put, number % 16, number)
                     for number in range(150) for service, pool in zip(services, pools)])

    def test_a_stalled_snapshot_while_every_row_changes(self) -> None:
        service, = self.begin(1536, LONG_KEYS, ['long'])
        pool, batch = self.new_pool(4), 100
        service.put(0, batch, 0)
        before = self.client.admin('table_quota')['used_bytes']
        service.put(batch, batch, 0)
        quota = self.client.admin('table_quota')
        rows = int(0.97 * quota['quota_bytes']) * batch // (quota['used_bytes'] - before)

        def write_all(version: int) -> list[Future[Any]]:
            return [pool.submit(service.put, first, batch, version)
                    for first in range(0, rows, batch)]
        self.finish(write_all(0))
        self.client.admin('snapshot')
        service.put(0, batch, 1)
        with stopped_thread(self.cluster.servers[1].process.pid, 'rcs-snap'):
            snapshot = self.new_pool(1).submit(self.client.admin, 'snapshot')
            calls = write_all(2)
            self.wait('the delay', lambda: self.is_delayed() or calls[-1].done())
            self.assertIn('slow_snapshot',
                          [each['kind'] for each in self.cluster.status(1)['troubles']])
        self.finish([snapshot, *calls])
        self.cluster.servers[1].says('a snapshot no longer delays applying')


if __name__ == '__main__':
    unittest.main()
