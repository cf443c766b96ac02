#!/usr/bin/env python3
"""test_from_source.py: raftcs inside of another project, by FetchContent from a git URL and by
add_subdirectory(), with the project of examples/.

    test_from_source.py BUILD_DIRECTORY [--whole]

To build the library once more takes minutes, so only its first folders are compiled, and for the
rest the commands are looked at. --whole builds and runs it.
"""
import os
import subprocess
import sys
import tempfile

HERE = os.path.dirname(os.path.abspath(__file__))
ROOT = os.path.abspath(os.path.join(HERE, '../../..'))
# An embedding project must not get these targets unless it asks for them.
UNASKED = ('raftcs-server', 'raftcs-cli', 'gtest', 'kv.so', 'rcs_sim')


def run(*command, folder=ROOT):
    done = subprocess.run(command, cwd=folder, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          text=True, timeout=None if '--whole' in sys.argv else 250, check=False)
    if done.returncode != 0:
        sys.exit(f'{" ".join(command)} ended with {done.returncode}:\n{done.stdout}')
    return done.stdout


def bare_clone(folder):
    """Makes a repository of the current tree, and returns its URL."""
    work, bare = os.path.join(folder, 'work'), os.path.join(folder, 'raftcs.git')
    git = ('git', '-c', 'user.name=test', '-c', 'user.email=test@localhost',
           '--git-dir', os.path.join(work, '.git'))
    run('git', 'init', '--quiet', '--initial-branch', 'main', work)
    run(*git, '--work-tree', ROOT, 'add', '--all')
    run(*git, 'commit', '--quiet', '--message', 'Snapshot')
    run('git', 'clone', '--quiet', '--bare', work, bare)
    return 'file://' + bare


def build(folder, library, *options):
    """Configures the examples and compiles a part; `library` is what they must link."""
    run('cmake', '-S', os.path.join(ROOT, 'examples'), '-B', folder, '-G', 'Ninja',
        '-DCMAKE_BUILD_TYPE=Debug', '-DCMAKE_CXX_FLAGS_DEBUG=-O0', '-DRAFTCS_UNITY=ON', *options)
    if '--whole' in sys.argv:
        run('ninja', '-C', folder)
        said = run(os.path.join(folder, 'embedded_server'), os.path.join(folder, 'data'))
        if said.split() != ['ticket', '1', 'ticket', '2', 'ticket', '3']:
            sys.exit(f'the embedded server said "{said}"')
        return
    run('ninja', '-C', folder, 'tickets.so', 'rcs_base', 'rcs_sys')
    todo = run('ninja', '-C', folder, '-t', 'commands', 'all')
    link = next(line for line in todo.splitlines() if ' -o poll_loop ' in line + ' ')
    if library not in link:
        sys.exit(f'poll_loop is not linked with {library}: {link}')
    found = [name for name in UNASKED if name in todo]
    if found:
        sys.exit(f'another project builds {found} too')


def main():
    with tempfile.TemporaryDirectory(prefix='raftcs-from-source-') as folder:
        build(os.path.join(folder, 'fetched'), 'libraftcs.a', '-DRAFTCS_GIT=' + bare_clone(folder),
              '-DBUILD_SHARED_LIBS=OFF')
        build(os.path.join(folder, 'added'), 'libraftcs.so', '-DRAFTCS_SOURCE=..')
    print('fetched and added')


if __name__ == '__main__':
    main()
