#!/usr/bin/env python3
"""Installs into a temporary prefix and uses only what is there: a C99 and a C++17 program found by
pkg-config, a plugin built by find_package(raftcs), and the installed programs.

    test_install.py BUILD_DIRECTORY

The examples are built there as well, and a program with the static library inside.
"""
import os
import re
import subprocess
import sys
import tempfile

WERROR = os.environ.get('RAFTCS_WERROR_FLAG', '-Werror')
HERE = os.path.dirname(os.path.abspath(__file__))
ROOT = os.path.abspath(os.path.join(HERE, '../../..'))
EXAMPLES = os.path.join(ROOT, 'examples')


def run(*command, **keywords):
    result = subprocess.run([str(c) for c in command], capture_output=True, text=True, timeout=200,
                            **keywords)
    if result.returncode != 0:
        sys.exit(f'{" ".join(map(str, command))}\n{result.stdout}\n{result.stderr}')
    return result.stdout.strip()


def static(folder, pc):
    """raftcs inside of the program. It asks the linker for the library by name as well, where only
    the static one is; and no name but those of the header is visible."""
    environment = dict(os.environ, PKG_CONFIG_PATH=os.path.dirname(pc))
    archive = os.path.join(os.path.dirname(os.path.dirname(pc)), 'libraftcs.a')
    alone = os.path.join(folder, 'alone')
    os.mkdir(alone)
    os.link(archive, os.path.join(alone, 'libraftcs.a'))
    for i, options in enumerate((['raftcs-static'], ['--static', 'raftcs'])):
        flags = run('pkg-config', '--cflags', '--libs', *options, env=environment).split()
        flags = [f'-L{alone}' if flag.startswith('-L') else flag for flag in flags]
        program = os.path.join(folder, f'static{i}')
        run(os.environ.get('CC', 'cc'), '-std=c99', os.path.join(EXAMPLES, 'embedded_server.c'),
            os.path.join(EXAMPLES, 'tickets.c'), '-o', program, *flags)
        if 'libraftcs' in run('ldd', program):
            sys.exit(f'{options} links the shared library')
        got = run(program, os.path.join(folder, 'static-data'))
        if got.split() != ['ticket', str(3 * i + 1), 'ticket', str(3 * i + 2), 'ticket', str(3 * i + 3)]:
            sys.exit(f'the static program printed "{got}"')
    names = [line.split()[-1] for line in run('nm', '--defined-only', '-g', archive).splitlines()
             if len(line.split()) == 3]
    if not names or not all(name.startswith('raftcs_') for name in names):
        sys.exit(f'libraftcs.a has more names than the header: {names}')


def examples(folder, prefix):
    """The project of examples/, and its plugin in the installed server, which has its own plugins
    unless told others."""
    built = os.path.join(folder, 'examples')
    run('cmake', '-S', EXAMPLES, '-B', built, f'-DCMAKE_PREFIX_PATH={prefix}')
    run('cmake', '--build', built)
    if run(os.path.join(built, 'embedded_server'), os.path.join(folder, 'more')).count('ticket') != 3:
        sys.exit('the embedded server gives no tickets')
    server, raftcs = (os.path.join(prefix, 'bin', name) for name in ('raftcs-server', 'raftcs'))
    for name, plugins in (('kv', []), ('tickets', ['--plugins', built])):
        process = subprocess.Popen(
            [server, '--id', '1', '--data', os.path.join(folder, name), '--client-listen',
             '127.0.0.1:0', '--peer-listen', '127.0.0.1:0', *plugins],
            stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True)
        try:
            client = process.stdout.readline().split()[2].split('=')[1]
            if plugins:
                got = run(raftcs, '-e', client, 'call', 'tickets', '')
                wanted = '1'
            else:
                run(os.path.join(built, 'poll_loop'), client, input='ann\nbob\nann\n')
                got, wanted = run(raftcs, '-e', client, 'kv', 'get', 'ann'), '2'
            if got != wanted:
                sys.exit(f'{name} gave "{got}" instead of {wanted}')
        finally:
            process.terminate()
            process.communicate(timeout=30)


