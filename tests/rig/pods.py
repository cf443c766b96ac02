"""A stand-in for Kubernetes that runs the pods of packaging/kubernetes.yaml in namespaces.

It needs the namespaces of namespaces.enter(). The bridge there has no link to any other network.
"""
import http.client
import os
import re
import shutil
import signal
import socket
import struct
import subprocess
import threading
from pathlib import Path
from typing import Any

import yaml

from rig import support
from rig.namespaces import bind_read_only, run

SOURCE = Path(__file__).resolve().parents[2]
OBJECTS = {each['kind']: each['spec']
           for each in yaml.safe_load_all((SOURCE / 'packaging/kubernetes.yaml').read_text())}
STATEFUL_SET = OBJECTS['StatefulSet']
POD = STATEFUL_SET['template']['spec']
CONTAINER, = POD['containers']
SECRET, = (each for each in POD['volumes'] if 'secret' in each)
IMAGE = dict(re.findall(r'^([A-Z]+) (.*)', (SOURCE / 'packaging/Containerfile').read_text(), re.M))
PAGE = (SOURCE / 'docs/operate/kubernetes.md').read_text()
(SERVICE_MODE, SERVICE_PATH), = re.findall(r'^COPY --chmod=(\d+) seats.py (.*)', PAGE, re.M)
SERVICE = (SOURCE / 'README.md').read_text().split('```python\n')[1].split('```')[0]
NAMESPACE = 'default'
NETWORK = '10.88.0.'
NAME_SERVER = NETWORK + '1'


class NameServer:
    """Answers A queries from `records`. Other names do not exist."""

    def __init__(self) -> None:
        self.records: dict[str, str] = {}
        self.missed: set[str] = set()
        self.socket = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        self.socket.bind((NAME_SERVER, 53))
        threading.Thread(target=self.serve, daemon=True).start()

    def serve(self) -> None:
        while True:
            query, asker = self.socket.recvfrom(512)
            labels, at = [], 12
            while size := query[at]:
                labels.append(query[at + 1:at + 1 + size].decode())
                at += size + 1
            name, question = '.'.join(labels), query[12:at + 5]
            address, answer = self.records.get(name), b''
            if not address:
                self.missed.add(name)
            elif question[-4:-2] == b'\0\1':
                answer = struct.pack('!HHHIH', 0xc00c, 1, 1, 30, 4) + socket.inet_aton(address)
            flags = 0x8580 if address else 0x8583
            self.socket.sendto(query[:2] + struct.pack('!5H', flags, 1, bool(answer), 0, 0) +
                               question + answer, asker)


def expand(text: str, variables: dict[str, str]) -> str:
    """Kubernetes replaces known $(NAME) references, and $$ by $."""
    return re.sub(r'\$\$|\$\((\w+)\)',
                  lambda found: variables.get(found[1], found[0]) if found[1] else '$', text)


def dns_name(number: int) -> str:
    return f'raftcs-{number}.{STATEFUL_SET["serviceName"]}.{NAMESPACE}.svc.cluster.local'


