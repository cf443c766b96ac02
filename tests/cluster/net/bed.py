"""bed.py: simulates separate hosts as network namespaces joined by a bridge.

Each host has its own addresses, hosts file and resolv.conf, as a machine has. A host "names" runs a
small name server (names.py). The test process itself stays outside; servers, clients and sockets
are put into a host.

No traffic may reach another network, and nothing may be left behind, however a test ends. So the
namespaces are anonymous: this process's descriptors hold them, and their processes die with it.
Each mount over /etc is private to one process.
"""
import ctypes
import os
import shutil
import signal
import socket
import subprocess
import tempfile

from rig import support
import names

SKIPPED = 77
CLONE_NEWNET = 0x40000000
LIBC = ctypes.CDLL(None, use_errno=True)
CLIENT_PORT, PEER_PORT = 7001, 7101
DOMAIN = 'bed.test'
LOCAL = '127.0.0.1 localhost\n::1 localhost ip6-localhost ip6-loopback\n'  # Debian's default
# Mounts the files in folder $0 over those in /etc, and then runs the program that follows.
WITH_ETC = 'for f in "$0"/*; do mount --bind "$f" "/etc/${f##*/}" || exit 125; done; exec "$@"'


def _check(result):
    if result != 0:
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))


def missing():
    """Returns what this process lacks to create a test network, or nothing if it can."""
    absent = [t for t in ('ip', 'nft', 'nsenter', 'unshare') if not shutil.which(t)]
    if absent:
        return f'{", ".join(absent)} (scripts/deps.sh full installs them)'
    if os.geteuid() != 0:
        return 'root, for network namespaces'
    try:
        with Bed() as bed:
            host = bed.host('try')
            host.run('nft', 'add table inet try')
            host.run('true', etc=True)
    except (OSError, subprocess.CalledProcessError) as error:
        return f'network namespaces ({error}; {getattr(error, "stderr", "")})'
    return ''


class Host:
    """A machine on the bed's network."""

    def __init__(self, bed, name, number):
        self.bed, self.name = bed, name
        self.v4 = f'10.78.0.{number}' if '4' in bed.families else None
        self.v6 = f'fd78::{number:x}' if '6' in bed.families else None
        self.space = bed.new_space()
        self.etc = os.path.join(bed.folder, 'etc-' + name)
        os.mkdir(self.etc)
        self.write('hosts', LOCAL)
        self.write('nsswitch.conf', 'hosts: files dns\n')
        self.write('resolv.conf', '')

    @property
    def addresses(self):
        return [a for a in (self.v4, self.v6) if a]

    @property
    def address(self):
        """Returns one of the host's addresses, in the form that precedes a port."""
        return self.v4 or f'[{self.v6}]'

    def write(self, name, text):
        """Rewrites a file of /etc in place, so that running programs see the change."""
        with open(os.path.join(self.etc, name), 'w', encoding='ascii') as f:
            f.write(text)

    def knows(self, **hosts):
        """Writes the hosts file with these names and localhost. A value is one address or
        several."""
        lines = [f'{address} {name}\n' for name, given in hosts.items()
                 for address in ([given] if isinstance(given, str) else given)]
        self.write('hosts', LOCAL + ''.join(lines))

    def inside(self, etc=True):
        """Returns the prefix that runs a command on this host."""
        enter = ['nsenter', f'--net=/proc/{os.getpid()}/fd/{self.space}']
        if etc:
            enter += ['unshare', '--mount', '--propagation', 'slave',
                      'sh', '-c', WITH_ETC, self.etc]
        return enter

    def run(self, *command, etc=False, **keywords):
        return subprocess.run(self.inside(etc) + [str(c) for c in command], capture_output=True,
                              text=True, check=True, timeout=60, **keywords).stdout

    def socket(self, family, kind):
        """A socket of this process on the host's network."""
        _check(LIBC.setns(self.space, CLONE_NEWNET))
        try:
            return socket.socket(family, kind)
        finally:
            _check(LIBC.setns(self.bed.home, CLONE_NEWNET))

    def listener(self, port, family=None):
        family = family or (socket.AF_INET if self.v4 else socket.AF_INET6)
        s = self.socket(family, socket.SOCK_STREAM)
        s.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        s.bind(('0.0.0.0' if family == socket.AF_INET else '::', port))
        s.listen(64)
        return s

    # --- the link to the other hosts --------------------------------------------------------

    def drop(self, *rule):
        """Drops matching incoming packets until mend() is called."""
        self.run('nft', 'add table inet bed; add chain inet bed in '
                 '{ type filter hook input priority 0; }; add rule inet bed in ' +
                 ' '.join(rule) + ' drop')

    def mend(self):
        self.run('nft', 'flush ruleset')

    def forward(self, port, host, its_port):
        """Forwards traffic for this port to another host, until mend()."""
        self.run('sh', '-c', 'echo 1 >/proc/sys/net/ipv4/ip_forward')
        self.run('nft', f"""add table ip maps
            add chain ip maps in {{ type nat hook prerouting priority -100; }}
            add chain ip maps out {{ type nat hook postrouting priority 100; }}
            flush chain ip maps out
            add rule ip maps in tcp dport {port} dnat to {host}:{its_port}
            add rule ip maps out masquerade""")

    def slow(self, kbit_per_s):
        """Limits the rate of all outgoing traffic of this host."""
        self.run('tc', 'qdisc', 'replace', 'dev', 'eth0', 'root', 'tbf', 'rate',
                 f'{kbit_per_s}kbit', 'burst', '16kb', 'latency', '400ms')

    def fast(self):
        """Undoes slow()."""
        self.run('sh', '-c', 'tc qdisc del dev eth0 root || true')

    def add_address(self, address):
        width = '64' if ':' in address else '24'
        self.run('ip', 'addr', 'add', f'{address}/{width}', 'dev', 'eth0',
                 *(['nodad'] if ':' in address else []))

    def remove_address(self, address):
        width = '64' if ':' in address else '24'
        self.run('ip', 'addr', 'del', f'{address}/{width}', 'dev', 'eth0')


