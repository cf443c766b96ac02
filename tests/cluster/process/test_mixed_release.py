#!/usr/bin/env python3
"""Upgrades a cluster of the previous release node by node and rolls it back, while clients of
both releases write to kv, SQL and a user's plugin. Every command is applied exactly once."""
import json
import os
import pathlib
import re
import shutil
import subprocess
import sys
import unittest

from rig import members, support

HERE = pathlib.Path(__file__).resolve().parent
BUILDS = {'earlier': pathlib.Path(support.EARLIER_BUILD), 'current': pathlib.Path(support.BUILD)}
ROUNDS_PER_STEP = 5
# A replica that repairs itself leaves no trace in the final state, only in the server's log.
DIVERGED = re.compile('diverged|otherwise than')
SETTINGS = ('snapshot.entries=100', 'snapshot.trailing_entries=0', 'log.segment_bytes=65536',
            'raft.election_timeout_ms=1000')
TRANSACTIONS = """
import sys
from raftcs import sql
a, b = sql.connect(sys.argv[1]), sql.connect(sys.argv[1])
rows = [(db.execute('insert into t(v) values (?)', [n]).lastrowid, n)
        for n, db in enumerate((a, b, a))]
b.commit()
a.commit()
assert b.execute('select * from t').fetchall() == sorted(rows), rows
assert (a.total_changes, b.total_changes) == (2, 1)
"""
KEYED_WRITES = """
import sys, unittest
from raftcs import sql
db = sql.connect(sys.argv[1])
row = int(sys.argv[2])
cursor = db.execute('insert into t values (?)', [row], name=f'adds-{row}')
assert (cursor.rowcount, cursor.lastrowid, db.total_changes) == (1, row, 1)
with unittest.TestCase().assertRaisesRegex(sql.IntegrityError, 'UNIQUE'):
    db.execute('insert into t values (?)', [row], name=f'fails-{row}')
"""
TABLE_CALL = """
import sys, raftcs
from raftcs.msgpack import pack, unpack
with raftcs.Client(sys.argv[1]) as client:
    assert unpack(client.submit('tally', pack(['add', 'a', 2])).data) == 2
    assert client.service('tally').add('a') == 3
"""


def client_environment(build: pathlib.Path) -> dict[str, str]:
    is_current = build == pathlib.Path(support.BUILD)
    bindings = HERE / '../../../bindings/python' if is_current else build / 'python'
    return {**os.environ, 'PYTHONPATH': str(bindings),
            'RAFTCS_LIBRARY': str(build / 'libraftcs.so')}


class Load:
    """A mixed_load.py process that uses the client library of one release."""

    def __init__(self, cluster: support.Cluster, release: str, build: pathlib.Path) -> None:
        self.output = pathlib.Path(cluster.folder, release + '.counts')
        with self.output.open('w') as output:
            self.process = subprocess.Popen(
                [*support.WITH_US, sys.executable, HERE / 'mixed_load.py', cluster.endpoints,
                 release], stdin=subprocess.PIPE, stdout=output, env=client_environment(build))

    def rounds(self) -> int:
        assert not self.process.poll(), f'the {self.output.stem} client failed; see above'
        return self.output.read_text().count('\n')

    def finish(self) -> int:
        self.process.communicate(timeout=60)
        return self.rounds()

    def kill(self) -> None:
        self.process.kill()
        self.process.wait()


