"""current_compiler.py: compiles changed sources one by one, for scripts/check-compiler.sh.

A unity build hides missing includes, and so does an older standard library. The latest changes come
first. Sources that have passed are remembered, so the next run continues where the time ran out.
"""
import argparse
import concurrent.futures
import hashlib
import json
import os
import re
import shlex
import subprocess
import sys
import time
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
PACKAGED = ('src', 'plugins')
SKIPPED = 77


def git(*arguments: str) -> list[str]:
    return subprocess.check_output(['git', *arguments, '--', *PACKAGED], cwd=ROOT,
                                   text=True).splitlines()


def changed_sources(base: str) -> list[Path]:
    """Latest first. A header stands for the source of the same name."""
    names = (git('ls-files', '--others', '--exclude-standard') + git('diff', '--name-only', 'HEAD')
             + git('log', '--name-only', '--format=', f'{base}..HEAD'))
    return list(dict.fromkeys(ROOT / re.sub(r'\.hpp$', '.cpp', name) for name in names))


def flags_by_source(build: Path) -> dict[Path, list[str]]:
    """The macros and the project's include directories that the build uses for each C++ source."""
    found: dict[Path, list[str]] = {}
    for entry in json.loads((build / 'compile_commands.json').read_text()):
        sources = [entry['file']]
        if '/Unity/' in entry['file']:
            sources = re.findall(r'#include "(.*)"', Path(entry['file']).read_text())
        # The packages use spdlog as a header library, with its own copy of fmt.
        flags = [word for word in shlex.split(entry['command']) if word.startswith(('-D', '-I'))
                 and not word.startswith(('-DSPDLOG_', '-DFMT_', '-I/usr/include'))]
        for source in sources:
            if source.endswith('.cpp'):
                found.setdefault(Path(source).resolve(), flags)
    return found


def receipt_of(source: Path, toolchain: Path) -> Path:
    digest = hashlib.sha256((toolchain / '.requested').read_bytes())
    for path in (source, source.with_suffix('.hpp')):
        if path.exists():
            digest.update(path.read_bytes())
    return toolchain / 'passed' / digest.hexdigest()


def check(source: Path, flags: list[str], toolchain: Path, deadline: float) -> str:
    receipt = receipt_of(source, toolchain)
    if receipt.exists():
        return 'passed'
    if time.monotonic() > deadline:
        return 'left'
    # The headers of libzmq and SQLite come from the system.
    done = subprocess.run(
        [toolchain / 'bin/x86_64-conda-linux-gnu-g++', '-std=c++20', '-fsyntax-only', '-w',
         '--param=ggc-min-heapsize=2097152', *flags, '-isystem', toolchain / 'include',
         '-idirafter', '/usr/include', source], capture_output=True, text=True, check=False)
    if done.returncode != 0:
        print(f'{source} does not compile:\n{done.stderr}', flush=True)
        return 'failed'
    receipt.parent.mkdir(exist_ok=True)
    receipt.touch()
    return 'passed'


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument('--toolchain', type=Path, required=True)
    parser.add_argument('--base', required=True)
    parser.add_argument('--seconds', type=float, default=120)
    parser.add_argument('build', type=Path)
    parser.add_argument('files', type=Path, nargs='*')
    options = parser.parse_intermixed_args()
    flags = flags_by_source(options.build)
    sources = [path.resolve() for path in options.files]
    if unknown := [str(path) for path in sources if path not in flags]:
        parser.error(f'{options.build} does not compile {", ".join(unknown)}')
    try:
        sources = sources or [path for path in changed_sources(options.base) if path in flags]
    except subprocess.CalledProcessError:
        print(f'this checkout lacks commit {options.base}; run git fetch --unshallow')
        return SKIPPED
    deadline = time.monotonic() + options.seconds
    jobs = int(os.environ.get('RAFTCS_JOBS', len(os.sched_getaffinity(0))))
    with concurrent.futures.ThreadPoolExecutor(jobs) as pool:
        results = list(pool.map(
            lambda source: check(source, flags[source], options.toolchain, deadline), sources))
    print(f'of {len(sources)} sources, {results.count("passed")} compile, '
          f'{results.count("failed")} do not, and {results.count("left")} wait for the next run')
    if 'failed' in results:
        return 1
    return SKIPPED if 'left' in results else 0


if __name__ == '__main__':
    sys.exit(main())
