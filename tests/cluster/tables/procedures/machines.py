"""The manual's machines as local processes, and a shell that runs its commands on them."""
import os
import re
import shlex
import shutil
import signal
import subprocess
from pathlib import Path

from load import code_of
from rig.table_cluster import TableCluster, support

MIB = 1 << 20
MEMORY_BYTES = 160 * MIB
QUOTA_BYTES = MEMORY_BYTES // 6  # a third of half of the memory
SERVICES = ('bank', 'shop')
MOVED, RESTORED, SCRATCH, NEW = 5, 6, 7, 8  # machines besides those of members 1 to 4
HOSTS = {**{f'10.0.0.{node}': node for node in (1, 2, 3, 4)}, '10.0.1.1': RESTORED, 'old': 1,
         'new': NEW}
# The default timeout is too short for a loaded machine.
PATIENT = '''raftcs() {
  case " $* " in
    *" --timeout "*) command raftcs "$@" ;;
    *) command raftcs --timeout 90000 "$@" ;;
  esac
}
'''


class Machines(TableCluster):
    """One directory stands for /etc/raftcs, /backup and each working directory."""

    def __init__(self):
        super().__init__(NEW, ['log.segment_bytes=4MiB'])
        self.releases = {}  # node: the build of an earlier release that is installed there
        self.security = {}  # node: its options for keys
        self.options = {}   # node: the rest of its command line
        for name in SERVICES:
            Path(self.plugins, f'{name}.run').write_bytes(code_of(name))
            Path(self.plugins, f'{name}.run').chmod(0o755)

    def __enter__(self):
        self.outside = os.getcwd(), dict(os.environ)
        os.chdir(self.folder)
        return self

    def __exit__(self, *failure):
        os.chdir(self.outside[0])
        os.environ.clear()
        os.environ.update(self.outside[1])
        super().__exit__(*failure)

    def localize(self, text, machine):
        def address(found):
            ports = self.client if found[2] == '7001' else self.peer
            return ports[HOSTS[found[1]]]
        text = re.sub(r'\b(10\.0\.\d\.\d|old|new):(7001|7101)', address, text)
        text = text.replace('127.0.0.1:7009', self.client[SCRATCH])
        text = text.replace('127.0.0.1:7109', self.peer[SCRATCH])
        text = re.sub(r'/var/lib/raftcs/\d', self.data(machine), text)
        return text.replace('/etc/raftcs/', './').replace('/backup/', './')

    def shell(self, script, machine=None):
        """Returns the output. The lines that start a server do so on that machine."""
        output = ''
        for part in re.split(r'^((?:raftcs-server|export) .*)\n', self.localize(script, machine),
                             flags=re.M):
            if part.startswith('raftcs-server '):
                self.options[machine] = [word for word in shlex.split(part)[1:] if word != '&']
                self.start(machine)
            elif part.startswith('export '):
                os.environ.update(word.split('=') for word in shlex.split(part, comments=True)[1:])
            else:
                done = subprocess.run(['bash', '-ec', PATIENT + part], capture_output=True,
                                      text=True, check=False, timeout=600,
                                      env={**os.environ, 'RAFTCS_ENDPOINTS': self.endpoints()})
                assert done.returncode == 0, f'{part}: {done.returncode} {done.stdout}{done.stderr}'
                output += done.stdout
        return output

    def place(self, node, machine):
        return ['--id', node, '--data', self.data(node), '--client-listen',
                'tcp://' + self.client[machine], '--peer-listen', 'tcp://' + self.peer[machine]]

    def give_key(self, node, name, *more):
        self.security[node] = ['--set', f'security.key={name}.key', '--set', 'security.allow=allow',
                               *more]

    def launch(self, node):
        options = [*self.options[node], *self.security.get(node, [])]
        for pair in self.settings:
            options += ['--set', pair]
        release = self.releases.get(node)
        if '--plugins' not in options:
            plugins = shutil.copytree(self.plugins, f'plugins-{node}', dirs_exist_ok=True)
            if release:
                shutil.copy(f'{release}/plugins-out/kv.so', plugins)
            options += ['--plugins', plugins]
        server = self.servers[node] = support.Server(f'{self.folder}/node-{node}.log', options)
        limit = ['prlimit', f'--fsize={MEMORY_BYTES}']
        if release:
            server.arguments[server.arguments.index(support.SERVER)] = (
                f'{release}/bin/raftcs-server')
            limit += ['env', f'PYTHONPATH={release}/python', f'LD_LIBRARY_PATH={release}',
                      f'RAFTCS_LIBRARY={release}/libraftcs.so']
        server.arguments[:0] = limit
        return server.launch()

    def start(self, node):
        self.launch(node).wait_ready()

    def bootstrap(self):
        self.in_cluster = {1, 2, 3}
        members = ','.join(f'{n}=tcp://{self.peer[n]}/tcp://{self.client[n]}' for n in (1, 2, 3))
        for node in self.in_cluster:
            self.options[node] = [*self.place(node, node), '--cluster', members]
        for server in [self.launch(node) for node in self.in_cluster]:
            server.wait_ready()

    def reload(self, *nodes):
        for node in nodes or self.in_cluster:
            server = self.servers[node]
            before = server.text().count('were reloaded')
            server.process.send_signal(signal.SIGHUP)
            self.wait('the reload', lambda server=server, before=before: (
                server.text().count('were reloaded') > before))

    def let_lead(self, node):
        self.shell(f'raftcs status --caught-up; raftcs leader transfer {node}')


def append_key(name, holder, roles):
    with open('allow', 'a', encoding='ascii') as allow:
        print(Path(f'{name}.pub').read_text().strip(), holder, roles, file=allow)


def remove_key(name, *files):
    key = Path(f'{name}.pub').read_text().strip()
    for file in map(Path, files):
        file.write_text(''.join(line for line in file.read_text().splitlines(True)
                                if key not in line))
