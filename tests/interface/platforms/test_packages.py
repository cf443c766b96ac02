"""Uses the output of scripts/package.sh in a read-only root that has only glibc 2.28 and libgcc_s.

Every command there runs as an ordinary user and as PID 1. Needs a network namespace of its own.
"""
import json
import os
import re
import shutil
import subprocess
import tarfile
import unittest
import zipfile
from pathlib import Path
from xml.etree import ElementTree

import yaml

from platform_case import SOURCE, WORK, PlatformCase, Word, run

DIST = WORK / 'dist'
RUNTIMES = WORK / 'runtimes'
IMAGE = dict(re.findall(r'^([A-Z]+) (.*)', (DIST / 'Containerfile').read_text(), re.M))
TARBALL, = DIST.glob(IMAGE['ADD'].split()[0])
ENTER = '''cd "$0"
mount --bind . .; cd "$0"; mount -o remount,bind,ro .
mount -t proc proc proc; mount -t tmpfs tmpfs tmp
for name in null random urandom; do mount --bind /dev/$name dev/$name; done
mount --bind "$1" data; mount --bind -o ro "$2" ".$2"; mount --bind -o "$4" "$3" keys
shift 4; exec "$@"'''
# With RTLD_GLOBAL, the host's libraries would replace any symbol that raftcs leaves open.
PYTHON_HOST = '''
import os, sys
sys.setdlopenflags(os.RTLD_NOW | os.RTLD_GLOBAL)
import {modules}
import raftcs.sql
from seats import Seats
context = zmq.Context()
sender, receiver = context.socket(zmq.PAIR), context.socket(zmq.PAIR)
sender.connect("tcp://127.0.0.1:%d" % receiver.bind_to_random_port("tcp://127.0.0.1"))
settings = {{"server.id": 1, "server.data": "/tmp/data", "server.client_listen": "127.0.0.1:7201",
            "server.plugins": raftcs.__path__[0] + "/native/lib/raftcs/plugins"}}
with raftcs.Server(settings, [Seats]) as node:
    seats = node.client().service(Seats)
    seats.hold("A1", "ann", 600000)
    sender.send_string(seats.owner("A1"))
    versions = {{database.execute("select sqlite_version()").fetchone() for database in
                (sqlite3.connect(":memory:"), raftcs.sql.connect("127.0.0.1:7201"))}}
    print(receiver.recv_string(), len(versions))
'''


def manual_example(language: str) -> str:
    page = (SOURCE / 'docs/extend/typed-languages.md').read_text()
    return page.split(f'```{language}\n')[1].split('```')[0]


