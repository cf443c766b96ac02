#!/usr/bin/env python3
"""CMake finds libraries under any prefix and reports what is missing; deps.sh works without apt."""
import pathlib
import shutil
import subprocess
import sys
import tempfile
import unittest
import venv

SOURCE = pathlib.Path(__file__).resolve().parents[3]


class Dependencies(unittest.TestCase):
    def setUp(self) -> None:
        self.prefix = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def write(self, name: str, text: str = '') -> None:
        (self.prefix / name).parent.mkdir(parents=True, exist_ok=True)
        (self.prefix / name).write_text(text)

    def configure(self, *options: str) -> subprocess.CompletedProcess[str]:
        return subprocess.run(['cmake', '-S', SOURCE, '-B', self.prefix / 'build', '-G', 'Ninja',
                               '-DRAFTCS_TESTS=OFF', f'-DCMAKE_PREFIX_PATH={self.prefix}',
                               *options], capture_output=True, text=True, check=False)

    def test_another_prefix_and_no_sqlite(self) -> None:
        self.write('include/CLI/CLI.hpp')
        self.write('share/cmake/CLI11/CLI11ConfigVersion.cmake',
                   'set(PACKAGE_VERSION 2.9)\nset(PACKAGE_VERSION_COMPATIBLE ON)')
        self.write('share/cmake/CLI11/CLI11Config.cmake',
                   'add_library(CLI11::CLI11 INTERFACE IMPORTED)\n'
                   f'target_include_directories(CLI11::CLI11 INTERFACE {self.prefix}/include)')
        done = self.configure('-DRAFTCS_SQLITE_STATIC=OFF')
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertRegex(done.stdout, r'sql plugin: no \(needs .*libsqlite3.a')
        self.assertIn(f'-isystem {self.prefix}/include',
                      (self.prefix / 'build/compile_commands.json').read_text())

    def test_an_old_library_is_refused(self) -> None:
        self.write('include/msgpack.hpp')
        self.write('include/msgpack/version_master.hpp', '#define MSGPACK_VERSION_MAJOR 3\n')
        done = self.configure()
        self.assertNotEqual(done.returncode, 0)
        self.assertIn('msgpack-cxx 4 or later', done.stderr)

    def test_a_private_python_does_not_hide_the_package_from_the_system(self) -> None:
        venv.create(self.prefix, symlinks=True)
        done = self.configure(f'-DPython3_EXECUTABLE={self.prefix}/bin/python3')
        searched = subprocess.check_output(
            ['/usr/bin/python3', '-c', 'import site; print(*site.getsitepackages())'], text=True)
        self.assertIn(done.stdout.split('Python package: ')[1].split()[0], searched.split())

    def test_no_batch_has_more_sources_than_a_small_machine_allows(self) -> None:
        done = self.configure('-DRAFTCS_UNITY_FILES=16', '-DRAFTCS_JAVAC=OFF')
        self.assertEqual(done.returncode, 0, done.stderr)
        batches = self.prefix.glob('build/CMakeFiles/rcs_*.dir/Unity/*.cxx')
        self.assertEqual(max(batch.read_text().count('#include') for batch in batches), 16)

    def test_without_apt_the_packages_are_listed(self) -> None:
        for program in ('bash', 'dirname', 'uname'):
            (self.prefix / program).symlink_to(str(shutil.which(program)))
        listed = subprocess.check_output([SOURCE / 'scripts/deps.sh', 'run'], text=True,
                                         env={'PATH': str(self.prefix)})
        self.assertIn('libzmq3-dev', listed)


if __name__ == '__main__':
    unittest.main(argv=sys.argv[:1], verbosity=2)