class Pod:
    def __init__(self, cluster: 'Kubernetes', number: int, host: int) -> None:
        self.cluster, self.number, self.address = cluster, number, f'{NETWORK}{host}'
        self.network = cluster.folder / f'network-{number}'
        self.log = cluster.folder / f'log-{number}'
        self.link = f'pod{number}'
        self.plugins = Path(support.plugins_only(cluster.folder / f'plugins-{number}'))
        if cluster.service:
            file = self.plugins / Path(SERVICE_PATH).name
            file.write_text(cluster.service)
            file.chmod(int(SERVICE_MODE, 8))
        self.network.touch()
        run('unshare', f'--net={self.network}', 'true')
        # The hardware address follows the IP address, so that ARP caches stay right.
        run('ip', 'link', 'add', self.link, 'up', 'master', 'pods', 'type', 'veth', 'peer', 'name',
            'eth0', 'address', f'02:00:00:00:00:{host:02x}', 'netns', self.network)
        run('nsenter', f'--net={self.network}', 'sh', '-ec',
            f'ip link set lo up; ip address add {self.address}/24 dev eth0; ip link set eth0 up')
        fields = {'metadata.name': f'raftcs-{number}', 'metadata.namespace': NAMESPACE}
        self.environment = dict(each.split('=') for each in IMAGE['ENV'].split())
        for each in CONTAINER['env']:
            self.environment[each['name']] = cluster.changed_environment.get(each['name']) or (
                expand(each['value'], self.environment) if 'value' in each
                else fields[each['valueFrom']['fieldRef']['fieldPath']])
        self.start()

    def start(self) -> None:
        command = [expand(word, self.environment)
                   for word in CONTAINER['command'] + CONTAINER['args']]
        with self.log.open('ab') as log:
            self.process = subprocess.Popen(self.inside(command), stdin=subprocess.DEVNULL,
                                            stdout=log, stderr=log)

    def inside(self, command: list[str]) -> list[str]:
        """As PID 1, in a read-only root, with the manifest's user and volumes."""
        claims = [each['metadata']['name'] for each in STATEFUL_SET['volumeClaimTemplates']]
        script = ['cd "$0"', 'mount -t proc proc proc',
                  f'mount --bind -o ro {self.plugins} .{Path(SERVICE_PATH).parent}']
        for mount in CONTAINER['volumeMounts']:
            source = (f'--bind {self.cluster.volume(self.number)}' if mount['name'] in claims
                      else f'--bind {self.cluster.secret}' if mount['name'] == SECRET['name']
                      else '-t tmpfs tmpfs')
            script.append(f'mount {source} .{mount["mountPath"]}')
        user = POD['securityContext']
        return ['nsenter', f'--net={self.network}', 'unshare', '--mount', '--pid', '--fork',
                'sh', '-ec', '; '.join([*script, 'exec "$@"']), str(self.cluster.root), 'env', '-i',
                *(f'{name}={value}' for name, value in self.environment.items()),
                'LD_LIBRARY_PATH=/opt/raftcs/lib', '/usr/bin/unshare', '--root=.',
                '-S', str(user['runAsUser']), '-G', str(user['runAsGroup']), *command]

    def probe(self, kind: str) -> int:
        """The HTTP status, or 0 without an answer. A container that has exited is restarted."""
        if self.process.poll() is not None:
            self.start()
        request = CONTAINER[kind + 'Probe']['httpGet']
        port, = (each['containerPort'] for each in CONTAINER['ports']
                 if each['name'] == request['port'])
        connection = http.client.HTTPConnection(self.address, port, timeout=30)
        try:
            connection.request('GET', request['path'])
            return connection.getresponse().status
        except (OSError, http.client.HTTPException):
            return 0
        finally:
            connection.close()

    def delete(self, crash: bool) -> None:
        """After a crash, the other pods get no FIN or RST."""
        if crash:
            run('ip', 'link', 'delete', self.link)
        for pid in support.processes_of(self.process.pid):
            os.kill(pid, signal.SIGKILL if crash else signal.SIGTERM)
        code = self.process.wait(POD['terminationGracePeriodSeconds'])
        if not crash:
            run('ip', 'link', 'delete', self.link)
        run('umount', self.network)
        assert crash or code == 0, f'pod {self.number} exited with {code}'


