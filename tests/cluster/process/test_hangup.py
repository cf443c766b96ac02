#!/usr/bin/env python3
"""On SIGHUP, a server reloads its settings and never exits. Long-running commands shut down
cleanly, as on SIGTERM, unless they were started to outlive their terminal."""
import os
import signal
import subprocess
import tempfile
import unittest

from rig import support


def holds_back(pid, number):
    """Whether the server has blocked the signal. Until exec, its launcher has this process id."""
    if os.readlink(f'/proc/{pid}/exe') != os.path.realpath(support.SERVER):
        return False
    with open(f'/proc/{pid}/status', encoding='ascii') as status:
        mask = next(line.split()[1] for line in status if line.startswith('SigBlk:'))
    return bool(int(mask, 16) >> (number - 1) & 1)


class Hangup(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(support.Cluster(1, plugins=('kv.so', 'queue.so')))
        cls.cluster.leader()

    def setUp(self):
        self.folder = self.enterContext(tempfile.TemporaryDirectory(prefix='raftcs-test-'))

    def test_sighup_during_startup_reloads_settings_afterwards(self):
        server = support.Server(os.path.join(self.folder, 'log'), [
            '--id', 2, '--data', os.path.join(self.folder, 'data'), '--client-listen',
            '127.0.0.1:0', '--peer-listen', '127.0.0.1:0', '--join', self.cluster.endpoints])
        self.cluster.servers[1].pause()  # so it waits for the cluster
        try:
            pid = server.launch().process.pid
            self.addCleanup(server.stop)
            while not holds_back(pid, signal.SIGHUP):
                self.assertTrue(server.running(), server.text())
            server.process.send_signal(signal.SIGHUP)
            with self.assertRaises(subprocess.TimeoutExpired):
                server.process.wait(1)
        finally:
            self.cluster.servers[1].go_on()
        server.wait_ready().says('SIGHUP: log: level')
        self.assertEqual(server.stop(), 0)

    def start(self, *arguments, **keywords):
        """Starts a command that prints a line once it is running."""
        process = subprocess.Popen(
            [support.CLI, '-e', self.cluster.endpoints, *arguments], text=True,
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, **keywords)
        self.addCleanup(process.communicate)
        self.addCleanup(process.kill)
        self.assertTrue(process.stdout.readline())
        return process

    def test_sighup_stops_commands_cleanly(self):
        self.cluster.cli('queue', 'create', 'jobs')
        for command in (('queue', 'work', 'jobs'), ('backup', '--follow', self.folder)):
            with self.subTest(command):
                process = self.start(*command)
                process.send_signal(signal.SIGHUP)
                self.assertEqual(process.wait(30), 0)

    def test_commands_under_nohup_ignore_sighup(self):
        process = self.start('backup', '--follow', self.folder,
                             preexec_fn=lambda: signal.signal(signal.SIGHUP, signal.SIG_IGN))
        process.send_signal(signal.SIGHUP)
        with self.assertRaises(subprocess.TimeoutExpired):
            process.wait(1)
        process.terminate()
        self.assertEqual(process.wait(30), 0)


if __name__ == '__main__':
    unittest.main()
