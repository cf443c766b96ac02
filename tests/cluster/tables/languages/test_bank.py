"""test_bank.py LANGUAGE: a bank under load through faults, deployments, a new member and a restore.

Money is conserved, and every acknowledged transfer is there once, with the id that its caller got.
With RAFTCS_SANITIZED_DIR, the nodes and the bank come from that build, and must report nothing.
"""
import json
import os
import random
import sys
import tempfile
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from rig.table_cluster import BUILT, TABLES, TableCluster, raftcs, support

from raftcs.msgpack import pack, unpack

LANGUAGE = sys.argv.pop(1)
ACCOUNTS = 'abcde'
TOTAL = 1000 * len(ACCOUNTS)
# The runtimes of Go and Java handle a segmentation fault, and end the process in their own way.
CRASH = 'the call crashed' if LANGUAGE in ('go', 'java') else 'signal 11'
IS_LIBRARY = LANGUAGE in ('c', 'cpp')
SUFFIX = '.so' if IS_LIBRARY else '.run'
SANITIZED = os.environ.get('RAFTCS_SANITIZED_DIR')
PROGRAMS = Path(SANITIZED, 'tests/cluster/tables') if SANITIZED else BUILT
if SANITIZED:
    support.SERVER = f'{SANITIZED}/bin/raftcs-server'


def code(version):
    if IS_LIBRARY:
        name = 'c_bank' if LANGUAGE == 'c' else 'bank'
        return (PROGRAMS / f'tables_{name}_{version}.so').read_bytes()
    if LANGUAGE != 'python':
        return (BUILT / f'{LANGUAGE}_bank_{version}').read_bytes()
    lines = (TABLES / 'python/bank.py').read_text().splitlines(keepends=True)
    return ''.join(each for each in lines if f'# version {3 - version}' not in each).encode()


def call(client, method, *arguments, **options):
    """Without the description, which changes with the deployments."""
    send = client.submit if method in ('open', 'transfer', 'misbehave', 'remind') else client.query
    reply = send('bank', pack([method, *arguments]), **options)
    if reply.app_code != 0:
        raise raftcs.Refused(reply.app_code, reply.data.decode())
    return unpack(reply.data)


