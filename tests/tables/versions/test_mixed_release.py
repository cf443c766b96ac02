"""Upgrades a cluster with table data from each earlier release that has table services.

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

from rig.table_cluster import BUILD, BUILT, TableCluster, program, raftcs, support

from raftcs.msgpack import pack, unpack

RELEASES = [Path(each) for each in support.EARLIER_BUILDS if Path(each, 'bank.so').exists()]
LEVELS = {release: support.release_of(release)[1] for release in RELEASES}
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
        for self.release in RELEASES:
            with self.subTest(self.release.name), TableCluster(3, SETTINGS) as self.cluster:
                self.found()
                self.under_load(self.upgrade)

    def found(self):
        cluster = self.cluster
        members = ','.join(f'{n}=tcp://{cluster.peer[n]}/tcp://{cluster.client[n]}' for n in NODES)
        for node in NODES:
            cluster.install(node, 'bank.so', (self.release / 'bank.so').read_bytes())
            cluster.install(node, 'pybank.run', python_bank(self.release))
            cluster.servers[node] = cluster.server(node, '--cluster', members)
            self.start(node, self.release)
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

    def share_the_quota(self):
        """The fixed limits of a cluster from below level 9 stay until an admin sets the quota."""
        quota = self.client.admin('table_quota')
        self.assertEqual(quota['shared'], LEVELS[self.release] >= 9)
        limits = [quota['parts'][part]['limit_bytes'] for part in ('keys', 'replies', 'pushes')]
        if not quota['shared']:
            self.assertEqual(limits, [512 << 20, 4 << 30, 4 << 30])
        quota = json.loads(self.cluster.must('-o', 'json', 'table', 'quota', 'auto').stdout)
        self.assertTrue(quota['shared'])
        self.assertEqual(quota['parts']['keys']['limit_bytes'], (quota['quota_bytes'] + 1) // 2)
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
        self.assertEqual(level, LEVELS[self.release])
        self.restart(1, BUILD)
        self.replace_leader(1, BUILD)  # only the earlier release can take over
        if level >= 9:  # Such a leader cannot choose the target of the jump.
            self.cluster.must('table', 'import', 'bank', '/dev/null', '--dry-run')
        self.restart(2, BUILD)
        # All members must store this key, or none.
        self.client.submit('bank', pack(['unknown']), name='key')
        if level < 8:
            with self.assertRaisesRegex(Exception, 'used for another command'):
                self.client.submit('bank', pack(['other']), name='key')
        else:
            self.assertEqual(self.client.submit('bank', pack(['other']), name='key').data,
                             b'no such method')
        self.replace_leader(3, self.release)  # only the current release can take over
        self.cluster.cli('level', 'raise')
        self.restart(2, self.release)
        self.assertEqual(self.status(2)['level'], level)
        self.restart(2, BUILD)
        self.restart(3, BUILD)
        description = call(self.client.query, 'bank', '$methods')[1]
        self.assertEqual('takes_names' in description, level >= 8)
        export = Path(self.cluster.folder, 'export')
        # The earlier release would halt at these, or ignore them.
        self.cluster.must('service', 'export', 'pybank', export)
        advance = 'table', 'import', 'bank', '/dev/null', '--advance-index', 1_000_000
        for needed, words in ((8, ('service', 'import', 'moved', export)),
                              (8, ('timer', 'pause', 'bank')), (9, advance),
                              (9, ('service', 'keys', 'bank', '--keep', '1h'))):
            if level < needed:
                self.assertIn('raftcs level raise', self.cluster.cli(*words).stderr)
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
        if level < 8:
            with self.assertRaisesRegex(Exception, "there is no argument 'euros'"):
                open_by(['euros', 'name'])
        else:
            self.assertIn(b"there is no argument 'euros'", open_by(['euros', 'name']).data)
        self.cluster.must('service', 'import', 'moved', export)
        call(self.client.submit, 'moved', 'remind', 1)
        self.assertEqual(unpack(next(iter(self.client.server_requests(60))).data),
                         ['total', 2 * CENTS])
        self.cluster.must('service', 'drop', 'moved', '--yes')
        self.share_the_quota()
        if level < 8:
            self.deploy_a_moved_argument()

    def deploy_a_moved_argument(self):
        """The raised level has adopted the code. A service of release 0.5 is held too."""
        cluster = self.cluster
        moved = python_bank(self.release).replace(
            b'name: str, cents: int', b'cents: int, name: str')
        for node in NODES:
            cluster.install(node, 'pybank.run', moved)
        wait = ('deployment', 'wait', 'pybank', cluster.folder_of(1) / 'pybank.run')
        advice = cluster.cli(*wait, timeout_ms=60_000).stderr
        self.assertIn('which is held', advice)
        cluster.must('deployment', 'accept', 'pybank', advice.split()[-1])
        cluster.wait('the deployment', lambda: cluster.cli(*wait).returncode == 0)
        self.assertRegex(cluster.must('deployment', 'list', 'pybank').stdout,
                         "(?s)adopted.*warning: command open: 'cents' moves.*unprotected")
        self.assertNotIn('unprotected', cluster.must('deployment', 'list', 'bank').stdout)


class PlainC(unittest.TestCase):
    def test_an_earlier_release_runs_or_refuses_a_plugin_with_handles(self):
        for release in RELEASES:
            with self.subTest(release.name), TableCluster(1, SETTINGS) as cluster:
                shutil.copy(release / 'plugins-out/kv.so', cluster.folder_of(1))
                cluster.install(1, 'bank.so', (BUILT / 'tables_c_bank_1.so').read_bytes())
                server = cluster.servers[1] = cluster.server(1)
                server.arguments[len(support.WITH_US)] = str(release / 'bin/raftcs-server')
                server.start()
                if LEVELS[release] < 8:
                    server.says('bank.so is refused', 'needs minor version')
                else:
                    cluster.in_cluster = {1}
                    self.assertEqual(call(cluster.connect().query, 'bank', 'total'), 0)


class NamedKeys(unittest.TestCase):
    def test_an_earlier_release_reads_a_schema_with_the_names_of_a_key(self):
        code = program('''
            from typing import NamedTuple
            @raftcs.service('org.test.lines')
            class Service:
                lines = raftcs.Table(NamedTuple('Key', [('order', str), ('item', str)]), int)
                @raftcs.command
                def add(self, ctx: raftcs.Context) -> int:
                    self.lines['a', 'b'] = self.lines.get(('a', 'b'), 0) + 1
                    return self.lines['a', 'b']
        ''')
        for release in RELEASES:
            earlier = PRELUDE.format(release=release).encode() + code
            with self.subTest(release.name), TableCluster(1, SETTINGS) as cluster:
                shutil.copy(release / 'plugins-out/kv.so', cluster.folder_of(1))
                server = cluster.servers[1] = cluster.server(1)
                cluster.in_cluster = {1}
                steps = ((release, earlier), (BUILD, code), (BUILD, earlier), (release, earlier))
                for count, (build, content) in enumerate(steps, 1):
                    cluster.install(1, 'lines.run', content)
                    server.arguments[len(support.WITH_US)] = str(build / 'bin/raftcs-server')
                    server.start()
                    cluster.wait('the service', lambda: 'lines' in
                                 cluster.cli('service', 'list').stdout.split())
                    self.assertEqual(call(cluster.connect().submit, 'lines', 'add'), count)
                    self.assertEqual(server.stop(), 0)


if __name__ == '__main__':
    if not RELEASES:
        print(support.NO_EARLIER_BUILD)
        sys.exit(77)
    unittest.main()
