"""Clusters of raftcs and etcd on distant hosts with slow disks. See README.md."""

import atexit
import collections
import contextlib
import ctypes
import fcntl
import http.client
import itertools
import mmap
import os
import pathlib
import re
import shutil
import signal
import struct
import subprocess
import sys
import tempfile
import time

HERE, ROOT = pathlib.Path(__file__).resolve().parent, pathlib.Path.cwd()
BUILD = (ROOT / os.environ.get('RAFTCS_BUILD', 'build/release')).resolve()
BIN = BUILD / 'bin' if (BUILD / 'bin').is_dir() else BUILD
ETCD = pathlib.Path(os.environ.get('DISTANCE_ETCD', '/usr/bin'))
LIBC, NEWNS, NEWNET = ctypes.CDLL(None, use_errno=True), 0x20000, 0x40000000
CLIENT = 0  # the host of this process
now = time.monotonic


def checked(result):
    if result:
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))


def run(*words, **options):
    return subprocess.run(list(map(str, words)), check=True, **options)


def address(host):
    return f'192.0.2.{100 + host}'


# Data is kept in memory, so that a sync takes exactly the time that a scenario sets.
checked(LIBC.unshare(NEWNS | NEWNET))
TEMP, STARTED = pathlib.Path(tempfile.mkdtemp(prefix='distance-')), []
run('mount', '--make-rprivate', '/')
run('mount', '-t', 'tmpfs', '-o', 'size=3g,mode=755', 'tmpfs', TEMP)
TOOLS = pathlib.Path(os.environ.get('DISTANCE_TOOLS', TEMP))
signal.signal(signal.SIGTERM, lambda *_: sys.exit(2))


def end(processes):
    for p in processes:
        p.kill()
    for p in processes:
        p.wait()


@atexit.register
def clean():
    end(STARTED)
    run('umount', '-l', TEMP)
    TEMP.rmdir()


def spawn(words, **options):
    STARTED.append(subprocess.Popen(list(map(str, words)), text=True, **options))
    return STARTED[-1]


def until(test, seconds, step=0.1):
    last = now() + seconds
    while not (found := test()) and now() < last:
        time.sleep(step)
    return found


def tool(name, source, *flags):
    path, source = TOOLS / name, HERE / source
    if path.exists() and path.stat().st_mtime > source.stat().st_mtime:
        return path
    if source.suffix == '.go':
        run(
            'go',
            'build',
            '-o',
            path,
            source,
            env={**os.environ, 'GO111MODULE': 'off', 'GOFLAGS': '', 'GOPATH': '/usr/share/gocode'},
        )
    else:
        run('cc', '-O1', f'-I{ROOT}/include', source, '-o', path, *flags)
    return path


class Network:
    "Each host is a network namespace whose only route leads to the relay. Times are in ms."

    def __init__(self, hosts):
        self.hosts, self.spaces, self.links, tuns = range(hosts), [], {}, []
        for host in self.hosts:
            checked(LIBC.unshare(NEWNET))
            self.spaces.append(open('/proc/thread-self/ns/net'))
            tuns.append(os.open('/dev/net/tun', os.O_RDWR | os.O_NONBLOCK))
            fcntl.ioctl(
                tuns[-1], 0x400454CA, struct.pack('16sH22x', b'tun0', 0x1001)
            )  # TUNSETIFF, IFF_TUN | IFF_NO_PI
            run(
                'ip',
                '-batch',
                '-',
                text=True,
                input=f'link set lo up\nlink set tun0 up txqueuelen 20000\n'
                f'addr add {address(host)}/32 dev tun0\n'
                'route add 192.0.2.0/24 dev tun0 congctl cubic\n',
            )
        checked(LIBC.setns(self.spaces[CLIENT].fileno(), NEWNET))
        self.relay = spawn([tool('relay', 'relay.c'), *tuns], stdin=subprocess.PIPE, pass_fds=tuns)
        os.setpriority(os.PRIO_PROCESS, self.relay.pid, -10)
        for tun in tuns:
            os.close(tun)

    @contextlib.contextmanager
    def at(self, host):
        checked(LIBC.setns(self.spaces[host].fileno(), NEWNET))
        try:
            yield
        finally:
            checked(LIBC.setns(self.spaces[CLIENT].fileno(), NEWNET))

    def one_way(self, sources, targets, **values):
        for a, b in itertools.product(sources, targets):
            link = self.links[a, b] = {
                **self.links.get((a, b), dict(rtt=0, jitter=0, loss=0, mbit=0)),
                **values,
            }
            print(
                'link',
                a,
                b,
                link['rtt'] / 2,
                link['jitter'],
                link['loss'],
                link['mbit'],
                file=self.relay.stdin,
                flush=True,
            )

    def link(self, some, others=None, **values):
        "Changes rtt, jitter, loss or mbit between two lists of hosts. The second defaults to all."
        (
            self.one_way(some, others or self.hosts, **values),
            self.one_way(others or self.hosts, some, **values),
        )

    def forget(self, host):
        print('forget', host, file=self.relay.stdin, flush=True)


