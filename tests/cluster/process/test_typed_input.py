#!/usr/bin/env python3
"""Input that people type or save is accepted as intended, or refused with the cause and a remedy.
All tests share one server. Unit tests cover the parsing of files."""
import json
import os
import signal
import subprocess
import tempfile
import time
import unittest

from rig import support


def is_alive(pid):
    try:
        with open(f'/proc/{pid}/stat', encoding='ascii') as stat:
            return stat.read().rsplit(')', 1)[1].split()[0] != 'Z'
    except FileNotFoundError:
        return False


class TypedInput(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.folder = cls.enterClassContext(tempfile.TemporaryDirectory(prefix='raftcs-test-'))
        client, peer = support.free_ports(2)
        os.makedirs(os.path.join(cls.folder, 'volume', 'lost+found'))  # as every fresh volume has
        cls.server = support.Server(os.path.join(cls.folder, 'log'), [
            '--id', 1, '--data', os.path.join(cls.folder, 'volume'),
            '--client-listen', f'127.0.0.1:{client}', '--peer-listen', f' 127.0.0.1:{peer}\n',
            '--cluster', f'\n1=127.0.0.1:{peer}/127.0.0.1:{client},\r\n',
            '--plugins', support.plugins_only(os.path.join(cls.folder, 'plugins'),
                                              ('kv.so', 'queue.so'))])
        cls.addClassCleanup(cls.server.stop)
        cls.server.start()
        cls.endpoint = f'127.0.0.1:{client}'
        # A file saved on Windows adds a byte order mark and a CRLF to the value.
        cls.environment = {**os.environ, 'RAFTCS_ENDPOINTS': f'\ufeff{cls.endpoint}\r\n\t'}
        support.wait_until(lambda: cls.run_cli('kv', 'put', 'a', '1').returncode == 0, 'a leader')

    @classmethod
    def run_cli(cls, *arguments, stdin=b''):
        return subprocess.run([support.CLI, *map(str, arguments)], input=stdin, timeout=60,
                              capture_output=True, env=cls.environment, check=False)

    def must(self, *arguments, stdin=b''):
        result = self.run_cli(*arguments, stdin=stdin)
        self.assertEqual(result.returncode, 0, result.stderr)
        return result.stdout

    def refused(self, code, *arguments, stdin=b''):
        result = self.run_cli(*arguments, stdin=stdin)
        self.assertEqual(result.returncode, code, result.stderr)
        return result.stderr.decode()

    def test_a_value_is_what_was_typed_or_piped(self):
        self.must('kv', 'put', 'piped', stdin=b'abc')
        self.assertEqual(self.must('kv', 'get', 'piped', '--raw'), b'abc')
        self.assertEqual(self.must('kv', 'get', 'piped'), b'abc\n')
        for value in ('++', '{}', '%%', '[1,2]', 'status', '+5', '-5', '--', ''):
            self.must('kv', 'put', 'typed', *(['--'] if value.startswith('-') else []), value)
            self.assertEqual(self.must('kv', 'get', 'typed', '--raw'), value.encode())
        self.must('kv', 'cas', '++', '--absent', '--value', '++')
        self.assertEqual(self.must('kv', 'get', '++'), b'++\n')

    def test_a_dump_loads(self):
        self.must('kv', 'load', stdin=b'\xef\xbb\xbfsaved\t1\r\n\r\non\tWindows\r\n')
        self.assertEqual(self.must('kv', 'get', 'saved', '--raw'), b'1')
        self.must('kv', 'append', 'grown', stdin=b'x' * 900_000)
        dump = self.must('kv', 'dump')
        self.must('kv', 'del', 'grown')
        self.must('kv', 'load', stdin=dump)  # which compares
        self.assertEqual(self.must('kv', 'dump'), dump)
        long_key = b'k' * 5000
        error = self.refused(1, 'kv', 'load', stdin=b'good\t1\n' + long_key + b'\t2\n')
        self.assertIn(f'key "{long_key.decode()}": key or value is too large', error)
        self.assertIn('line 2 of the input has a second tab',
                      self.refused(2, 'kv', 'load', stdin=b'a\t1\nb\t2\t3\n'))

    def test_a_value_is_never_loaded_in_parts(self):  # kSurelyTakenBytes
        error = self.refused(1, 'kv', 'load', stdin=b'small\t1\nhuge\t' + b'x' * 2_700_000 + b'\n')
        self.assertRegex(error, 'key "huge".*limits.payload_bytes .* at least 27000[0-9][0-9]')
        for key in ('small', 'huge'):
            self.assertEqual(self.run_cli('kv', 'get', key).returncode, 1)

    def test_init_cluster_writes_no_files_that_cannot_work(self):
        folder = self.enterContext(tempfile.TemporaryDirectory())
        for name, members, why in (('user', 'root@127.0.0.1', 'user name'),
                                   ('clients', 'a:1/a:2 a:3/A:2', 'occurs twice'),
                                   ('both', 'a:1/a:1', 'occurs twice'),
                                   ('crossed', 'a:1/a:2 a:2/a:3', 'occurs twice'),
                                   ('a,b', 'a', 'has a comma')):
            self.assertIn(why, self.refused(2, 'init-cluster', os.path.join(folder, name),
                                            *members.split(), '--admin', 'ann'))
        self.assertEqual(os.listdir(folder), [])

    def test_a_range_has_as_many_keys_as_asked_for(self):  # kAnswerKeysMax
        lines = b''.join(b'range-%05d\t%d\n' % (i, i) for i in range(10_001))
        self.must('kv', 'load', '--verify-none', stdin=lines)
        self.assertEqual(self.must('kv', 'range', 'range-', 'range.', '--limit', 20_000), lines)
        result = self.run_cli('kv', 'range', 'range-', 'range.', '--limit', 10_000)
        self.assertEqual(result.stdout.count(b'\n'), 10_000)
        self.assertIn(b'there is more', result.stderr)

    def test_a_refusal_names_what_was_wrong_and_what_is_right(self):
        for arguments in (('kv', 'get', 'a'), ('kv', 'put', 'a', '1')):
            self.assertIn("no service is named 'vk'; available services: kv, queue",
                          self.refused(1, *arguments, '--service', 'vk'))
        error = self.refused(1, 'kv', 'put', 'a', stdin=b'x' * 2_000_000)
        self.assertRegex(error, 'has 2000[0-9]* bytes, and limits.payload_bytes .* is 1048576')

    def test_an_unreachable_endpoint_is_reported_at_once(self):  # kNamesAfterMs, kWarnAfterMs
        (port,) = support.free_ports(1)
        begun = time.monotonic()
        process = subprocess.Popen([support.CLI, '-e', f'127.0.0.1:{port}', 'kv', 'get', 'a'],
                                   stdin=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True)
        self.addCleanup(process.stderr.close)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        self.assertIn(f'tcp://127.0.0.1:{port} does not answer', process.stderr.readline())
        self.assertLess(time.monotonic() - begun, 5)
        self.assertIsNone(process.poll(), 'it still tries')
        for command in (('kv', 'get', 'a'), ('kv', 'get', 'a', '--stale'), ('leader', 'show')):
            begun = time.monotonic()
            error = self.refused(4, '-e', 'no..name:1', *command)  # no name server is asked for it
            self.assertIn("the name 'no..name' cannot be resolved", error)
            self.assertLess(time.monotonic() - begun, 5)

    def test_a_signal_ends_a_server_that_waits_for_its_cluster(self):
        (port,) = support.free_ports(1)
        command = [support.SERVER, '--id', '2', '--data', os.path.join(self.folder, 'joining'),
                   '--client-listen', '127.0.0.1:0', '--peer-listen', '127.0.0.1:0',
                   '--join', f'127.0.0.1:{port}']
        process = subprocess.Popen(support.WITH_US + command, stdin=subprocess.DEVNULL,
                                   stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True)
        self.addCleanup(process.stderr.close)
        time.sleep(0.5)
        self.assertIsNone(process.poll())
        process.terminate()
        self.assertEqual(process.wait(5), 0)
        self.assertIn('stopped before it had started', process.stderr.read())

    def worker(self, queue, *arguments):
        process = subprocess.Popen(
            [support.CLI, 'queue', 'work', queue, *arguments], stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True, env=self.environment)
        self.addCleanup(process.communicate)
        self.addCleanup(process.kill)
        self.assertEqual(process.stderr.readline(), 'working\n')
        return process

    def test_a_command_ends_with_its_worker(self):
        self.must('queue', 'create', 'killed')
        self.must('queue', 'put', 'killed', 'x')
        pids = os.path.join(self.folder, 'pids')
        worker = self.worker('killed', '--exec',
                             f'sleep 100 & echo $$ $! > {pids}.new; mv {pids}.new {pids}; wait')
        support.wait_until(lambda: os.path.exists(pids), 'the command')
        with open(pids, encoding='ascii') as f:
            running = f.read().split()
        self.assertTrue(all(map(is_alive, running)))
        worker.kill()
        support.wait_until(lambda: not any(map(is_alive, running)), 'the end of its command', 10)

    def test_a_worker_resumes_after_a_long_pause(self):
        self.must('queue', 'create', 'paused')
        worker = self.worker('paused', '--session-timeout', '1000', '--exec', 'cat >/dev/null',
                             '--count', '1')
        worker.send_signal(signal.SIGSTOP)
        time.sleep(0.1)
        support.wait_until(lambda: json.loads(self.must('-o', 'json', 'session', 'list')) == [],
                           'the end of the session')
        worker.send_signal(signal.SIGCONT)
        self.must('queue', 'put', 'paused', 'x')
        out, err = worker.communicate(timeout=30)
        self.assertEqual(worker.returncode, 0, err)
        self.assertEqual(json.loads(out)['result'], 'done')


if __name__ == '__main__':
    unittest.main(verbosity=2)
