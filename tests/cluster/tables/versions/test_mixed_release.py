"""Upgrades a cluster with table data from the previous release.

Two banks of that release are never rebuilt: a plugin compiled with its headers, and a Python
program on its library. Each acknowledged transfer is stored once, and timers fire.
"""
import json
import shutil
import sys
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from rig.table_cluster import BUILD, BUILT, TableCluster, raftcs, support

from raftcs.msgpack import pack, unpack

RELEASE = Path(support.EARLIER_BUILD)
BANKS = ('bank', 'pybank')
NODES = (1, 2, 3)
CENTS = 1_000_000
SETTINGS = ('snapshot.entries=60', 'snapshot.trailing_entries=0', 'log.segment_bytes=65536',
            'raft.election_timeout_ms=1000')
PRELUDE = '''#!/usr/bin/env python3
import os, sys
sys.path.insert(0, '{release}/python')
os.environ['RAFTCS_LIBRARY'] = '{release}/libraftcs.so'
'''
CHECK = '''
libraries = {{line.split()[-1] for line in open('/proc/self/maps') if 'libraftcs' in line}}
assert libraries == {{os.path.realpath('{release}/libraftcs.so')}}, libraries
'''


def python_bank(release):
    source = (release / 'bank.py').read_text().replace('org.test.bank', 'org.test.pybank')
    source = source.replace('import raftcs\n', 'import raftcs\n' + CHECK.format(release=release))
    return (PRELUDE.format(release=release) + source).encode()


def call(send, bank, *words):
    reply = send(bank, pack(list(words)))
    assert reply.app_code == 0, reply.data
    return unpack(reply.data)


