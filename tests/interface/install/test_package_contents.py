#!/usr/bin/env python3
"""test_package_contents.py BUILD_DIRECTORY: the sdist, and what the packages contain."""
import json
import re
import shutil
import subprocess
import sys
import tempfile
import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

ROOT = Path(__file__).resolve().parents[3]
HAS_PYTHON_HEADERS = any(Path('/usr/include').glob('python3*/Python.h'))


def run(*command: object, folder: Path = ROOT) -> str:
    return subprocess.run([str(word) for word in command], cwd=folder, text=True, check=True,
                          stdout=subprocess.PIPE).stdout


def install(component: str, destination: Path) -> None:
    run('env', f'DESTDIR={destination}', 'cmake', f'-DCOMPONENT={component}',
        '-DCMAKE_INSTALL_PREFIX=/usr', '-P', BUILD / 'packaging/cmake_install.cmake')


def python_status(packages: Path) -> str:
    return run('env', '-i', f'RAFTCS_LIBRARY={BUILD}/libraftcs.so', '/usr/bin/python3', '-m',
               'raftcs', folder=packages)


class Packages(unittest.TestCase):
    def setUp(self) -> None:
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))

    def test_the_sdist_has_what_the_library_build_reads(self) -> None:
        tree = shutil.copytree(ROOT, self.folder / 'tree', ignore=shutil.ignore_patterns(
            '.git', 'build', 'tests', 'target', 'node_modules', '*.egg-info'))
        run('/usr/bin/python3', '-c',
            'from setuptools import build_meta; build_meta.build_sdist("..")', folder=tree)
        run('tar', '-xf', *self.folder.glob('raftcs-*.tar.gz'), '--strip-components=1',
            '--one-top-level=sdist', folder=self.folder)
        sdist, build = self.folder / 'sdist', self.folder / 'build'
        # Compiling takes minutes, so this configures as the script does, and plans the build.
        script = (sdist / 'packaging/build-library.sh').read_text()
        options = re.findall(r'-DRAFTCS_\S+=OFF', script)
        run('bash', '-c', f'cmake -G Ninja -S {sdist} -B {build} {" ".join(options)}')
        run('ninja', '-C', build, '-n', 'raftcs')
        objects = [name for name in run('ninja', '-C', BUILD, '-t', 'inputs', 'raftcs').split()
                   if name.endswith('.o')]
        read = {(BUILD / line.strip()).resolve()
                for line in set(run('ninja', '-C', BUILD, '-t', 'deps', *objects).splitlines())
                if line.startswith(' ')}
        own = [path.relative_to(ROOT) for path in read
               if path.is_relative_to(ROOT) and not path.is_relative_to(BUILD)]
        self.assertIn(Path('include/raftcs.h'), own)
        own += [path.relative_to(ROOT) for path in ROOT.glob('bindings/python/extension/*')]
        self.assertEqual([path for path in own if not (sdist / path).exists()], [])

    def test_the_headers_come_with_the_guides_that_they_cite(self) -> None:
        run('cmake', '--install', BUILD, '--prefix', self.folder, '--component', 'development')
        cited = {path for header in self.folder.glob('include/*.h*')
                 for path in re.findall(r'[\w/-]+\.md\b', header.read_text())}
        self.assertLessEqual({'docs/extend/c-api.md', 'plugins/kv/README.md'}, cited)
        guides = self.folder / 'share/doc/raftcs'
        self.assertEqual([path for path in cited if not (guides / path).is_file()], [])

    @unittest.skipUnless(HAS_PYTHON_HEADERS, 'needs libpython3-dev')
    def test_pip_builds_the_extension_if_it_can(self) -> None:
        own = run('/usr/bin/python3', '-c',
                  'import sysconfig; print(sysconfig.get_config_var("CC"))').split()[0]
        for compiler, status in (('cc', 'in use'), (own, 'in use'), ('false', 'not in use')):
            source = shutil.copytree(ROOT / 'bindings/python', self.folder / compiler,
                                     ignore=shutil.ignore_patterns('build', '__pycache__'))
            target = self.folder / f'{compiler}-installed'
            run('env', f'CC={compiler}', 'CFLAGS=-O0', '/usr/bin/python3', '-m', 'pip', 'install',
                '--quiet', '--disable-pip-version-check', '--no-index', '--no-build-isolation',
                '--no-compile', '--root-user-action=ignore', '--target', target, source)
            self.assertIn(f'C extension: {status},', python_status(target))

    @unittest.skipUnless(HAS_PYTHON_HEADERS, 'needs libpython3-dev')
    def test_the_debian_package_has_the_extension(self) -> None:
        install('python', self.folder)
        self.assertIn('C extension: in use,',
                      python_status(self.folder / 'usr/lib/python3/dist-packages'))

    def test_npm_may_publish_the_package(self) -> None:
        self.assertNotIn('private', json.loads((ROOT / 'package.json').read_text()))

    @unittest.skipUnless(shutil.which('dpkg-query'), 'needs Debian')
    def test_debian_packages_have_notices(self) -> None:
        for component in ('library', 'server'):
            install(component, self.folder)
        documents = self.folder / 'usr/share/doc'
        for package in ('libsqlite3-dev', 'libmsgpack-cxx-dev', 'nlohmann-json3-dev',
                        'libcli11-dev', 'libspdlog-dev', 'libtomlplusplus-dev'):
            source, version = run('dpkg-query', '-W', '-f', '${source:Package} ${source:Version}',
                                  package).split()
            for name in ('libraftcs0', 'raftcs-server'):
                self.assertIn(f'{source}={version}', (documents / name / 'copyright').read_text())
            self.assertEqual((documents / 'libraftcs0/licenses' / source).read_bytes(),
                             Path('/usr/share/doc', package, 'copyright').read_bytes())
        self.assertTrue(list(documents.glob('libraftcs0/licenses/boost*')))

    @unittest.skipUnless(shutil.which('dpkg-query'), 'needs Debian')
    def test_concurrent_installations_each_get_all_notices(self) -> None:
        def notices(delay_s: float) -> list[str]:
            time.sleep(delay_s)
            destination = Path(tempfile.mkdtemp(dir=self.folder))
            install('library', destination)
            return sorted(path.name for path in destination.glob('**/licenses/*'))

        began = time.monotonic()
        alone = notices(0)
        with ThreadPoolExecutor(2) as pool:  # The second starts when the first is nearly done.
            both = list(pool.map(notices, (0, 0.7 * (time.monotonic() - began))))
        self.assertEqual(both, [alone, alone])


if __name__ == '__main__':
    BUILD = Path(sys.argv.pop(1)).resolve()
    unittest.main()
