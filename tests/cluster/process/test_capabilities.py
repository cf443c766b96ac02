#!/usr/bin/env python3
"""The capabilities of a user's plugin (tests/interface/plugin/gate.cpp), inline and out of process.

With --make, writes the sample in tests/interface/released/capabilities, which is then never
changed.
"""
from __future__ import annotations

import json
import os
import shutil
import sys
import tarfile
import unittest
from pathlib import Path
from typing import Any

from rig import suite  # noqa: F401  (puts the Python binding on the path)
from rig import support

import raftcs
from raftcs import msgpack

SAMPLE = Path(__file__).resolve().parents[2] / 'interface/released/capabilities/level-7.tar.xz'
INLINE = ('plugins.in_node=gate.so',)
LONG_SESSIONS = 'session.timeout_min_ms=600000'


def install(cluster: support.Cluster, plugin: str) -> None:
    path = os.path.join(cluster.plugins, 'gate.so')
    shutil.copy(os.path.join(support.BUILD, 'plugins-hostile', plugin), path + '.new')
    os.rename(path + '.new', path)


def cluster_with(plugin: str, settings: tuple[str, ...], *others: str) -> support.Cluster:
    cluster = support.Cluster(1, (*settings, LONG_SESSIONS), plugins=others)
    install(cluster, plugin)
    return cluster


def client_of(cluster: support.Cluster) -> raftcs.Client:
    client = raftcs.Client({'client.endpoints': [cluster.endpoints]})
    client.query('gate', b'')  # so the session and the service exist
    return client


def state_of(client: raftcs.Client, service: str = 'gate') -> Any:
    return json.loads(client.query(service, b'').data)


def pass_twice(client: raftcs.Client, key: str, service: str = 'gate') -> list[bytes]:
    """The replies to one idempotency key at a closed gate, and then twice at an open one."""
    client.submit(service, b'close')
    replies = [client.submit(service, b'pass', name=key).data]
    client.submit(service, b'open')
    return replies + [client.submit(service, b'pass', name=key).data for _ in range(2)]


class OutOfProcess(unittest.TestCase):
    settings: tuple[str, ...] = ()

    def start(self, plugin: str = 'gate.so') -> raftcs.Client:
        self.cluster = self.enterContext(cluster_with(plugin, self.settings))
        return self.enterContext(client_of(self.cluster))

    def restart(self, plugin: str = 'gate.so') -> None:
        self.cluster.must('snapshot')
        self.cluster.servers[1].stop()
        install(self.cluster, plugin)
        self.cluster.servers[1].start()

    def test_sessions_keys_timers_and_status_also_after_a_restart(self) -> None:
        client = self.start()
        self.assertEqual(client.admin('services')[0].get('apart', False), not self.settings)
        with client_of(self.cluster) as other:
            self.assertEqual(state_of(client)['sessions'], 0)
            other.submit('gate', b'ring')
            support.wait_until(lambda: state_of(client)['rings'] == 1, 'the timer')
            self.restart()
            self.assertEqual(state_of(other)['sessions'], 1)
        support.wait_until(lambda: state_of(client)['sessions'] == 0, 'the end of the session')
        self.assertEqual(client.submit('gate', b'never', name='final').data, b'never 0')
        self.assertEqual(pass_twice(client, 'k'), [b'closed for now', b'passed 1', b'passed 1'])
        self.assertEqual(client.submit('gate', b'never', name='final').data, b'never 0')
        self.assertEqual(client.admin('service_status', {'name': 'gate'}),
                         {'sessions': 1, 'rings': 1})

    def test_service_upgrade_records_and_removes_them(self) -> None:
        client = self.start('gate_plain.so')
        self.restart('gate.so')
        self.assertEqual(pass_twice(client, 'a'), [b'closed for now'] * 3)
        plan = self.cluster.cli('service', 'upgrade', 'gate', '--dry-run')
        self.assertIn('would get the capabilities', plan.stderr)
        self.cluster.must('service', 'upgrade', 'gate')
        self.assertEqual(pass_twice(client, 'b'), [b'closed for now', b'passed 1', b'passed 1'])
        known = state_of(client)['sessions']
        with client_of(self.cluster) as other:
            self.assertLessEqual(state_of(other)['sessions'], known)
            self.restart('gate_plain.so')
            self.assertEqual(pass_twice(client, 'c')[1], b'passed 2', 'the log decides')
            self.cluster.must('service', 'upgrade', 'gate')
            self.assertEqual(pass_twice(other, 'd'), [b'closed for now'] * 3)

    def test_explain_names_a_service_that_lacks_the_time_of_day(self) -> None:
        self.start('gate_plain.so')
        self.restart('gate_time_of_day.so')

        def explanation() -> str:
            return ' '.join(self.cluster.cli('explain').stdout.split())
        support.wait_until(lambda: "service 'gate' does not get the time of day" in explanation(),
                           'the warning')
        self.assertIn('raftcs service upgrade gate', explanation())
        self.cluster.must('service', 'upgrade', 'gate')
        support.wait_until(lambda: 'time of day' not in explanation(), 'the end of the warning')

    def test_an_offline_replay_runs_the_command_that_was_sent_again(self) -> None:
        client = self.start()
        pass_twice(client, 'k')
        self.assertEqual(client.submit('gate', b'pass').data, b'passed 2')
        client.close()  # a log entry, so the earlier ones are known to be committed
        self.cluster.servers[1].kill()
        replayed = support.cli('replay', '--data', os.path.join(self.cluster.folder, 'node-1'),
                               '--plugin', os.path.join(self.cluster.plugins, 'gate.so'))
        self.assertEqual(replayed.returncode, 0, replayed.stderr)
        self.assertIn('passed 2', replayed.stdout)