class MinimalRoot(PlatformCase):
    def setUp(self) -> None:
        super().setUp()
        self.root = self.folder / 'root'
        for name in ('dev', 'proc', 'tmp', 'data', 'keys', 'etc', 'opt', f'.{RUNTIMES}'):
            (self.root / name).mkdir(parents=True)
        for name in ('null', 'random', 'urandom'):
            (self.root / 'dev' / name).touch()
        shutil.copytree(next(WORK.glob('toolchain/*/sysroot/lib64')), self.root / 'lib64',
                        symlinks=True)
        shutil.copy(WORK / 'toolchain/lib/libgcc_s.so.1', self.root / 'lib64')
        (self.root / 'etc/nsswitch.conf').write_text('hosts: files\n')
        (self.root / 'etc/hosts').write_text(''.join(f'127.0.1.{i} node{i}\n' for i in (1, 2, 3)))
        self.environment = {'HOME': '/data', 'RAFTCS_ENDPOINTS': '127.0.0.1:7001'}

    def volume(self, name: str = 'home') -> Path:
        path = self.folder / name
        path.mkdir(exist_ok=True)
        os.chown(path, *map(int, IMAGE['USER'].split(':')))
        return path

    def inside(self, *command: Word, volume: str = 'home', keys: str = 'ro') -> list[Word]:
        user, group = IMAGE['USER'].split(':')
        return ['unshare', '--mount', '--pid', '--fork', 'sh', '-ec', ENTER, self.root,
                self.volume(volume), RUNTIMES, self.volume('keys'), keys, 'env', '-i',
                *(f'{name}={value}' for name, value in self.environment.items()),
                '/usr/bin/unshare', '--root=.', '--wd=/data', '-S', user, '-G', group, *command]

    def execute(self, *command: Word) -> str:
        return run(*self.inside(*command))

    def serve(self, *command: Word, volume: str = 'home') -> subprocess.Popen[str]:
        process = self.start(*self.inside(*command, volume=volume))
        self.addCleanup(self.shut_down, process)
        return process

    def shut_down(self, process: subprocess.Popen[str]) -> None:
        if process.poll() is None:
            self.stop(process, int(run('pgrep', '-P', str(process.pid))))

    def add(self, path: Path) -> str:
        shutil.copy(path, self.volume())
        return f'./{path.name}'

    def unpack_image(self) -> None:
        run('tar', '-xf', TARBALL, '-C', f'{self.root}{IMAGE["ADD"].split()[1]}')
        self.environment.update(each.split('=') for each in IMAGE['ENV'].split())

    def raftcs(self, *arguments: str) -> str:
        return self.execute('raftcs', '--timeout', '60000', *arguments)

    def write_and_read(self) -> None:
        self.raftcs('kv', 'put', 'colour', 'blue')
        self.raftcs('sql', 'create table t as select 6 * 7 + cos(0) as n')
        self.raftcs('backup', 'backup-file')
        self.raftcs('backup', 'verify', 'backup-file', '-o', 'json')
        self.read()

    def read(self) -> None:
        self.assertEqual(self.raftcs('kv', 'get', 'colour'), 'blue')
        self.assertIn('43', self.raftcs('sql', 'select n from t'))

    def check_programs(self, *options: str) -> None:
        self.execute('raftcs-server', '--version')
        self.execute('raftcs-gateway', '--version')
        self.serve('raftcs', 'dev', '--port', '7001', *options)
        self.write_and_read()

    def test_tarball(self) -> None:
        self.unpack_image()
        self.check_programs()

    def test_plugins_copied_to_another_directory(self) -> None:
        self.unpack_image()
        for name in ('kv.so', 'sql.so'):
            self.add(self.root / 'opt/raftcs/lib/raftcs/plugins' / name)
        self.check_programs('--nodes', '1', '--plugins', '/data')

    def test_wheel(self) -> None:
        self.execute(RUNTIMES / 'bin/python3', '-m', 'venv', '--system-site-packages',
                     '--without-pip', 'venv')
        self.environment['PATH'] = '/data/venv/bin'
        self.execute('python', '-m', 'pip', 'install', '--no-index', self.add(*DIST.glob('*.whl')))
        self.assertIn('C extension: in use', self.execute('python', '-m', 'raftcs'))
        self.add(SOURCE / 'examples/seats/seats.py')
        for modules in ('zmq, sqlite3, raftcs', 'raftcs, zmq, sqlite3'):
            self.assertEqual(self.execute('python', '-c', PYTHON_HOST.format(modules=modules)),
                             'ann 2')
        self.check_programs('--nodes', '1', '--set', 'plugins.isolated=sql.so')

    def test_npm_package(self) -> None:
        self.environment['PATH'] = f'/data/node_modules/.bin:{RUNTIMES}/bin'
        self.execute('node', RUNTIMES / 'bin/npm', 'install', '--offline', '--no-audit',
                     self.add(*DIST.glob('*.tgz')))
        self.add(SOURCE / 'examples/seats/seats.js')
        (self.volume() / 'main.mjs').write_text(manual_example('js'))
        self.assertEqual(self.execute('node', 'main.mjs'), 'taken')
        self.check_programs('--nodes', '1')

    def test_jar(self) -> None:
        self.add(SOURCE / 'examples/seats/Seats.java')
        (self.volume() / 'Main.java').write_text(manual_example('java'))
        jar = self.add(*DIST.glob('*.jar'))
        self.assertEqual(self.execute(RUNTIMES / 'bin/java', '-cp', jar, 'Main.java'), 'taken')
        pom = ElementTree.parse(*DIST.glob('*.pom'))
        self.assertEqual(f'./{pom.findtext("{*}artifactId")}-{pom.findtext("{*}version")}.jar', jar)

    def test_containerfile(self) -> None:
        self.unpack_image()
        command = [*json.loads(IMAGE['ENTRYPOINT']), *json.loads(IMAGE['CMD'])]
        check = subprocess.run(self.inside(*command, '--check-config'), capture_output=True,
                               text=True, check=False)
        self.assertIn('RAFTCS_SECURITY_OPEN=1', check.stderr)
        self.environment['RAFTCS_SECURITY_OPEN'] = '1'
        self.serve(*command)
        self.write_and_read()

    def test_python_finds_raftcs_in_the_image(self) -> None:
        self.unpack_image()
        self.execute(RUNTIMES / 'bin/python3', '-c', 'import raftcs')

    def test_compose_file(self) -> None:
        self.unpack_image()
        services = yaml.safe_load((DIST / 'compose.yaml').read_text())['services']
        run(*self.inside(*services.pop('init')['entrypoint'][-1].split('||')[1].split(), keys='rw'))
        self.environment.update(services['node1']['environment'])
        for check in (self.write_and_read, self.read):
            nodes = [self.serve(*json.loads(IMAGE['ENTRYPOINT']), *service['command'],
                                volume=service['volumes'][0].removesuffix(':/data'))
                     for service in services.values()]
            check()
            self.raftcs('status', '--converged')
            for node in nodes:
                self.shut_down(node)