class Disk(ctypes.Structure):
    _fields_ = [(name, ctypes.c_double) for name in ('sync_seconds', 'stalled_until', 'syncs')]


class Load:
    "A running load.c or load.go."

    def __init__(self, words):
        self.process = spawn(words, stdout=subprocess.PIPE, stderr=subprocess.PIPE)

    def ready(self):
        return self.process.stdout.readline() == 'ready\n'

    def result(self):
        self.calls = sorted(
            (float(w[0]), float(w[1]), w[2])
            for w in map(str.split, self.process.stdout)
            if len(w) == 3
        )
        self.error = self.process.stderr.read().strip()
        self.good = [(start, took) for start, took, status in self.calls if status == 'ok']
        self.failed = len(self.calls) - len(self.good)
        return self

    def ms(self, quantile=0.5):
        times = sorted(took for _, took in self.good) or [float('inf')]
        return 1000 * times[round(quantile * (len(times) - 1))]

    def rate(self):
        return len(self.good) / (max(map(sum, self.good)) - self.calls[0][0])

    def first_success(self, since):
        return min(
            (start + took - since for start, took in self.good if start > since),
            default=float('inf'),
        )

    def __str__(self):
        if not self.good:
            return f'no success in {len(self.calls)} calls {self.error}'
        return (f'p50 {self.ms():.1f}  p99 {self.ms(0.99):.1f}  max {self.ms(1):.0f} ms  '
                f'{self.rate():.0f}/s  {self.failed} of {len(self.calls)} failed')


