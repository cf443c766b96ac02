#!/usr/bin/env python3
"""A plugin gets a new version: rolling restarts under load, the upgrade, and then a rollback."""
import json
import os
import pty
import shutil
import threading
import unittest

from rig import suite, support
from rig.members import Members
from rig.suite import raftcs

HOSTILE = os.path.join(support.BUILD, 'plugins-hostile')


def install(folder, version):
    """Installs as the guide says: copies to another name, and renames over the old file."""
    os.makedirs(folder, exist_ok=True)
    path = os.path.join(folder, 'sum.so')
    shutil.copy(os.path.join(HOSTILE, f'sum_{version}.so'), path + '.new')
    os.rename(path + '.new', path)


class Adding(threading.Thread):
    """Sends `1` again and again in one session; all must be applied, once and in order."""

    def __init__(self, endpoints):
        super().__init__()
        self.client = raftcs.Client(
            {'client.endpoints': ','.join('tcp://' + e for e in endpoints.split(','))})
        self.client.wait_connected(suite.WAIT_S)
        self.enough = threading.Event()
        self.done = 0
        self.wrong = None

    def run(self):
        try:
            while not self.enough.is_set():
                reply = self.client.submit('sum', b'1', timeout=suite.WAIT_S)
                self.done += 1
                if bytes(reply.data) != str(self.done).encode():
                    raise AssertionError(f'{reply.data} after {self.done}')
        except Exception as error:  # pylint: disable=broad-exception-caught
            self.wrong = error

    def finish(self):
        self.enough.set()
        self.join()
        self.client.close()
        if self.wrong:
            raise self.wrong
        return self.done


class Upgrade(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(Members(4))
        for node in (1, 2, 3, 4):
            install(self.plugins(node), 1)

    def plugins(self, node):
        """Returns the node's own plugins directory."""
        return os.path.join(self.cluster.folder, f'plugins-{node}')

    def found(self):
        ports = self.cluster
        members = ','.join(f'{n}=tcp://{ports.peer[n]}/tcp://{ports.client[n]}' for n in (1, 2, 3))
        for node in (1, 2, 3):
            ports.plugins = self.plugins(node)
            ports.servers[node] = ports.server(node, '--cluster', members).launch()
            ports.in_cluster.add(node)
        for node in (1, 2, 3):
            ports.servers[node].wait_ready()
        support.wait_until(lambda: 'sum' in ports.cli('service', 'list').stdout, 'the service')

    def call(self, command):
        result = self.cluster.cli('-o', 'json', 'call', 'sum', command)
        return json.loads(result.stdout)

    def service(self):
        (one,) = json.loads(self.cluster.must('-o', 'json', 'service', 'list').stdout)
        return one['version'], [(m['min'], m['max']) for m in one['members']]

    def refused(self, *arguments):
        result = self.cluster.cli('service', 'upgrade', 'sum', *arguments)
        self.assertEqual(result.returncode, 1, result.stderr)
        return result.stderr

    def test_a_rolling_plugin_upgrade_loses_no_command(self):
        self.found()
        self.assertEqual(self.service(), (1, [(1, 1)] * 3))
        load = Adding(self.cluster.endpoints())
        load.start()
        for node in (1, 2, 3):
            install(self.plugins(node), 2)
        (file,) = json.loads(self.cluster.must('-o', 'json', 'plugin', 'list').stdout)
        self.assertEqual((file['version'], file['state']), ('1.0.0', 'replaced'))
        for node in (1, 2, 3):
            self.assertIn(f'member {node} has 1 to 1 loaded, but the file has been replaced: '
                          'restart it', self.refused('2'))
            self.assertEqual(self.cluster.servers[node].stop(), 0)
            self.cluster.servers[node].start()
        self.assertEqual(self.service(), (1, [(1, 2)] * 3))
        self.assertEqual(self.call('reset')['app_code'], 1, 'it behaves as it did')
        planned = self.cluster.must('service', 'upgrade', 'sum', '--dry-run').stderr
        self.assertIn('would run version 2 instead of 1. That is final', planned)
        self.assertEqual(self.at_a_terminal(b'\n'), 1)
        self.assertEqual(self.service()[0], 1)
        self.assertEqual(self.at_a_terminal(b'y\n'), 0)
        again = self.cluster.must('service', 'upgrade', 'sum').stderr
        self.assertIn('runs version 2 already', again)
        enough = max(100, load.done + 20)
        support.wait_until(lambda: load.done > enough or load.wrong, 'more commands')
        total = load.finish()
        self.assertGreater(total, 100)
        self.assertEqual(self.call('0')['data'], str(total))
        self.assertEqual(self.call('reset')['app_code'], 0)
        self.equal(3)
        self.assertIn('an upgrade is final', self.refused('1'))
        self.joins_with_the_old_file()

    def at_a_terminal(self, answer):
        """Runs the command interactively, answers its question, and returns the exit code."""
        pid, terminal = pty.fork()
        if pid == 0:
            command = ['-e', self.cluster.endpoints(), 'service', 'upgrade', 'sum']
            os.execv(support.CLI, [support.CLI, *command])
        told = b''
        while b'Continue? [y/N]' not in told:
            told += os.read(terminal, 4096)
        os.write(terminal, answer)
        code = os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1])
        os.close(terminal)
        return code

    def equal(self, count):
        status = json.loads(self.cluster.must('-o', 'json', 'status', '--converged',
                                              timeout_ms=30000).stdout)
        hashes = {json.dumps(n['state_hash']) for n in status['nodes']}
        self.assertEqual((len(status['nodes']), len(hashes)), (count, 1))

    def joins_with_the_old_file(self):
        """A member with the old plugin waits, reports why, and resumes without a restart."""
        self.cluster.plugins = self.plugins(4)
        self.cluster.start_joining(4)
        self.cluster.must('member', 'add', 4, self.cluster.peer[4], self.cluster.client[4])
        self.cluster.wait('a sentence', lambda: "but the plugin on this node offers 1 to 1; rename "
                          'a file' in self.cluster.status(4).get('health', ''))
        install(self.plugins(4), 2)
        self.cluster.wait('the file', lambda: self.cluster.status(4).get('health') == 'ok')
        self.cluster.in_cluster.add(4)
        self.equal(4)


if __name__ == '__main__':
    unittest.main(verbosity=2)