class MixedRelease(unittest.TestCase):
    def test_upgrade_roll_back_and_raise_the_level(self):
        with TableCluster(3, SETTINGS) as self.cluster:
            self.found()
            self.under_load(self.upgrade)

    def found(self):
        cluster = self.cluster
        members = ','.join(f'{n}=tcp://{cluster.peer[n]}/tcp://{cluster.client[n]}' for n in NODES)
        for node in NODES:
            cluster.install(node, 'bank.so', (RELEASE / 'bank.so').read_bytes())
            cluster.install(node, 'pybank.run', python_bank(RELEASE))
            cluster.servers[node] = cluster.server(node, '--cluster', members)
            self.start(node, RELEASE)
        cluster.in_cluster = set(NODES)
        cluster.wait('the banks', lambda: set(BANKS) <= set(
            cluster.cli('service', 'list').stdout.split()))
        self.client = self.connect()
        for bank in BANKS:
            for name in 'ab':
                call(self.client.submit, bank, 'open', name, CENTS)
        self.keyed = {}
        self.check_keys()

    def check_keys(self):
        """Adds an idempotency key to each bank, and retries all of them."""
        name = f'account-{len(self.keyed)}'
        for bank in BANKS:
            self.keyed[bank, name] = self.client.submit(bank, pack(['open', name, 0]), name=name)
        for (bank, name), first in self.keyed.items():
            again = self.client.submit(bank, pack(['open', name, 0]), name=name)
            self.assertEqual((again.app_code, again.data, again.index),
                             (0, first.data, first.index))
            with self.assertRaises(raftcs.errors.Misuse):
                self.client.submit(bank, pack(['open', name, 1]), name=name)

    def expire_keys(self):
        self.verify()
        self.cluster.must('service', 'keys', 'bank', '--keep', '1s')
        support.wait_until(lambda: self.client.admin('service_keys', {'name': 'bank'})['keys'] == 0,
                           'the expiry of the keys of both releases')

    def connect(self, node=None):
        return self.cluster.connect(node, **{'client.session_timeout_ms': 60_000})

    def start(self, node, build):
        shutil.copy(build / 'plugins-out/kv.so', self.cluster.folder_of(node))
        server = self.cluster.servers[node]
        server.arguments[len(support.WITH_US)] = str(build / 'bin/raftcs-server')
        server.start()

    def under_load(self, steps):
        self.acknowledged = {bank: [] for bank in BANKS}
        self.is_over = threading.Event()
        self.is_quiet = threading.Lock()
        with ThreadPoolExecutor() as pool:
            self.load = pool.submit(self.transfer, self.connect())
            try:
                steps()
            finally:
                self.is_over.set()
            self.load.result()

    def transfer(self, client):
        while not self.is_over.wait(0.02):
            with self.is_quiet:
                for bank, transfers in self.acknowledged.items():
                    # Some rows are too large for a page, and they fill the log's segments.
                    tag = str(len(transfers)).ljust(len(transfers) % 5 * 1000)
                    made = call(client.submit, bank, 'transfer', 'a', 'b', 1, tag)
                    transfers.append({'tag': tag, 'id': made})

    def make_progress(self):
        transfers = self.acknowledged[BANKS[-1]]
        goal = len(transfers) + 3
        support.wait_until(lambda: self.load.done() or len(transfers) >= goal, 'transfers')
        if self.load.done():
            self.load.result()

    def let_lead(self, node):
        self.cluster.wait(f'node {node} to lead', lambda: self.cluster.leader() == node or
                          self.cluster.cli('leader', 'transfer', node).returncode == 0)
        self.make_progress()

    def replace_leader(self, node, build):
        """Kills it while timers are set. It returns after compaction, so it needs a snapshot."""
        cluster = self.cluster
        self.let_lead(node)
        for bank in BANKS:
            call(self.client.submit, bank, 'remind', 1000)
        cluster.servers[node].kill()
        self.assertNotIn('diverged', cluster.servers[node].text())
        self.make_progress()
        pushes = []

        def have_timers_fired():
            pushes.extend(unpack(each.data) for each in self.client.server_requests(0.1))
            return len(pushes) >= len(BANKS)
        support.wait_until(have_timers_fired, 'the timers')
        self.assertEqual(pushes, [['total', 2 * CENTS]] * len(BANKS))
        others = set(NODES) - {node}
        missed = max(self.status(other)['last_index'] for other in others) + 1
        cluster.wait('log compaction',
                     lambda: all(self.status(other)['first_index'] > missed for other in others))
        self.start(node, build)
        self.verify()

    def restart(self, node, build):
        self.assertEqual(self.cluster.servers[node].stop(), 0)
        self.assertNotIn('diverged', self.cluster.servers[node].text())
        self.start(node, build)
        self.let_lead(node)

    def status(self, node):
        return self.client.admin('status', endpoint=self.cluster.client[node])

    def verify(self):
        """Each member reads its own rows with its own workers, and all have one state hash."""
        self.check_keys()
        with self.is_quiet:
            self.cluster.must('status', '--converged', timeout_ms=60_000)
            for node in NODES:
                reader = self.connect(node)
                for bank, transfers in self.acknowledged.items():
                    self.assertTrue(call(reader.query, bank, 'transfers', 'a') == transfers[::-1])
                    self.assertEqual(call(reader.query, bank, 'total'), 2 * CENTS)
                    self.assertEqual(call(reader.query, bank, 'account', 'b')['cents'],
                                     CENTS + len(transfers))
                reader.close()

    def upgrade(self):
        level = self.status(self.cluster.leader())['level']
        self.assertEqual(level, support.EARLIER_LEVEL)
        self.restart(1, BUILD)
        self.replace_leader(1, BUILD)  # only the earlier release can take over
        self.cluster.must('table', 'import', 'bank', '/dev/null', '--dry-run')
        self.restart(2, BUILD)
        # All members must store this key, or none.
        self.client.submit('bank', pack(['unknown']), name='key')
        self.assertEqual(self.client.submit('bank', pack(['other']), name='key').data,
                         b'no such method')
        self.replace_leader(3, RELEASE)  # only the current release can take over
        self.cluster.cli('level', 'raise')
        self.restart(2, RELEASE)
        self.assertEqual(self.status(2)['level'], level)
        self.restart(2, BUILD)
        self.restart(3, BUILD)
        export = Path(self.cluster.folder, 'export')
        self.cluster.must('service', 'export', 'pybank', export)
        advance = 'table', 'import', 'bank', '/dev/null', '--advance-index', 1_000_000
        self.cluster.must('level', 'raise')
        self.cluster.must(*advance)
        self.replace_leader(3, BUILD)
        self.assertGreater(self.status(3)['level'], level)
        exported = self.cluster.must('-o', 'json', 'table', 'export', 'bank', f'{export}.jsonl')
        self.assertGreater(json.loads(exported.stdout)['ctx_index'], advance[-1])
        self.assertTrue(call(self.client.query, 'bank', '$methods')[1]['takes_names'])
        # A call that was prepared under newer code can meet either bank after a rollback.
        for bank in BANKS:
            def open_by(names):
                return self.client.submit(bank, b'\x95\xa4open\xd7\x01argnames' + pack(names) +
                                          pack(0) + pack('c'))
            self.assertEqual(open_by(['cents', 'name']).app_code, 0)
            self.assertEqual(call(self.client.query, bank, 'account', 'c')['cents'], 0)
        self.assertIn(b"there is no argument 'euros'", open_by(['euros', 'name']).data)
        self.cluster.must('service', 'import', 'moved', export)
        call(self.client.submit, 'moved', 'remind', 1)
        self.assertEqual(unpack(next(iter(self.client.server_requests(60))).data),
                         ['total', 2 * CENTS])
        self.cluster.must('service', 'drop', 'moved', '--yes')
        self.expire_keys()


class PlainC(unittest.TestCase):
    def test_the_previous_release_runs_a_plugin_with_handles(self):
        with TableCluster(1, SETTINGS) as cluster:
            shutil.copy(RELEASE / 'plugins-out/kv.so', cluster.folder_of(1))
            cluster.install(1, 'bank.so', (BUILT / 'tables_c_bank_1.so').read_bytes())
            server = cluster.servers[1] = cluster.server(1)
            server.arguments[len(support.WITH_US)] = str(RELEASE / 'bin/raftcs-server')
            server.start()
            cluster.in_cluster = {1}
            self.assertEqual(call(cluster.connect().query, 'bank', 'total'), 0)


if __name__ == '__main__':
    if not support.EARLIER_BUILD:
        print(support.NO_EARLIER_BUILD)
        sys.exit(77)
    unittest.main()
