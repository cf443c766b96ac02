#!/usr/bin/env python3
"""The daemon's log never blocks on its reader, and reports a failed start in the usual format."""
import fcntl
import json
import os
import select
import signal
import subprocess
import tempfile
import time
import unittest

from rig import support


class Log(unittest.TestCase):
    def setUp(self):
        self.folder = self.enterContext(tempfile.TemporaryDirectory(prefix='raftcs-test-'))

    def start(self, *arguments, stderr, **keywords):
        process = subprocess.Popen(
            [support.SERVER, '--id', '1', '--data', os.path.join(self.folder, 'data'),
             '--client-listen', '127.0.0.1:0', '--peer-listen', '127.0.0.1:0', *arguments],
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=stderr, text=True, **keywords)
        self.addCleanup(process.stdout.close)
        self.addCleanup(process.wait, 20)
        self.addCleanup(process.kill)
        return process

    def full_pipe(self):
        read_end, write_end = os.pipe()
        self.addCleanup(os.close, read_end)
        self.addCleanup(os.close, write_end)
        flags = fcntl.fcntl(write_end, fcntl.F_GETFL)
        fcntl.fcntl(write_end, fcntl.F_SETFL, flags | os.O_NONBLOCK)
        try:
            while True:
                os.write(write_end, b'x' * 4096)
        except BlockingIOError:
            fcntl.fcntl(write_end, fcntl.F_SETFL, flags)
        return read_end, write_end

    def test_a_server_waits_for_no_reader(self):  # kPatienceMs
        read_end, write_end = self.full_pipe()
        server = self.start(stderr=write_end)
        self.assertTrue(server.stdout.readline().startswith('ready '))

        time.sleep(2)  # lines logged meanwhile are lost

        # Once the pipe is read again, the log reports the lost lines and continues.
        text = ''
        server.send_signal(signal.SIGHUP)
        while 'SIGHUP: log: level' not in text:
            self.assertTrue(select.select([read_end], [], [], 30)[0], text[-500:])
            text += os.read(read_end, 1 << 20).decode().lstrip('x')
            server.send_signal(signal.SIGHUP)
        self.assertRegex(text, r'warning \d+ lines are missing here')

    def test_a_server_exits_although_its_log_is_not_read(self):
        _, write_end = self.full_pipe()
        server = self.start(stderr=write_end)
        self.assertTrue(server.stdout.readline().startswith('ready '))
        server.terminate()
        self.assertEqual(server.wait(8), 0)  # without a second signal

    def last_line(self, *arguments, code=2, **keywords):
        process = self.start(*arguments, stderr=subprocess.PIPE, **keywords)
        self.addCleanup(process.stderr.close)
        lines = process.stderr.read().splitlines()
        self.assertEqual(process.wait(20), code, lines)
        return lines[-1]

    def test_a_failed_start_is_reported_in_the_log_format(self):
        for arguments, code, why in (
                (['--http-listen', '127.0.0.1:1x'], 2, 'is not HOST:PORT'),
                (['--set', 'raft.heartbeat_ms=x'], 2, 'a whole number is expected'),
                (['--restore', '/nowhere'], 1, 'could not start: ')):
            with self.subTest(why):
                line = json.loads(self.last_line('--log-format', 'json', *arguments, code=code))
                self.assertEqual(line['level'], 'error')
                self.assertIn(why, line['message'])
                told = self.last_line(*arguments, code=code)
                self.assertTrue(told.startswith('raftcs-server: '), told)

    def test_the_journal_gets_its_level(self):
        path = os.path.join(self.folder, 'journal')
        with open(path, 'wb') as journal:
            status = os.fstat(journal.fileno())
            stream = f'{status.st_dev}:{status.st_ino}'
            process = self.start('--restore', '/nowhere', stderr=journal,
                                 env={**os.environ, 'JOURNAL_STREAM': stream})
            self.assertEqual(process.wait(20), 1)
        with open(path, encoding='utf-8') as journal:
            last = journal.read().splitlines()[-1]
        self.assertTrue(last.startswith('<3>could not start: '), last)


if __name__ == '__main__':
    unittest.main()
