"""Three durable members of each system on loopback, and their usage as seen from outside."""
import contextlib
import glob
import json
import os
import re
import select
import shutil
import signal
import socket
import subprocess
import time
from time import monotonic as now

HERE = os.path.dirname(os.path.abspath(__file__))
PATIENCE = 120


class Failed(Exception):
    pass


def read(path):
    try:
        with open(path) as file:
            return file.read()
    except OSError:  # a process that has just ended
        return ""


def family(*pids):
    """These processes and their descendants."""
    children = [
        int(child) for pid in pids for path in glob.glob(f"/proc/{pid}/task/*/children")
        for child in read(path).split()
    ]
    return [*pids, *family(*children)] if pids else []


def cpu(*pids):
    """Seconds, with those of descendants that are running or have ended."""
    total = 0
    for pid in family(*pids):
        with contextlib.suppress(OSError):
            total += time.clock_gettime(~pid << 3 | 2)  # what clock_getcpuclockid(3) gives
        total += sum(map(
            int,
            read(f"/proc/{pid}/stat").rpartition(")")[2].split()[13:15])) / os.sysconf("SC_CLK_TCK")
    return total


def counter(file, name, *pids):
    return sum(
        int(value) for pid in family(*pids)
        for value in re.findall(rf"^{name}:\s+(\d+)", read(f"/proc/{pid}/{file}"), re.M))


def descriptors(*pids):
    for pid in pids:
        for path in glob.glob(f"/proc/{pid}/fd/*"):
            with contextlib.suppress(OSError):
                yield path, os.readlink(path)


def send_signal(number, *pids):
    for pid in family(*pids):
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, number)


class Load:
    """A running load.cpp."""

    def __init__(self, *command):
        self.process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                        bufsize=0)

    def tell(self, command):
        self.command = command
        with contextlib.suppress(BrokenPipeError):
            self.process.stdin.write(command.encode() + b"\n")

    def has_answered(self, seconds):
        return bool(select.select([self.process.stdout], [], [], seconds)[0])

    def answer(self):
        line = self.process.stdout.readline().decode(
            errors="replace") if self.has_answered(PATIENCE) else ""
        if not line or line.startswith("failed"):
            raise Failed(f"'{self.command}' {line.strip() or 'got no answer'}")
        return {name: float(number) for name, number in (word.split("=") for word in line.split())}

    def ask(self, command):
        self.tell(command)
        return self.answer()


class Cluster:
    """`members` and `ports` begin with the leader's. `prefix` precedes each member's command."""
    user = None
    stop_signal = signal.SIGKILL

    def __init__(self, name, work, port, prefix=()):
        self.name, self.work, self.data, self.prefix = name, work, work + "/data", prefix
        self.first_port, self.ports, self.members, self.loads = port, [port, port + 1,
                                                                       port + 2], [], []

    def __enter__(self):
        for port in range(self.first_port, self.first_port + 6):
            try:
                socket.create_server(("127.0.0.1", port)).close()
            except OSError:
                raise Failed(f"port {port} is in use: set PORT") from None
        shutil.rmtree(self.data, ignore_errors=True)
        os.makedirs(self.data)
        os.makedirs(self.work + "/logs", exist_ok=True)
        try:
            self.start()
            self.load = self.new_load()
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_):
        for load in self.loads:
            load.process.kill()
            load.process.wait()
        send_signal(signal.SIGCONT, *self.pids)
        send_signal(self.stop_signal, *self.pids)
        for member in self.members:
            member.wait()
        shutil.rmtree(self.data, ignore_errors=True)
        directory = os.open(self.work, os.O_RDONLY)
        os.fsync(directory)  # the next system must not pay for the removal
        os.close(directory)

    @property
    def pids(self):
        return [member.pid for member in self.members if member.returncode is None]

    def spawn(self, *command):
        number = len(self.members)
        with open(f"{self.work}/logs/{self.name}-{number}.log", "w") as log:
            self.members.append(
                subprocess.Popen([*self.prefix, *map(str, command)], stdin=subprocess.DEVNULL,
                                 stdout=log, stderr=log, cwd=self.data, user=self.user))

    def execute(self, *command, check=True, input=""):
        done = subprocess.run(list(map(str, command)), input=input, capture_output=True, text=True,
                              cwd=self.data, user=self.user)
        if done.returncode and check:
            raise Failed(f"{command[0]}: {done.stderr.strip()}")
        return "" if done.returncode else done.stdout.strip()

    def until(self, test, what):
        end = now() + PATIENCE
        while not (found := test()):
            if now() > end or any(member.poll() is not None for member in self.members):
                raise Failed(f"{what}; see {self.work}/logs")
            time.sleep(0.05)
        return found

    def new_load(self):
        self.loads.append(Load(self.work + "/load", self.protocol, str(self.ports[0])))
        return self.loads[-1]

    def settle(self):
        """Waits until the followers are nearly idle, so that their work counts for its run."""
        for _ in range(50):
            before = cpu(*self.pids[1:])
            time.sleep(0.04)
            if cpu(*self.pids[1:]) - before < 0.003:
                return

    def replicated_bytes(self):
        """What a follower has received over TCP."""
        own = {target for _, target in descriptors(*family(*self.pids[1:]))}
        ports = " or ".join(f"( {end} >= :{self.first_port} and {end} < :{self.first_port + 6} )"
                            for end in ("sport", "dport"))
        sockets = re.findall(r"ino:(\d+).* bytes_received:(\d+)",
                             self.execute("ss", "-HOtine", ports))
        return sum(int(count) for inode, count in sockets if f"socket:[{inode}]" in own) / 2

    def stored_bytes(self):
        return self.load.ask("stored_bytes")["stored_bytes"]

    def after_fill(self):
        pass

    def check_leader(self):
        pass


