"""receipts.py: remembers which sources have passed a slow check, as ccache remembers objects.

A receipt covers the tool's version, its arguments and settings, and the contents of every file that
the source includes. It holds no path of the checkout, so it also serves a new clone.
"""
import functools
import hashlib
import os
import shlex
import subprocess
from pathlib import Path
from typing import Sequence


@functools.lru_cache(maxsize=None)
def version_of(tool: str) -> bytes:
    return subprocess.check_output([tool, '--version'])


class Receipt:
    """`compiler` is a command that preprocesses `source` from its standard input, in `root`."""

    def __init__(self, root: str, check: Sequence[str], compiler: Sequence[str], source: str,
                 settings: Sequence[str] = ()) -> None:
        self._root = os.path.abspath(root)
        self._head = version_of(check[0]) + self._portable(repr([*check, *compiler, source]))
        listed = subprocess.run([*compiler, '-M'], input=source, cwd=root, capture_output=True,
                                text=True, check=False)
        self._is_complete = listed.returncode == 0
        self._files = [*settings, *shlex.split(listed.stdout.replace('\\\n', ' '))[1:]]
        self._path = self._locate()

    def exists(self) -> bool:
        return self._is_complete and self._path.exists()

    def issue(self) -> None:
        # A file that was edited during the check may not have been checked.
        if self._is_complete and self._path == self._locate():
            self._path.parent.mkdir(parents=True, exist_ok=True)
            self._path.touch()

    def _portable(self, text: str) -> bytes:
        return text.replace(self._root + '/', '').encode()

    def _locate(self) -> Path:
        digest = hashlib.sha256(self._head)
        for name in self._files:
            digest.update(self._portable(name))
            digest.update(hashlib.sha256(Path(self._root, name).read_bytes()).digest())
        cache = Path(os.environ.get('XDG_CACHE_HOME') or Path.home() / '.cache')
        return cache / 'raftcs/receipts' / digest.hexdigest()