class Cluster:
    "Members 1 to `size`, and one spare host. Member 1 leads, and no link has a delay yet."

    def __init__(self, size=3, keys=False, sync=2):
        self.ids, self.spare, self.keys, self.sync = list(range(1, size + 1)), size + 1, keys, sync
        self.first_process, self.dir = len(STARTED), pathlib.Path(tempfile.mkdtemp(dir=TEMP))
        self.net, self.disks, self.servers = Network(size + 2), {}, {}
        self.prepare()
        for i in self.ids:
            self.start(i)
        if not until(lambda: all(map(self.ready, self.ids)), 60):
            raise RuntimeError('no cluster: ' + self.log(1)[-600:])
        self.lead(1)
        if not (first := self.load(op='connect')).good:
            raise RuntimeError(f'no first call: {first}')

    def __enter__(self):
        return self

    def __exit__(self, *_):
        end(STARTED[self.first_process:]), shutil.rmtree(self.dir, ignore_errors=True)

    def log(self, i):
        return (self.dir / f'log{i}').read_text(errors='replace')

    def endpoints(self, ids=None):
        return ','.join(f'{address(i)}:7001' for i in ids or self.ids)

    def load(self, **values):
        return self.begin(**values).result()

    def leader(self):
        return next((i for i in self.ids if self.metrics(i)[self.LEADS]), 0)

    def place(self, rtt, client=0, beside=1):
        "Hosts are at least `rtt` apart, but the client is `client` from the member `beside`."
        (
            self.net.link(self.net.hosts, rtt=rtt),
            self.net.link([CLIENT], rtt=max(rtt, client)),
            self.net.link([CLIENT], [beside], rtt=client),
        )

    def start(self, i, *more):
        with open(self.dir / f'disk{i}', 'w+b') as file:
            file.truncate(ctypes.sizeof(Disk))
            self.disks[i] = Disk.from_buffer(mmap.mmap(file.fileno(), 0))
        self.disks[i].sync_seconds = self.sync / 1000
        with self.net.at(i), open(self.dir / f'log{i}', 'a') as log:
            self.servers[i] = spawn(
                [tool('slowsync', 'slowsync.c'), file.name, *self.server(i), *more],
                stdout=log,
                stderr=log,
            )

    def kill(self, i):
        end([self.servers[i]])

    def lead(self, i):
        if not until(lambda: self.leader() == i or self.transfer(i) and False, 40, 0.5):
            raise RuntimeError(f'{i} does not lead')

    def begin(self, to=None, host=CLIENT, **values):
        with self.net.at(host):
            return Load([*self.loader(to), *(f'{name}={value}' for name, value in values.items())])

    def cli(self, *words, to=None, host=CLIENT):
        begun = now()
        with self.net.at(host):
            done = subprocess.run(
                list(map(str, [*self.command(to), *words])),
                stdout=subprocess.PIPE,
                stderr=subprocess.STDOUT,
                text=True,
                timeout=300,
            )
        done.seconds = now() - begun
        return done

    def page(self, i, path):
        with self.net.at(i), contextlib.suppress(OSError, http.client.HTTPException):
            link = http.client.HTTPConnection('127.0.0.1', 7201, timeout=5)
            link.request('GET', path)
            if (response := link.getresponse()).status == 200:
                return response.read().decode()
        return ''

    def metrics(self, i):
        return collections.Counter(
            {
                name: float(value)
                for name, value in re.findall(r'^(\w.*) (\S+)$', self.page(i, '/metrics'), re.M)
            }
        )


class Raftcs(Cluster):
    name, LEADS, CHANGES = 'raftcs', 'raftcs_serving', 'raftcs_leader_changes_total'
    PUT, GET, BACKUP = (
        ('invoke', 'store', 'put', 0, 'x'),
        ('invoke', 'store', 'get', 0),
        ('backup',),
    )

    def prepare(self):
        (self.dir / 'plugins').mkdir(0o755)
        for name in 'store', 'second':
            shutil.copy(
                tool(name + '.so', 'store.c', '-shared', '-fPIC', f'-DNAME="{name}"'),
                self.dir / 'plugins',
            )
        if not self.keys:
            return
        roles = {**{f'node{i}': 'peer' for i in self.ids + [self.spare]}, 'app': 'read,write,admin'}
        for who in roles:
            run(BIN / 'raftcs', 'keygen', who, cwd=self.dir, capture_output=True)
        (self.dir / 'allow').write_text(
            ''.join(
                f'{(self.dir / f"{who}.pub").read_text().strip()} {who} {role}\n'
                for who, role in roles.items()
            )
        )
        self.trusted = ','.join(f'{self.dir}/node{i}.pub' for i in self.ids + [self.spare])

    def server(self, i):
        members = (
            ['--cluster', ','.join(f'{m}={address(m)}:7101/{address(m)}:7001' for m in self.ids)]
            if i in self.ids
            else ['--join', self.endpoints()]
        )
        keys = (
            [f'--set=security.key={self.dir}/node{i}.key', f'--set=security.allow={self.dir}/allow']
            if self.keys
            else []
        )
        return [
            BIN / 'raftcs-server',
            '--id',
            i,
            '--data',
            self.dir / f'n{i}',
            '--plugins',
            self.dir / 'plugins',
            *members,
            *(keys or ['--set', 'security.open=true']),
            '--client-listen',
            f'{address(i)}:7001',
            '--peer-listen',
            f'{address(i)}:7101',
            '--http-listen',
            '127.0.0.1:7201',
        ]

    def loader(self, to):
        keys = (
            [f'security.key={self.dir}/app.key', f'security.server_keys={self.trusted}']
            if self.keys
            else []
        )
        return [
            tool('load', 'load.c', f'-L{BUILD}', '-lraftcs', '-lm', f'-Wl,-rpath,{BUILD}'),
            f'client.endpoints={self.endpoints(to)}',
            *keys,
        ]

    def command(self, to):
        return [
            BIN / 'raftcs',
            '-e',
            self.endpoints(to),
            *(['--key', self.dir / 'app.key', '--server-key', self.trusted] if self.keys else []),
        ]

    def ready(self, i):
        return self.page(i, '/readyz/store') and self.page(i, '/readyz/second')

    def transfer(self, i):
        return self.cli('leader', 'transfer', i, to=[i], host=i)

    def applied(self, i):
        return self.metrics(i)['raftcs_applied_index']

    def add_learner(self):
        self.start(i := self.spare)
        until(lambda: self.page(i, '/metrics'), 10)
        return self.cli(
            'member', 'add', i, f'{address(i)}:7101', f'{address(i)}:7001', to=[1], host=1
        )


