#!/usr/bin/env python3
"""State files larger than their memory budget, on three servers with default settings. All are
killed under load, a member loses its files, and a backup is restored. Each must have all records.

    volume_files.py          300 MiB (scripts/volume.sh)
    volume_files.py --long   5 GiB

Prints the time of each step and the most memory that a server and its services took. Together
that must be less than 1 GiB while all members have their files.
"""
import argparse
import collections
import hashlib
import os
import sys
import time

from rig import ports, suite, support

RECORD_BYTES = 256 * 1024
IN_FLIGHT = 64
WAIT_S = 600
MEMORY_KIB = 1 << 20


def record(number):
    return hashlib.shake_128(str(number).encode()).digest(RECORD_BYTES)


def expect(found, wanted, what):
    if found != wanted:
        raise AssertionError(f'{what}: {found!r:.80} instead of {wanted!r:.80}')


def memory_kib(pid):
    with open(f'/proc/{pid}/status', encoding='ascii') as file:
        return next(int(line.split()[1]) for line in file if line.startswith('VmHWM'))


class VolumeOfFiles:
    def __init__(self, cluster, mebibytes):
        self.cluster = cluster
        self.wanted = mebibytes * (1 << 20) // RECORD_BYTES
        self.written = 0
        self.most_kib = collections.Counter()

    def step(self, name, run):
        begin = time.monotonic()
        run()
        for server in self.cluster.servers.values():
            if server.running():
                own = [('a server', server.process.pid)]
                own += [('a service', pid) for pid in support.processes_of(server.process.pid)]
                for kind, pid in own:
                    self.most_kib[kind] = max(self.most_kib[kind], memory_kib(pid))
        print(f'{time.monotonic() - begin:8.1f} s  {name}', flush=True)

    def write(self, until, meanwhile=None):
        """Writes with many commands in flight, and calls `meanwhile` after half of them."""
        with suite.raftcs.Client({'client.endpoints': self.cluster.endpoints}) as client:
            pending = collections.deque()
            half = (self.written + until) // 2
            for number in range(self.written, until):
                pending.append((number, client.start_submit('journal', record(number),
                                                            timeout=WAIT_S)))
                if number == half and meanwhile:
                    meanwhile()
                while len(pending) >= IN_FLIGHT or (number == until - 1 and pending):
                    sent, operation = pending.popleft()
                    expect(operation.result().data, str(sent).encode(), 'the number of a record')
        self.written = until

    def compare(self, endpoint, step=1):
        with suite.raftcs.Client({'client.endpoints': endpoint}) as client:
            for number in range(self.written - 1, -1, -step):
                found = client.query('journal', str(number).encode(), timeout=WAIT_S)
                if found.data != record(number):
                    raise AssertionError(f'record {number} at {endpoint} is another one')

    def compare_member(self, member, step=1):
        """Waits until the member's files have all records, and compares them."""
        endpoint = f'127.0.0.1:{self.cluster.client_ports[member]}'
        support.wait_until(lambda: self.cluster.files_of('journal', member).get('bytes', 0)
                           > self.written * RECORD_BYTES, f'the files of member {member}', WAIT_S)
        self.cluster.let_lead(member)
        self.compare(endpoint, step)

    def compare_all(self):  # files_memory_bytes is less than that
        self.cluster.converged()
        for member in self.cluster.servers:
            self.compare_member(member)

    def restart_all(self):
        for server in self.cluster.servers.values():
            server.kill()
        for server in self.cluster.servers.values():
            server.launch()
        for server in self.cluster.servers.values():
            server.wait_ready(WAIT_S)

    def first_answer(self):
        with suite.raftcs.Client({'client.endpoints': self.cluster.endpoints}) as client:
            found = client.query('journal', b'0', timeout=WAIT_S)
            expect(found.data, record(0), 'the first record')

    def lose_a_member(self):
        """A member with a new disk fetches all data from the others while writes continue."""
        leader = self.cluster.leader()
        lost = next(i for i in self.cluster.servers if i != leader)
        self.cluster.servers[lost].kill()
        for name in os.listdir(os.path.join(self.cluster.folder, f'node-{lost}')):
            if name.startswith('files-'):
                os.remove(os.path.join(self.cluster.folder, f'node-{lost}', name))
        self.cluster.servers[lost].start(WAIT_S)
        self.write(self.written + self.wanted // 8)
        self.compare_member(lost, step=7)

    def restore(self):
        backup = os.path.join(self.cluster.folder, 'backup')
        told = self.cluster.cli('backup', backup, timeout_ms=WAIT_S * 1000)
        expect(told.returncode, 0, told.stderr)
        client, peer = ports.free_ports(2)
        restored = support.Server(os.path.join(self.cluster.folder, 'restored.log'), [
            '--id', 7, '--data', os.path.join(self.cluster.folder, 'restored'), '--restore', backup,
            '--client-listen', f'tcp://127.0.0.1:{client}', '--plugins', self.cluster.plugins,
            '--peer-listen', f'tcp://127.0.0.1:{peer}'])
        restored.start(WAIT_S)
        try:
            self.compare(f'127.0.0.1:{client}', step=7)
        finally:
            restored.stop()

    def run(self):
        self.step(f'{self.wanted} records of 256 KiB, all killed in the middle',
                  lambda: self.write(self.wanted, self.restart_all))
        self.step('all compared', self.compare_all)
        self.step('all killed and started', self.restart_all)
        self.step('the first answer', self.first_answer)
        if self.tell_memory() >= MEMORY_KIB:
            raise AssertionError('a server and its service take 1 GiB or more')
        self.step('a member without its files', self.lose_a_member)
        self.step('a backup, restored', self.restore)
        self.step('more records', lambda: self.write(self.written + 50))
        self.step('all compared', self.compare_all)
        self.tell_memory()

    def tell_memory(self):
        print('most memory so far, MiB:',
              ', '.join(f'{kind} {kib >> 10}' for kind, kib in sorted(self.most_kib.items())))
        return sum(self.most_kib.values())


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument('--long', action='store_true', help='5 GiB')
    mebibytes = 5 * 1024 if parser.parse_args().long else 300
    with support.Cluster(3) as cluster:
        cluster.add_service('journal', 'org.example.journal', 'journal.so')
        VolumeOfFiles(cluster, mebibytes).run()
    return 0


if __name__ == '__main__':
    sys.exit(main())
