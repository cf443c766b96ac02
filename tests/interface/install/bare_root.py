"""bare_root.py: a root directory with only a minimal Debian and the declared dependencies of the
given packages. It is made from this machine's own packages, so nothing is fetched.
"""
from __future__ import annotations

import os
import re
import subprocess

DPKG = '/var/lib/dpkg'
MERGED = ('bin', 'sbin', 'lib', 'lib32', 'lib64', 'libx32')
DIRECTORIES = ('dev', 'proc', 'sys', 'run', 'tmp', 'root', 'var/lib/dpkg/info',
               'var/lib/dpkg/updates', 'var/lib/dpkg/triggers', 'var/lib/dpkg/alternatives')


def fields(stanza: str) -> dict[str, str]:
    return dict(re.findall(r'^([\w-]+): *((?:.*)(?:\n .*)*)', stanza, re.M))


class Installed:
    """The packages of this machine."""

    def __init__(self) -> None:
        with open(f'{DPKG}/status', encoding='utf-8') as file:
            stanzas = file.read().strip().split('\n\n')
        self.stanzas: dict[str, str] = {}
        self.provided: dict[str, str] = {}
        for stanza in stanzas:
            about = fields(stanza)
            if about.get('Status') == 'install ok installed':
                self.stanzas[about['Package']] = stanza
                for name in self.names(about.get('Provides', '')):
                    self.provided.setdefault(name, about['Package'])

    @staticmethod
    def names(depends: str) -> list[str]:
        each = [one.strip() for one in re.split('[,|]', depends)]
        return [re.split(r'[ (:]', one)[0] for one in each if one]

    def needed(self, depends: str) -> list[str]:
        """Returns the transitive closure of these dependencies, plus the essential packages."""
        found: set[str] = set()
        todo = [name for name, stanza in self.stanzas.items() if '\nEssential: yes' in stanza]
        todo += self.chosen(depends)
        while todo:
            name = todo.pop()
            if name not in found:
                found.add(name)
                about = fields(self.stanzas[name])
                todo += self.chosen(about.get('Depends', '') + ', ' + about.get('Pre-Depends', ''))
        return sorted(found)

    def chosen(self, depends: str) -> list[str]:
        """Picks the first installed package of each alternative. A missing one is one of ours."""
        out = []
        for alternatives in depends.split(','):
            here = [self.provided.get(name, name) if name not in self.stanzas else name
                    for name in self.names(alternatives)]
            out += [name for name in here if name in self.stanzas][:1]
        return out


def info_files(package: str) -> list[str]:
    found = re.compile(re.escape(package) + r'(:\w+)?\.\w+$')
    return [f'{DPKG}/info/{name}' for name in os.listdir(f'{DPKG}/info') if found.match(name)]


def make(root: str, packages: list[str], also: str = '') -> None:
    """Creates the root for these .deb files, without installing them."""
    installed = Installed()
    depends = ', '.join(subprocess.check_output(['dpkg-deb', '-f', deb, 'Depends'], text=True)
                        for deb in packages) + ', ' + also
    names = installed.needed(depends)
    for name in MERGED:
        os.makedirs(f'{root}/usr/{name}')
        os.symlink(f'usr/{name}', f'{root}/{name}')
    for name in DIRECTORIES:
        os.makedirs(f'{root}/{name}')
    files = {'/etc/passwd', '/etc/group', '/etc/shadow', '/etc/gshadow', '/etc/nsswitch.conf',
             f'{DPKG}/info/format'}
    for name in names:
        own = info_files(name)
        files.update(own)
        for path in own:
            if path.endswith('.list'):
                with open(path, encoding='utf-8') as file:
                    files.update(line for line in file.read().splitlines()
                                 if not line.startswith(('/usr/share/doc/', '/usr/share/locale/')))
    # Links of alternatives, as that of awk, belong to no package.
    files.update(entry.path for entry in os.scandir('/etc/alternatives'))
    files.update(entry.path for entry in os.scandir('/usr/bin') if entry.is_symlink()
                 and os.readlink(entry.path).startswith('/etc/alternatives/'))
    listed = [path for path in sorted(files)
              if path[1:] not in ('', '.', *MERGED, *DIRECTORIES) and os.path.lexists(path)]
    pack = subprocess.Popen(['tar', '-C', '/', '--no-recursion', '--null', '-T', '-', '-cf', '-'],
                            stdin=subprocess.PIPE, stdout=subprocess.PIPE)
    with pack, subprocess.Popen(['tar', '-C', root, '--keep-directory-symlink', '-xpf', '-'],
                                stdin=pack.stdout):
        assert pack.stdin is not None
        pack.stdin.write('\0'.join(path[1:] for path in listed).encode())
        pack.stdin.close()
    with open(f'{root}{DPKG}/status', 'w', encoding='utf-8') as file:
        file.write(''.join(installed.stanzas[name] + '\n\n' for name in names))
    for name in ('available', 'diversions', 'statoverride'):
        open(f'{root}{DPKG}/{name}', 'w', encoding='ascii').close()
    # This machine's link libstdc++.so.6 may lead to a newer runtime, which no package has.
    subprocess.run(['ldconfig', '-r', root], check=True)
    # dpkg's own first run there: it tells all packages of the triggers that they wait for.
    subprocess.run(inside(root, 'dpkg', '--triggers-only', '--pending'), check=True,
                   stdout=subprocess.DEVNULL, env={'PATH': '/usr/sbin:/usr/bin:/sbin:/bin'})


def inside(root: str, *command: str) -> list[str]:
    """Returns the arguments that run a command in the root, with no intermediate process."""
    script = (f'mount --rbind /dev {root}/dev; mount --rbind /proc {root}/proc; '
              f'exec chroot {root} "$@"')
    return ['unshare', '--mount', 'sh', '-ec', script, 'inside', *command]
