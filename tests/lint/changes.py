"""changes.py: the files of the change that CI is checking."""
import subprocess


def git(root: str, *arguments: str) -> str:
    return subprocess.run(['git', *arguments], cwd=root, capture_output=True, text=True,
                          check=True).stdout


def changed_files(root: str) -> set[str] | None:
    """The files that differ from main or in the last commit. None if git cannot tell.

    A clone of main does not differ from main. Its change is the last commit, which for a merge is
    all that the branch has brought.
    """
    try:
        main = git(root, 'branch', '--remotes', '--list', 'origin/main').strip() or 'main'
        fork = git(root, 'merge-base', main, 'HEAD^').strip()
        names = git(root, 'diff', '-z', '--name-only', '--relative', fork)
        names += git(root, 'ls-files', '-z', '--others', '--exclude-standard')
    except (OSError, subprocess.CalledProcessError):
        return None
    return set(names.split('\0')) - {''}
