#!/usr/bin/env python3
"""The plugin of a decoupled service crashes, throws, hangs, leaks, is slow, diverges or is missing.
kv keeps serving, the status names the faulty service, and that service resumes when it can."""
import json
import os
import re
import shutil
import threading
import time
import unittest

from rig import suite, support
from rig.suite import kv, wait_for


class Load(threading.Thread):
    """Increments continuously in one session, and records the longest gap between two replies."""

    def __init__(self, client, key):
        super().__init__()
        self.key = key
        self.store = kv.Kv(client)
        self.enough = threading.Event()
        self.done = 0
        self.longest = 0.0
        self.wrong = None

    def run(self):
        last = time.monotonic()
        try:
            while not self.enough.is_set():
                self.done += 1
                if self.store.incr(self.key, timeout=60) != self.done:
                    raise AssertionError(f'not {self.done}')
                now = time.monotonic()
                self.longest = max(self.longest, now - last)
                last = now
        except Exception as error:  # pylint: disable=broad-exception-caught
            self.wrong = error

    def finish(self):
        self.enough.set()
        self.join()
        if self.wrong:
            raise self.wrong
        return self.longest


class Aparts(suite.Suite):
    settings = (*suite.FAST, 'plugins.timeout_ms=3000', 'plugins.memory_bytes=200000000')

    def setUp(self):
        super().setUp()
        self.services()  # wait for the default services before the faulty plugin is there
        self.install('trouble')
        # A running server would keep another test's fixed plugin.
        for server in self.servers.values():
            server.stop()
            server.start()
        self.leader()
        self.create()
        self.load = Load(self.connected(), self.id())
        self.load.start()
        self.addCleanup(self.load.enough.set)

    def install(self, name):
        path = os.path.join(self.cluster.plugins, 'trouble.so')
        shutil.copy(os.path.join(support.BUILD, 'plugins-hostile', name + '.so'), path + '.new')
        os.rename(path + '.new', path)

    def create(self):
        if 'sum' in self.services():
            self.must('service', 'drop', 'sum', '--yes')
        self.must('service', 'create', 'sum', 'org.test.trouble')
        self.assertTrue(self.services()['sum']['apart'])
        self.assertEqual(self.ask('5'), '5')

    def services(self):
        return {s['name']: s for s in json.loads(self.must('-o', 'json', 'service', 'list'))}

    def must(self, *arguments):
        result = self.cluster.cli(*arguments)
        self.assertEqual(result.returncode, 0, result.stderr)
        return result.stdout

    def ask(self, command, timeout_ms=20000):
        result = self.cluster.cli('-o', 'json', 'call', 'sum', command, timeout_ms=timeout_ms)
        return json.loads(result.stdout).get('data', result.stdout) if result.stdout else ''

    def health(self):
        return self.status(self.leader())['health']

    def trouble(self, command):
        """The command gets no reply, the status names the service, and kv is unaffected."""
        with support.unanswered('-e', self.cluster.endpoints, 'call', 'sum', command):
            wait_for(lambda: "service 'sum'" in self.health(), 'the status to name the service')
        result = self.cluster.cli('status', '--check')
        self.assertNotEqual(result.returncode, 0)
        self.assertIn("service 'sum'", result.stdout + result.stderr)
        self.kv_goes_on_while(lambda: "service 'sum'" in self.health())

    def kv_goes_on_while(self, condition):
        before = self.load.done
        wait_for(lambda: self.load.done > before + 50, 'kv to go on')
        self.assertTrue(condition(), 'kv went on only then')

    def mended(self, total):
        """Installs a corrected plugin by a rename. The service retries by itself
        (kApartRetryMs)."""
        self.install('trouble_mended')
        wait_for(lambda: self.health() == 'ok', 'the service to go on')
        self.assertEqual(self.ask('1'), str(total))
        self.finish()

    def finish(self):
        longest = self.load.finish()
        print(f'kv stood for {longest * 1000:.0f} ms at most, in {self.load.done} increments')

    def test_a_crashing_service_resumes_with_a_fixed_plugin(self):
        self.trouble('die')
        self.mended(6)

    def test_a_throwing_service_resumes_with_a_fixed_plugin(self):
        self.trouble('throw')
        self.mended(6)

    def test_a_hung_service_resumes_with_a_fixed_plugin(self):
        self.trouble('hang')
        self.mended(6)

    def test_a_leaking_service_resumes_with_a_fixed_plugin(self):
        self.trouble('leak')
        self.mended(6)

    def test_a_service_resumes_after_its_command_is_skipped(self):
        self.trouble('die')
        entry = re.search(r'entry (\d+)', self.health()).group(1)
        self.must('service', 'skip', 'sum', entry)
        self.assertEqual(self.ask('1'), '6')
        self.mended(7)

    def test_dropping_a_hung_service_restores_health(self):
        self.trouble('hang')
        self.must('service', 'drop', 'sum', '--yes')
        wait_for(lambda: self.health() == 'ok', 'all to be well')
        self.finish()

    def test_a_failed_or_hung_creation_leaves_no_service(self):
        refused = self.cluster.cli('service', 'create', 'more', 'org.test.unmade')
        self.assertIn('it wants no instance', refused.stderr)
        stuck = self.cluster.start_cli('service', 'create', 'more', 'org.test.stuck')
        self.kv_goes_on_while(lambda: stuck.poll() is None)
        self.assertIn('had not answered for 3000 ms', stuck.communicate()[1])
        self.assertNotIn('more', self.services())
        self.mended(6)

    def test_a_slow_service_does_not_delay_kv(self):
        slow = self.cluster.start_cli('-o', 'json', 'call', 'sum', 'slow')
        self.kv_goes_on_while(lambda: slow.poll() is None)
        self.assertEqual(json.loads(slow.communicate()[0])['data'], '5')
        self.mended(6)

    def test_divergence_is_reported_across_restarts(self):
        self.ask('differ')

        def found_out():
            return [n for n in self.servers if 'not deterministic' in self.status(n)['health']]
        wait_for(lambda: len(found_out()) == 2, 'the others to find out')
        one = found_out()[0]
        server = self.servers[one]
        self.assertEqual(support.cli('-e', server.fields['client'], 'snapshot').returncode, 0)
        server.kill()
        server.start()
        wait_for(lambda: one in found_out(), 'it to find out again')
        server.stop()
        number = self.services()['sum']['number']
        os.unlink(os.path.join(self.cluster.folder, f'node-{one}', f'files-{number}-differs'))
        server.start()
        wait_for(lambda: one in found_out(), 'the snapshot to reveal it without that record')
        self.finish()

    def test_a_replica_resumes_when_its_missing_plugin_returns(self):
        path = os.path.join(self.cluster.plugins, 'trouble.so')
        os.unlink(path)
        follower = self.followers()[0]
        self.servers[follower].kill()
        self.servers[follower].start()
        wait_for(lambda: "service 'sum'" in self.status(follower)['health'], 'it to say so')
        self.assertEqual(self.ask('1'), '6', 'the others have it')
        self.install('trouble_mended')
        wait_for(lambda: self.status(follower)['health'] == 'ok', 'the member to go on')
        self.mended(7)


class CatchingUp(suite.Suite):
    def test_a_long_replay_is_not_reported_as_a_stall(self):
        """Replay makes progress, so no client gets an unknown outcome and no stall is reported."""
        self.cluster.add_service('sum', 'org.test.trouble', 'trouble.so')
        client, leader, slow = self.connected(), self.leader(), []
        for _ in range(7):  # 2 s each, and in entries of their own
            before = self.status(leader)['commit']
            slow.append(client.start_submit('sum', b'slow', timeout=120))
            wait_for(lambda at=before: self.status(leader)['commit'] > at, 'its entry')
        for server in self.servers.values():
            server.kill()
        for server in self.servers.values():
            server.start()
        load = Load(self.connected(), 'brings the time into the log')
        load.start()
        self.addCleanup(load.enough.set)
        other, added = self.connected(), []
        for _ in range(28):
            added.append(other.start_submit('sum', b'1', timeout=120))
            time.sleep(0.5)
        self.assertEqual([int(each.result().data) for each in added], list(range(1, 29)))
        self.assertEqual([each.result().app_code for each in slow], [0] * 7)
        load.finish()
        for server in self.servers.values():
            self.assertNotIn('is unhealthy', server.text())


if __name__ == '__main__':
    unittest.main(verbosity=2)
