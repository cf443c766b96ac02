#!/usr/bin/env python3
"""test_debian.py: the Debian packages, made of a build and installed where there is only Debian.

    test_debian.py BUILD_DIRECTORY

The first test goes from installation to purge, and starts and controls the daemon as systemd would.
The second boots a system, to check that the server can work under its unit.
"""
import configparser
import glob
import io
import os
import re
import shlex
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import unittest

import bare_root

from rig.ports import free_ports

HERE = os.path.dirname(os.path.abspath(__file__))
BUILD = os.environ.get('RAFTCS_BUILD_DIR', 'build/release')
DATA, SETTINGS = 'var/lib/raftcs', 'etc/raftcs/server.toml'
UNIT = 'usr/lib/systemd/system/raftcs-server.service'
PLUGINS = 'usr/lib/raftcs/plugins'
PATH = '/usr/sbin:/usr/bin:/sbin:/bin'


def run(*command, **options):
    done = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                          timeout=180, **options)
    if done.returncode != 0:
        raise AssertionError(f'{shlex.join(command)} ended with {done.returncode}:\n{done.stdout}')
    return done.stdout


class Service:
    """A stand-in for the parts of systemd that the unit needs here."""

    def __init__(self, root):
        with open(f'{root}/{UNIT}', encoding='utf-8') as file:
            unit = configparser.ConfigParser(strict=False, interpolation=None)
            unit.optionxform = str
            unit.read_file(file)
        self.settings = unit['Service']
        self.root = root
        self.process = None
        self.listen(f'{root}/run/notify')
        os.chmod(f'{root}/run/notify', 0o666)
        self.notify = '/run/notify'

    def listen(self, address):
        self.told = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
        self.told.bind(address)
        self.told.settimeout(20)

    def move(self):
        """Moves the notification socket to the abstract namespace."""
        self.told.close()
        self.notify = f'@raftcs-debian-{os.getpid()}'
        self.listen('\0' + self.notify[1:])

    def start(self):
        user = ['setpriv', '--reuid', self.settings['User'], '--regid', self.settings['Group'],
                '--init-groups', '--no-new-privs', '--pdeathsig', 'KILL']
        command = user + shlex.split(self.settings['ExecStart'])
        with open(f'{self.root}/run/journal', 'wb') as log:
            about = os.fstat(log.fileno())
            self.process = subprocess.Popen(
                bare_root.inside(self.root, *command), stdout=log, stderr=log,
                env={'PATH': PATH, 'NOTIFY_SOCKET': self.notify,
                     'JOURNAL_STREAM': f'{about.st_dev}:{about.st_ino}'})
        try:
            return self.told.recv(100).decode()
        except socket.timeout:
            raise AssertionError('it is not ready: ' + self.journal()) from None

    def journal(self):
        with open(f'{self.root}/run/journal', encoding='utf-8') as file:
            return file.read()

    def stop(self):
        self.process.send_signal(signal.SIGTERM)
        told = self.told.recv(100).decode()
        return told, self.process.wait(30)

    def end(self):
        self.told.close()
        if self.process and self.process.poll() is None:
            self.process.kill()
            self.process.wait()


