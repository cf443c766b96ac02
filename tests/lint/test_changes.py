"""CI runs clang-tidy on every file of a change, on a branch and in a clone of main."""
import tempfile
import unittest
from pathlib import Path

from changes import changed_files, git

AUTHOR = ('-c', 'user.name=test', '-c', 'user.email=test@example.org')


class Changes(unittest.TestCase):
    def setUp(self) -> None:
        self.root = self.enterContext(tempfile.TemporaryDirectory())
        git(self.root, 'init', '--initial-branch=main')
        self.commit('first', 'second')
        git(self.root, 'switch', '--create', 'topic')
        self.commit('a', 'b')

    def commit(self, *names: str) -> None:
        for name in names:
            Path(self.root, name).write_text(name)
            git(self.root, 'add', name)
            git(self.root, *AUTHOR, 'commit', '--message', name)

    def clone(self, *options: str) -> str:
        folder = self.enterContext(tempfile.TemporaryDirectory())
        git(folder, 'clone', *options, f'file://{self.root}', '.')
        return folder

    def test_a_branch_has_its_commits_and_uncommitted_files(self) -> None:
        Path(self.root, 'first').write_text('edited')
        Path(self.root, 'new').touch()
        self.assertEqual(changed_files(self.root), {'a', 'b', 'first', 'new'})

    def test_a_clone_of_main_has_its_last_commit_or_merge(self) -> None:
        git(self.root, 'switch', 'main')
        self.assertEqual(changed_files(self.clone()), {'second'})
        git(self.root, *AUTHOR, 'merge', '--no-ff', '--no-edit', 'topic')
        self.assertEqual(changed_files(self.clone()), {'a', 'b'})

    def test_without_history_the_change_is_unknown(self) -> None:
        self.assertIsNone(changed_files(self.clone('--depth=1', '--branch=main')))


if __name__ == '__main__':
    unittest.main()
