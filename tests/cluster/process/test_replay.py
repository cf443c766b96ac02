#!/usr/bin/env python3
"""The tools that find a plugin's bugs before production: replay, rehearsal and checks."""
import json
import os
import shutil
import subprocess
import tempfile
import unittest

from rig import support

HOSTILE = os.path.join(support.BUILD, 'plugins-hostile')
CHECK = os.path.join(support.BUILD, 'bin', 'raftcs-plugin-check')


def sum_file(name):
    return os.path.join(HOSTILE, f'sum_{name}.so')


def check(*arguments):
    """Returns the exit code and the output of raftcs-plugin-check."""
    result = subprocess.run([CHECK, *map(str, arguments)], stdout=subprocess.PIPE,
                            stderr=subprocess.STDOUT, text=True, timeout=120, check=False)
    return result.returncode, result.stdout


class Replay(unittest.TestCase):
    """Replays the data of one real node: a snapshot and the log after it."""
    settings = ()

    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(
            support.Cluster(1, ['log.segment_bytes=1048576', *cls.settings]))
        cls.must('table', 'quota')  # answered once the initial services are chosen
        shutil.copy(sum_file(1), os.path.join(cls.cluster.plugins, 'sum.so'))
        cls.data = os.path.join(cls.cluster.folder, 'node-1')
        cls.backup = os.path.join(cls.cluster.folder, 'backup')
        cls.must('service', 'create', 'sum', 'org.test.sum')
        cls.must('kv', 'put', 'a', 'b')
        for command in ('5', '\x1b[2J'):
            cls.cluster.cli('call', 'sum', command)
        cls.must('snapshot')
        cls.must('backup', cls.backup)
        cls.running = cls.replay('--plugin', sum_file(1))
        for command in ('reset', '6', 'die', '7', '\x1b[31m'):
            cls.cluster.cli('call', 'sum', command)
        cls.must('kv', 'put', 'a', 'c')
        cls.cluster.servers[1].kill()  # a clean stop leaves nothing to replay

    @classmethod
    def must(cls, *arguments):
        result = cls.cluster.cli(*arguments)
        assert result.returncode == 0, result.stderr

    @classmethod
    def replay(cls, *arguments, data=None):
        return support.cli('replay', '--data', data or cls.data, *arguments)

    def steps(self, *arguments):
        result = self.replay('--plugin', sum_file(1), *arguments)
        self.assertEqual(result.returncode, 0, result.stderr)
        return [json.loads(line) for line in result.stdout.splitlines()]

    def test_a_running_node_is_left_alone(self):
        self.assertEqual(self.running.returncode, 1)
        self.assertIn('in use by another node: stop it', self.running.stderr)

    def test_replay_lists_commands_and_replies(self):
        steps = self.steps('-o', 'json')
        commands = [s for s in steps if s['step'] == 'command']
        self.assertEqual([(c['data'], c['app_code'], c['reply']) for c in commands],
                         [('reset', 1, ''), ('6', 0, '11'), ('die', 1, ''), ('7', 0, '18'),
                          ('\x1b[31m', 1, '')])
        self.assertEqual({c['service'] for c in commands}, {'sum'}, 'kv has a stand-in')
        self.assertEqual(steps[-1]['step'], 'end')
        self.assertEqual(commands[1]['index'],
                         [s for s in self.steps('-o', 'json', '--to', commands[1]['index'])
                          if s['step'] == 'command'][-1]['index'])
        text = self.replay('--plugin', sum_file(1)).stdout
        self.assertRegex(text, r'entry \d+  sum  session \d+ #1  6  ->  11\n')
        self.assertNotIn('\x1b', text)

    def test_a_comparison_reports_the_first_difference(self):
        def by_check(new):
            return check('--against', sum_file(1), sum_file(new), '--data', self.data)

        def by_replay(new):
            result = self.replay('--plugin', sum_file(new), '--against', sum_file(1))
            return result.returncode, result.stdout

        for tool in (by_check, by_replay):
            code, said = tool(2)
            self.assertEqual(code, 0, said)
            self.assertRegex(said, r'done: \d+ entries; sum: 5 commands, 3 refused')
            code, said = tool('2_unguarded')
            self.assertEqual(code, 1, said)
            self.assertRegex(said, r'DIFFERENT at entry \d+  sum  session \d+ #1: '
                                   r'a different reply\n'
                                   r'  command  reset\n  before   refused with 1\n  now      0\n')
            code, said = tool('2_drifts')
            self.assertEqual(code, 1, said)
            self.assertRegex(said, '#1  reset  ->  refused with 1'
                             + r'\nDIFFERENT at entry \d+  sum: a different state, though')

    def test_a_comparison_checks_the_state_format_of_a_backup(self):
        whole = (sum_file(1), sum_file(2), '--data', self.backup)
        code, said = check('--against', *whole)
        self.assertEqual(code, 0, said)
        self.assertIn('a backup holds a state and no log', said)
        code, said = check('--against', sum_file(2), sum_file(1), '--data', self.backup)
        self.assertEqual(code, 1, said)
        self.assertIn('was saved in format 2', said)

    def test_replay_uses_the_log_if_the_snapshot_is_corrupt(self):
        """The log still holds the entries that the snapshot covers."""
        data = os.path.join(self.cluster.folder, 'damaged')
        shutil.copytree(self.data, data)
        (name,) = [n for n in os.listdir(data) if n.startswith('snapshot-')]
        support.flip_byte(os.path.join(data, name), os.path.getsize(os.path.join(data, name)) // 2)
        result = self.replay('--plugin', sum_file(1), data=data)
        self.assertEqual(result.returncode, 0, result.stderr)
        self.assertIn(f'note: {data}/{name}', result.stdout)
        self.assertIn('from entry 0', result.stdout)
        self.assertIn('5  ->  5\n', result.stdout)

    def test_a_crash_and_a_hang_are_identified(self):
        crashed = self.replay('--plugin', sum_file('2_dies'))
        self.assertEqual(crashed.returncode, 1)
        self.assertRegex(crashed.stderr, r'the plugin crashed \(Aborted\) in apply at entry \d+ of '
                                         r"service 'sum' \(.*sum_2_dies\.so\)")
        self.assertIn('6  ->  11', crashed.stdout, 'what came before is printed')
        hung = self.replay('--plugin', sum_file('2_hangs'), '--timeout', 1000)
        self.assertEqual(hung.returncode, 1)
        self.assertRegex(hung.stderr, r'has not returned for 1 s in apply at entry \d+ of service')

    def test_wrong_arguments_are_explained(self):
        missing = self.replay('--plugin', sum_file(1), data=self.cluster.folder)
        self.assertEqual(missing.returncode, 1)
        self.assertIn('holds no node', missing.stderr)
        other = self.replay('--plugin', os.path.join(HOSTILE, 'correct.so'))
        self.assertIn('runs none of the services', other.stderr)
        self.assertEqual(check('--against', sum_file(1), sum_file(2))[0], 2)


class ReplayInNode(Replay):
    settings = ('plugins.in_node=*',)


class Checks(unittest.TestCase):
    """One check may crash or hang; the others run."""

    def findings(self, name, *arguments):
        samples = os.path.join(self.enterContext(tempfile.TemporaryDirectory()), 'samples')
        with open(samples, 'w', encoding='ascii') as file:
            file.write('35\n646965\n')
        code, said = check('--commands', samples, '--count', 50, *arguments, sum_file(name))
        self.assertEqual(code, 1, said)
        return said

    def test_a_crash_is_a_finding(self):
        said = self.findings('2_dies')
        for version in (1, 2):
            self.assertRegex(said, f'FAIL version {version}, same commands, other batches: the '
                                   r'plugin crashed \(Aborted\) in apply at command \d+, in '
                                   r"hexadecimal '646965'")
            self.assertIn(f'version {version}, snapshot cancellation: the plugin crashed', said)

    def test_a_hang_is_a_finding(self):
        self.assertRegex(self.findings('2_hangs', '--timeout', 400),
                         'FAIL version 2, snapshot and restore: the plugin has not returned for '
                         '400 ms in apply at command')


if __name__ == '__main__':
    unittest.main(verbosity=2)
