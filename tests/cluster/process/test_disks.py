#!/usr/bin/env python3
"""Data directories that are put back, copied or empty, and correct moves that look like them."""
import json
import shutil
import unittest
import urllib.error
import urllib.request

from rig import members, support

LOST, COPY = 'has lost entries', 'another process runs as member'


def save(cluster, node, to=None):
    cluster.servers[node].pause()
    shutil.copytree(cluster.data(node), to or cluster.data(node) + '.saved')
    cluster.servers[node].go_on()


def wipe(cluster, node):
    cluster.servers[node].kill()
    shutil.rmtree(cluster.data(node))


def put_back(cluster, node):
    wipe(cluster, node)
    shutil.copytree(cluster.data(node) + '.saved', cluster.data(node))
    cluster.servers[node].start()


def add(cluster, times):
    for _ in range(times):
        cluster.must('kv', 'incr', 'n')


def listed(cluster, nodes=(1, 2, 3)):
    return ','.join(f'{n}=tcp://{cluster.peer[n]}/tcp://{cluster.client[n]}' for n in nodes)


def probe(port, path):
    try:
        with urllib.request.urlopen(f'http://127.0.0.1:{port}{path}', timeout=10) as reply:
            return reply.status
    except urllib.error.HTTPError as error:
        return error.code


class Case(unittest.TestCase):
    def found(self, witness=0):
        """Returns the cluster, its leader and the other members."""
        cluster = self.enterContext(members.Members(3))
        cluster.found((1, 2, 3), witness=witness)
        add(cluster, 1)
        cluster.must('status', '--caught-up')
        leader = cluster.leader()
        return cluster, leader, *(n for n in (1, 2, 3) if n != leader)


class PutBack(Case):
    def test_both_followers_get_the_entries_again(self):
        cluster, leader, *followers = self.found()
        for node in followers:
            save(cluster, node)
        add(cluster, 10)
        for node in followers:
            cluster.must('status', '--caught-up')
            put_back(cluster, node)
            cluster.servers[node].says(LOST)
        cluster.must('status', '--caught-up')
        cluster.servers[leader].kill()
        self.assertEqual(cluster.must('kv', 'get', 'n').stdout, '11\n')

    def test_a_witness_votes_for_no_member_without_the_writes(self):
        cluster, leader, away, witness = self.found(witness=3)
        save(cluster, witness)
        cluster.servers[away].stop()
        add(cluster, 10)
        put_back(cluster, witness)
        cluster.servers[witness].says(LOST)
        cluster.servers[leader].kill()
        cluster.servers[away].start()
        stale = cluster.cli('kv', 'get', 'n', timeout_ms=2500)
        self.assertNotEqual(stale.returncode, 0, 'without the writes: ' + stale.stdout)
        cluster.servers[leader].start()
        self.assertEqual(cluster.must('kv', 'get', 'n').stdout, '11\n')


class Copies(Case):
    def test_a_cloned_cluster_is_refused_and_becomes_a_cluster_of_its_own(self):
        cluster, *_ = self.found()
        staging = self.enterContext(members.Members(3))
        staging.in_cluster = {1, 2, 3}
        ports = dict(zip((1, 2, 3), support.free_ports(3)))
        for node in (1, 2, 3):
            save(cluster, node, staging.data(node))
            staging.servers[node] = staging.server(node, '--cluster', listed(staging),
                                                   '--http-listen', f'127.0.0.1:{ports[node]}')
            staging.servers[node].start()
        self.assertNotEqual(staging.cli('kv', 'incr', 'n', timeout_ms=2000).returncode, 0)
        for node in (1, 2, 3):
            staging.servers[node].says(COPY, 'force-new-cluster')
            support.wait_until(lambda n=node: probe(ports[n], '/readyz') == 503, 'the probe')
            self.assertEqual(probe(ports[node], '/healthz'), 200)
        self.assertIn(COPY, staging.cli('explain').stdout)
        self.assertNotEqual(staging.cli('status', '--check').returncode, 0)
        for node in (1, 2, 3):
            staging.servers[node].stop()
        forced = support.cli('force-new-cluster', '--data', staging.data(1), '--yes')
        self.assertEqual(forced.returncode, 0, forced.stderr)
        staging.in_cluster = {1}
        staging.servers[1] = staging.server(1).start()
        add(staging, 1)
        self.assertEqual(staging.must('kv', 'get', 'n').stdout, '2\n')
        self.assertEqual(cluster.must('kv', 'get', 'n').stdout, '1\n')
        cluster.must('status', '--check')