class Etcd(Cluster):
    name, LEADS, CHANGES = 'etcd', 'etcd_server_is_leader', 'etcd_server_leader_changes_seen_total'
    PUT, GET, BACKUP = ('put', 0, 'x'), ('get', 0), ('snapshot', 'save')

    def prepare(self):
        self.pem = self.dir / 'all.pem'
        if not self.keys:
            return
        names = ','.join(f'IP:{address(i)}' for i in self.net.hosts)
        self.pem.write_bytes(
            run(
                'openssl',
                'req',
                '-x509',
                '-newkey',
                'ec',
                '-pkeyopt',
                'ec_paramgen_curve:P-256',
                '-nodes',
                '-keyout',
                '-',
                '-subj',
                '/CN=rig',
                '-addext',
                f'subjectAltName={names}',
                capture_output=True,
            ).stdout
        )
        self.ca = self.dir / 'ca.pem'
        run('openssl', 'x509', '-in', self.pem, '-out', self.ca)

    def endpoints(self, ids=None):
        return ','.join(f'http{"s" * self.keys}://{address(i)}:7001' for i in ids or self.ids)

    def server(self, i):
        peer, members = (
            f'http://{address(i)}:7101',
            ','.join(f'n{m}=http://{address(m)}:7101' for m in {*self.ids, i}),
        )
        keys = (
            [
                '--cert-file',
                self.pem,
                '--key-file',
                self.pem,
                '--trusted-ca-file',
                self.ca,
                '--client-cert-auth',
            ]
            if self.keys
            else []
        )
        return [
            ETCD / 'etcd',
            '--name',
            f'n{i}',
            '--data-dir',
            self.dir / f'n{i}',
            '--logger',
            'zap',
            '--log-level',
            'error',
            *keys,
            '--listen-client-urls',
            self.endpoints([i]),
            '--advertise-client-urls',
            self.endpoints([i]),
            '--listen-peer-urls',
            peer,
            '--initial-advertise-peer-urls',
            peer,
            '--initial-cluster',
            members,
            '--listen-metrics-urls',
            'http://127.0.0.1:7201',
            '--initial-cluster-state',
            'new' if i in self.ids else 'existing',
        ]

    def loader(self, to):
        return [
            tool('load-etcd', 'load.go'),
            f'endpoints={self.endpoints(to)}',
            *[f'certificate={self.pem}'] * self.keys,
        ]

    def command(self, to):
        return [
            ETCD / 'etcdctl',
            '--endpoints',
            self.endpoints(to),
            *(['--cacert', self.ca, '--cert', self.pem, '--key', self.pem] if self.keys else []),
        ]

    def ready(self, i):
        return self.page(i, '/health')

    def applied(self, i):
        return self.metrics(i)['etcd_server_proposals_applied_total']

    def transfer(self, i):
        return self.cli(
            'move-leader',
            re.search(r'server_id="(\w+)"', self.page(i, '/metrics'))[1],
            to=[self.leader() or i],
        )

    def add_learner(self):
        i = self.spare
        until(
            lambda: (
                self.cli(
                    'member',
                    'add',
                    f'n{i}',
                    '--learner',
                    f'--peer-urls=http://{address(i)}:7101',
                    to=[1],
                    host=1,
                ).returncode
                == 0
            ),
            10,
            1,
        )
        self.start(i)
