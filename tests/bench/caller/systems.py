"""Builds, starts and fills what a measure needs, at its first use."""
import http.client
import os
import re
import shutil
import subprocess
from contextlib import ExitStack, closing
from functools import cached_property
from pathlib import Path

from bench.transactions.clusters import Load, Postgres, Raftcs
from rig.table_cluster import BUILD, ROOT, raftcs

HERE = Path(__file__).resolve().parent
FIRST_PORT = int(os.environ.get('PORT', 25400))
HTTP_PORT_OFFSET = 6  # after the three client ports and the three peer ports
ROWS = {'accounts': 48_000, 'accounts_c': 10_000, 'wide': 1000}  # 48,000 are a reply of 4.4 MB
FILL_ROWS = 1000
PG_VERSION = '8.23.1'


def execute(*command: object, **environment: str) -> str:
    return subprocess.run(list(map(str, command)), env=os.environ | environment, cwd=ROOT,
                          stdout=subprocess.PIPE, text=True, check=True).stdout


def compile_c(source: str, output: Path, *options: str) -> Path:
    execute('cc', '-O2', f'-I{ROOT}/include', '-o', output, HERE / source, *options)
    return output


def compile_reader(folder: Path) -> Path:
    return compile_c('raftcs_reader.c', folder / 'raftcs_reader', f'-L{BUILD}', '-lraftcs',
                     f'-Wl,-rpath,{BUILD}')


class MonitoredRaftcs(Raftcs):
    def spawn(self, *command: object) -> None:
        port = self.ports[len(self.members)] + HTTP_PORT_OFFSET
        super().spawn(*command, '--http-listen', f'127.0.0.1:{port}')

    def log_syncs(self) -> int:
        port = self.ports[0] + HTTP_PORT_OFFSET
        with closing(http.client.HTTPConnection('127.0.0.1', port)) as connection:
            connection.request('GET', '/metrics')
            metrics = connection.getresponse().read().decode()
        return int(re.findall(r'raftcs_log_write_duration_seconds_count\S* (\d+)', metrics)[0])


class Systems(ExitStack):
    def __init__(self, folder: Path) -> None:
        super().__init__()
        self.folder = folder
        os.environ.update(RAFTCS_BUILD=str(BUILD), RAFTCS_SOURCE=str(ROOT),
                          NODE_PATH=str(folder / 'pg/node_modules'))
        execute(HERE.parent / 'transactions/transactions.sh', folder, 0, SYSTEMS='raftcs-py')

    @cached_property
    def cluster(self) -> MonitoredRaftcs:
        plugins = self.folder / 'plugins-py'
        shutil.copy(HERE / 'accounts.py', plugins / 'accounts.run')
        compile_c('accounts.c', plugins / 'accounts_c.so', '-shared', '-fPIC')
        compile_c('accounts.c', plugins / 'wide.so', '-shared', '-fPIC', '-DWIDE')
        cluster = self.enter_context(MonitoredRaftcs('raftcs-py', str(self.folder), FIRST_PORT))
        with raftcs.Client({'client.endpoints': f'127.0.0.1:{cluster.ports[0]}'}) as client:
            for name, rows in ROWS.items():
                cluster.until(lambda: cluster.cli('service', 'describe', name), f'no {name}')
                for first in range(0, rows, FILL_ROWS):
                    client.service(name).fill(first, first + FILL_ROWS)
        cluster.load.ask('fill accounts')
        cluster.after_fill()
        return cluster

    @cached_property
    def postgres(self) -> Postgres:
        cluster = Postgres('postgres', str(self.folder), FIRST_PORT + 10)
        cluster.data += '-postgres'
        self.enter_context(cluster).load.ask('fill accounts')
        cluster.after_fill()
        return cluster

    @property
    def endpoint(self) -> str:
        return f'127.0.0.1:{self.cluster.ports[0]}'

    @property
    def postgres_url(self) -> str:
        return f'postgresql://bench@127.0.0.1:{self.postgres.ports[0]}/postgres'

    @cached_property
    def raftcs_reader(self) -> Path:
        return compile_reader(self.folder)

    @cached_property
    def postgres_reader(self) -> Path:
        return compile_c('postgres_reader.c', self.folder / 'postgres_reader',
                         '-I/usr/include/postgresql', '-lpq')

    def prepare_node(self) -> None:
        execute('node', ROOT / 'bindings/node/build.js')
        # Debian's node-pg can be installed only with Debian's Node.js.
        execute('npm', 'install', '--prefix', self.folder / 'pg', '--prefer-offline',
                '--ignore-scripts', '--no-audit', '--no-fund', f'pg@{PG_VERSION}')

    def etcd_read_us(self) -> float:
        line = execute(HERE.parent / 'peers/etcd.sh', '-d', self.folder / 'etcd', '-r', 1, '-s', 1,
                       'get:1', PORT=str(FIRST_PORT + 20))
        return float(re.findall(r'p50us=(\d+)', line)[0])


class Reader(Load):
    """A client process, as a context manager."""

    def __enter__(self) -> 'Reader':
        return self

    def __exit__(self, *_: object) -> None:
        self.process.communicate()
