#!/usr/bin/env python3
"""A bug in one command or query of an engine leaves the cluster up. The engine is buggy.cpp."""
import os
import pathlib
import re
import shutil
import tempfile
import unittest
from concurrent.futures import ThreadPoolExecutor

from cluster.engines.stores import IN_PROCESS, StoreCluster, StoreTest
from rig import checkout, ports, support
from rig.support import wait_until

import raftcs

EVICTED, PLUGIN_FAILED = -307, -502


class BuggyTest(StoreTest):
    def start(self, count, *settings):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.cluster = self.use(StoreCluster(
            count, 'buggy', 'buggy', (f'services.buggy.folder={self.folder}', *settings)))
        self.cluster.found(tuple(range(1, count + 1)))
        return self.cluster


class Crashes(BuggyTest):
    def crash_until_halted(self):
        """Restarts nodes as a supervisor does. Returns the entry at which all have halted."""
        cluster, crashes = self.cluster, dict.fromkeys(self.cluster.in_cluster, 0)
        cluster.connect().start_submit('buggy', b'crash')

        def have_halted():
            for node in crashes:
                if not cluster.servers[node].running():
                    crashes[node] += 1
                    self.assertLessEqual(crashes[node], 2, f'crashes of node {node}')
                    cluster.servers[node].launch()
            return all(count == 2 and 'not run again' in cluster.servers[node].text()
                       for node, count in crashes.items())
        wait_until(have_halted, 'the halt')
        entry, = {re.search(r'was running apply at entry (\d+), 2 times in a row',
                            cluster.servers[node].text())[1] for node in crashes}
        for node in crashes:
            cluster.servers[node].says(f'raftcs service skip buggy {entry}')
        return entry

    def test_the_command_can_be_skipped_and_no_replay_runs_it(self):
        cluster = self.start(3, *IN_PROCESS)
        self.assertEqual(cluster.call('add'), '1')
        entry = self.crash_until_halted()
        cluster.must('kv', 'put', 'other', 'services work')
        cluster.must('service', 'skip', '--force', 'buggy', entry)
        wait_until(lambda: cluster.cli('status', '--converged').returncode == 0, 'the recovery')
        self.assertEqual(cluster.call('add'), '2')
        for node in cluster.in_cluster:
            cluster.servers[node].kill()
            cluster.servers[node].start()
        self.assertEqual(cluster.call('add'), '3')
        cluster.must('status', '--converged')

    def test_changed_code_runs_the_command(self):
        cluster = self.start(1, *IN_PROCESS)
        self.crash_until_halted()
        (self.folder / 'corrected').touch()
        cluster.servers[1].kill()
        cluster.servers[1].start().says('not run again')
        cluster.servers[1].kill()
        os.utime(os.path.join(cluster.plugins, 'buggy.so'))
        cluster.servers[1].start()
        self.assertEqual(cluster.ask('count'), b'1')


class CrashesOutsideCommands(BuggyTest):
    def kill_in(self, service, function, times):
        """Returns the file that makes the function send SIGKILL to its node."""
        cluster = self.start(1, *IN_PROCESS, f'services.concurrent.folder={self.subfolder()}')
        node = cluster.servers[1]
        client = cluster.connect()
        self.assertEqual(client.submit(service, b'add').data, b'1')
        node.kill()
        bug = (self.folder if service == 'buggy' else self.other) / function
        bug.touch()
        for _ in range(times):
            node.launch()
            # A request to a node that has crashed waits for its whole timeout.
            wait_until(lambda: cluster.cli('snapshot', timeout_ms=1000) and not node.running(),
                       'a crash')
        return bug

    def check_kills(self, service, function):
        self.kill_in(service, function, 2).unlink()
        node = self.cluster.servers[1].start()
        self.assertEqual(self.cluster.connect().submit(service, b'add').data, b'2')
        self.cluster.must('snapshot')
        self.cluster.must('status', '--check')
        self.assertNotIn('not run again', node.text())

    def check(self, service, function, place):
        bug = self.kill_in(service, function, 4)
        cluster = self.cluster
        node = cluster.servers[1].start()
        refusal = 'until this member is restarted'
        wait_until(lambda: cluster.cli('snapshot') and refusal in node.text(), 'the refusal')
        node.says(f'was running {place}, 4 times in a row')
        innocent, = {'buggy', 'concurrent'} - {service}
        self.assertNotRegex(node.text(), f"exited while service '{innocent}' .* times in a row")
        cluster.must('kv', 'put', 'other', 'services work')
        bug.unlink()
        node.kill()
        node.start()
        self.assertEqual(cluster.connect().submit(service, b'add').data, b'2')
        cluster.must('snapshot')
        cluster.must('status', '--check')

    def subfolder(self):
        self.other = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        return self.other

    def test_begin(self):
        self.check('buggy', 'begin', 'create')

    def test_checkpoint(self):
        self.check('buggy', 'checkpoint', 'a checkpoint')

    def test_concurrent_checkpoint(self):
        self.check('concurrent', 'write', 'a checkpoint')

    def test_two_kills_during_the_start_do_not_halt_the_service(self):
        self.check_kills('buggy', 'begin')

    def test_two_kills_during_checkpoints_do_not_stop_them(self):
        self.check_kills('concurrent', 'write')


