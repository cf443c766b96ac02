"""browser.py: a headless Chromium that can reach only 127.0.0.1."""
import contextlib
import json
import os
import shutil
import subprocess
import tempfile
from collections.abc import Iterator
from typing import Any

from rig import support

PROGRAM = shutil.which('chromium')
MISSING = 'needs chromium; scripts/deps.sh full installs it'
OPTIONS = ('--headless', '--disable-gpu', '--disable-quic', '--no-first-run', '--disable-sync',
           '--disable-background-networking', '--disable-component-update', '--no-proxy-server',
           '--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1')


@contextlib.contextmanager
def _command() -> Iterator[list[str]]:
    """The start of a command line, with a new profile."""
    assert PROGRAM, MISSING
    as_root = ['--no-sandbox'] if os.geteuid() == 0 else []  # it refuses to start otherwise
    with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as profile:
        yield [*support.WITH_US, PROGRAM, *OPTIONS, *as_root, f'--user-data-dir={profile}']


def visit(url: str, *arguments: str) -> str:
    """Loads the page and returns what Chromium prints."""
    with _command() as command:
        done = subprocess.run([*command, '--virtual-time-budget=5000', *arguments, url],
                              capture_output=True, text=True, timeout=120, check=False)
    assert done.returncode == 0, f'chromium exited with {done.returncode}: {done.stderr}'
    return done.stdout


class Page:
    """An open page, controlled through the DevTools protocol."""

    def __init__(self, process: Any, url: str) -> None:
        self._process = process
        self._session: dict[str, str] = {}
        target = self._call('Target.createTarget', url='about:blank')
        self._session = self._call('Target.attachToTarget', flatten=True, **target)
        self._call('Page.navigate', url=url)

    def evaluate(self, expression: str) -> Any:
        answer = self._call('Runtime.evaluate', expression=expression, returnByValue=True)
        assert 'exceptionDetails' not in answer, answer
        return answer['result']['value']

    def _call(self, method: str, **parameters: object) -> Any:
        request = {'id': 1, 'method': method, 'params': parameters, **self._session}
        self._process.stdin.write(json.dumps(request).encode() + b'\0')
        self._process.stdin.flush()
        while 'id' not in (message := self._receive()):  # Events have no id.
            pass
        assert 'result' in message, message
        return message['result']

    def _receive(self) -> Any:
        message = bytearray()
        while (byte := self._process.stdout.read(1)) != b'\0':
            assert byte, f'chromium exited with {self._process.wait()}'
            message += byte
        return json.loads(message)


@contextlib.contextmanager
def open_page(url: str) -> Iterator[Page]:
    # Chromium reads requests from descriptor 3, answers on 4, and exits when they are closed.
    redirect = ['sh', '-c', 'exec "$@" 3<&0 4>&1 </dev/null >/dev/null 2>&1', 'sh']
    with _command() as command, subprocess.Popen(
            [*redirect, *command, '--remote-debugging-pipe'],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE) as process:
        yield Page(process, url)
