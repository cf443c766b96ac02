#!/usr/bin/env python3
"""Realistic data volumes on servers with default settings, through restarts of each node and all.

    volume.py          the short form
    volume.py --long   the full amounts (scripts/volume.sh)

Each value is derived from its key, so that all data can be verified on every node afterwards.
Prints the time of each step and the peak memory of a server.
"""
import argparse
import collections
import concurrent.futures
import hashlib
import re
import sys
import time

from rig import suite, support
from raftcs import kv, queue

SHORT = {'sessions': 10_000, 'entries': 17_000, 'jobs': 20_000, 'commands': 100_000,
         'mebibytes': 300}
LONG = {'sessions': 10_000, 'entries': 200_000, 'jobs': 100_000, 'commands': 1_000_000,
        'mebibytes': 1_200}
VALUE_BYTES = 256 * 1024
IN_FLIGHT = 256
WAIT_S = 600


def value_of(key):
    return hashlib.shake_128(key.encode()).digest(VALUE_BYTES)


def job_of(number):
    return f'job {number}'.encode()


def expect(found, wanted, what):
    if found != wanted:
        raise AssertionError(f'{what}: {found} instead of {wanted}')


class Volume:
    def __init__(self, cluster, amounts):
        self.cluster = cluster
        self.amounts = amounts
        self.clients = []
        self.memory_kib = collections.defaultdict(int)  # of each server
        self.counters = {}  # name: value
        self.big_keys = []

    # --- measuring ------------------------------------------------------------------------

    def step(self, name, run):
        begin = time.monotonic()
        run()
        self.note_memory()
        print(f'{time.monotonic() - begin:8.1f} s  {name}', flush=True)

    def note_memory(self):
        for i, server in self.cluster.servers.items():
            if not server.running():
                continue
            with open(f'/proc/{server.process.pid}/status', encoding='ascii') as f:
                kib = int(re.search(r'VmHWM:\s+(\d+)', f.read()).group(1))
            self.memory_kib[i] = max(self.memory_kib[i], kib)

    # --- writing --------------------------------------------------------------------------

    def config(self):
        return {'client.endpoints': ','.join(self.cluster.addresses.values())}

    def client(self):
        return suite.raftcs.Client(self.config()).wait_connected(WAIT_S)

    def submit_all(self, client, service, commands):
        """Submits with many commands in flight. Each must be applied."""
        pending = collections.deque()
        for command in commands:
            pending.append(client.start_submit(service, command, timeout=WAIT_S))
            if len(pending) >= IN_FLIGHT:
                expect(pending.popleft().result().app_code, 0, 'a command')
        for operation in pending:
            expect(operation.result().app_code, 0, 'a command')

    def count(self, name, times, window):
        done = self.cluster.cli('kv', 'count', name, '--times', times, '--window', window,
                                timeout_ms=WAIT_S * 1000)
        expect(done.returncode, 0, done.stderr)
        self.counters[name] = times

    def open_sessions(self):
        config = self.config()
        self.clients = [suite.raftcs.Client(config) for _ in range(self.amounts['sessions'])]
        for client in self.clients:
            client.wait_connected(WAIT_S)

    def use_sessions(self):
        """Each session adds 1 to one counter, which reveals a lost session or a duplicate."""
        pending = [client.start_submit('kv', kv.incr('sessions').payload, timeout=WAIT_S)
                   for client in self.clients]
        for operation in pending:
            expect(operation.result().app_code, 0, 'a command')
        self.counters['sessions'] = self.counters.get('sessions', 0) + len(self.clients)

    def put_jobs(self):
        with self.client() as client:
            queue.Queue(client).create('work')
            numbers = range(self.amounts['jobs'])
            self.submit_all(client, 'queue',
                            (suite.msgpack.pack(['put', 'work', job_of(n), 0, 0]) for n in numbers))

    def put_values(self):
        self.big_keys = [f'big-{n:06}' for n in
                         range(self.amounts['mebibytes'] * (1 << 20) // VALUE_BYTES)]
        with self.client() as client:
            self.submit_all(client, 'kv', (kv.put(k, value_of(k)).payload for k in self.big_keys))

    # --- reading --------------------------------------------------------------------------

    def compare(self):
        """Checks that every node has all data, by making each the leader in turn and reading it."""
        self.cluster.converged()
        for node in self.cluster.servers:
            if self.cluster.leader() != node:
                moved = self.cluster.cli('leader', 'transfer', node)
                expect(moved.returncode, 0, moved.stderr)
            with self.client() as client:
                self.compare_keys(kv.Kv(client))
                self.compare_jobs(queue.Queue(client))

    def compare_keys(self, store):
        wanted = {key: str(n).encode() for key, n in self.counters.items()}
        first, seen = '', 0
        while first is not None:
            page = store.range(first, None, timeout=WAIT_S)
            for key, value in page.entries:
                name = key.decode()
                if value != (wanted.get(name) or value_of(name)):
                    raise AssertionError(f'{name} has another value')
                seen += 1
            first = page.entries[-1][0] + b'\0' if page.more else None
        expect(seen, len(wanted) + len(self.big_keys), 'keys')

    def compare_jobs(self, jobs):
        after, seen = 0, 0
        while True:
            rows = jobs.jobs('work', after=after, payloads=True, timeout=WAIT_S)
            if not rows:
                return expect(seen, self.amounts['jobs'], 'jobs')
            for row in rows:
                expect(row['payload'], job_of(seen), 'a job')
                seen += 1
            after = rows[-1]['job']

    # --- the scenario ---------------------------------------------------------------------

    def follower(self):
        leader = self.cluster.leader()
        return next(i for i in self.cluster.servers if i != leader)

    def while_away(self, work):
        away = self.follower()
        self.cluster.servers[away].kill()
        work()
        self.cluster.servers[away].start(WAIT_S)
        self.cluster.converged()

    def restart_each(self):  # kReportNs
        for server in self.cluster.servers.values():
            expect(server.stop(WAIT_S), 0, 'the exit code of a server')
            server.start(WAIT_S)
            self.cluster.converged()

    def restart_all(self):
        for server in self.cluster.servers.values():
            server.kill()
        for server in self.cluster.servers.values():
            server.launch()
        for server in self.cluster.servers.values():
            server.wait_ready(WAIT_S)

    def kill_leader(self):
        leader = self.cluster.leader()
        self.cluster.servers[leader].kill()
        self.use_sessions()
        self.cluster.servers[leader].start(WAIT_S)

    def run(self):
        a = self.amounts
        self.step(f"{a['sessions']} sessions", self.open_sessions)
        self.step('one command of each', self.use_sessions)
        self.step(f"{a['entries']} log entries, a follower away",
                  lambda: self.while_away(lambda: self.count('entries', a['entries'], 1)))
        self.step('restart of all', self.restart_all)
        self.step('one command of each session', self.use_sessions)
        self.step(f"{a['jobs']} jobs", self.put_jobs)
        self.step(f"{a['commands']} commands of a session",
                  lambda: self.count('commands', a['commands'], 1000))
        self.step(f"{a['mebibytes']} MiB of values, a follower away",
                  lambda: self.while_away(self.put_values))
        self.step('all compared', self.compare)
        self.step('the leader killed, one command of each session', self.kill_leader)
        self.step('restart of each', self.restart_each)
        self.step('restart of all', self.restart_all)
        self.step('one command of each session', self.use_sessions)
        self.step('all compared', self.compare)
        self.step('all sessions closed', self.close_sessions)
        print('most memory of each server, MiB:',
              ', '.join(str(kib >> 10) for _, kib in sorted(self.memory_kib.items())))

    def close_sessions(self):
        with concurrent.futures.ThreadPoolExecutor(64) as pool:
            for closed in [pool.submit(client.close) for client in self.clients]:
                closed.result()


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument('--long', action='store_true', help='the full amounts')
    amounts = LONG if parser.parse_args().long else SHORT
    with support.Cluster(3, plugins=('kv.so', 'queue.so')) as cluster:
        Volume(cluster, amounts).run()
    return 0


if __name__ == '__main__':
    sys.exit(main())