class LargeReplies(BuggyTest):
    def check(self, *settings):
        cluster = self.start(1, *settings)
        with self.assertRaisesRegex(raftcs.RaftcsError, 'the command ran') as raised:
            cluster.call('large')
        self.assertEqual(raised.exception.status, EVICTED)
        self.assertEqual(cluster.call('add'), '2')
        cluster.servers[1].kill()
        cluster.servers[1].start()
        self.assertEqual(cluster.call('add'), '3')

    def test_isolated(self):
        self.check()

    def test_in_process(self):
        self.check(*IN_PROCESS)


class FailingQueries(BuggyTest):
    def reader_on_follower(self):
        cluster = self.cluster
        follower = min(cluster.in_cluster - {cluster.leader()})
        return self.enterContext(raftcs.Client({
            'client.endpoints': cluster.endpoints(),
            'client.reads_from': cluster.client[follower]}))

    def test_a_decoupled_service_runs_the_query_once(self):
        self.start(3, *IN_PROCESS).call('add')
        with self.assertRaisesRegex(raftcs.RaftcsError, 'the query has a bug') as raised:
            self.reader_on_follower().query('buggy', b'throw')
        self.assertEqual(raised.exception.status, PLUGIN_FAILED)
        self.assertEqual((self.folder / 'throw').read_text(), '.')

    def test_an_inline_service_reports_the_cause(self):
        cluster = self.start(3, *IN_PROCESS)
        path = os.path.join(cluster.plugins, 'faulty.so')
        shutil.copy(checkout.BUILD / 'plugins-hostile' / 'faulty.so', path + '.new')
        os.rename(path + '.new', path)
        cluster.must('service', 'create', 'faulty', 'org.test.faulty')
        with self.assertRaisesRegex(raftcs.RaftcsError, 'the query fails') as raised:
            self.reader_on_follower().query('faulty', b'throw')
        self.assertEqual(raised.exception.status, PLUGIN_FAILED)


class SlowQueries(BuggyTest):
    def check(self, *settings):
        cluster = self.start(1, 'plugins.query_workers=7', 'plugins.query_timeout_ms=120000',
                             *settings)
        cluster.call('add')
        running = self.folder / 'wait'
        running.touch()
        with ThreadPoolExecutor(6) as pool:
            try:
                slow = []
                for count in range(1, 7):
                    slow.append(pool.submit(cluster.connect().query, 'buggy', b'wait'))
                    wait_until(lambda count=count: running.stat().st_size >= count,
                               f'{count} queries to run at once')
                self.assertEqual(cluster.ask('count'), b'1')
                self.assertFalse(any(query.done() for query in slow))
            finally:
                (self.folder / 'go').touch()
        self.assertEqual([query.result().data for query in slow], [b'1'] * 6)

    def test_isolated(self):
        self.check()

    def test_in_process(self):
        self.check(*IN_PROCESS)


class Advice(BuggyTest):
    def test_a_new_cluster_warns_only_of_settings_that_stay_unused(self):
        cluster = self.start(3, 'services.typo.folder=none')
        cluster.call('add')
        for server in cluster.servers.values():
            server.says('services.typo.* are not used')
            self.assertNotIn('services.buggy.*', server.text())

    def test_an_embedded_node_is_told_to_correct_its_program(self):
        folder = self.enterContext(tempfile.TemporaryDirectory())
        client, peer = ports.free_ports(2)
        node = support.Server(os.path.join(folder, 'log'), [])
        node.arguments = support.WITH_US + [
            str(checkout.BUILD / 'plugins-engines' / 'engine_buggy_node'), 'server.id', '1',
            'server.data', os.path.join(folder, 'data'), 'services.buggy.folder', folder,
            'server.client_listen', f'tcp://127.0.0.1:{client}',
            'server.peer_listen', f'tcp://127.0.0.1:{peer}']
        self.addCleanup(node.stop)
        node.start()
        caller = self.enterContext(raftcs.Client(f'127.0.0.1:{client}'))
        self.assertEqual(caller.submit('buggy', b'add').data, b'1')
        caller.start_submit('buggy', b'throw')
        node.says('raftcs service skip buggy')
        self.assertIn('Correct the program that embeds this node', node.text())
        self.assertNotIn('Rename', node.text())
        self.assertNotIn('are not used', node.text())


if __name__ == '__main__':
    unittest.main()
