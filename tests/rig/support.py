"""support.py: real servers and the command line, for the Python tests.

RAFTCS_BUILD_DIR names the build directory (ctest sets it). Servers run on ports of 127.0.0.1 in a
temporary directory, and are ended by their own pids. Nothing is skipped: a missing program is an
error. suite.py builds on this what the integration suites share.
"""
import contextlib
import faulthandler
import json
import os
import shutil
import signal
import subprocess
import sys
import tempfile
import time

from rig import proxy
from rig.ports import free_ports

BUILD = os.environ.get('RAFTCS_BUILD_DIR') or os.path.join(
    os.path.dirname(os.path.abspath(__file__)), '..', '..', 'build', 'release')
BUILD = os.path.abspath(BUILD)
SERVER = os.path.join(BUILD, 'bin', 'raftcs-server')
CLI = os.path.join(BUILD, 'bin', 'raftcs')
PLUGINS = os.path.join(BUILD, 'plugins-out')
EARLIER_BUILD = os.environ.get('RAFTCS_EARLIER_BUILD', '')
NO_EARLIER_BUILD = ('needs the previous release in RAFTCS_EARLIER_BUILD; scripts/build-earlier.sh '
                    'builds it if the checkout has git history')
EARLIER_LEVEL = 12  # its highest feature level
LAST_LINES = 8
# A test that is ended by force takes its servers along.
WITH_US = ['setpriv', '--pdeathsig', 'KILL'] if shutil.which('setpriv') else []


def plugins_only(folder, names=('kv.so',)):
    """A plugins directory that holds just these: others in the build may be broken on purpose."""
    os.makedirs(folder, exist_ok=True)
    for name in names:
        shutil.copy(os.path.join(PLUGINS, name), folder)
    return folder


# ctest ends a test after 600 s: just before, a test that stands says where.
if 'CTEST_INTERACTIVE_DEBUG_MODE' in os.environ:
    faulthandler.dump_traceback_later(590)


class Server:
    """One raftcs-server process."""

    def __init__(self, log, arguments):
        self.log = log
        self.arguments = WITH_US + [SERVER] + [str(a) for a in arguments]
        self.process = None
        self.paused = False

    def start(self, timeout=60):
        return self.launch().wait_ready(timeout)

    def launch(self):
        with open(self.log, 'ab') as out:
            self.offset = out.tell()
            self.process = subprocess.Popen(self.arguments, stdout=out, stderr=out,
                                            stdin=subprocess.DEVNULL)
        self.paused = False
        return self

    def wait_ready(self, timeout=60):
        deadline = time.monotonic() + timeout
        while time.monotonic() < deadline:
            line = self.ready_line()
            if line:
                self.fields = dict(f.split('=', 1) for f in line.split()[1:])
                return self
            if self.process.poll() is not None:
                break
            time.sleep(0.02)
        raise AssertionError('the server did not start: ' + self.text())

    def text(self):
        with open(self.log, 'rb') as f:
            f.seek(self.offset)
            return f.read().decode(errors='replace')

    def says(self, *parts, timeout=30):
        """Waits until it has said all of these: its words may come after `ready`."""
        deadline = time.monotonic() + timeout
        while not all(part in self.text() for part in parts):
            if time.monotonic() > deadline:
                raise AssertionError(f'not all of {parts} are in: {self.text()}')
            time.sleep(0.05)

    def ready_line(self):
        return next((x for x in self.text().splitlines() if x.startswith('ready ')), None)

    def running(self):
        return self.process is not None and self.process.poll() is None

    def kill(self):
        """As a crash does it."""
        self.process.kill()
        self.process.wait()

    def pause(self):
        hold(self.process)
        self.paused = True

    def go_on(self):
        self.process.send_signal(signal.SIGCONT)
        self.paused = False

    def stop(self, timeout=30):
        """Asks it to stop; gives the exit code."""
        if not self.running():
            return self.process.returncode if self.process else 0
        if self.paused:
            self.go_on()
        self.process.send_signal(signal.SIGTERM)
        try:
            return self.process.wait(timeout)
        except subprocess.TimeoutExpired:
            self.kill()
            raise AssertionError('the server did not stop: ' + self.text())


def end_servers(servers):
    """Ends a cluster after its test, and kills the last of several servers to exit. That is the
    leader, which would wait two election timeouts for a successor."""
    running = [each for each in servers if each.running()]
    for server in running:
        if server.paused:
            server.go_on()
        server.process.terminate()
    left_max = 1 if len(running) > 1 else 0
    deadline = time.monotonic() + 20
    while sum(each.running() for each in running) > left_max and time.monotonic() < deadline:
        time.sleep(0.01)
    for server in [each for each in running if each.running()]:
        plugins = processes_of(server.process.pid)
        server.kill()
        # They die with their server, but have files open until then, which fails an unmount.
        deadline = time.monotonic() + 20
        while any(map(parent_of, plugins)) and time.monotonic() < deadline:
            time.sleep(0.01)


