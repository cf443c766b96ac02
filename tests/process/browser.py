"""browser.py: a headless Chromium that can reach only 127.0.0.1."""
import os
import shutil
import subprocess
import tempfile

import support

PROGRAM = shutil.which('chromium')
MISSING = 'needs chromium; scripts/deps.sh full installs it'
OPTIONS = ('--headless', '--disable-gpu', '--disable-quic', '--no-first-run', '--disable-sync',
           '--disable-background-networking', '--disable-component-update', '--no-proxy-server',
           '--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1', '--virtual-time-budget=5000')


def visit(url: str, *arguments: str) -> str:
    """Loads the page with a new profile and returns what Chromium prints."""
    assert PROGRAM, MISSING
    as_root = ['--no-sandbox'] if os.geteuid() == 0 else []  # it refuses to start otherwise
    with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as profile:
        done = subprocess.run([*support.WITH_US, PROGRAM, *OPTIONS, *as_root,
                               f'--user-data-dir={profile}', *arguments, url],
                              capture_output=True, text=True, timeout=120, check=False)
    assert done.returncode == 0, f'chromium exited with {done.returncode}: {done.stderr}'
    return done.stdout