def python(prefix):
    """By the line of the page it finds the package, and that the library of the prefix."""
    with open(os.path.join(ROOT, 'docs/operate/installation.md'), encoding='utf-8') as page:
        line, = re.findall(r'`(export PYTHONPATH=.*?)`', page.read())
    environment = {name: value for name, value in os.environ.items()
                   if name not in ('LD_LIBRARY_PATH', 'RAFTCS_LIBRARY')}
    files = run('sh', '-ec', line.replace('PREFIX', prefix) + '\n"$0" -B -c "$1"', sys.executable,
                'import raftcs; print(open("/proc/self/maps").read())', env=environment)
    if not re.search(re.escape(prefix) + r'/lib\S*/libraftcs\.so', files):
        sys.exit('Python does not take the library of the prefix')
    is_built = os.path.exists(os.path.join(sys.argv[1], '_rows.abi3.so.0'))
    if is_built and not re.search(re.escape(prefix) + r'/lib\S*/raftcs/_rows\.abi3\.so\.0', files):
        sys.exit('Python does not take the C extension of the prefix')


def main():
    build = sys.argv[1]
    with tempfile.TemporaryDirectory(prefix='raftcs-install-') as folder:
        prefix = os.path.join(folder, 'prefix')
        run('cmake', '--install', build, '--prefix', prefix)
        found = [os.path.join(p, f) for p, _, files in os.walk(prefix) for f in files]
        pc = next((f for f in found if f.endswith('/raftcs.pc')), None)
        if pc is None:
            sys.exit('no raftcs.pc was installed')
        # Another prefix than that of the configuration: an installed tree can be moved.
        environment = dict(os.environ, PKG_CONFIG_PATH=os.path.dirname(pc))
        flags = run('pkg-config', '--cflags', '--libs', 'raftcs', env=environment).split()
        library = os.path.dirname(next(f for f in found if '/libraftcs.so' in f))
        program = os.path.join(folder, 'program')
        run(os.environ.get('CC', 'cc'), '-std=c99', '-Wall', '-Wextra', '-Wpedantic', WERROR,
            os.path.join(HERE, 'program.c'), '-o', program, *flags, f'-Wl,-rpath,{library}')
        cpp = os.path.join(folder, 'cpp')
        run(os.environ.get('CXX', 'c++'), '-std=c++17', '-Wall', '-Wextra', WERROR,
            os.path.join(HERE, 'program.cpp'), '-o', cpp, *flags, '-pthread',
            f'-Wl,-rpath,{library}')
        if run(cpp) != 'closed':
            sys.exit('the C++ program does not run')
        plugin = os.path.join(folder, 'plugin')
        run('cmake', '-S', os.path.join(HERE, 'plugin'), '-B', plugin,
            f'-DCMAKE_PREFIX_PATH={prefix}')
        run('cmake', '--build', plugin)
        for name, is_shared in (('sum', False), ('halves', False), ('halves_shared', True),
                                ('halves_sanitized', True)):
            needed = run('readelf', '--dynamic', os.path.join(plugin, name + '.so'))
            if ('libstdc++' in needed) != is_shared:
                sys.exit(f'{name}.so has the wrong C++ runtime:\n{needed}')
        plugins = os.path.join(folder, 'plugins')
        os.mkdir(plugins)
        os.rename(os.path.join(plugin, 'sum.so'), os.path.join(plugins, 'sum.so'))
        got = run(program, os.path.join(folder, 'data'), plugins)
        if got != 'total 42':
            sys.exit(f'the program printed "{got}"')
        python(prefix)
        static(folder, pc)
        examples(folder, prefix)
        environment = dict(os.environ, LD_LIBRARY_PATH=library)
        for name in ('raftcs-server', 'raftcs', 'raftcs-bench'):
            path = next((f for f in found if f.endswith('/bin/' + name)), None)
            if path is None or '0.' not in run(path, '--version', env=environment):
                sys.exit(f'{name} is not installed')
    print('installed, built against and run')


if __name__ == '__main__':
    main()