class Load:
    """Sessions that each add 1 to `counter-N`, until finish() tells them to end."""

    def __init__(self, endpoints, counters, rate=200, window=16):
        self.running = [subprocess.Popen(
            [CLI, '-e', endpoints, '--timeout', '60000', '-o', 'json', 'kv', 'count',
             f'counter-{i}', '--times', '0', '--rate', str(rate), '--window', str(window)],
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
            for i in range(counters)]

    def end(self):
        """Whatever has become of it."""
        for process in self.running:
            if process.poll() is None:
                process.kill()
            process.communicate()

    def finish(self, cluster):
        """All that each session sent is done, once; gives how many that were."""
        for i, process in enumerate(self.running):
            begun = ('kv', 'get', f'counter-{i}')
            while process.poll() is None and cluster.cli(*begun).returncode != 0:
                time.sleep(0.1)
            process.terminate()
        done = []
        for i, process in enumerate(self.running):
            out, err = process.communicate(timeout=150)
            if process.returncode != 0:
                raise AssertionError(f'the load failed: {process.returncode} {out} {err}')
            done.append(json.loads(out)['done'])
            value = cluster.cli('kv', 'get', f'counter-{i}').stdout
            if value != f'{done[i]}\n':
                raise AssertionError(f'counter-{i} is {value}: {out}')
        return done


class Cluster:
    """`count` servers in a temporary directory; a context manager.

    With `relays` the addresses that members and clients are told are those of proxy.Network, which
    is then `network`; `real_ports` lead to the servers themselves."""

    def __init__(self, count=3, settings=(), relays=False, plugins=('kv.so',)):
        self.folder = tempfile.mkdtemp(prefix='raftcs-test-')
        self.plugins = plugins_only(os.path.join(self.folder, 'plugins'), plugins)
        ports = free_ports(2 * count)
        self.client_ports = {i + 1: ports[2 * i] for i in range(count)}
        self.peer_ports = {i + 1: ports[2 * i + 1] for i in range(count)}
        self.real_ports = self.client_ports
        self.network = None
        self.has_formed = False
        told_clients, told_peers = self.client_ports, self.peer_ports
        if relays:
            self.network = proxy.Network(self.client_ports, self.peer_ports)
            told_clients, told_peers = self.network.client_ports, self.network.peer_ports
        members = ','.join(f'{i}=tcp://127.0.0.1:{told_peers[i]}/tcp://127.0.0.1:{told_clients[i]}'
                           for i in self.client_ports)
        self.servers = {}
        for i in self.client_ports:
            arguments = ['--id', i, '--data', os.path.join(self.folder, f'node-{i}'),
                         '--client-listen', f'tcp://127.0.0.1:{self.client_ports[i]}',
                         '--peer-listen', f'tcp://127.0.0.1:{self.peer_ports[i]}',
                         '--plugins', self.plugins]
            if count > 1:
                arguments += ['--cluster', members]
            for pair in settings:
                arguments += ['--set', pair]
            self.servers[i] = Server(os.path.join(self.folder, f'node-{i}.log'), arguments)
        self.addresses = {i: f'tcp://127.0.0.1:{p}' for i, p in told_clients.items()}
        self.endpoints = ','.join(f'127.0.0.1:{p}' for p in told_clients.values())

    def __enter__(self):
        try:
            for server in self.servers.values():
                server.launch()
            for server in self.servers.values():
                server.wait_ready()
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, failure=None, *_):
        if failure:  # their folder goes
            for i, server in self.servers.items():
                lines = server.text().splitlines() if server.process else []
                print(f'--- the last words of server {i}', *lines[-LAST_LINES:], sep='\n',
                      file=sys.stderr, flush=True)
        end_servers(self.servers.values())
        if self.network:
            self.network.close()
        shutil.rmtree(self.folder, ignore_errors=True)

    def cli(self, *arguments, **keywords):
        return cli('-e', self.endpoints, *arguments, **keywords)

    def start_cli(self, *arguments, timeout_ms=60000):
        return subprocess.Popen([CLI, '-e', self.endpoints, '--timeout', str(timeout_ms)] +
                                [str(a) for a in arguments], stdin=subprocess.DEVNULL,
                                stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)

    def must(self, *arguments, **keywords):
        """What the command line prints; it has to succeed."""
        result = self.cli(*arguments, **keywords)
        if result.returncode != 0:
            raise AssertionError(f'{arguments} ended with {result.returncode}: {result.stderr}')
        return result.stdout

    def add_service(self, name, kind, plugin):
        """Of a plugin of the tests, which comes now. Not before the first services are made: a new
        cluster would make this one too."""
        wait_until(lambda: '"kv"' in self.cli('-o', 'json', 'service', 'list').stdout,
                   'the first services')
        path = os.path.join(self.plugins, plugin)
        shutil.copy(os.path.join(BUILD, 'plugins-hostile', plugin), path + '.new')
        os.rename(path + '.new', path)
        self.must('service', 'create', name, kind)

    def files_of(self, service, member):
        """What a member tells of the state files of a service; nothing while it does not answer."""
        nodes = json.loads(self.cli('-o', 'json', 'status').stdout or '{}').get('nodes', [])
        return next((each.get('files', {}) for node in nodes if node.get('id') == member
                     for each in node.get('services', []) if each['name'] == service), {})

    def let_lead(self, member):
        """To read its state: a client goes to the leader, also with queries that may be stale."""
        told = []

        def leads():
            if self.leader() == member:
                return True
            told.append(self.cli('leader', 'transfer', member).stderr)
            return False
        try:
            wait_until(leads, f'member {member} to lead')
        except AssertionError as error:
            raise AssertionError(f'{error}: {told[-1:]}') from None

    def load(self, counters, rate=200, window=16):
        return Load(self.endpoints, counters, rate, window)

    def leader(self, after=None):
        """The id of the leader, waiting for one; `after`: who has died is named for a while."""
        deadline = time.monotonic() + 60
        while time.monotonic() < deadline:
            result = self.cli('-o', 'json', '--timeout', 3000, 'leader', 'show')
            if result.returncode == 0 and json.loads(result.stdout)['leader'] != after:
                await_first_services(self)
                return json.loads(result.stdout)['leader']
            time.sleep(0.1)
        raise AssertionError('no leader: ' + result.stderr)

    def await_sessions(self):
        """A new cluster has a leader before it accepts sessions. Raw frames are not retried."""
        result = self.cli('kv', 'put', 'sessions', 'accepted', timeout_ms=60000)
        if result.returncode != 0:
            raise AssertionError('no session: ' + result.stderr)

    def converged(self):
        """While clients write, the members have equal states only by chance: use --caught-up."""
        result = self.cli('-o', 'json', 'status', '--converged', timeout_ms=60000)
        if result.returncode != 0:
            raise AssertionError(f'not converged: {result.stdout} {result.stderr}')
        return json.loads(result.stdout)


