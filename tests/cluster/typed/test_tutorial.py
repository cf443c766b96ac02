"""Runs the pages on writing services and the projects of `raftcs new`, with installed headers."""
import os
import re
import signal
import subprocess
import tempfile
import unittest
from pathlib import Path

from languages import BUILD, ROOT, support


def blocks(page: str, language: str) -> list[str]:
    text = (ROOT / f'docs/extend/{page}.md').read_text()
    return re.findall(f'^```{language}\n(.*?)^```', text, re.S | re.M)


NEW, _, DEV, INVOKE, *_ = blocks('table-services', 'sh')  # first_year.py runs all
BANK_PY, *_, EMBEDDED_PY = blocks('table-services', 'python')
BANK_HPP, BANK_CPP, EMBEDDED_CPP = blocks('table-services', 'cpp')
SEATS_DEV, = blocks('deterministic-services', 'sh')
SEATS_PY, SEATS_CLIENT_PY = blocks('deterministic-services', 'python')
SEATS_HPP, SEATS_CPP = blocks('deterministic-services', 'cpp')


class Tutorial(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        prefix = cls.enterClassContext(tempfile.TemporaryDirectory())
        for component in ('library', 'development'):
            subprocess.check_output(
                ['cmake', '--install', BUILD, '--prefix', prefix, '--component', component])
        libraries = str(next(Path(prefix).rglob('libraftcs.so')).parent)
        os.environ.update(CMAKE_PREFIX_PATH=prefix, CMAKE_BUILD_TYPE='None', no_proxy='127.0.0.1',
                          CPATH=f'{prefix}/include', LIBRARY_PATH=libraries, LD_RUN_PATH=libraries,
                          PKG_CONFIG_PATH=f'{libraries}/pkgconfig')

    def setUp(self) -> None:
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        for name, text in (('seats.py', SEATS_PY), ('bank.py', BANK_PY), ('bank.hpp', BANK_HPP)):
            (self.folder / name).write_text(text)

    def shell(self, script: str, stdin: str = '', code: int = 0) -> str:
        done = subprocess.run(['bash', '-ec', script], cwd=self.folder, input=stdin, text=True,
                              capture_output=True, check=False)
        self.assertEqual(done.returncode, code, done)
        return done.stderr if code else done.stdout

    def start_dev(self, script: str) -> str:
        """The shell line that selects its cluster."""
        script = script.replace('raftcs dev', ' '.join(['exec', *support.WITH_US, 'raftcs dev']))
        dev = self.enterContext(subprocess.Popen(['bash', '-ec', script], cwd=self.folder,
                                                 text=True, stdout=subprocess.PIPE))
        self.addCleanup(dev.kill)
        page, gateway, _, data, endpoints = (dev.stdout.readline().split()[-1] for _ in range(5))
        self.addCleanup(lambda: self.assertEqual((dev.wait(), os.path.exists(data)), (0, False)))
        self.addCleanup(dev.send_signal, signal.SIGINT)
        self.assertIn('raftcs', self.shell(f'curl -fs {page}'))
        return f'export {endpoints} GATEWAY={gateway}\n'

    def test_the_page_shows_the_examples(self) -> None:
        for suffix, text in (('py', SEATS_PY), ('hpp', SEATS_HPP), ('cpp', SEATS_CPP)):
            self.assertEqual((ROOT / f'examples/seats/seats.{suffix}').read_text(), text)

    def test_plugin(self) -> None:
        cluster = self.start_dev(DEV)
        self.assertRegex(self.shell(cluster + INVOKE), r'\n"[-0-9a-f]{36}"\n{"result":200}\n$')
        self.assertIn('table service', self.shell('raftcs-plugin-check plugins/bank.run'))
        self.assertIn('failed to start', self.shell('raftcs dev --set no.such=1', code=1))

    def test_plugin_in_cpp(self) -> None:
        self.shell('mkdir plugins')
        self.shell('c++ -std=c++20 -shared -fPIC -o plugins/bank.so -x c++ -', BANK_CPP)
        cluster = self.start_dev('raftcs dev --plugins plugins --nodes 1')
        self.assertRegex(self.shell(cluster + INVOKE), r'\n"\d+"\n{"result":200}\n$')

    def test_deterministic_plugin(self) -> None:
        cluster = self.start_dev(SEATS_DEV)
        self.assertEqual(self.shell(cluster + 'python3', SEATS_CLIENT_PY), "['expired', 'A2']\n")

    def test_embedded_python(self) -> None:
        self.assertEqual(self.shell('python3', EMBEDDED_PY), '500\n')

    def test_embedded_cpp(self) -> None:
        self.assertEqual(self.shell('c++ -std=c++20 -x c++ - -lraftcs && ./a.out', EMBEDDED_CPP),
                         '500\n')

    def test_new_projects(self) -> None:
        self.shell(NEW)
        self.assertIn('exists', self.shell(NEW, code=1))
        self.shell('raftcs new "My Seats" --language cpp', code=2)
        for name in ('tickets', 'orders', 'rooms'):
            readme = (self.folder / name / 'README.md').read_text()
            test, dev, invoke = re.findall('^    (.*)', readme, re.M)
            self.shell(f'cd {name}; {test}')
            self.shell(self.start_dev(f'cd {name}; {dev} --nodes 1') + invoke)

    def test_counter_needs_only_installed_headers(self) -> None:
        self.shell('c++ -std=c++20 -fsyntax-only -x c++ -',
                   (ROOT / 'plugins/counter/counter.cpp').read_text())

    def test_the_c_examples_print_the_text_of_an_error(self) -> None:
        self.shell(f'cc {ROOT}/examples/embedded_server.c {ROOT}/examples/tickets.c -lraftcs')
        self.assertIn('seats.py', self.shell('./a.out seats.py/data', code=1))
        self.shell(f'cc {ROOT}/examples/poll_loop.c -lraftcs')
        self.assertIn('no-port', self.shell('./a.out 127.0.0.1:no-port', code=1))


if __name__ == '__main__':
    unittest.main()
