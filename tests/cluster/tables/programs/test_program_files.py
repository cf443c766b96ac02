"""What a Python plugin of several modules reports, as loose files and as a zipapp."""
import hashlib
import subprocess
import sys
import tempfile
import unittest
import zipapp
from pathlib import Path

from cluster.tables.programs.worker import Hello, hello_of
from rig.table_cluster import program

SERVICE = '''
@raftcs.service('org.test.files')
class Service:
    rows = raftcs.Table(str, str)

    @raftcs.command
    def run(self, ctx: raftcs.Context) -> None:
        {}
'''
PART = 'seen = []\ndef note():\n    seen.append(1)\n'


class Files(unittest.TestCase):
    def setUp(self) -> None:
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))

    def write(self, name: str, text: str) -> Path:
        path = self.folder / name
        path.parent.mkdir(exist_ok=True)
        path.write_text(text)
        return path

    def hello(self, head: str, body: str = 'pass', from_copy: bool = False) -> Hello:
        plugin = self.write('files.run', program(head + SERVICE.format(body)).decode())
        return hello_of(plugin, 'org.test.files', from_copy)

    def test_libraries_are_not_the_users_files(self) -> None:
        installed = self.write('site-packages/part.py', PART).parent
        for from_copy in (False, True):
            self.assertFalse(self.hello(f'import sys; sys.path.append("{installed}"); import part',
                                        'import csv, absent', from_copy).loads_files)

    def test_a_module_beside_the_file_changes_the_version(self) -> None:
        self.write('part.py', PART)
        first = self.hello('import part')
        self.assertTrue(first.loads_files)
        self.assertEqual(self.hello('import part', from_copy=True), first)
        self.write('part.py', PART + 'changed = True\n')
        self.assertNotEqual(self.hello('import part').version, first.version)

    def test_a_module_that_a_method_imports(self) -> None:
        self.write('part.py', PART)
        self.write('space/part.py', PART)
        for body in ('import part', 'from space.part import note'):
            self.assertTrue(self.hello('', body).loads_files, body)

    def test_a_script_that_finds_files_by_its_own_path(self) -> None:
        self.assertTrue(self.hello('', 'open(os.path.dirname(__file__) + "/rate")').loads_files)
        self.assertTrue(self.hello('', 'globals()["__file__"]').loads_files)
        self.assertFalse(self.hello(f'abs({"1+" * 400}1)  # __file__').loads_files)

    def test_a_zipapp_whose_own_module_asks_for_its_path_later(self) -> None:
        self.write('app/__main__.py', program(SERVICE.format('pass')).decode())
        self.write('app/dep-1.dist-info/RECORD', 'dep.py,,')
        plugin = self.folder / 'files.run'
        for module, loads_files in (('dep', False), ('site-packages/dep', False), ('late', True)):
            self.write(f'app/{module}.py', 'def rate(): return open(sys.argv[0] + ".rate").read()')
            zipapp.create_archive(self.folder / 'app', plugin, sys.executable, compressed=True)
            self.assertEqual(hello_of(plugin, 'org.test.files').loads_files, loads_files, module)

    def test_a_zipapp_whose_service_pip_has_installed(self) -> None:
        self.write('app/__main__.py', program('from mine import Service').decode())
        self.write('app/mine-1.dist-info/RECORD', 'mine.py,,')
        self.write('app/tests/conftest.py', 'HERE = __file__')
        plugin = self.folder / 'files.run'
        for body, loads_files in (('"no __file__"; getLogger(__file__)', False),
                                  ('__file__', True)):
            self.write('app/mine.py', 'import raftcs' + SERVICE.format(body))
            zipapp.create_archive(self.folder / 'app', plugin, sys.executable)
            self.assertEqual(hello_of(plugin, 'org.test.files').loads_files, loads_files, body)

    def test_an_installed_service_is_the_users_code(self) -> None:
        module = self.write('site-packages/mine.py', 'import raftcs' + SERVICE.format('pass'))
        source = f'import sys; sys.path.append("{module.parent}"); from mine import Service'
        plugin = self.write('files.run', program(source).decode())
        self.assertTrue(hello_of(plugin, 'org.test.files').loads_files)

    def test_a_zipapp_has_a_version_and_no_warning_of_its_globals(self) -> None:
        self.write('app/part.py', PART)
        self.write('app/__main__.py', program(
            'import part\nmine = []' + SERVICE.format('mine.append(part.note())')).decode())
        plugin = self.folder / 'files.run'
        zipapp.create_archive(self.folder / 'app', plugin, '/usr/bin/env python3')
        for from_copy in (False, True):
            hello = hello_of(plugin, 'org.test.files', from_copy)
            self.assertFalse(hello.loads_files)
            self.assertEqual(hello.version, hashlib.sha256(plugin.read_bytes()).hexdigest()[:12])
            self.assertNotIn('warning', hello.definition)

    def test_native_code_needs_a_virtualenv(self) -> None:
        subprocess.check_output(['raftcs', 'new', self.folder / 'shop', '--language', 'python'])
        build = [sys.executable, self.folder / 'shop/build.py']
        native = self.write('shop/app/fast.so', '')
        refused = subprocess.run(build, capture_output=True, text=True, check=False)
        self.assertEqual(refused.returncode, 1)
        self.assertIn('virtualenv', refused.stderr)
        native.unlink()
        subprocess.check_call([sys.executable, '-m', 'venv', '--without-pip', self.folder / 'venv'])
        (next(self.folder.glob('venv/lib/*/site-packages')) / 'fast.py').touch()
        self.write('shop/app/__init__.py', 'import fast')
        subprocess.check_call([*build, '--python', self.folder / 'venv/bin/python'])
        plugin = self.folder / 'shop/plugins/shop.run'
        self.assertFalse(hello_of(plugin, 'org.example.shop').loads_files)


if __name__ == '__main__':
    unittest.main()