class MixedRelease(unittest.TestCase):
    def install(self, node: int, release: str) -> None:
        """Replaces a stopped node's programs and built-in plugins. The user's plugin stays."""
        plugins = pathlib.Path(self.cluster.folder, f'plugins-{node}')
        plugins.mkdir(exist_ok=True)
        shutil.copy(BUILDS['earlier'] / 'sum.so', plugins)
        for name in ('kv.so', 'sql.so'):
            shutil.copy(BUILDS[release] / 'plugins-out' / name, plugins)
        arguments = self.cluster.servers[node].arguments
        arguments[len(support.WITH_US)] = str(BUILDS[release] / 'bin/raftcs-server')
        arguments[arguments.index('--plugins') + 1] = str(plugins)

    def make_progress(self) -> None:
        goals = {load: load.rounds() + ROUNDS_PER_STEP for load in self.loads.values()}
        support.wait_until(lambda: all(load.rounds() >= goal for load, goal in goals.items()),
                           'both clients to make progress')

    def status(self, node: int) -> dict:
        nodes = json.loads(self.cluster.cli('-o', 'json', 'status').stdout)['nodes']
        return next(each for each in nodes if each.get('id') == node)

    def roll(self, release: str) -> None:
        """Node 3 is replaced last, so each release leads the other as a majority and a minority."""
        cluster = self.cluster
        for node, server in cluster.servers.items():
            print(f'node {node} changes to the {release} release', flush=True)
            if node == 2:  # leaves log entries for the other release to replay
                server.kill()
            else:
                self.assertEqual(server.stop(), 0, server.text())
            self.assertEqual(DIVERGED.findall(server.text()), [], server.text())
            self.make_progress()
            if node == 1:
                self.wait_for_compaction()
            self.install(node, release)
            server.start()
            for leader in (node, 3):
                cluster.let_lead(leader)
                self.make_progress()

    def wait_for_compaction(self) -> None:
        """Afterwards node 1, which is down, needs a snapshot from the other release."""
        missed = max(self.status(node)['last_index'] for node in (2, 3)) + 1
        support.wait_until(lambda: all(self.status(n)['first_index'] > missed for n in (2, 3)),
                           'log compaction')

    def test_upgrade_and_roll_back_under_load(self) -> None:
        cluster = self.cluster = support.Cluster(3, SETTINGS)
        for node in cluster.servers:
            self.install(node, 'earlier')
        with cluster:
            support.wait_until(lambda: 'sql' in cluster.cli('service', 'list').stdout, 'services')
            self.loads = {}
            for release in BUILDS:
                cluster.must('service', 'create', release, 'org.test.sum')
                cluster.must('sql', f'create table {release}_rows(filler)')
                self.loads[release] = Load(cluster, release, BUILDS[release])
                self.addCleanup(self.loads[release].kill)
            self.make_progress()
            self.roll('current')
            self.roll('earlier')
            for name, load in self.loads.items():
                rounds = load.finish()
                for query in (('kv', 'get', name), ('call', name, '', '--query'),
                              ('sql', '-o', 'csv', f'select count(*) from {name}_rows')):
                    self.assertEqual(cluster.must(*query).split()[-1], str(rounds), query)
            self.assertEqual(len(cluster.converged()['nodes']), 3)
            # Both releases must also compute the same state hash.
            self.assertEqual(cluster.servers[1].stop(), 0)
            self.install(1, 'current')
            cluster.servers[1].start()
            self.assertEqual(len(cluster.converged()['nodes']), 3)

    def test_inserting_transactions_work_with_a_server_of_the_other_release(self) -> None:
        for client, server in (('current', 'earlier'), ('earlier', 'current')):
            cluster = self.cluster = support.Cluster(1)
            self.install(1, server)
            with self.subTest(client=client), cluster:
                support.wait_until(lambda: cluster.cli('sql', 'select 1').returncode == 0, 'SQL')
                cluster.must('sql', 'create table t(id integer primary key autoincrement, v)')
                subprocess.run(
                    [sys.executable, '-B', '-c', TRANSACTIONS, cluster.endpoints], check=True,
                    timeout=60, env=client_environment(BUILDS[client]))

    def test_an_sql_client_reads_the_stored_replies_of_the_other_release(self) -> None:
        cluster = self.cluster = support.Cluster(1)
        self.install(1, 'current')
        with cluster:
            support.wait_until(lambda: cluster.cli('sql', 'select 1').returncode == 0, 'SQL')
            cluster.must('sql', 'create table t(id integer primary key)')
            for client, row in (('current', 1), ('earlier', 1), ('earlier', 2), ('current', 2)):
                subprocess.run(
                    [sys.executable, '-B', '-c', KEYED_WRITES, cluster.endpoints, str(row)],
                    check=True, timeout=60, env=client_environment(BUILDS[client]))

    def test_a_table_service_serves_earlier_clients(self) -> None:
        cluster = self.cluster = support.Cluster(1)
        self.install(1, 'earlier')
        with cluster:
            cluster.must('kv', 'put', 'key', 'value')
            self.assertEqual(cluster.servers[1].stop(), 0)
            self.install(1, 'current')
            shutil.copy(pathlib.Path(support.BUILD, 'tests/cluster/tables/tables_tally.so'),
                        pathlib.Path(cluster.folder, 'plugins-1'))
            cluster.servers[1].start()
            cluster.must('service', 'create', 'tally', 'org.example.tally')
            subprocess.run([sys.executable, '-B', '-c', TABLE_CALL, cluster.endpoints],
                           check=True, timeout=60, env=client_environment(BUILDS['earlier']))

    def test_the_current_kv_expires_keys_in_an_earlier_server(self) -> None:
        cluster = support.Cluster(1)
        arguments = cluster.servers[1].arguments
        arguments[len(support.WITH_US)] = str(BUILDS['earlier'] / 'bin/raftcs-server')
        with cluster:
            cluster.must('call', 'kv', '--json', '["put", "key", "value", false, 1]')
            support.wait_until(lambda: cluster.cli('kv', 'get', 'key').returncode == 1, 'expiry')
            cluster.must('kv', 'put', 'key', 'value')

    def test_an_earlier_release_cannot_vote_above_its_feature_level(self) -> None:
        with members.Members(2, ['raft.election_timeout_ms=5000']) as cluster:
            cluster.found()
            cluster.must('kv', 'put', 'key', 'value')
            server = cluster.servers[2] = cluster.server(2, '--join', cluster.client[1])
            program = BUILDS['earlier'] / 'bin/raftcs-server'
            server.arguments[len(support.WITH_US)] = str(program)
            server.start()
            cluster.must('member', 'add', 2, cluster.peer[2], cluster.client[2])
            if cluster.status(1)['level'] > support.EARLIER_LEVEL:
                refused = cluster.cli('member', 'promote', 2, '--wait')
                self.assertIn(f'feature level {support.EARLIER_LEVEL}', refused.stderr)
                self.assertEqual(cluster.roles()[2], 'learner')
                server.stop()
                cluster.start_joining(2)
            cluster.must('member', 'promote', 2, '--wait')

    def test_a_raise_names_the_members_that_hold_it_back(self) -> None:
        level = support.EARLIER_LEVEL
        with members.Members(2) as cluster:
            def expect_refusal() -> None:
                refused = cluster.cli('level', 'raise')
                self.assertEqual(refused.returncode, 1, refused.stderr)
                self.assertRegex(refused.stderr,
                                 f'stays at level {level}, .* Upgrade member 1, and repeat')

            cluster.found(late=1)
            server = cluster.servers[1]
            server.arguments[len(support.WITH_US)] = str(BUILDS['earlier'] / 'bin/raftcs-server')
            server.start()
            cluster.must('kv', 'put', 'key', 'value', timeout_ms=60000)
            expect_refusal()
            cluster.add_voter(2)
            cluster.wait('node 1 to lead', lambda: cluster.leader() == 1 or
                         cluster.cli('leader', 'transfer', 1).returncode == 0)
            expect_refusal()


if __name__ == '__main__':
    if not support.EARLIER_BUILD:
        print(support.NO_EARLIER_BUILD)
        sys.exit(77)
    unittest.main(verbosity=2)