# The script that runs in the booted system. Each line that the test checks starts with a marker.
BOOTED = """#!/bin/sh
exec >/said 2>&1
export RAFTCS_ENDPOINTS=127.0.0.1:7001 DEBIAN_FRONTEND=noninteractive
systemctl enable --now raftcs-server
raftcs kv put colour blue
systemctl reload raftcs-server && echo reloaded
systemctl kill --signal SEGV raftcs-server
echo again $(raftcs --timeout 30000 kv get colour)
dpkg --install /root/newer.deb
echo upgraded $(raftcs --timeout 30000 kv get colour)
echo compiled $(raftcs call sum 1)

# A running node is not restarted into a refusal, and is once its unit declares a trusted network.
pid() { systemctl show --value --property MainPID raftcs-server; }
before=$(pid)
cp /etc/raftcs/server.toml /root
echo 'peer_listen = "*:7101"' >>/etc/raftcs/server.toml
dpkg --install /root/newer.deb && [ $(pid) = $before ] && echo kept
mkdir /etc/systemd/system/raftcs-server.service.d
cat >/etc/systemd/system/raftcs-server.service.d/open.conf <<end
[Service]
Environment="OTHER=a b" RAFTCS_SECURITY_OPEN=1
end
dpkg --install /root/newer.deb && [ $(pid) != $before ] &&
  echo open $(raftcs --timeout 30000 kv get colour)
rm -r /etc/systemd/system/raftcs-server.service.d
cp /root/server.toml /etc/raftcs
systemctl stop raftcs-server && echo stopped $(systemctl is-active raftcs-server)
dpkg --install /root/newer.deb
echo left $(systemctl is-enabled raftcs-server) $(systemctl is-active raftcs-server)
echo bad $(journalctl --quiet --priority warning --output cat _COMM=raftcs-server)

# Keys, as docs/operate/security.md has it; first without the line that lets the service read them.
cd /root && raftcs keygen node1 && raftcs keygen alice
for who in node1:peer alice:read; do echo "$(cat ${who%%:*}.pub) ${who%%:*} ${who#*:}"; done >allow
cat >>/etc/raftcs/server.toml <<end
[security]
key = "/etc/raftcs/node1.key"
allow = "/etc/raftcs/allow"
end
check() {
  setpriv --reuid raftcs --regid raftcs --init-groups \\
    raftcs-server --config /etc/raftcs/server.toml --check-config
}
cp node1.key allow /etc/raftcs/
check
install -g raftcs -m 640 node1.key allow /etc/raftcs/
check && systemctl start raftcs-server
export RAFTCS_KEY=alice.key RAFTCS_SERVER_KEY=node1.pub
echo locked $(raftcs kv get colour)
systemctl stop raftcs-server
journalctl --unit raftcs-server --output cat
systemctl poweroff
"""
# In the plugins directory: a script that starts the real program, which lies elsewhere.
WRAPPER = """#!/bin/sh
"${0%/*}/../compiles" "$1" &
wait $!
"""


