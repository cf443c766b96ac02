"""debian_runtime.py COMPILER FILE...: these built files need only Debian's own C++ runtime."""
import os
import re
import subprocess
import sys
import tempfile
from pathlib import Path


def output(*command: str | Path, **environment: str) -> str:
    done = subprocess.run(command, env=os.environ | environment, text=True, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT)
    if done.returncode != 0:
        sys.exit(done.stdout)
    return done.stdout


def main(compiler: str, *files: str) -> None:
    architecture = output('dpkg', '--print-architecture').strip()
    owned = output('dpkg-query', '--listfiles', f'libstdc++6:{architecture}',
                   f'libgcc-s1:{architecture}')
    with tempfile.TemporaryDirectory() as folder:
        # The installed link libstdc++.so.6 may lead to another compiler's file.
        for path, name in re.findall(r'^(/.*/(libstdc\+\+\.so\.6(?=\.)|libgcc_s\.so\.1)[.\d]*)$',
                                     owned, re.M):
            Path(folder, name).symlink_to(path)
        runtime = list(Path(folder).iterdir())
        assert len(runtime) == 2, owned
        for file in files:
            if file.endswith('.a'):
                output(compiler, '-shared', '-o', f'{folder}/linked', '-nodefaultlibs',
                       f'-Wl,-z,defs,--whole-archive,{file},--no-whole-archive', *runtime,
                       *output('pkg-config', '--libs', 'libzmq', 'tomlplusplus').split(),
                       '-lm', '-lc')
            elif 'not found' in (loaded := output('ldd', file, LD_LIBRARY_PATH=folder)):
                sys.exit(loaded)


if __name__ == '__main__':
    main(*sys.argv[1:])
