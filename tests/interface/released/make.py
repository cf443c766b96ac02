#!/usr/bin/env python3
"""make.py: a data directory as a release writes it, for the tests of later ones.

    RAFTCS_BUILD_DIR=DIR [RAFTCS_LIBRARY=FILE] make.py NAME.tar.xz

DIR holds bin/ and plugins-out/ of the release. The archive has the directory of a cluster of one,
stopped in an orderly way, and expected.json with what it must serve: keys, a queue with jobs, a
counter, sessions that wait for their programs, and what kv_state.py has. process/test_released.py
reads it.
"""
import json
import os
import subprocess
import sys
import tarfile
import tempfile

import kv_state
from rig import suite, support
from raftcs import msgpack

PLUGINS = ('kv.so', 'queue.so', 'counter.so')
# The counter is decoupled if the release supports that.
SETTINGS = ('plugins.isolated=counter.so', 'log.segment_bytes=65536',
            'snapshot.entries=1000000', 'snapshot.trailing_entries=20')
KEYS, SESSIONS, JOBS = 300, 3, 5


def run(cluster, *arguments):
    result = cluster.cli('-o', 'json', *arguments)
    if result.returncode != 0:
        raise AssertionError(f'{arguments}: {result.stdout} {result.stderr}')
    return result.stdout


def submit(client, service, *command):
    """With numbers as floats, as JavaScript writes large ones, where the release takes them."""
    floats = [float(word) if isinstance(word, int) else word for word in command]
    reply = client.submit(service, msgpack.pack(floats))
    if reply.app_code != 0:
        reply = client.submit(service, msgpack.pack(list(command)))
    assert reply.app_code == 0, (command, reply)
    return msgpack.unpack(reply.data)


def fill(cluster):
    """Writes the sample data, and returns the contents of expected.json."""
    keys = {f'key-{i:03}': f'{i} ' * 200 for i in range(KEYS)}
    run(cluster, 'queue', 'create', 'mail')
    state = kv_state.fill(cluster)
    sessions = []
    for i, (key, value) in enumerate(keys.items()):
        run(cluster, 'kv', 'put', key, value)
        if i == KEYS // 2:
            run(cluster, 'snapshot')
        if i % (KEYS // SESSIONS) != 10:  # one before the snapshot, one shortly after it
            continue
        client = suite.raftcs.Client({'client.endpoints': f'tcp://{cluster.endpoints}',
                                      'client.session_timeout_ms': 600000}).wait_connected(40)
        submit(client, 'counter', 'add', 100 + i)
        sessions.append({'token': client.export_session().hex(), 'own': 100 + i})
        client.close(keep_session=True)
    with suite.raftcs.Client(f'tcp://{cluster.endpoints}') as client:
        jobs = [submit(client, 'queue', 'put', 'mail', f'job {i}', 1, None)[0] for i in range(JOBS)]
    if state:
        kv_state.fill_later(cluster)
    named = cluster.cli('kv', 'incr', 'once', '--name', 'order-4711').stdout.strip()
    if named:  # the release supports idempotency keys
        keys['once'] = named
    services = None
    if 'level' in run(cluster, 'status'):
        for name in ('gone', 'named'):
            run(cluster, 'service', 'create', name, 'org.raftcs.counter')
        run(cluster, 'service', 'drop', 'gone', '--yes')
        run(cluster, 'service', 'rename', 'named', 'renamed')
        run(cluster, 'snapshot')
        services = sorted(s['name'] for s in json.loads(run(cluster, 'service', 'list')))
    return {'named': named, 'services': services, 'keys': keys, 'jobs': jobs, 'sessions': sessions,
            'total': sum(s['own'] for s in sessions), 'kv': state}


def main(archive):
    with tempfile.TemporaryDirectory() as folder, support.Cluster(1, SETTINGS, False,
                                                                  PLUGINS) as cluster:
        expected = fill(cluster)
        cluster.servers[1].stop()
        path = os.path.join(folder, 'expected.json')
        with open(path, 'w', encoding='utf-8') as f:
            json.dump(expected, f, indent=1)
        with tarfile.open(archive, 'w:xz') as tar:
            tar.add(path, 'expected.json')
            tar.add(os.path.join(cluster.folder, 'node-1'), 'node-1')
    print(subprocess.run(['tar', '-tvf', archive], check=True, capture_output=True,
                         text=True).stdout)


if __name__ == '__main__':
    main(sys.argv[1])
