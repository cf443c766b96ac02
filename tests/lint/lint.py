#!/usr/bin/env python3
"""lint.py: the usual linters, on files that are newer than those in older_files.txt.

    lint.py cpp [ROOT]      clang-format and clang-tidy
    lint.py cpp ROOT --tidy-changed        likewise, but clang-tidy reads only changed files
    lint.py python [ROOT]   flake8; mypy on the binding and on tools that have annotations
    lint.py shell [ROOT]    shellcheck
    lint.py KIND ROOT [--format] FILE...   only these files; --format runs clang-format -i first

Older files keep the form they have. One that moves takes its line in older_files.txt along.
"""
import concurrent.futures
import contextlib
import functools
import os
import pathlib
import re
import subprocess
import sys
import tempfile

from changes import changed_files
from receipts import Receipt

# Data: sources of earlier releases, kept as they were.
FROZEN = ('tests/interface/abi/frozen/', 'tests/interface/released/')
SKIPPED = ('.git', 'build', 'node_modules', '__pycache__')
CPP = ('.c', '.h', '.cpp', '.hpp')
TOGETHER_MAX = 200
# Programs; and <linux/tcp.h> and <netinet/tcp.h> exclude each other.
APART = {'cli': 2, 'gateway': 2, 'daemon': 3, 'tools': 3, 'net': 2}
ALONE = ('plugins/sql/two_engines.cpp', 'plugins/sql/regexp.cpp')  # use names of others
# These look only at the file that is named to them, not at those that it includes.
OF_MAIN_FILE = ('clang-analyzer-*', '-clang-analyzer-security.insecureAPI.Deprecated*',
                'misc-unused-using-decls', 'misc-unused-alias-decls')
# Steps for each function, as in clang's shallow mode: a third of the usual, in half the time.
ANALYZER_BUDGET = ('-Xclang', '-analyzer-config', '-Xclang', 'max-nodes=75000')
INCLUDES = ('src', 'include', '.', 'tests', 'plugins', 'bindings/cpp')
TYPED = ('bindings/python/raftcs',)
# Macros of GoogleTest; headers that come with Node.js, a JDK and Python.
UNTIDIED = ('tests/', 'bindings/node/', 'bindings/java/', 'bindings/python/')


def files(root, endings):
    for folder, folders, names in os.walk(root):
        folders[:] = sorted(f for f in folders if f not in SKIPPED)
        for name in sorted(names):
            path = os.path.relpath(os.path.join(folder, name), root)
            if name.endswith(endings) and not path.startswith(FROZEN):
                yield path


def newer(root, endings):
    listed = pathlib.Path(__file__).with_name('older_files.txt').read_text('ascii').split()
    gone = [path for path in listed if not os.path.exists(os.path.join(root, path))]
    if gone:
        sys.exit(f'older_files.txt names files that are not there (any more): {gone}')
    return sorted(set(files(root, endings)) - set(listed))


def run(root, command):
    """Runs a linter and returns its exit code. Its output is shown if it finds something."""
    done = subprocess.run(command, cwd=root, capture_output=True, text=True, check=False)
    if done.returncode != 0:
        print('$', ' '.join(command), '\n' + done.stdout + done.stderr, flush=True)
    return done.returncode


def together(paths):
    """Groups files whose names do not clash, because their shared headers take most of the time."""
    libraries = {}
    for path in paths:
        parts = path.split('/')
        alone = parts[0] not in ('src', 'plugins') or path.endswith('.c') or path in ALONE
        depth = 2 if parts[0] == 'plugins' else APART.get(parts[1], 1)
        library = path if alone else '/'.join(parts[:depth])
        libraries.setdefault(library, []).append(path)
    for files_of_one in libraries.values():
        for i in range(0, len(files_of_one), TOGETHER_MAX):
            yield files_of_one[i:i + TOGETHER_MAX]


@functools.cache
def gcc_option():
    """Lets clang read the standard library of GCC, also if the system has an older one."""
    libgcc = subprocess.check_output(['g++', '-print-libgcc-file-name'], text=True)
    return '--gcc-install-dir=' + os.path.dirname(libgcc)


