"""compile_examples.py: GCC compiles the users' C++ headers and the manual's C++ services.

clang compiles most tests of these headers. The slower tests that also run the examples are left to
scripts/release-check.sh.
"""
import os
import subprocess
import tempfile
import unittest
from pathlib import Path

from pages import ROOT, blocks

FOLDERS = (Path(ROOT, 'include'), Path(ROOT, 'bindings/cpp'))
FLAGS = ['-Wall', '-Wextra', '-Wpedantic', *os.environ.get('RAFTCS_WERROR_FLAG', '-Werror').split(),
         '-DMSGPACK_NO_BOOST', *(f'-I{folder}' for folder in FOLDERS)]


class CompiledByGcc(unittest.TestCase):
    def setUp(self) -> None:
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))

    def assert_compiles(self, source: str, standard: str = 'c++20') -> None:
        command = ['g++', f'-std={standard}', *FLAGS, '-fsyntax-only', '-x', 'c++', '-']
        done = subprocess.run(command, input=source, cwd=self.folder, text=True,
                              capture_output=True)
        self.assertEqual(done.returncode, 0, done.stderr)

    def test_the_headers(self) -> None:
        names = sorted(path.name for folder in FOLDERS for path in folder.glob('*.hpp'))
        self.assertIn('raftcs_plugin.hpp', names)
        for standard in ('c++20', 'c++23'):
            self.assert_compiles(''.join(f'#include <{name}>\n' for name in names), standard)

    def test_the_table_service_of_the_tutorial(self) -> None:
        header, plugin, program = blocks('docs/extend/table-services.md', 'In C++', 'cpp')
        (self.folder / 'bank.hpp').write_text(header)
        self.assert_compiles(plugin + program)

    def test_the_service_with_tasks(self) -> None:
        page = 'docs/extend/tables-cpp.md'
        self.assert_compiles(''.join(blocks(page, 'Tasks and capabilities', 'cpp')))

    def test_the_deterministic_service(self) -> None:
        header, plugin = blocks('docs/extend/deterministic-services.md', 'In C++', 'cpp')
        (self.folder / 'seats.hpp').write_text(header)
        self.assert_compiles(plugin)

    def test_the_word_count(self) -> None:
        self.assert_compiles(Path(ROOT, 'examples/word_count.cpp').read_text(), 'c++23')


if __name__ == '__main__':
    unittest.main(verbosity=2)