class WithCompiler(PlatformCase):
    def setUp(self) -> None:
        super().setUp()
        run('tar', '-xf', TARBALL, '-C', self.folder)

    def shell(self, script: str) -> str:
        return run('sh', '-ec', script, SOURCE / 'examples', cwd=self.folder)

    def test_pkg_config(self) -> None:
        self.assertIn('ticket 3', self.shell('''export PKG_CONFIG_PATH=$PWD/raftcs/lib/pkgconfig
            cc "$0/embedded_server.c" "$0/tickets.c" $(pkg-config --cflags --libs raftcs)
            ./a.out data'''))

    def test_cmake(self) -> None:
        self.assertIn('ticket 3', self.shell('''cmake "$0" -B b -DCMAKE_PREFIX_PATH=$PWD/raftcs
            cmake --build b --target embedded_server tickets; b/embedded_server data'''))

    def test_plugin_with_the_hosts_libstdcxx(self) -> None:
        self.shell('''c++ -std=c++20 -Iraftcs/include -shared -fPIC "$0/seats/seats.cpp" -o seats.so
            raftcs/bin/raftcs-plugin-check ./seats.so''')

    def test_manual_page_and_completion(self) -> None:
        self.assertIn('.SH COMMANDS', self.shell('zcat raftcs/share/man/man1/raftcs.1.gz'))
        self.shell('grep -e --endpoints raftcs/share/bash-completion/completions/raftcs')

    def test_only_the_api_is_exported(self) -> None:
        symbols = self.shell('nm -Dj --defined-only raftcs/lib/*.so raftcs/lib/raftcs/plugins/*')
        self.assertEqual([s for s in symbols.split() if not s.lower().startswith('raftcs')], [])


class Notices(unittest.TestCase):
    def test_every_package_has_the_license_notices(self) -> None:
        for pattern in ('*.tar.gz', '*.tgz', '*.whl', '*.jar'):
            path, = DIST.glob(pattern)
            if path.suffix.endswith('gz'):
                names = self.enterContext(tarfile.open(path)).getnames()
            else:
                names = self.enterContext(zipfile.ZipFile(path)).namelist()
            for library in ('libzmq', 'libsodium', 'libstdcxx', 'mpfr', 'gmp', 'SOURCES'):
                self.assertIn(f'/licenses/{library}', ' '.join(names))


if __name__ == '__main__':
    unittest.main()
