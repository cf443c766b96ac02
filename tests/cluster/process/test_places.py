#!/usr/bin/env python3
"""Backups to a pipe, an open file, a device, a link, a folder and a full disk, and from another
member if one is unreachable. All tests share one cluster."""
import json
import os
import resource
import signal
import subprocess
import tempfile
import unittest

from rig import support


def small_files():
    """Limits the file size in the child process, to simulate a full disk."""
    signal.signal(signal.SIGXFSZ, signal.SIG_IGN)
    resource.setrlimit(resource.RLIMIT_FSIZE, (50_000, 50_000))


class Places(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(support.Cluster(3, relays=True))
        cls.pairs = ''.join(f'key-{i}\t{"x" * 1000}\n' for i in range(2000))  # several parts
        result = cls.cluster.cli('kv', 'load', stdin=cls.pairs)
        assert result.returncode == 0, result

    def setUp(self):
        self.folder = self.enterContext(tempfile.TemporaryDirectory(prefix='raftcs-test-'))

    def here(self, name):
        return os.path.join(self.folder, name)

    def backup(self, *arguments, **keywords):
        command = [support.CLI, '-e', self.cluster.endpoints, 'backup', *arguments]
        keywords.setdefault('stdout', subprocess.PIPE)
        return subprocess.run(command, stdin=subprocess.DEVNULL, stderr=subprocess.PIPE, timeout=90,
                              check=False, **keywords)

    def check(self, result, data):
        """Checks that `data` is a complete backup, and that all messages went to stderr."""
        self.assertEqual(result.returncode, 0, result.stderr)
        path = self.here('stored')
        with open(path, 'wb') as file:
            file.write(data)
        told = support.cli('-o', 'json', 'backup', 'verify', path)
        self.assertEqual(told.returncode, 0, told.stderr)
        told = json.loads(told.stdout)
        for what in ('cluster', 'index'):
            self.assertIn(str(told[what]), result.stderr.decode())

    def link(self, name, to):
        """Creates a link. Tests name devices only by links, so that a bug replaces only a link."""
        os.symlink(to, self.here(name))
        return self.here(name)

    def test_a_pipe_is_written_to(self):
        stdout = self.link('stdout', '/dev/stdout')
        for name in ('-', stdout, '/dev/fd/1', '/proc/self/fd/1'):
            with self.subTest(name):
                result = self.backup(name)
                self.check(result, result.stdout)
        self.assertTrue(os.path.islink(stdout))

    def test_a_named_pipe_is_written_to(self):
        path = self.here('pipe')
        os.mkfifo(path)
        with open(self.here('stored'), 'w+b') as stored:
            with subprocess.Popen(['timeout', '60', 'cat', path], stdout=stored):
                result = self.backup(path)
            stored.seek(0)
            self.check(result, stored.read())
        self.assertEqual(result.stdout, b'')
        self.assertEqual(sorted(os.listdir(self.folder)), ['pipe', 'stored'])

    def test_an_open_file_is_written_at_its_current_offset(self):
        path = self.here('open')
        with open(path, 'wb') as file:
            file.write(b'before')
            file.flush()
            result = self.backup(f'/dev/fd/{file.fileno()}', pass_fds=[file.fileno()])
        with open(path, 'rb') as file:
            self.assertEqual(file.read(6), b'before')
            self.check(result, file.read())

    def test_a_closed_pipe_is_an_error(self):
        with subprocess.Popen(['head', '-c', '10'], stdin=subprocess.PIPE,
                              stdout=subprocess.DEVNULL) as reader:
            result = self.backup('-', stdout=reader.stdin)
        self.assertEqual(result.returncode, 1, result.stderr)
        self.assertIn(b'Broken pipe', result.stderr)
        self.assertNotIn(b'the next member', result.stderr)

    def test_unsuitable_targets_are_refused_and_left_unchanged(self):  # kLinksMax
        for name, kind in ((self.link('null', '/dev/null'), 'a device'),
                           (self.folder, 'a directory'),
                           (self.link('loop', 'loop'), 'a dangling symbolic link')):
            with self.subTest(name):
                result = self.backup(name)
                self.assertEqual(result.returncode, 2, result.stderr)
                self.assertIn(f'{name} is {kind}'.encode(), result.stderr)
        self.assertEqual(sorted(os.listdir(self.folder)), ['loop', 'null'])
        self.assertTrue(os.path.islink(self.here('null')))

    def test_a_symbolic_link_stays(self):
        os.mkdir(self.here('disk'))
        os.symlink('disk/backup', self.here('latest'))
        for _ in range(2):  # the file is made, then replaced
            self.assertEqual(self.backup(self.here('latest')).returncode, 0)
            self.assertTrue(os.path.islink(self.here('latest')))
            self.assertEqual(os.listdir(self.here('disk')), ['backup'])
        self.assertEqual(support.cli('backup', 'verify', self.here('latest')).returncode, 0)

    def test_a_full_disk_is_no_reason_to_ask_another_member(self):
        result = self.backup(self.here('backup'), preexec_fn=small_files)
        self.assertEqual(result.returncode, 1, result.stderr)
        self.assertIn(b'File too large', result.stderr)
        self.assertNotIn(b'the next member', result.stderr)
        self.assertEqual(os.listdir(self.folder), [])

    def test_a_full_disk_stops_the_archiver(self):
        result = self.backup('--follow', self.folder, preexec_fn=small_files)
        self.assertEqual(result.returncode, 1, result.stderr)
        self.assertIn(b'File too large', result.stderr)

    def test_without_a_standard_output_nothing_else_gets_into_the_file(self):
        path = self.here('backup')
        self.backup(path, stdout=None, preexec_fn=lambda: os.close(1))
        told = support.cli('backup', 'verify', path)
        self.assertEqual(told.returncode, 0, told.stderr)

    def test_followers_that_cannot_be_reached_are_passed_over(self):
        self.cluster.converged()
        leader = self.cluster.leader()
        for node, link in self.cluster.network.client.items():
            link.hold = node != leader
            self.addCleanup(setattr, link, 'hold', False)
            if node != leader:
                self.cluster.network.close_all(link)
        path = self.here('backup')
        result = support.cli('-e', self.cluster.addresses[leader], 'backup', path, timeout_ms=3000)
        self.assertEqual(result.returncode, 0, result.stderr)
        self.assertIn('trying the next member', result.stderr)

    def test_a_failure_to_print_settings_is_reported(self):
        for arguments in (['--print-settings'],
                          ['--check-config', '--id', '1', '--data', self.here('data')]):
            with open('/dev/full', 'wb') as full:
                result = subprocess.run([support.SERVER, *arguments], stdout=full, timeout=30,
                                        stderr=subprocess.PIPE, check=False)
            self.assertEqual(result.returncode, 1, arguments)
            self.assertIn(b'cannot write to standard output', result.stderr)


if __name__ == '__main__':
    unittest.main()