class CorrectMoves(Case):
    def move(self, cluster, node, *more, to=None):
        cluster.client[node], cluster.peer[node] = to or [
            f'127.0.0.1:{port}' for port in support.free_ports(2)]
        cluster.servers[node] = cluster.server(node, *more).start()

    def check(self, cluster):
        def is_recorded():
            told = cluster.cli('-o', 'json', 'member', 'list', timeout_ms=2000)
            return told.returncode == 0 and cluster.peer == {
                m['id']: m['peer_address'].removeprefix('tcp://') for m in json.loads(told.stdout)}
        support.wait_until(is_recorded, 'the new addresses', 30)
        add(cluster, 1)
        cluster.must('status', '--caught-up')

    def test_there_and_back(self):
        cluster, _, node, _ = self.found()
        for to in (None, (cluster.client[node], cluster.peer[node])):
            cluster.servers[node].kill()
            self.move(cluster, node, to=to)
            self.check(cluster)

    def test_two_at_once_of_which_one_leads(self):
        cluster, leader, stays, other = self.found()
        cluster.servers[stays].stop()
        add(cluster, 1)
        for node in (leader, other):
            cluster.servers[node].kill()
        cluster.servers[stays].start()
        for node in (leader, other):
            self.move(cluster, node)
        self.check(cluster)

    def test_a_member_is_recorded_under_another_name(self):
        cluster, leader, node, _ = self.found()
        name = cluster.peer[node].replace('127.0.0.1', 'localhost')
        cluster.must('member', 'address', node, name, cluster.client[node])
        cluster.servers[node].stop()
        cluster.servers[node].start()
        cluster.must('status', '--caught-up')
        cluster.servers[leader].kill()
        add(cluster, 1)
        self.assertIn(name, cluster.must('member', 'list').stdout)


class Empty(Case):
    def test_two_of_three_wait_for_the_member_with_the_data(self):
        cluster, keeper, *wiped = self.found()
        cluster.servers[keeper].kill()
        for node in wiped:
            wipe(cluster, node)
            cluster.servers[node].start()
        for node in wiped:
            cluster.servers[node].says(f'waits for member {keeper}')
        self.assertEqual(cluster.cli('kv', 'get', 'n', timeout_ms=2000).returncode, 4)

    def check_the_first_member_rejoins(self, cluster, *settings):
        cluster.in_cluster = {1}
        cluster.servers[1] = cluster.server(1, *settings).start()
        add(cluster, 1)
        count = cluster.must('kv', 'get', 'n').stdout
        cluster.add_voter(2)
        cluster.add_voter(3)
        cluster.must('leader', 'transfer', 2)
        wipe(cluster, 1)
        cluster.servers[1].start().says('It joins that cluster', 'member replace 1 1')
        cluster.must('member', 'replace', 1, 1)
        cluster.servers[1].stop()
        cluster.servers[1].start()
        cluster.must('status', '--converged')
        read = support.cli('-e', cluster.client[1], 'kv', 'get', 'n')
        self.assertEqual(read.stdout, count, read.stderr)

    def test_the_first_member_of_a_grown_cluster(self):
        self.check_the_first_member_rejoins(self.enterContext(members.Members(3)))

    def test_the_first_member_with_a_list_of_one(self):
        cluster = self.enterContext(members.Members(3))
        self.check_the_first_member_rejoins(cluster, '--cluster', listed(cluster, [1]))

    def test_the_first_member_of_a_restored_cluster(self):
        source = self.enterContext(members.Members(1))
        source.found()
        add(source, 1)
        source.must('backup', source.folder + '/backup')
        self.check_the_first_member_rejoins(self.enterContext(members.Members(3)),
                                            '--restore', source.folder + '/backup')

    def test_a_restore_is_not_stopped_by_a_survivor_without_a_leader(self):
        cluster, *_ = self.found()
        cluster.must('backup', cluster.folder + '/backup')
        wipe(cluster, 1)
        wipe(cluster, 2)
        cluster.wait('no leader', lambda: cluster.status(3).get('leader') == 0)
        cluster.in_cluster = {1}
        cluster.servers[1] = cluster.server(1, '--restore', cluster.folder + '/backup').start()
        cluster.servers[1].says('is in cluster')
        add(cluster, 1)
        self.assertEqual(cluster.must('kv', 'get', 'n').stdout, '2\n')


if __name__ == '__main__':
    unittest.main(verbosity=2)
