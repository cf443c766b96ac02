#!/usr/bin/env python3
"""A store on LMDB (lmdb_store.c) keeps its rows, timers and digest through crashes, transfers,
restores and a migration. Its checkpoints are copies, written concurrently with commands."""
import json
import os
import subprocess
import unittest
from concurrent.futures import ThreadPoolExecutor, wait

from cluster.engines.stores import IN_PROCESS, StoreCluster, StoreTest
from rig import support
from rig.support import wait_until


class Isolated(StoreTest):
    def cluster(self, count, plugin='lmdb', settings=()):
        return self.use(StoreCluster(count, plugin, 'tickets', self.SETTINGS + settings))

    def test_checkpoints_during_commands_are_exact(self):
        """Commands keep coming during the copy. The replay would repeat any that it included."""
        c = self.cluster(1, settings=('snapshot.entries=30',))
        c.found()
        sent = []
        for _ in range(3):
            before = c.status(1)['snapshot_index']
            with ThreadPoolExecutor(1) as pool:
                taken = pool.submit(wait_until, lambda: c.status(1)['snapshot_index'] > before,
                                    'a snapshot')
                while not wait([taken], timeout=0.003).done:
                    sent.append(c.caller.start_submit(c.service, b'incr count'))
            taken.result()
            c.servers[1].kill()
            c.servers[1].start()
            self.assertEqual([int(each.result().data) for each in sent],
                             list(range(1, len(sent) + 1)))
            self.assertEqual(int(c.ask('get count')), len(sent))

    def test_kills_and_a_new_member_under_load(self):
        c = self.cluster(4, settings=('snapshot.trailing_entries=0',))
        c.found((1, 2, 3))
        with c.writing() as await_rounds:
            for node in (1, 2, 3):
                await_rounds(16)
                c.snapshot()
                c.servers[node].kill()
                c.servers[node].start()
            c.add_voter(4)
        c.check(1, 2, 3, 4)
        c.servers[4].says('received the snapshot')
        self.assertEqual(len(c.processes(1)) > 1, self.SETTINGS != IN_PROCESS)
        for node in c.servers:
            self.assertNotIn('diverged', c.servers[node].text())

    def test_queries_during_commands(self):
        c = self.cluster(1)
        c.found()
        c.read_while_writing()

    def test_a_timer_in_a_checkpoint_fires_once_and_pushes(self):
        c = self.cluster(1)
        c.found()
        c.call('later 1500 rings')
        c.snapshot()
        for expected in (b'1', b'2'):
            c.servers[1].kill()
            c.servers[1].start()
            self.assertEqual(next(c.caller.server_requests(timeout=60)).data, expected)
            self.assertEqual(c.ask('get rings'), expected)
            if expected == b'1':
                c.call('later 0 rings')

    def test_an_archive_restores_to_a_point_in_time(self):
        c = self.cluster(2)
        c.found()
        c.write(20)
        archive = os.path.join(c.folder, 'archive')
        archiver = self.enterContext(subprocess.Popen(
            [support.CLI, '-e', c.endpoints(), 'backup', '--follow', archive],
            stdout=subprocess.DEVNULL))
        self.addCleanup(archiver.kill)

        def archived():
            return json.loads(support.cli('-o', 'json', 'backup', 'verify', archive).stdout or '{}')

        wait_until(lambda: archived().get('backups'), 'the first backup')
        c.write(20)
        point, rounds = c.caller.submit(c.service, b'take').index, c.rounds
        c.write(20)
        last = c.caller.submit(c.service, b'take')
        wait_until(lambda: archived().get('last_index', 0) >= last.index, 'the archived log')
        archiver.terminate()
        c.clients.close()
        c.servers[1].stop()
        c.continue_on(2, '--restore', archive, '--until', point)
        c.rounds = rounds
        c.check(2)
        self.assertGreater(int(c.call('take')), last.index)

    def test_a_survivor_becomes_a_new_cluster(self):
        c = self.cluster(4)
        c.found((1, 2, 3))
        c.write(20)
        c.snapshot()
        c.write(20)
        last = c.caller.submit(c.service, b'take')
        c.must('status', '--converged')
        c.clients.close()
        for server in c.servers.values():
            server.kill()
        forced = support.cli('force-new-cluster', '--data', c.data(2), '--yes')
        self.assertEqual(forced.returncode, 0, forced.stderr)
        c.continue_on(2)
        ticket = int(c.call('take'))
        self.assertGreater(ticket, last.index)
        c.add_voter(4)
        c.write(8)
        c.check(2, 4)
        self.assertEqual(int(c.call('take')), ticket + 1)

    def test_a_witness_breaks_the_tie_and_keeps_no_files(self):
        c = self.cluster(3, settings=('snapshot.trailing_entries=0',))
        c.found((1, 2, 3), witness=3)
        for node in (1, 2):
            c.write(16)
            c.must('status', '--converged')
            c.servers[node].kill()
            c.write(16)
            c.snapshot(3 - node)
            c.servers[node].start()
            c.check(node)
        self.assertTrue(c.paths(1, 'checkpoint-*/files/data.mdb'))
        self.assertEqual(c.paths(3, '*'), [])

    def test_a_streamed_snapshot_migrates(self):
        c = self.cluster(3, 'tickets')
        c.settings = [pair for pair in c.settings if pair not in IN_PROCESS]  # so it is decoupled
        c.found((1, 2, 3))
        c.settings += self.SETTINGS
        self.assertEqual(c.call('take'), '1')
        c.install('lmdb')
        for node in (1, 2, 3):
            c.servers[node].stop()
            c.servers[node] = c.server(node).start()
            self.assertEqual(c.call('take'), str(node + 1))
            c.must('status', '--converged')
        c.write(16)
        c.snapshot()
        c.servers[1].kill()
        c.servers[1].start()
        c.check(1, 2, 3)
        self.assertEqual(c.call('take'), '5')
        self.assertTrue(c.paths(1, 'checkpoint-*/files/data.mdb'))


class InProcess(Isolated):
    SETTINGS = IN_PROCESS


if __name__ == '__main__':
    unittest.main()