class Raftcs(Cluster):
    protocol = "raftcs"

    def cli(self, *words):
        return self.execute(os.environ["RAFTCS_BUILD"] + "/bin/raftcs", "-e",
                            f"127.0.0.1:{self.ports[0]}", *words, check=False)

    def start(self):
        cluster = ",".join(f"{n}=127.0.0.1:{port + 3}/127.0.0.1:{port}"
                           for n, port in enumerate(self.ports, 1))
        for n, port in enumerate(self.ports, 1):
            self.spawn(os.environ["RAFTCS_BUILD"] + "/bin/raftcs-server", "--id", n, "--data", n,
                       "--cluster", cluster, "--client-listen", f"127.0.0.1:{port}",
                       "--peer-listen", f"127.0.0.1:{port + 3}", "--plugins",
                       f"{self.work}/plugins-{self.name.partition('-')[2]}")
        self.until(lambda: self.cli("service", "describe", "shop"), "no service")
        self.find_leader()

    def find_leader(self):
        self.elected = self.leadership()
        place = self.ports.index(self.first_port + self.elected[0] - 1)
        for each in (self.members, self.ports):
            each.insert(0, each.pop(place))

    after_fill = find_leader

    def leadership(self):

        def ask():
            status = json.loads(self.cli("status", "-o", "json") or "{}")
            return status.get("leader") and (status["leader"], status["term"])

        return self.until(ask, "no leader")

    def check_leader(self):
        if self.leadership() != self.elected:
            raise Failed("the leader has changed")

    def stored_bytes(self):
        """The tables are in a file in memory."""
        return max(
            os.stat(path).st_blocks * 512 for path, target in descriptors(self.pids[0])
            if target.startswith("/memfd:raftcs-tables"))


class Tarantool(Cluster):
    protocol = "tarantool"

    def start(self):
        for port in self.ports:
            os.mkdir(f"{self.data}/{port}")
            self.spawn("tarantool", HERE + "/shop.lua", port, port, self.ports[0])
            self.until(lambda: self.execute("ss", "-Htln", f"sport = :{port}"),
                       "a member does not listen")


class Postgres(Cluster):
    protocol = "postgres"
    user = "postgres" if os.geteuid() == 0 else None
    stop_signal = signal.SIGQUIT  # after SIGKILL its shared memory would stay
    SETTINGS = """
        listen_addresses = '127.0.0.1'
        unix_socket_directories = ''
        synchronous_standby_names = 'ANY 1 (*)'
        shared_buffers = 512MB
        max_wal_size = 8GB
        random_page_cost = 1.1
        plan_cache_mode = force_generic_plan
        jit = off
    """

    def sql(self, text, check=True):
        return self.execute(self.bin + "psql", "-XAtq", "-v", "ON_ERROR_STOP=1", "-h", "127.0.0.1",
                            "-p", self.ports[0], "postgres", "bench", input=text, check=check)

    def start(self):
        self.bin = os.path.dirname(max(glob.glob("/usr/lib/postgresql/*/bin/postgres"))) + "/"
        if self.user:
            shutil.chown(self.data, self.user)
        leader, *standbys = self.ports
        self.execute(self.bin + "initdb", "--no-sync", "--no-locale", "-E", "UTF8", "-A", "trust",
                     "-U", "bench", leader)
        with open(f"{self.data}/{leader}/postgresql.conf", "a") as file:
            file.write(self.SETTINGS)
        for port in standbys:
            self.execute("cp", "-a", leader, port)
            self.execute("touch", f"{port}/standby.signal")
        self.execute("sync", "-f", ".")
        self.spawn(self.bin + "postgres", "-D", leader, "-p", leader)
        self.until(lambda: self.sql("select 1", check=False), "the primary does not answer")
        for port in standbys:
            self.spawn(self.bin + "postgres", "-D", port, "-p", port, "-c",
                       f"primary_conninfo=host=127.0.0.1 port={leader} user=bench")
        self.sql(read(HERE + "/shop.sql"))
        self.until(
            lambda: self.sql("select count(*) from pg_stat_replication where sync_state = 'quorum'")
            == "2", "the standbys do not follow")

    def after_fill(self):
        self.sql("vacuum analyze accounts, warehouses, districts, customers, items, stock")


SYSTEMS = {f"raftcs-{each}": Raftcs for each in ("c++", "py", "go", "java", "node", "rust")}
SYSTEMS.update(postgres=Postgres, tarantool=Tarantool)
