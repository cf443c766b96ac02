#!/usr/bin/env python3
"""A denied command names the role that it needs, and gives no advice that cannot help."""
import json
import tempfile
import unittest
from pathlib import Path

from rig import support

ROLES = {'node': 'peer', 'gateway': 'vouch', 'reader': 'read', 'writer': 'write',
         'other': 'read:other', 'root': 'read,write,admin'}


class Denials(unittest.TestCase):
    folder: Path
    cluster: support.Cluster

    @classmethod
    def setUpClass(cls) -> None:
        cls.folder = Path(cls.enterClassContext(tempfile.TemporaryDirectory(prefix='raftcs-test-')))
        with open(cls.folder / 'allow', 'w', encoding='ascii') as allow:
            for name, roles in ROLES.items():
                support.cli('keygen', cls.folder / name).check_returncode()
                print((cls.folder / f'{name}.pub').read_text().strip(), name, roles, file=allow)
        cls.cluster = cls.enterClassContext(support.Cluster(
            1, plugins=('kv.so', 'sql.so'),
            settings=(f'security.key={cls.folder}/node.key', f'security.allow={cls.folder}/allow')))
        cls.run_as('root', 'sql', 'create table t (a)', code=0)
        cls.run_as('root', 'backup', cls.folder / 'first', code=0)  # This makes a checkpoint.

    @classmethod
    def run_as(cls, name: str, *words: object, code: int = 1) -> str:
        done = cls.cluster.cli('--key', cls.folder / f'{name}.key',
                               '--server-key', cls.folder / 'node.pub', *words)
        assert done.returncode == code, (words, done.returncode, done.stderr)
        return str(done.stdout + done.stderr)

    def test_a_subscription_needs_read(self) -> None:
        self.assertIn('role read or read:kv', self.run_as('other', 'kv', 'watch', 'a'))
        self.assertIn('role read or read:sql', self.run_as('other', 'sql', 'follow'))
        self.assertIn('role write or write:kv', self.run_as('other', 'kv', 'put', 'a', '1'))

    def test_administration_needs_admin(self) -> None:
        file = self.folder / 'copy'
        for words in (('backup', file), ('backup', '-'), ('sql', 'export', file),
                      ('sql', 'export', file, '--checkpoint'), ('sql', 'export', file, '--salvage'),
                      ('service', 'skip', 'kv', 1), ('member', 'reseed', 1, '--off')):
            for name in ('reader', 'writer'):
                with self.subTest(words, name=name):
                    text = self.run_as(name, *words)
                    self.assertRegex(text, 'this command needs the role admin.*PERMISSION_DENIED')
                    self.assertNotRegex(text, '--checkpoint|--salvage|halted')
        self.assertIn('this command needs the role admin',
                      self.run_as('writer', 'sql', 'upgrade-engine', '--yes'))

    def test_following_the_log_ends(self) -> None:
        for name in ('reader', 'writer'):
            self.assertIn('this command needs the role admin',
                          self.run_as(name, 'backup', '--follow', self.folder / 'archive'))

    def test_a_new_member_that_denies_is_not_said_to_be_down(self) -> None:
        address = self.cluster.endpoints
        text = self.run_as('writer', 'member', 'add', 2, address, address)
        self.assertIn('needs the role admin', text)
        self.assertNotIn('does not answer', text)

    def test_commands_that_read_first_name_write_too(self) -> None:
        rows = self.folder / 'rows.csv'
        rows.write_text('a,b\n1,2\n')
        for words in (('invoke', 'kv', 'put'), ('invoke', 'kv', 'put', '--name', 'once'),
                      ('sql', 'import', rows)):
            with self.subTest(words):
                self.assertRegex(self.run_as('other', *words),
                                 'this command needs the role read[^.]* write')

    def test_a_denial_is_an_answer(self) -> None:
        for command, code in (('status', 4), ('status --check', 2), ('explain', 4)):
            with self.subTest(command):
                text = self.run_as('writer', *command.split(), code=code)
                self.assertIn('give it the role read or admin', text)
                self.assertNotRegex(text, 'no server|no answer')
        explanation = json.loads(self.run_as('writer', '-o', 'json', 'explain', code=4))
        self.assertIn('the role `read`', explanation['command'])

    def test_a_rejected_session_has_a_reason(self) -> None:
        for name in ('node', 'gateway'):
            text = self.run_as(name, 'kv', 'get', 'a')
            self.assertIn(f'gives it {ROLES[name]}. That needs the role read for queries', text)
            self.assertNotIn('within', text)


if __name__ == '__main__':
    unittest.main()
