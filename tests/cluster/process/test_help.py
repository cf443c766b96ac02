"""The help of `raftcs`, and its messages for mistyped commands. No test needs a cluster."""
import re
import shlex
import unittest

from rig import support


def commands_in(text):
    return re.findall(r'^  ([a-z][\w-]*) ', text, re.M)


class Help(unittest.TestCase):
    def help(self, *words):
        done = support.cli('help', *words)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout

    def test_development_comes_first(self):
        self.assertEqual(commands_in(self.help())[:3], ['new', 'dev', 'invoke'])
        self.assertEqual(commands_in(self.help()), commands_in(support.cli('--help').stdout))

    def test_each_command_has_an_example_that_parses(self):
        for command in commands_in(self.help()):
            with self.subTest(command):
                example = re.search(f'^Example: raftcs ({command} .*)', self.help(command), re.M)
                # With --version, a command is parsed and does not run.
                done = support.cli('--version', *shlex.split(example[1]))
                self.assertEqual(done.returncode, 0, done.stderr)

    def test_values_have_plain_names(self):
        pending = [()]
        for words in pending:
            text = self.help(*words)
            self.assertNotRegex(text, r'\bU?INT\b|TEXT:| in \[', words)
            pending += [(*words, command) for command in commands_in(text)]
        self.assertIn(('table', 'scan'), pending)

    def test_a_mistyped_command_is_named(self):
        for line, message in (
                ('table lst bank', "'lst' is not a command of raftcs table. Did you mean 'list'?"),
                ('tabel list', "'tabel' is not a command of raftcs. Did you mean 'table'?"),
                ('deploy', "Did you mean 'deployment'?"),
                ('version', "Did you mean '--version'?"),
                ('export', "Did you mean 'service export'?"),
                ('drop', "Did you mean 'service drop'?"),
                ('help timer paws', "'paws' is not a command of raftcs timer."),
                ('frobnicate', 'of raftcs. raftcs --help lists the commands.'),
                ('table list', 'raftcs table list --help lists the options.')):
            with self.subTest(line):
                done = support.cli(*line.split())
                self.assertEqual((done.returncode, done.stdout), (2, ''))
                self.assertIn(message, done.stderr)


if __name__ == '__main__':
    unittest.main()
