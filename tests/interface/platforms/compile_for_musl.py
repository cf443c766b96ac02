"""Compiles the sources of the package build for musl, with zig's clang and libc++.

    compile_for_musl.py [PATTERN]     only the object files whose path matches
"""
import json
import os
import re
import subprocess
import sys

from platform_case import WORK


def main() -> int:
    failed = []
    for entry in json.loads((WORK / 'build/compile_commands.json').read_text()):
        output = os.path.join(entry['directory'], entry['output'])
        if not output.endswith('.o') or not os.path.exists(output):
            continue  # a precompiled header, or a target that is not built
        if not re.search(''.join(sys.argv[1:]), output):
            continue
        flags = ''.join(re.findall(r' (?:-[DIU]|-std=|-isystem )\S+', entry['command']))
        flags += ' -DSPDLOG_COMPILED_LIB'  # the implementation of spdlog 1.10 needs glibc
        driver = 'cc' if entry['file'].endswith('.c') else 'c++'
        if driver == 'c++':
            # msgpack lacks this include, and clang rejects the compile-time checks of spdlog's fmt.
            flags += ' -include type_traits -DFMT_CONSTEVAL='
        print(entry['file'], flush=True)
        if subprocess.call(f'zig/bin/zig {driver} -target x86_64-linux-musl -w -g0 {flags} '
                           f'-fno-sanitize=undefined -c {entry["file"]} -o musl.o',
                           shell=True, cwd=WORK):
            failed.append(entry['file'])
    print('do not compile:', failed)
    return 1 if failed else 0


if __name__ == '__main__':
    sys.exit(main())
