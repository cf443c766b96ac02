"""Runs a test file in network, mount and PID namespaces of its own."""
import os
import subprocess
import sys
import tempfile
from pathlib import Path

SKIPPED = 77
UNSHARE = ('unshare', '--net', '--mount', '--pid', '--fork', '--kill-child', '--mount-proc')


def run(*command: object) -> None:
    subprocess.run([str(word) for word in command], check=True)


def enter() -> Path:
    """Restarts the program inside, and returns an empty tmpfs there. Nothing outlives the test."""
    if inside := os.environ.pop('RAFTCS_NAMESPACE_FOLDER', None):
        run('ip', 'link', 'set', 'lo', 'up')
        run('mount', '-t', 'tmpfs', '-o', 'mode=755', 'tmpfs', inside)
        return Path(inside)
    if subprocess.run([*UNSHARE, 'true'], check=False).returncode != 0:
        print('skipped: creating namespaces needs root')
        sys.exit(SKIPPED)
    folder = tempfile.mkdtemp(prefix='raftcs-namespace-')
    try:
        # The shell stays as PID 1, and reaps orphans.
        sys.exit(subprocess.run([*UNSHARE, 'sh', '-c', '"$@"; exit', 'sh', sys.executable,
                                 *sys.argv], check=False,
                                env={**os.environ, 'RAFTCS_NAMESPACE_FOLDER': folder}).returncode)
    finally:
        os.rmdir(folder)


def bind_read_only(source: Path, target: Path) -> None:
    target.mkdir(parents=True, exist_ok=True)
    run('mount', '--bind', '-o', 'ro', source, target)