class Debian(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.made = tempfile.TemporaryDirectory(prefix='raftcs-debian-')
        cls.addClassCleanup(cls.made.cleanup)
        run('cpack', '--config', BUILD + '/CPackConfig.cmake', '-B', cls.made.name)
        cls.packages = {os.path.basename(path).split('_')[0]: path
                        for path in glob.glob(cls.made.name + '/*.deb')}
        cls.newer = cls.make_newer(cls.packages['raftcs-server'])

    def setUp(self):
        folder = tempfile.TemporaryDirectory(prefix='raftcs-debian-')
        self.addCleanup(folder.cleanup)
        self.root = folder.name + '/root'
        self.endpoint = ''

    def inside(self, *command, **options):
        return run(*bare_root.inside(self.root, *command),
                   env={'PATH': PATH, 'DEBIAN_FRONTEND': 'noninteractive',
                        'RAFTCS_ENDPOINTS': self.endpoint}, **options)

    def here(self, path):
        return os.path.lexists(f'{self.root}/{path}')

    def install(self, *packages):
        for package in packages:
            os.link(package, f'{self.root}/root/{os.path.basename(package)}')
        return self.inside('dpkg', '--install', *('/root/' + os.path.basename(p) for p in packages))

    @classmethod
    def make_newer(cls, package):
        """Repackages the package with a higher version."""
        unpacked = cls.made.name + '/newer'
        run('dpkg-deb', '--raw-extract', package, unpacked)
        with open(unpacked + '/DEBIAN/control', encoding='utf-8') as file:
            control = re.sub(r'^Version: .*', r'\g<0>+newer', file.read(), flags=re.M)
        with open(unpacked + '/DEBIAN/control', 'w', encoding='utf-8') as file:
            file.write(control)
        run('dpkg-deb', '--build', '-Zgzip', '-z1', unpacked, cls.made.name + '/newer.deb')
        return cls.made.name + '/newer.deb'

    def test_programs_and_libraries_are_stripped(self):
        folder = self.root + '/unpacked'
        os.makedirs(folder)
        for package in self.packages.values():
            run('dpkg-deb', '--extract', package, folder)
        checked = []
        for path in glob.glob(folder + '/**', recursive=True):
            with open(path, 'rb') if os.path.isfile(path) else io.BytesIO() as file:
                start = file.read(8)
            if not start.startswith((b'\x7fELF', b'!<arch>')):
                continue
            checked.append(os.path.basename(path))
            sections = run('readelf', '--sections', '--wide', path)
            self.assertNotIn('.debug_', sections, path)
            if not path.endswith('.a'):
                self.assertNotIn('.symtab', sections, path)
        for name in ('libraftcs.a', 'libraftcs.so.0', 'raftcs-server', 'kv.so'):
            self.assertIn(name, checked)

    def settle(self):
        """Configures the ports, as an administrator would before the first start."""
        ports = free_ports(2)
        self.endpoint = f'127.0.0.1:{ports[0]}'
        with open(f'{self.root}/{SETTINGS}', 'a', encoding='utf-8') as file:
            file.write(f'client_listen = "{self.endpoint}"\npeer_listen = "127.0.0.1:{ports[1]}"\n')

    def test_from_installation_to_purge(self):
        self.assertEqual(sorted(self.packages), [
            'libraftcs-dev', 'libraftcs0', 'python3-raftcs', 'raftcs', 'raftcs-gateway',
            'raftcs-server'])
        packages = list(self.packages.values())
        bare_root.make(self.root, packages)
        self.assertIn('systemctl enable --now raftcs-server', self.install(*packages))
        self.assertEqual(self.inside('dpkg', '--audit'), '')
        self.settle()
        service = Service(self.root)
        self.addCleanup(service.end)
        self.assertEqual(service.start(), 'READY=1')
        self.uses()
        self.assertRegex(service.journal(), r'(?m)^<6>')
        self.assertEqual(service.stop(), ('STOPPING=1', 0))

        self.install(self.newer)
        service.move()
        self.assertEqual(service.start(), 'READY=1', 'with the settings as they were')
        self.assertEqual(self.inside('raftcs', 'kv', 'get', 'colour'), 'blue\n')
        self.assertEqual(service.stop(), ('STOPPING=1', 0))
        self.removal()

    def test_debians_compiler_links_both_libraries(self):
        packages = [self.packages[name] for name in ('libraftcs0', 'libraftcs-dev')]
        bare_root.make(self.root, packages, also='gcc, libc6-dev, pkgconf')
        self.install(*packages)
        for name in ('program.c', 'plugin/sum.c'):
            shutil.copy(f'{HERE}/{name}', self.root + '/root')
        self.inside('sh', '-ec', 'mkdir /plugins; gcc -shared -fPIC /root/sum.c -o /plugins/sum.so')
        for name in ('raftcs', 'raftcs-static'):
            said = self.inside('sh', '-ec', f'gcc /root/program.c -o /{name} '
                               f'$(pkg-config --cflags --libs {name}); /{name} /{name}.d /plugins')
            self.assertIn('total 42', said.splitlines())

    def test_programs_and_plugins_run_on_the_containers_base(self):
        """That is a minimal Debian, with its own C++ runtime."""
        packages = list(self.packages.values())
        bare_root.make(self.root, packages)
        self.install(*packages)
        programs = [name for name in os.listdir(self.root + '/usr/bin') if 'raftcs' in name]
        self.assertIn('raftcs-gateway', programs)
        plugins = [f'/{PLUGINS}/{name}' for name in os.listdir(f'{self.root}/{PLUGINS}')]
        self.assertNotRegex(self.inside('ldd', '-r', *plugins, *('/bin/' + x for x in programs)),
                            'not found|undefined')
        self.assertIn('--endpoints', self.inside('raftcs', '--help'))  # through std::cout

        built = self.root + '/root/built'
        run('cmake', '-S', HERE + '/plugin', '-B', built,
            f'-Draftcs_DIR={self.root}/usr/lib/cmake/raftcs')
        run('cmake', '--build', built, '--target', 'halves', 'halves_shared')
        self.inside('raftcs-plugin-check', '--count', '10', '/root/built/halves.so')
        self.assertRegex(self.inside('ldd', '/root/built/halves_shared.so'), 'GLIBCXX.* not found')

    def test_booted(self):
        packages = [self.packages[name] for name in ('libraftcs0', 'raftcs', 'raftcs-server')]
        bare_root.make(self.root, packages, also='systemd')
        self.install(*packages)
        os.link(self.newer, self.root + '/root/newer.deb')
        self.compile_program()
        units = 'etc/systemd/system/'
        for name, text in (
                ('booted', BOOTED),
                (PLUGINS + '/compiles.run', WRAPPER),
                ('etc/machine-id', ''),  # not the first boot, which would begin to manage networks
                (units + 'default.target', '[Unit]\nRequires=basic.target booted.service\n'),
                (units + 'booted.service', '[Unit]\nAfter=basic.target\n'
                                           '[Service]\nExecStart=/booted\n')):
            with open(f'{self.root}/{name}', 'w', encoding='ascii') as file:
                file.write(text)
        for name in ('booted', PLUGINS + '/compiles.run'):
            os.chmod(f'{self.root}/{name}', 0o755)
        boot = run('timeout', '--kill-after=10', '150', 'systemd-nspawn', '--quiet',
                   '--register=no', '--keep-unit', '--private-network', '--console=pipe',
                   '--boot', f'--machine=raftcs-{os.getpid()}', f'--directory={self.root}',
                   stdin=subprocess.DEVNULL)
        with open(self.root + '/said', encoding='utf-8') as file:
            said = file.read()
        for line in ('reloaded', 'again blue', 'upgraded blue', 'compiled 1', 'stopped inactive',
                     'left enabled inactive', 'bad', 'locked blue', 'kept', 'open blue'):
            self.assertIn(line, said.splitlines(), said + boot)
        self.assertRegex(said, r'SIGHUP: log: level info')
        self.assertIn("node1.key: the user 'raftcs' may not read it. As root: chgrp raftcs", said)

    def compile_program(self):
        """A state machine that is a program, for the packages' library."""
        folder = f'{self.root}/usr/lib/raftcs'
        cc = ('cc', '-I', os.path.join(HERE, '../../..', 'include'))
        run(*cc, '-shared', '-fPIC', f'{HERE}/plugin/sum.c', '-o', folder + '/sum.so')
        run(*cc, f'{HERE}/compiles.c', '-L', BUILD, '-lraftcs', '-o', folder + '/compiles')

    def uses(self):
        """Checks that each package works, and that the server finds its plugins by default."""
        self.inside('raftcs', 'kv', 'put', 'colour', 'blue')
        said = self.inside('python3', '-c', 'import os, raftcs\nfrom raftcs import kv\n'
                           'with raftcs.Client(os.environ["RAFTCS_ENDPOINTS"]) as client:\n'
                           '    print(kv.Kv(client).get("colour"))')
        self.assertEqual(said, "b'blue'\n")
        self.assertIn('C extension: in use', self.inside('python3', '-m', 'raftcs'))
        self.inside('raftcs-plugin-check', '--count', '10', '/usr/lib/raftcs/plugins/kv.so')
        self.assertTrue(self.here('usr/lib/libraftcs.a') and self.here('usr/include/raftcs.h'))
        complete = ('. /usr/share/bash-completion/completions/raftcs; COMP_WORDS=({}); '
                    'COMP_CWORD={}; _raftcs; echo ${{COMPREPLY[*]}}')
        for words, wanted in (('raftcs kv ge', 'get'), ('raftcs kv get --r', '--raw'),
                              ('raftcs -o j', 'json'), ('raftcs sta', 'status')):
            said = self.inside('bash', '-c', complete.format(words, len(words.split()) - 1))
            self.assertEqual(said, wanted + '\n')
        for page in ('man1/raftcs.1', 'man8/raftcs-server.8', 'man8/raftcs-gateway.8'):
            self.assertIn('.SH OPTIONS', self.inside('zcat', f'/usr/share/man/{page}.gz'))

    def removal(self):
        self.inside('dpkg', '--remove', 'raftcs-server')
        self.assertFalse(self.here(UNIT) or self.here('usr/bin/raftcs-server'))
        self.assertTrue(self.here(SETTINGS) and os.listdir(f'{self.root}/{DATA}'))
        self.inside('dpkg', '--purge', 'raftcs-server')  # unconfirmed, so the data stays
        self.assertFalse(self.here(SETTINGS))
        self.assertTrue(os.listdir(f'{self.root}/{DATA}'))
        self.inside('dpkg', '--install', '/root/newer.deb')
        self.inside('sh', '-c', 'echo raftcs-server raftcs-server/remove-data boolean true | '
                                'debconf-set-selections')
        self.inside('dpkg', '--purge', 'raftcs-server')
        self.assertFalse(self.here(DATA))
        self.inside('dpkg', '--purge', 'raftcs', 'raftcs-gateway', 'libraftcs-dev',
                    'python3-raftcs', 'libraftcs0')
        left = run('find', self.root, '-name', '*raftcs*', '-not', '-path', '*/root/root/*')
        self.assertEqual(left, '')


if __name__ == '__main__':
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    BUILD = sys.argv.pop()
    unittest.main()
