"""Runs docs/extend/typed-services.md and the projects of `raftcs new`, with installed headers."""
import os
import re
import signal
import subprocess
import tempfile
import unittest
from pathlib import Path

from languages import BUILD, ROOT, support

PAGE = (ROOT / 'docs/extend/typed-services.md').read_text()


def blocks(language: str) -> list[str]:
    return re.findall(f'^```{language}\n(.*?)^```', PAGE, re.S | re.M)


NEW, DEV, INVOKE = blocks('sh')
SERVICE_PY, CLIENT_PY, EMBEDDED_PY = blocks('python')
SERVICE_HPP, PLUGIN_CPP, EMBEDDED_CPP = blocks('cpp')


class Tutorial(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        prefix = cls.enterClassContext(tempfile.TemporaryDirectory())
        for component in ('library', 'development'):
            subprocess.check_output(
                ['cmake', '--install', BUILD, '--prefix', prefix, '--component', component])
        libraries = str(next(Path(prefix).rglob('libraftcs.so')).parent)
        os.environ.update(CMAKE_PREFIX_PATH=prefix, CMAKE_BUILD_TYPE='None', no_proxy='127.0.0.1',
                          CPATH=f'{prefix}/include', LIBRARY_PATH=libraries, LD_RUN_PATH=libraries)

    def setUp(self) -> None:
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        (self.folder / 'seats.py').write_text(SERVICE_PY)
        (self.folder / 'seats.hpp').write_text(SERVICE_HPP)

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
        for suffix, text in (('py', SERVICE_PY), ('hpp', SERVICE_HPP), ('cpp', PLUGIN_CPP)):
            self.assertEqual((ROOT / f'examples/seats/seats.{suffix}').read_text(), text)

    def test_plugin(self) -> None:
        cluster = self.start_dev(DEV)
        self.assertRegex(self.shell(cluster + INVOKE), r'\n\d+\n"ann"\n{"result":"ann"}\n$')
        self.assertEqual(self.shell(cluster + 'python3', CLIENT_PY), "1 taken\n['expired', 'A2']\n")
        self.assertIn('failed to start', self.shell('raftcs dev --set no.such=1', code=1))

    def test_embedded_python(self) -> None:
        self.assertEqual(self.shell('python3', EMBEDDED_PY), 'ann\n')

    def test_embedded_cpp(self) -> None:
        self.assertEqual(self.shell('c++ -std=c++20 -x c++ - -lraftcs && ./a.out', EMBEDDED_CPP),
                         'ann\n')

    def test_new_projects(self) -> None:
        self.shell(NEW)
        self.assertIn('exists', self.shell(NEW, code=1))
        self.shell('raftcs new "My Seats" --language cpp', code=2)
        for name in ('tickets', 'orders'):
            readme = (self.folder / name / 'README.md').read_text()
            test, dev, invoke = re.findall('^    (.*)', readme, re.M)
            # Checking a program starts hundreds of processes; test_tools.py has a short case.
            self.shell(f'cd {name}; ' + test.removesuffix(' && raftcs-plugin-check ./tickets.run'))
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