def tidy(root, paths, folder, *options):
    path, shown = paths[0], ''
    source = ''.join(f'#include "{p}"\n' for p in paths)
    if len(paths) > 1:
        path = os.path.join(folder, paths[0].replace('/', '-'))
        pathlib.Path(path).write_text(source, 'utf-8')
        shown = '(' + '|'.join(map(re.escape, paths)) + ')$'
    language, standard = ('c++', 'c++23') if path.endswith(('.cpp', '.hpp')) else ('c', 'c23')
    flags = ['-std=' + standard, '-DSQLITE_ENABLE_PREUPDATE_HOOK',
             '-DMSGPACK_NO_BOOST', '-DRAFTCS_SOURCE_DIR=""', '-DRAFTCS_BINARY_DIR=""',
             '-DRAFTCS_SQLITE_NEXT_FROM=5', *('-I' + folder for folder in INCLUDES)]
    tool = ['clang-tidy-22', '--quiet', '--warnings-as-errors=*', '--config-file=.clang-tidy',
            '--header-filter=' + shown, *options]
    if language == 'c':  # the examples also compile as C99, which has no nullptr
        tool.append('--checks=-modernize-use-nullptr')
    of_clang = ['--', *flags, '-Wreserved-identifier', gcc_option(), *ANALYZER_BUDGET]
    receipt = Receipt(root, tool + of_clang, ['cc', *flags, '-x', language, '-'], source,
                      ['.clang-tidy'])
    if receipt.exists():
        return 0
    code = run(root, [*tool, path, *of_clang])
    if code == 0:
        receipt.issue()
    return code


def main(stack):
    kind = sys.argv[1]
    root = os.path.abspath(sys.argv[2] if len(sys.argv) > 2 else '.')
    endings = {'cpp': CPP, 'python': ('.py',), 'shell': ('.sh',)}[kind]
    new = newer(root, endings)
    typed = TYPED
    chosen = sys.argv[3:]
    changed = None
    if chosen == ['--tidy-changed']:
        chosen, changed = [], changed_files(root)
    if chosen:
        new = [path for path in new if path in chosen]
        typed = [folder for folder in TYPED if any(path.startswith(folder) for path in chosen)]
    print(f'{kind}: {len(new)} files', flush=True)
    if kind == 'cpp' and new and '--format' in chosen:
        run(root, ['clang-format-22', '-i', *new])
    commands, jobs = [], []
    if kind == 'cpp' and new:
        commands = [['clang-format-22', '--dry-run', '--Werror', *new]]
        tidied = [path for path in new
                  if path.endswith(('.c', '.cpp')) and not path.startswith(UNTIDIED)
                  and (changed is None or path in changed)]
        print(f'clang-tidy: {len(tidied)} files', flush=True)
        folder = stack.enter_context(tempfile.TemporaryDirectory())
        groups = sorted(together(tidied), key=len, reverse=True)
        no_main_file = '--checks=' + ','.join('-' + name for name in OF_MAIN_FILE if name[0] != '-')
        jobs += [functools.partial(tidy, root, paths, folder, *[no_main_file] * (len(paths) > 1))
                 for paths in groups]
        only_main_file = '--checks=-*,' + ','.join(OF_MAIN_FILE)
        jobs += [functools.partial(tidy, root, [path], folder, only_main_file)
                 for paths in groups if len(paths) > 1 and paths[0].startswith('plugins/')
                 for path in paths]
    if kind == 'python':
        commands = [['flake8', '--max-line-length=100', *new]] if new else []
        commands += [['mypy', '--strict', '--cache-dir=/dev/null', path] for path in typed]
    if kind == 'shell' and new:
        commands = [['shellcheck', '--external-sources', *new]]
    pool = stack.enter_context(concurrent.futures.ThreadPoolExecutor(os.cpu_count()))
    jobs += [functools.partial(run, root, command) for command in commands]
    # A linter that a signal has killed has a negative code.
    return max(pool.map(lambda job: abs(job()), jobs), default=0)


if __name__ == '__main__':
    with contextlib.ExitStack() as all_that_ends:
        sys.exit(main(all_that_ends))