class Inline(OutOfProcess):
    settings = INLINE


class Engine(unittest.TestCase):
    def test_data_does_not_run_under_another_engine(self) -> None:
        cluster = self.enterContext(cluster_with('gate.so', ()))
        with client_of(cluster) as client:
            client.submit('gate', b'pass')
            replicas = client.admin('engine_replicas', {'type': 'org.test.gate'})
            self.assertEqual(replicas['services']['gate']['engine'], 'Abacus 1')
        cluster.servers[1].stop()
        install(cluster, 'gate_other_engine.so')
        cluster.servers[1].start()
        support.wait_until(lambda: 'engine_mismatch' in cluster.cli('-o', 'json', 'status').stdout,
                           'the mismatch')


class Sample(unittest.TestCase):
    def test_the_sample_opens(self) -> None:
        cluster = cluster_with('gate_plain.so', INLINE, 'sql.so')
        with tarfile.open(SAMPLE) as archive:
            archive.extractall(cluster.folder)
        with cluster, client_of(cluster) as client:
            for service in ('gate', 'logged'):
                self.assertEqual(state_of(client, service)['sessions'], 1)
                self.assertEqual(pass_twice(client, 'k', service)[1], b'passed 2')
            lock = json.loads(client.query('sql', b'\x91\xa6status').data)['write_lock']
            self.assertEqual(lock['session'], client.admin('sessions')[0]['number'])


def make_sample() -> None:
    """A snapshot with 'gate' and a locked 'sql', and a log that creates 'logged'."""
    with cluster_with('gate.so', INLINE, 'sql.so') as cluster:
        client = client_of(cluster)
        client.submit('gate', b'pass')
        client.submit('sql', msgpack.pack(['write_lock', b'n' * 16, 0, 60_000]))
        client.admin('snapshot')
        client.admin('service_create', {'name': 'logged', 'type': 'org.test.gate'})
        client.submit('logged', b'pass')
        client.close(keep_session=True)
        cluster.servers[1].kill()
        local = ('addresses', 'checkpointing', 'code', 'history', 'library', 'passed', 'plugins',
                 'running')
        SAMPLE.parent.mkdir(exist_ok=True)
        with tarfile.open(SAMPLE, 'w:xz') as archive:
            archive.add(os.path.join(cluster.folder, 'node-1'), 'node-1',
                        filter=lambda each: None if each.name.endswith(local) else each)


if __name__ == '__main__':
    if sys.argv[1:] == ['--make']:
        make_sample()
    else:
        unittest.main()
