#!/usr/bin/env python3
"""Isolated state machines: killed under load, leaking, crashing, and written in Python.

    test_isolated.py [KILLS]        how often they are killed under load (20)
"""
import json
import os
import random
import shutil
import signal
import subprocess
import sys
import time
import unittest

from rig import support

KILLS = int(sys.argv.pop()) if sys.argv[-1].isdigit() else 20
EXAMPLE = os.path.join(os.path.dirname(__file__), '../../..', 'examples', 'python', 'tally.run')
HOSTILE = os.path.join(support.BUILD, 'plugins-hostile')
APART = 'plugins.isolated=*'


def runs(process):
    try:
        with open(f'/proc/{process}/stat', encoding='utf-8', errors='replace') as f:
            return f.read().rsplit(')', 1)[1].split()[0] != 'Z'
    except OSError:
        return False


def kill(process):
    try:
        os.kill(process, signal.SIGKILL)
    except ProcessLookupError:
        pass  # the process has just exited


def python_with(*modules):
    """Returns a python3 that has these modules, or None."""
    for python in (sys.executable, '/usr/bin/python3', shutil.which('python3')):
        if python and subprocess.run([python, '-c', 'import ' + ','.join(modules)],
                                     stderr=subprocess.DEVNULL, check=False).returncode == 0:
            return python
    return None


class Isolated(unittest.TestCase):
    def call(self, cluster, service, command, *what):
        result = cluster.cli('-o', 'json', 'call', *what, service, command)
        self.assertEqual(result.returncode, 0, result.stderr)
        return json.loads(result.stdout)['data']

    def test_killed_under_load(self):
        settings = (APART, 'snapshot.entries=2000')
        with support.Cluster(3, settings) as cluster:
            servers = [s.process.pid for s in cluster.servers.values()]
            cluster.await_sessions()  # a kill during the service's creation would cancel that
            load = cluster.load(3, rate=400)
            self.addCleanup(load.end)
            chance = random.Random(5)
            killed = 0
            while killed < KILLS and all(each.poll() is None for each in load.running):
                time.sleep(chance.uniform(0.02, 0.2))
                for process in support.processes_of(chance.choice(servers)):
                    kill(process)
                    killed += 1
            self.assertGreater(min(load.finish(cluster)), 0)
            nodes = cluster.converged()['nodes']
            self.assertEqual(len({json.dumps(n['state_hash']) for n in nodes}), 1)
            said = ''.join(s.text() for s in cluster.servers.values())
            self.assertIn('the plugin process was killed by signal 9 (Killed); a new process', said)
            # Plugin processes die with a killed server, and keep none of its descriptors open.
            victims = support.processes_of(servers[0])
            self.assertEqual(len(victims), 1)
            open_files = [os.readlink(f'/proc/{victims[0]}/fd/{fd}')
                          for fd in os.listdir(f'/proc/{victims[0]}/fd')]
            self.assertFalse([f for f in open_files if 'node-' in f], open_files)
            cluster.servers[1].kill()
            support.wait_until(lambda: not os.path.exists(f'/proc/{victims[0]}'), 'its end', 10)

    def test_a_leaking_or_crashing_process_is_replaced(self):
        settings = (APART, 'plugins.memory_bytes=80000000', 'snapshot.entries=20')
        with support.Cluster(1, settings, plugins=()) as cluster:
            cluster.must('table', 'quota')  # answered once the initial services are chosen
            shutil.copy(os.path.join(HOSTILE, 'sum_leaks.so'), cluster.plugins)
            self.assertEqual(
                cluster.cli('service', 'create', 'sum', 'org.test.sum').returncode, 0)
            (file,) = json.loads(cluster.cli('-o', 'json', 'plugin', 'list').stdout)
            self.assertTrue(file['isolated'])
            for n in range(1, 81):  # a mebibyte each
                self.assertEqual(self.call(cluster, 'sum', '1'), str(n))
            cluster.servers[1].says('the plugin process ran out of memory', '; a new process')
            cluster.cli('call', 'sum', 'die', timeout_ms=2000)
            cluster.servers[1].says('the plugin process was killed by signal 6 (Aborted)',
                                    "service 'sum' is unhealthy on this node")
            self.assertTrue(cluster.servers[1].running())

    def test_a_script_is_killed_with_all_its_children(self):
        with support.Cluster(1, plugins=()) as cluster:
            started = os.path.join(cluster.folder, 'started')
            sum_1 = os.path.join(HOSTILE, 'sum_1.so')
            host = os.path.join(support.BUILD, 'bin', 'raftcs-plugin-host')
            path = os.path.join(cluster.plugins, 'sum.run')
            with open(path + '.new', 'w', encoding='utf-8') as f:
                f.write(f'#!/bin/sh\nsleep 1000 & echo $! >>{started}\nexec 3<{sum_1}\n'
                        f'{host} "$1" {sum_1} $$ 0 & wait $!\n')
            os.chmod(path + '.new', 0o755)
            os.rename(path + '.new', path)

            def left():
                with open(started, encoding='ascii') as f:
                    return [pid for pid in f.read().split() if runs(pid)]

            self.assertEqual(
                cluster.cli('service', 'create', 'sum', 'org.test.sum').returncode, 0)
            self.assertEqual(self.call(cluster, 'sum', '1'), '1')
            self.assertEqual(len(left()), 1, 'those that only told what is in the file are gone')
            for process in support.processes_of(cluster.servers[1].process.pid):
                kill(process)
            self.assertEqual(self.call(cluster, 'sum', '1'), '2')
            self.assertEqual(len(left()), 1)
            cluster.servers[1].kill()
            support.wait_until(lambda: not left(), 'the end of what the script has started', 10)

    def test_a_python_program_runs_as_a_service(self):
        python = python_with('zmq', 'msgpack')
        if python is None:
            self.skipTest('no python3 with zmq and msgpack')
        with support.Cluster(1, plugins=()) as cluster:
            with open(EXAMPLE, encoding='utf-8') as f:
                lines = f.read().split('\n')
            path = os.path.join(cluster.plugins, 'tally.run')
            with open(path + '.new', 'w', encoding='utf-8') as f:
                f.write('\n'.join([f'#!{python}'] + lines[1:]))
            os.chmod(path + '.new', 0o755)
            os.rename(path + '.new', path)
            self.assertEqual(
                cluster.cli('service', 'create', 'tea', 'org.example.tally').returncode, 0)
            self.assertEqual([self.call(cluster, 'tea', 'green') for _ in range(3)],
                             ['1', '2', '3'])
            for process in support.processes_of(cluster.servers[1].process.pid):
                kill(process)
            self.assertEqual(self.call(cluster, 'tea', 'green'), '4')
            self.assertEqual(cluster.cli('snapshot').returncode, 0)
            for process in support.processes_of(cluster.servers[1].process.pid):
                kill(process)
            self.assertEqual(self.call(cluster, 'tea', 'green'), '5')
            cluster.servers[1].kill()  # a clean stop leaves nothing to replay
            replayed = support.cli('replay', '--data', os.path.join(cluster.folder, 'node-1'),
                                   '--plugin', path)
            self.assertEqual(replayed.returncode, 0, replayed.stderr)
            self.assertIn('green', replayed.stdout)
            cluster.servers[1].start()
            self.assertEqual(self.call(cluster, 'tea', 'green', '--query'), '5')


if __name__ == '__main__':
    unittest.main(verbosity=2)
