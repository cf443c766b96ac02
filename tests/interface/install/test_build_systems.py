#!/usr/bin/env python3
"""test_build_systems.py BUILD: Make, Meson and CMake link an installation, shared and static."""
import os
import shutil
import sys
import tempfile
import unittest
from pathlib import Path

from test_install import run

CONSUMER = Path(__file__).resolve().with_name('consumer')


class BuildSystems(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        prefix = cls.enterClassContext(tempfile.TemporaryDirectory())
        for component in ('library', 'development'):
            run('cmake', '--install', sys.argv[1], '--prefix', prefix, '--component', component)
        libraries = next(Path(prefix).rglob('libraftcs.so')).parent
        os.environ.update(PKG_CONFIG_PATH=f'{libraries}/pkgconfig', CMAKE_PREFIX_PATH=prefix,
                          LD_LIBRARY_PATH=str(libraries))

    def check(self, script: str) -> None:
        with tempfile.TemporaryDirectory() as build:
            run('sh', '-ec', script, CONSUMER, cwd=build)
            for name in ('shared', 'static'):
                run(f'{build}/{name}')
                self.assertEqual('libraftcs' in run('ldd', f'{build}/{name}'), name == 'shared')

    def test_make(self) -> None:
        self.check('make -f "$0/Makefile" VPATH="$0"')

    @unittest.skipUnless(shutil.which('meson'), 'needs meson')
    def test_meson(self) -> None:
        self.check('meson setup . "$0"; ninja')

    def test_cmake(self) -> None:
        self.check('cmake "$0"; cmake --build .')


if __name__ == '__main__':
    unittest.main(argv=sys.argv[:1], verbosity=2)