class Bank(unittest.TestCase):
    def setUp(self):
        """A worker's death is no failure of this test, so the sanitizers report into files."""
        if not SANITIZED:
            return
        reports = Path(self.enterContext(tempfile.TemporaryDirectory()))
        for name in ('ASAN_OPTIONS', 'UBSAN_OPTIONS'):  # `misbehave` raises SIGSEGV
            os.environ[name] = f'{os.environ.get(name, "")}:handle_segv=0:log_path={reports}/report'
        self.addCleanup(
            lambda: self.assertEqual(''.join(each.read_text() for each in reports.iterdir()), ''))

    def test_plugin(self):
        self.run_bank(is_embedded=False)

    def test_embedded(self):
        self.run_bank(is_embedded=True)

    def run_bank(self, is_embedded):
        self.is_embedded = is_embedded
        self.acknowledged = {}
        self.kills, self.failed_totals = 0, []
        self.stop = threading.Event()
        with TableCluster(5) as self.cluster, ThreadPoolExecutor() as pool:
            for node in range(1, 6):
                self.install(node, 1)
            self.cluster.found((1, 2, 3))
            self.client = self.cluster.connect()
            for name in ACCOUNTS:
                call(self.client, 'open', name, 1000)
            self.loads = [pool.submit(self.load, self.cluster.connect(), seed) for seed in range(3)]
            try:
                self.misbehave()
                self.kill_the_leader()
                self.deploy(2, forgets_one=True)
                newer = self.cluster.connect().service('bank')
                self.acknowledged['newer'] = newer.transfer('a', 'a', 0, 'newer')
                self.assertEqual(call(self.client, 'account', 'a')['holder'], 'owner of a')
                credits = self.credits()
                self.kill_the_leader()
                self.deploy(1)
                self.acknowledged['rolled back'] = newer.transfer('a', 'a', 0, 'rolled back')
                if not is_embedded:
                    self.restart_with_a_bad_file()
                self.add_a_member()
                self.deploy(2, in_place=True)
            finally:
                self.stop.set()
            for load in self.loads:
                load.result()
            self.assertGreater(self.credits(), credits)
            self.check_books(self.client)
            self.cluster.must('status', '--converged', timeout_ms=60_000)
            self.cluster.must('status', '--check')
            self.restore()
            if SANITIZED:  # only a node that exits normally reports its leaks
                for server in self.cluster.servers.values():
                    server.stop()

    def load(self, client, seed):
        """Any error but the expected ones ends the test."""
        choose = random.Random(seed)
        for n in range(sys.maxsize):
            if self.stop.wait(0.005):
                return
            tag, (source, target) = f'{seed}-{n}', choose.sample(ACCOUNTS, 2)
            try:
                self.acknowledged[tag] = call(client, 'transfer', source, target,
                                              choose.randrange(600), tag)
            except raftcs.Refused as refusal:
                self.assertEqual(refusal.code, 1)
            except raftcs.errors.PluginFailed as failure:  # it was resent to the killed node
                self.assertTrue(self.is_embedded and 'process ended' in str(failure), failure)
            if n % 10 == 0:
                self.assertEqual(self.total(client, stale=n % 20 == 0), TOTAL)

    def total(self, client, **options):
        """A node with embedded code fails the query once that it was running when it was killed."""
        try:
            return call(client, 'total', **options)
        except raftcs.errors.PluginFailed as failure:
            self.assertTrue(self.is_embedded and 'process ended' in str(failure), failure)
            self.failed_totals.append(failure)
            self.assertLessEqual(len(self.failed_totals), self.kills)
            return self.total(client, **options)

    def progress(self):
        goal = len(self.acknowledged) + 30
        support.wait_until(lambda: len(self.acknowledged) >= goal or
                           any(each.done() and each.result() for each in self.loads), 'transfers')

    def credits(self):
        return sum(call(self.client, 'account', name)['credits'] for name in ACCOUNTS)

    def install(self, node, version, in_place=False):
        if not self.is_embedded:
            return self.cluster.install(node, 'bank' + SUFFIX, code(version), in_place)
        path = Path(self.cluster.folder, f'bank-{node}-{version}{SUFFIX}')
        if not path.exists():
            path.write_bytes(code(version))
            path.chmod(0o755)
        self.cluster.embedded[node] = [PROGRAMS / 'tables_node', path] if IS_LIBRARY else [path]
        self.cluster.embedded[node].append(f'plugins.build_id=bank-{version}')

    def misbehave(self):
        reasons = {'an exception': 'an exception'}
        if not self.is_embedded:
            reasons.update(segfault=CRASH, loop='deadline of 2000 ms')
        for how, reason in reasons.items():
            with self.assertRaisesRegex(raftcs.errors.PluginFailed, reason) as caught:
                call(self.client, 'misbehave', how, name='one key for all')
            self.assertEqual(caught.exception.outcome, raftcs.NOT_APPLIED)
            self.progress()
        with self.assertRaises(raftcs.errors.PluginFailed):
            call(self.client, 'transfer', 'a', 'nobody', 1, 'lost', name='one key for all')
        for _ in range(2):
            made = call(self.client, 'transfer', 'a', 'a', 0, 'keyed', name='one key for all')
            self.assertEqual(self.acknowledged.setdefault('keyed', made), made)

    def kill_the_leader(self):
        """A timer that was set before fires under the next leader."""
        call(self.client, 'remind', 300)
        leader = self.cluster.servers[self.cluster.leader()]
        self.kills += 1
        leader.kill()
        self.assertEqual(unpack(next(self.client.server_requests(60)).data), ['total', TOTAL])
        self.progress()
        leader.start()

    def is_protected(self):
        listing = json.loads(self.cluster.must('-o', 'json', 'deployment', 'list', 'bank').stdout)
        is_launcher = not self.is_embedded and code(1).startswith(b'#!/bin/sh')
        self.assertEqual(listing['protected'], not is_launcher)
        return listing['protected']

    def deploy(self, version, in_place=False, forgets_one=False):
        cluster = self.cluster
        nodes = random.Random(version).sample(sorted(cluster.in_cluster), len(cluster.in_cluster))
        for node in nodes:
            if node == nodes[-1] and forgets_one and self.is_protected():
                self.offer_leadership_to_the_forgotten(node)
            self.install(node, version, in_place)
            if self.is_embedded:
                cluster.servers[node].stop()
                cluster.servers[node] = cluster.server(node).start()
            self.progress()
        wanted = (['--build-id', f'bank-{version}'] if self.is_embedded
                  else [cluster.folder_of(nodes[0]) / f'bank{SUFFIX}'])
        cluster.must('deployment', 'wait', 'bank', *wanted, timeout_ms=90_000)
        for node in nodes:
            self.assertEqual(call(cluster.connect(node), 'version'), version)

    def offer_leadership_to_the_forgotten(self, node):
        cluster = self.cluster
        cluster.wait('the fault of the forgotten member',
                     lambda: (cluster.fault(node, 'bank') or {}).get('code') == 'code_superseded')
        cluster.wait('its turn', lambda: cluster.cli('leader', 'transfer', node).returncode == 0)
        # Version 1 would refuse the last argument.
        self.acknowledged['new'] = call(self.client, 'transfer', 'a', 'a', 0, 'new', 2)

    def restart_with_a_bad_file(self):
        cluster = self.cluster
        is_protected = self.is_protected()
        for node in cluster.in_cluster:
            cluster.install(node, 'bank' + SUFFIX, b'no program')
        cluster.wait('the refusals', lambda: all(
            (cluster.fault(node, 'bank') or {}).get('code') == 'deployment_refused'
            for node in cluster.in_cluster))
        cluster.wait('the copies', lambda: all(
            cluster.code(node, 'bank')['survives_restart'] == is_protected
            for node in cluster.in_cluster))
        if not is_protected:
            return
        for node in cluster.in_cluster:
            cluster.servers[node].stop()
            cluster.servers[node].start()
            self.assertEqual(call(cluster.connect(node), 'version'), 1)
            self.progress()

    def add_a_member(self):
        cluster = self.cluster
        cluster.add_voter(4)
        cluster.wait('node 4 to lead', lambda: cluster.cli('leader', 'transfer', 4).returncode == 0)
        self.progress()

    def check_books(self, client):
        self.assertEqual(self.total(client), TOTAL)
        found = [(each['tag'], each['id'])
                 for source in ACCOUNTS for each in call(client, 'transfers', source)]
        self.assertEqual(sorted(found), sorted(self.acknowledged.items()))

    def restore(self):
        cluster = self.cluster
        backup = Path(cluster.folder, 'backup')
        cluster.must('backup', backup)
        cluster.servers[5] = cluster.server(5, '--restore', backup).start()
        cluster.in_cluster = {5}
        client = cluster.connect()
        self.acknowledged['restored'] = call(client, 'transfer', 'a', 'a', 0, 'restored')
        self.assertEqual(call(client, 'transfers', 'a')[0]['tag'], 'restored')
        self.check_books(client)


if __name__ == '__main__':
    unittest.main()
