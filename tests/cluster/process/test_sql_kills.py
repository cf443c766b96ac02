#!/usr/bin/env python3
"""The process of an SQL service is killed around its checkpoints. Each row is kept exactly once,
even if the nodes crash afterwards."""
import contextlib
import os
import random
import signal
import time
import unittest
from concurrent.futures import ThreadPoolExecutor

from rig import suite, support
from raftcs import sql

ROUNDS = 3
ROWS = 150  # in each round
KILLS_MAX = 15  # in each round; a call fails at the twentieth


def kill_service(server):
    """Kills the server's plugin processes, and returns how many there were."""
    processes = support.processes_of(server.process.pid)
    for process in processes:
        with contextlib.suppress(ProcessLookupError):
            os.kill(process, signal.SIGKILL)
    return len(processes)


def crash(cluster):
    for server in cluster.servers.values():
        server.kill()
    for server in cluster.servers.values():
        server.launch()
    for server in cluster.servers.values():
        server.wait_ready()


def insert(cluster, numbers):
    with contextlib.closing(sql.connect(cluster.endpoints, isolation_level=None,
                                        timeout=suite.WAIT_S)) as database:
        for number in numbers:
            database.execute('insert into t values (?, randomblob(3000))', [number])


def rows(cluster):
    return [int(row) for row in cluster.must('sql', '-o', 'csv', 'select n from t').split()[1:]]


class Kills(unittest.TestCase):
    def cluster(self, nodes, *settings):
        cluster = self.enterContext(support.Cluster(nodes, settings, plugins=('sql.so',)))
        support.wait_until(lambda: '"sql"' in cluster.cli('-o', 'json', 'service', 'list').stdout,
                           'the service')
        cluster.must('sql', 'create table t(n, filler)')
        return cluster

    def test_a_kill_between_two_exports_loses_no_row(self):
        """Each export takes a checkpoint. A snapshot references the first, so it must be kept."""
        cluster = self.cluster(1)
        insert(cluster, [1])
        cluster.must('sql', 'export', os.path.join(cluster.folder, 'one.db'))
        cluster.must('snapshot')
        self.assertEqual(kill_service(cluster.servers[1]), 1)
        insert(cluster, [2])
        cluster.must('sql', 'export', os.path.join(cluster.folder, 'two.db'))
        crash(cluster)
        self.assertEqual(rows(cluster), [1, 2])

    def test_kills_under_load_lose_no_row_on_a_single_node(self):
        self.kill_under_load(self.cluster(1, 'snapshot.entries=10'))

    def test_kills_under_load_lose_no_row_on_three_members(self):
        self.kill_under_load(self.cluster(3, 'snapshot.entries=10'))

    def kill_under_load(self, cluster):
        chance = random.Random(5)
        killed = 0
        for first in range(0, ROUNDS * ROWS, ROWS):
            with ThreadPoolExecutor(1) as pool:
                writer = pool.submit(insert, cluster, range(first, first + ROWS))
                for _ in range(KILLS_MAX):
                    time.sleep(chance.uniform(0.01, 0.06))
                    killed += sum(map(kill_service, cluster.servers.values()))
                    if writer.done():
                        break
                writer.result()
            cluster.converged()
            crash(cluster)
            self.assertEqual(rows(cluster), list(range(first + ROWS)))
            cluster.converged()
        self.assertGreaterEqual(killed, ROUNDS)


if __name__ == '__main__':
    unittest.main(verbosity=2)
