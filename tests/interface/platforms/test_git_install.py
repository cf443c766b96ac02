"""pip and npm build the library when they install HEAD from a git URL and none is installed."""
import os
import sys
import unittest

from platform_case import SOURCE, PlatformCase, run

URL = f'git+file://{SOURCE}'
BUILD_TIMEOUT_S = 3600
os.environ['CMAKE_BUILD_TYPE'] = 'None'  # no optimisation


class GitUrl(PlatformCase):
    def test_pip(self) -> None:
        run(sys.executable, '-m', 'pip', 'install', '--no-index', '--no-build-isolation',
            '--target', self.folder, URL, timeout_s=BUILD_TIMEOUT_S)
        self.check(sys.executable, '-c', 'import raftcs; print(open("/proc/self/maps").read())')

    def test_npm(self) -> None:
        (self.folder / 'package.json').write_text('{}')
        run('npm', 'install', '--offline', '--no-audit', '--allow-git=root', URL, cwd=self.folder,
            timeout_s=BUILD_TIMEOUT_S)
        self.check('node', '-p', 'require("raftcs"); fs.readFileSync("/proc/self/maps", "utf8")')

    def check(self, *command: str) -> None:
        self.assertIn('/native/lib/libraftcs.so', run(*command, cwd=self.folder))


if __name__ == '__main__':
    unittest.main()