class Bed:
    """A network; a context manager. `families`: '4', '6' or '46'."""

    def __init__(self, families='46'):
        self.families = families
        self.spaces, self.hosts, self.running = [], {}, []
        self.names = None

    def __enter__(self):
        self.folder = tempfile.mkdtemp(prefix='raftcs-net-')
        self.home = os.open('/proc/self/ns/net', os.O_RDONLY | os.O_CLOEXEC)
        try:
            self.bridge = self.new_space()
            self.ip(self.bridge, 'link', 'add', 'name', 'hub', 'type', 'bridge')
            self.ip(self.bridge, 'link', 'set', 'hub', 'up')
            self.names = names.Server(self.host('names', 53))
            self.names.records.update(self.host_records())
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_):
        for process in self.running:
            if process.poll() is None:
                process.send_signal(signal.SIGKILL)
            process.wait()
        if self.names:
            self.names.close()
        for space in [*self.spaces, self.home]:
            os.close(space)
        self.spaces = []
        shutil.rmtree(self.folder, ignore_errors=True)

    def new_space(self):
        _check(LIBC.unshare(CLONE_NEWNET))
        try:
            space = os.open('/proc/self/ns/net', os.O_RDONLY | os.O_CLOEXEC)
        finally:
            _check(LIBC.setns(self.home, CLONE_NEWNET))
        self.spaces.append(space)
        return space

    @staticmethod
    def ip(space, *arguments):
        subprocess.run(['nsenter', f'--net=/proc/{os.getpid()}/fd/{space}', 'ip', *arguments],
                       check=True, capture_output=True, text=True, timeout=60)

    def host(self, name, number=None):
        """Returns the host with this name, and creates it on first use."""
        if name in self.hosts:
            return self.hosts[name]
        number = number or len(self.hosts) + 1
        host = self.hosts[name] = Host(self, name, number)
        self.ip(host.space, 'link', 'set', 'lo', 'up')
        self.ip(self.bridge, 'link', 'add', 'name', f'end{number}', 'type', 'veth', 'peer', 'name',
                'eth0', 'netns', f'/proc/{os.getpid()}/fd/{host.space}')
        self.ip(self.bridge, 'link', 'set', f'end{number}', 'master', 'hub', 'up')
        if '6' not in self.families:
            host.run('sh', '-c', 'echo 1 >/proc/sys/net/ipv6/conf/eth0/disable_ipv6')
        for address in host.addresses:
            host.add_address(address)
        self.ip(host.space, 'link', 'set', 'eth0', 'up')
        self.find_names(host)
        if self.names:
            self.names.records.update(self.host_records())
        return host

    def find_names(self, host):
        """Makes the host use the name server and the search domain."""
        host.write('resolv.conf', f'nameserver {self.hosts["names"].addresses[0]}\n'
                                  f'search {DOMAIN}\n')

    def host_records(self):
        """Returns the name server's default records."""
        return {f'{name}.{DOMAIN}': host.addresses for name, host in self.hosts.items()}

    def start(self, host, *command, **keywords):
        """Starts a process on a host. It is killed when the network is closed."""
        process = subprocess.Popen(host.inside() + support.WITH_US + [str(c) for c in command],
                                   text=True, stdin=subprocess.DEVNULL, **keywords)
        self.running.append(process)
        return process


class Cluster(support.Cluster):
    """Members 1 to `count` on the hosts node1, node2, ... ; the command line runs on "client".

    `told` gives the host part of a member's advertised addresses, by default its name. `listen`
    gives the address where it listens, by default its own."""

    def __init__(self, bed, count=3, settings=(), told=None, listen=None, plugins=('kv.so',)):
        super().__init__(count, settings, plugins=plugins)
        self.bed = bed
        self.hosts = {i: bed.host(f'node{i}') for i in self.servers}
        self.client = bed.host('client')
        told = told or (lambda i: f'node{i}')
        listen = listen or (lambda i: self.hosts[i].address)
        members = ','.join(f'{i}=tcp://{told(i)}:{PEER_PORT}/tcp://{told(i)}:{CLIENT_PORT}'
                           for i in self.servers)
        for i, server in self.servers.items():
            set_option(server, '--client-listen', f'tcp://{listen(i)}:{CLIENT_PORT}')
            set_option(server, '--peer-listen', f'tcp://{listen(i)}:{PEER_PORT}')
            if count > 1:
                set_option(server, '--cluster', members)
            server.arguments = (self.hosts[i].inside() + server.arguments +
                                ['--set', 'security.open=true'])
        self.addresses = {i: f'tcp://{told(i)}:{CLIENT_PORT}' for i in self.servers}
        self.endpoints = ','.join(f'{told(i)}:{CLIENT_PORT}' for i in self.servers)

    def cli(self, *arguments, endpoints=None, host=None, **keywords):
        return support.cli('-e', endpoints or self.endpoints, *arguments,
                           inside=(host or self.client).inside(), **keywords)

    def numeric(self, node):
        """Returns a member's numeric client address."""
        return f'{self.hosts[node].address}:{CLIENT_PORT}'


def set_option(server, option, value):
    """Sets a server's option, replacing its value if it has one."""
    if option in server.arguments:
        server.arguments[server.arguments.index(option) + 1] = value
    else:
        server.arguments += [option, value]
