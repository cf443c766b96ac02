#!/usr/bin/env python3
"""Records what a release leaves behind after a crash, for process/test_released_clusters.py.

    RAFTCS_BUILD_DIR=$(scripts/build-earlier.sh COMMIT) make.py cluster NAME.tar.xz
    RAFTCS_BUILD_DIR=$(scripts/build-earlier.sh COMMIT) make.py file-limit NAME.tar.xz ROTATING.so

../README.md describes the samples. Only the programs and the Python package of the release run.
"""
import contextlib
import json
import os
import shutil
import subprocess
import sys
import tarfile
from pathlib import Path

from rig import members, support

BUILD = Path(support.BUILD)
sys.path.insert(0, str(BUILD / 'python'))
os.environ.update(PYTHONPATH=str(BUILD / 'python'), RAFTCS_LIBRARY=str(BUILD / 'libraftcs.so'))
import raftcs  # noqa: E402
from raftcs.msgpack import pack  # noqa: E402

NODES = (1, 2, 3)
# No test listens here, so the addresses in a sample never lead to the server of another test.
HOST = '127.0.0.9'
SETTINGS = ('raft.election_timeout_ms=3000', 'log.segment_bytes=65536',
            'snapshot.entries=1000000', 'plugins.isolated=counter.so')
LOST = 'never-committed'


class Recording(members.Members):
    """A cluster that notes each command with its reply."""

    def __init__(self, count):
        super().__init__(count, SETTINGS)
        for addresses in self.client, self.peer:
            addresses.update({n: each.replace('127.0.0.1', HOST) for n, each in addresses.items()})
        self.commands = []

    def connect(self):
        return raftcs.Client({'client.endpoints': self.endpoints(),
                              'client.request.timeout_ms': 60_000}).wait_connected(60)

    def command(self, service, payload, is_refused=False):
        name = f'key-{len(self.commands)}'
        with self.connect() as client:
            reply = client.submit(service, payload, name=name)
        assert (reply.app_code != 0) == is_refused, (payload, reply)
        self.commands.append({'service': service, 'payload': payload.hex(), 'name': name,
                              'reply': [reply.app_code, reply.data.hex(), reply.index]})
        return reply.data

    def wait_for_services(self, *names):
        self.wait(f'the services {names}',
                  lambda: set(names) <= set(self.cli('service', 'list').stdout.split()))

    def save(self, path, expected, *more):
        def anonymous(info):
            info.uid = info.gid = 0
            info.uname = info.gname = ''
            return info
        Path(self.folder, 'expected.json').write_text(json.dumps(expected, indent=1))
        with tarfile.open(path, 'w:xz') as tar:
            for name in ('expected.json', *(f'node-{n}' for n in self.servers), *more):
                tar.add(Path(self.folder, name), name, filter=anonymous)


def write(cluster, stage, has_tables):
    """Most replies depend on earlier commands or on chance, so a second run would differ."""
    cluster.must('kv', 'put', stage, f'{stage} ' * 100)
    cluster.command('kv', pack(['incr', 'count', 1]))
    cluster.command('sum', b'%d' % len(stage))
    cluster.command('sum', b'no number', is_refused=True)
    cluster.command('counter', pack(['add', 7]))
    insert = pack(['run', [[f"insert into items(name, luck) values ('{stage}', "
                            "hex(randomblob(8)) || strftime(' %f', 'now')) returning id, luck"]]])
    cluster.command('sql', insert)
    cluster.command('sql', insert, is_refused=True)
    if has_tables:
        cluster.command('bank', pack(['open', stage, 100]))
        cluster.command('bank', pack(['transfer', 'snapshot', stage, 10, stage]))
        if stage != 'snapshot':
            cluster.command('bank', pack(['transfer', 'snapshot', stage, 1000, stage]),
                            is_refused=True)


def read(cluster, has_tables):
    queries = [('kv', 'dump'), ('call', 'sum', '', '--query'),
               ('sql', '-o', 'csv', 'select * from items order by name'),
               ('sql', '-o', 'csv', 'pragma integrity_check')]
    if has_tables:
        queries += [('call', 'bank', '--query', '--json', json.dumps(each)) for each in (
            ['total'], ['transfers', 'snapshot'], ['account', 'snapshot'], ['account', 'tail'],
            ['account', 'next-term'])]
    return [{'words': each, 'stdout': cluster.must(*each).stdout} for each in queries]