def await_first_services(cluster):
    """A new cluster has a leader before it has services, and needs all members until then."""
    if not cluster.has_formed and all(each.running() for each in cluster.servers.values()):
        cluster.has_formed = True
        cluster.cli('service', 'list')  # which waits for them


def hold(process):
    """It stands when this returns: its threads go on for some milliseconds after the signal."""
    process.send_signal(signal.SIGSTOP)
    os.waitid(os.P_PID, process.pid, os.WSTOPPED | os.WEXITED | os.WNOWAIT)


def wait_until(condition, what, seconds=60):
    end = time.monotonic() + seconds
    while not condition():
        if time.monotonic() > end:
            raise AssertionError(f'waited {seconds} s for: {what}')
        time.sleep(0.1)


def processes_of(parent):
    """The numbers of the processes that a server started and that run."""
    return [int(name) for name in os.listdir('/proc')
            if name.isdigit() and parent_of(name) == parent]


def parent_of(pid):
    """None if the process has exited."""
    try:
        with open(f'/proc/{pid}/stat', encoding='utf-8', errors='replace') as f:
            state, ppid = f.read().rsplit(')', 1)[1].split()[:2]
    except (OSError, IndexError):
        return None
    return None if state == 'Z' else int(ppid)


def flip_byte(path, offset):
    """One bit of what is on the disk."""
    with open(path, 'r+b') as f:
        f.seek(offset)
        byte = f.read(1)
        f.seek(offset)
        f.write(bytes([byte[0] ^ 0x20]))
        f.flush()
        os.fsync(f.fileno())


def cli(*arguments, timeout_ms=30000, stdin='', inside=()):
    """Runs raftcs and gives its CompletedProcess; `inside`: a command that runs commands."""
    command = [*inside, CLI] + [str(a) for a in arguments]
    if '--timeout' not in command:
        command += ['--timeout', str(timeout_ms)]
    environment = {k: v for k, v in os.environ.items() if k != 'RAFTCS_ENDPOINTS'}
    return subprocess.run(command, input=stdin, capture_output=True, text=True,
                          timeout=max(180, timeout_ms / 1000 + 60), env=environment)


@contextlib.contextmanager
def unanswered(*arguments):
    """Runs raftcs with a call that gets no reply. A short timeout could end it before it sends."""
    with subprocess.Popen([CLI, '--timeout', '60000', *arguments], stdin=subprocess.DEVNULL,
                          stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True) as call:
        try:
            yield
        finally:
            call.kill()
        if call.wait() == 0:
            raise AssertionError(f'{arguments} was answered: {call.stdout.read()}')


def run_server(*arguments, timeout=60):
    """Runs raftcs-server where it is expected to end by itself."""
    return subprocess.run([SERVER] + [str(a) for a in arguments], capture_output=True, text=True,
                          timeout=timeout, stdin=subprocess.DEVNULL)
