"""What the tests of scripts/test-platforms.sh share."""
import os
import signal
import subprocess
import tempfile
import threading
import unittest
from pathlib import Path

SOURCE = Path(__file__).resolve().parents[3]
WORK = Path(os.environ['RAFTCS_PLATFORMS_DIR'])
READY_TIMEOUT_S = 120
Word = str | Path


def run(*command: Word, cwd: Path | None = None, timeout_s: int = 300) -> str:
    done = subprocess.run(command, cwd=cwd, capture_output=True, text=True, timeout=timeout_s,
                          stdin=subprocess.DEVNULL, check=False)
    if done.returncode != 0:
        raise AssertionError(f'{command} exited with {done.returncode}\n{done.stdout}{done.stderr}')
    return done.stdout.strip()


class PlatformCase(unittest.TestCase):
    def setUp(self) -> None:
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory(prefix='raftcs-')))

    def start(self, *command: Word) -> subprocess.Popen[str]:
        """Starts a server, and waits for the first line of its output."""
        process = self.enterContext(subprocess.Popen(command, stdout=subprocess.PIPE, text=True))
        self.addCleanup(process.kill)
        watchdog = threading.Timer(READY_TIMEOUT_S, process.kill)
        watchdog.start()
        line = process.stdout.readline()
        watchdog.cancel()
        self.assertTrue(line, f'{command} did not start')
        return process

    def stop(self, process: subprocess.Popen[str], pid: int | None = None) -> None:
        os.kill(pid or process.pid, signal.SIGTERM)
        self.assertEqual(process.wait(READY_TIMEOUT_S), 0)
