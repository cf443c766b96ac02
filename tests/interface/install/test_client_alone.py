#!/usr/bin/env python3
"""test_client_alone.py: a project that fetches raftcs for its client compiles nothing of a server,
and needs no package that only a server or a tool needs.

    test_client_alone.py BUILD_DIRECTORY
"""
import os
import re
import sys
import tempfile

from test_from_source import HERE, bare_clone, run

SERVERS = ('http', 'isolated', 'plugin', 'raft', 'replay', 'rsm', 'server', 'storage', 'tools')
OTHER_PACKAGES = ('boost', 'CLI', 'fmt', 'jemalloc', 'nlohmann', 'spdlog')


def build(folder, url, *options):
    """Builds and runs the project, and returns the files that the build read."""
    run('cmake', '-S', os.path.join(HERE, 'client'), '-B', folder, '-G', 'Ninja',
        '-DCMAKE_BUILD_TYPE=Debug', '-DCMAKE_CXX_FLAGS_DEBUG=-O0', '-DRAFTCS_UNITY=ON',
        f'-DRAFTCS_GIT={url}', *options)
    run('ninja', '-C', folder)
    if run(os.path.join(folder, 'program')) != 'closed\n':
        sys.exit('the program does not run')
    return run('ninja', '-C', folder, '-t', 'deps')


def main():
    with tempfile.TemporaryDirectory(prefix='raftcs-client-alone-') as folder:
        url, built = bare_clone(folder), os.path.join(folder, 'built')
        for shared in ('ON', 'OFF'):
            read = build(built, url, f'-DBUILD_SHARED_LIBS={shared}')
            is_linked = 'libraftcs' in run('ldd', os.path.join(built, 'program'))
            if is_linked != (shared == 'ON'):
                sys.exit(f'BUILD_SHARED_LIBS={shared} does not hold for the client')
        compiled = set(re.findall(r'/src/(\w+)/\S+\.cpp$', read, re.M))
        if 'client' not in compiled or not compiled.isdisjoint(SERVERS):
            sys.exit(f'the client alone is made of {sorted(compiled)}')
        needed = set(re.findall(r'/include/(\w+)/', read)).intersection(OTHER_PACKAGES)
        if needed:
            sys.exit(f'the client alone needs {sorted(needed)}')
    print('the client alone is made of', *sorted(compiled))


if __name__ == '__main__':
    main()
