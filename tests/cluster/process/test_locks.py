#!/usr/bin/env python3
"""Locks with real programs: when the holder is killed or paused, the next waiter gets the lock."""
import os
import pty
import select
import signal
import subprocess
import unittest

from rig import suite, support
from rig.suite import kv, msgpack, raftcs

SESSION_MS = 1500


class Shell:
    """An interactive shell on its own terminal."""

    def __init__(self, test):
        pid, self.terminal = pty.fork()
        if pid == 0:
            os.execvp('bash', ['bash', '--norc', '--noprofile', '-i'])
        test.addCleanup(os.waitpid, pid, 0)
        test.addCleanup(os.close, self.terminal)  # closing it ends the shell
        self.said = ''

    def types(self, text, end='\n'):
        os.write(self.terminal, (text + end).encode())

    def says(self, text):
        """Waits for the text to appear after the previous match."""
        while text not in self.said:
            if not select.select([self.terminal], [], [], suite.WAIT_S)[0]:
                raise AssertionError(f'not "{text}" but: {self.said}')
            self.said += os.read(self.terminal, 4096).decode()
        self.said = self.said.split(text, 1)[1]


class Locks(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        settings = ('session.timeout_min_ms=200',)
        cls.cluster = cls.enterClassContext(support.Cluster(1, settings))
        cls.config = {'client.endpoints': cls.cluster.endpoints,
                      'client.session_timeout_ms': SESSION_MS}

    def lock(self, name, *command, options=()):
        process = subprocess.Popen(
            [support.CLI, '-e', self.cluster.endpoints, 'lock', '--session-timeout',
             str(SESSION_MS), *options, name, '--', *command],
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
        self.addCleanup(process.communicate)
        self.addCleanup(process.kill)
        return process

    def ended(self, process, code):
        out, error = process.communicate(timeout=suite.WAIT_S)
        self.assertEqual(process.returncode, code, error)
        self.told = error
        return out

    def test_the_command_and_its_exit_code(self):
        named = self.lock('code', 'sh', '-c', 'echo "$RAFTCS_LOCK"; exit 7')
        self.assertEqual(self.ended(named, 7), 'code\n')
        self.ended(self.lock('code', '/no/such/program'), 127)
        self.ended(self.lock('code', 'sh', '-c', 'kill -9 $$'), 128 + signal.SIGKILL)
        with kv.Lock(self.config, 'code'):
            self.ended(self.lock('code', 'true', options=('--wait', '0.2')), 124)  # kNotInTime
            waiting = self.lock('code', 'true')
            store = suite.kv.Kv(raftcs.Client(self.config))
            self.addCleanup(store.client.close)
            support.wait_until(lambda: self.places(store, 'code') == 1, 'a second in line')
            waiting.send_signal(signal.SIGTERM)
            self.ended(waiting, 128 + signal.SIGTERM)
        told = self.lock('code', 'sh', '-c',
                         'trap "exit 3" TERM; echo on; while :; do sleep 0.1; done')
        self.assertEqual(told.stdout.readline(), 'on\n')
        told.send_signal(signal.SIGTERM)
        self.ended(told, 3)

    def test_the_command_controls_the_terminal(self):
        pid, terminal = pty.fork()
        if pid == 0:
            os.execv(support.CLI, [support.CLI, '-e', self.cluster.endpoints, 'lock', 'terminal',
                                   '--', 'sh', '-c', 'read line; exit "$line"'])
        self.addCleanup(os.close, terminal)
        os.write(terminal, b'9\n')
        support.wait_until(lambda: os.waitid(os.P_PID, pid, os.WEXITED | os.WNOHANG | os.WNOWAIT),
                           'the end of the command')
        self.assertEqual(os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1]), 9)

    def test_a_shell_can_suspend_and_resume_the_command(self):
        shell = Shell(self)
        shell.types("PS1='$ '; set -b")  # report stopped jobs at once
        shell.types(f'{support.CLI} -e {self.cluster.endpoints} lock --session-timeout '
                    f"{SESSION_MS} shell -- sh -c 'echo on; exec sed -u s/^/got-/'")
        shell.says('on\r\n')
        shell.types('\x1a', end='')
        shell.says('Stopped')
        shell.types('echo prompt $((1 + 1))')
        shell.says('prompt 2')
        wait = str(2 * SESSION_MS / 1000)
        self.ended(self.lock('shell', 'true', options=('--wait', wait)), 124)  # still held
        shell.types('fg')
        shell.types('tea')
        shell.says('got-tea')
        shell.types('\x1a', end='')
        shell.says('Stopped')
        shell.types('bg')
        shell.says('Stopped')  # it wants to read
        shell.types('fg')
        shell.types('more')
        shell.says('got-more')
        shell.types('\x03', end='')
        shell.says('$ ')  # the shell discards input before its prompt
        shell.types('echo code $?')
        shell.says(f'code {128 + signal.SIGINT}')
        self.ended(self.lock('shell', 'true'), 0)

    def test_a_suspended_command_ends_when_the_lock_is_lost(self):
        shell = Shell(self)
        shell.types("PS1='$ '; set -b")
        shell.types(f'{support.CLI} -e {self.cluster.endpoints} lock --session-timeout '
                    f"{SESSION_MS} stands -- sh -c 'echo $$ on; exec sleep 1000'")
        shell.says(' on\r\n')
        shell.types('\x1a', end='')
        shell.says('Stopped')
        server = self.cluster.servers[1]
        server.pause()
        try:
            shell.says('may be lost soon')
        finally:
            server.go_on()
        shell.types('fg')
        shell.says('$ ')
        shell.types('echo code $?')
        shell.says('code 125')  # kLockLost

    def test_ctrl_z_is_ignored_without_job_control(self):
        pid, terminal = pty.fork()
        if pid == 0:
            os.execv(support.CLI, [support.CLI, '-e', self.cluster.endpoints, 'lock', 'alone',
                                   '--', 'sh', '-c', 'echo on; read line; exit "$line"'])
        self.addCleanup(os.close, terminal)
        while b'on' not in os.read(terminal, 100):
            pass
        os.write(terminal, b'\x1a')
        os.write(terminal, b'9\n')
        self.assertEqual(os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1]), 9)

    @staticmethod
    def places(store, name):
        reply = store.client.query('kv', msgpack.pack(['holder', name.encode()]))
        return msgpack.unpack(reply.data)[2] if reply.app_code == 0 else 0

    def test_the_next_waiter_gets_the_lock_of_a_killed_holder(self):
        first = self.lock('killed', 'sh', '-c', 'echo "$RAFTCS_FENCE $$"; exec sleep 1000')
        fence, pid = map(int, first.stdout.readline().split())
        second = self.lock('killed', 'sh', '-c', 'echo "$RAFTCS_FENCE"')
        first.kill()
        self.assertGreater(int(self.ended(second, 0)), fence)
        support.wait_until(lambda: not os.path.exists(f'/proc/{pid}'), 'the end of the command')

    def test_what_the_command_left_running_ends_before_the_lock_is_free(self):  # kLeftoversGraceMs
        left = self.lock('left', 'sh', '-c', 'trap "" TERM; sleep 1000 & echo $!')
        pid = int(self.ended(left, 0))
        self.assertFalse(os.path.exists(f'/proc/{pid}'))

    def test_the_command_ends_before_the_session_when_the_cluster_is_silent(self):
        holder = self.lock('silent', 'sh', '-c',
                           'trap "" TERM; echo on; while :; do sleep 0.1; done')
        holder.stdout.readline()
        server = self.cluster.servers[1]
        server.pause()
        try:
            self.ended(holder, 125)
        finally:
            server.go_on()
        self.assertIn('may be lost soon', self.told)

    def test_a_paused_holder_is_refused_by_its_fencing_token(self):
        first = self.lock('paused', 'sh', '-c', 'echo "$RAFTCS_FENCE"; exec sleep 1000')
        fence = int(first.stdout.readline())
        first.send_signal(signal.SIGSTOP)
        with kv.Lock(self.config, 'paused') as second, raftcs.Client(self.config) as client:
            self.assertGreater(second.fence, fence)

            def write(number):
                return client.submit('kv', msgpack.pack(
                    ['txn', [['lock', b'paused', number]], [['put', b'guarded', b'%d' % number]]]))
            self.assertEqual(write(second.fence).app_code, 0)
            self.assertEqual(write(fence).app_code, kv.COMPARE_FAILED)
            self.assertEqual(kv.Kv(client).get('guarded'), b'%d' % second.fence)
            first.send_signal(signal.SIGCONT)
            self.ended(first, 125)  # kLockLost
            self.assertTrue(second.held())


if __name__ == '__main__':
    unittest.main()