class Kubernetes:
    def __init__(self, folder: Path) -> None:
        self.folder, self.root = folder, folder / 'root'
        self.pods: dict[int, Pod] = {}
        self.changed_environment: dict[str, str] = {}
        self.service = ''  # seats.py in the image of new pods
        self.next_host = 10
        run('ip', 'link', 'add', 'pods', 'up', 'address', '02:00:00:00:00:01', 'type', 'bridge')
        run('ip', 'address', 'add', NAME_SERVER + '/24', 'dev', 'pods')
        self.dns = NameServer()
        self.make_image()
        self.secret = folder / 'secret'
        self.make_secret()

    def make_secret(self) -> None:
        """Follows the page. As in a pod, the files are symbolic links, and belong to `fsGroup`."""
        name = SECRET['secret']['secretName']
        init, = re.findall('^raftcs init-cluster (.*)', PAGE, re.M)
        create, = re.findall(f'^kubectl create secret generic {name} (.*)', PAGE, re.M)
        subprocess.run([support.CLI, 'init-cluster', *init.split()], cwd=self.folder, check=True)
        for source in re.findall(r'--from-file=(\S+)', create):
            shutil.copytree(self.folder / source, self.secret / '..data', dirs_exist_ok=True)
        for file in (self.secret / '..data').iterdir():
            os.chown(file, 0, POD['securityContext']['fsGroup'])
            file.chmod(SECRET['secret']['defaultMode'])
            (self.secret / file.name).symlink_to(f'..data/{file.name}')

    def make_image(self) -> None:
        """The host's system directories, and the build where the Containerfile has the tarball."""
        root, prefix = self.root, self.root / 'opt/raftcs'
        root.mkdir()
        run('mount', '-t', 'tmpfs', '-o', 'mode=755', 'tmpfs', root)
        for name in ('dev', 'etc', 'proc', *(m['mountPath'] for m in CONTAINER['volumeMounts'])):
            Path(f'{root}/{name}').mkdir()
        for path in map(Path, ('/usr', '/bin', '/lib', '/lib64')):
            if path.is_symlink():
                (root / path.name).symlink_to(path.readlink())
            elif path.exists():
                bind_read_only(path, root / path.name)
        for name in ('null', 'urandom'):
            (root / 'dev' / name).touch()
            run('mount', '--bind', f'/dev/{name}', root / 'dev' / name)
        bind_read_only(Path(support.BUILD, 'bin'), prefix / 'bin')
        (prefix / 'lib/raftcs/plugins').mkdir(parents=True)
        bind_read_only(SOURCE / 'bindings/python', prefix / 'lib/python3/dist-packages')
        shutil.copy(Path(support.BUILD, 'libraftcs.so.0'), prefix / 'lib')
        # The tarball has the compiler's runtime, which may be newer than the system's.
        needed = subprocess.check_output(['ldd', prefix / 'lib/libraftcs.so.0'], text=True)
        for library in re.findall(r'=> (\S+/lib(?:stdc\+\+|gcc_s)\.so\S*)', needed):
            shutil.copy(library, prefix / 'lib')
        (root / 'etc/nsswitch.conf').write_text('hosts: dns\n')
        (root / 'etc/resolv.conf').write_text(
            f'nameserver {NAME_SERVER}\noptions ndots:5\n'
            f'search {NAMESPACE}.svc.cluster.local svc.cluster.local cluster.local\n')
        run('mount', '-o', 'remount,ro', root)

    def volume(self, number: int) -> Path:
        path = self.folder / f'volume-{number}'
        if not path.exists():
            (path / 'lost+found').mkdir(0o700, parents=True)
            os.chown(path, 0, POD['securityContext']['fsGroup'])
            path.chmod(0o2775)
        return path

    def create(self, number: int, host: int = 0, publish: bool = True) -> Pod:
        """At an address that no pod has had, unless `host` gives its last part."""
        self.next_host += 1
        self.pods[number] = Pod(self, number, host or self.next_host)
        if publish:
            self.publish(number)
        return self.pods[number]

    def publish(self, *numbers: int) -> None:
        for number in numbers:
            self.dns.records[dns_name(number)] = self.pods[number].address

    def delete(self, *numbers: int, crash: bool = False) -> None:
        """The DNS records stay, as they do in caches."""
        for number in numbers:
            self.pods.pop(number).delete(crash)

    def wait_for(self, kind: str, status: int, *numbers: int) -> None:
        support.wait_until(lambda: all([self.pods[n].probe(kind) == status for n in numbers]),
                           f'{kind} {status} of pods {numbers}', 90)

    def execute(self, number: int, command: list[str], **options: Any) -> bytes:
        done = subprocess.run(self.pods[number].inside(command), capture_output=True, timeout=150,
                              check=False, **{'input': b'', **options})
        assert done.returncode == 0, f'{command}: {done.returncode} {done.stdout} {done.stderr}'
        return bytes(done.stdout)