@contextlib.contextmanager
def archiving(cluster):
    """The archive begins with a backup, and ends with the log up to the end of the block."""
    folder = Path(cluster.folder, 'archive')
    with subprocess.Popen([*support.WITH_US, support.CLI, '-e', cluster.endpoints(), 'backup',
                           '--follow', folder]) as archiver:
        try:
            cluster.wait('a backup', lambda: any(folder.glob('backup-' + '?' * 16)))
            yield
            cluster.must('kv', 'put', 'last', 'end-of-the-archive')
            cluster.wait('the archived log', lambda: holds(folder, 'end-of-the-archive'))
        finally:
            archiver.terminate()
    assert len(list(folder.glob('backup-*'))) == 1, 'a later backup would hide the archived log'


def holds(folder, text):
    return any(text.encode() in each.read_bytes() for each in Path(folder).rglob('*')
               if each.is_file())


def kill_with_an_uncommitted_command(cluster):
    """Returns the leader, which alone has the command."""
    leader = cluster.leader()
    client = cluster.connect()
    for node in set(NODES) - {leader}:
        cluster.servers[node].kill()
    with contextlib.suppress(raftcs.errors.OutcomeUnknown):
        client.submit('kv', pack(['put', LOST, LOST]), timeout=2)
    cluster.servers[leader].kill()
    client.close(keep_session=True)
    assert holds(cluster.data(leader), LOST), 'the leader stepped down too early; record again'
    return leader


def record_cluster(path):
    has_tables = (BUILD / 'bank.py').exists()
    with Recording(len(NODES)) as cluster:
        support.plugins_only(cluster.plugins, ('sql.so', 'counter.so'))
        shutil.copy(BUILD / 'sum.so', cluster.plugins)
        programs = ['plugins/bank.run'] if has_tables else []
        for program in programs:
            Path(shutil.copy(BUILD / 'bank.py', Path(cluster.folder, program))).chmod(0o755)
        cluster.found(NODES)
        cluster.wait_for_services('kv', 'sql', 'sum', 'counter', *['bank'] * has_tables)
        cluster.must('sql', 'create table items(id integer primary key, name unique, luck)',
                     timeout_ms=60000)
        write(cluster, 'snapshot', has_tables)
        with archiving(cluster):
            cluster.must('status', '--converged')
            for node in NODES:
                support.cli('-e', cluster.client[node], 'snapshot').check_returncode()
            write(cluster, 'tail', has_tables)
            cluster.in_cluster.remove(kill_with_an_uncommitted_command(cluster))
            for node in cluster.in_cluster:
                cluster.servers[node].start()
            write(cluster, 'next-term', has_tables)
        expected = {'commands': cluster.commands, 'queries': read(cluster, has_tables)}
        for node in cluster.in_cluster:
            cluster.servers[node].kill()
        cluster.save(path, expected, 'archive', *programs)


def record_file_limit(path, plugin):
    """Up to level 10, removed state files count against the limit of a service."""
    with Recording(1) as cluster:
        shutil.copy(plugin, cluster.plugins)
        cluster.found()
        cluster.wait_for_services('rotating', 'starts')
        assert cluster.command('rotating', b'600') == b'0'
        cluster.must('service', 'drop', 'starts', '--yes')  # the plugin's faulty type
        cluster.servers[1].stop()  # Its checkpoint has the removed names.
        cluster.servers[1].start()
        assert cluster.command('rotating', b'500') == b'77'
        expected = {'commands': cluster.commands, 'last_index': cluster.status(1)['last_index']}
        cluster.servers[1].kill()
        cluster.save(path, expected)


if __name__ == '__main__':
    recorders = {'cluster': record_cluster, 'file-limit': record_file_limit}
    if len(sys.argv) < 3 or sys.argv[1] not in recorders:
        sys.exit(__doc__)
    recorders[sys.argv[1]](*sys.argv[2:])
