#!/usr/bin/env python3
"""Committed rows do not change when data or a backup is opened with another SQLite version."""
import glob
import json
import os
import pathlib
import signal
import subprocess
import tarfile
import tempfile
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor

from rig import support
from rig.members import Members

RELEASED = pathlib.Path(__file__).parents[2] / 'interface/released' / 'sql'
REFUSAL = 'has SQLite 99, and its state here was made with SQLite 3.'
WARNING = 'no recorded SQLite version'
SCHEMA = '''
    create table t(raw, stored, computed as (ltrim(raw, '.')));
    create index "on ""expression" on t(ltrim(raw, '.'));
    create index partial on t(raw) where ltrim(raw, '.') = '.a';
    create index generated on t(computed);
    insert into t values ('.a.', ltrim('.a.', '.'))'''


def other_sqlite(plugin: bytes) -> bytes:
    """A plugin that reports another version and computes other values: ltrim and rtrim swap."""
    assert plugin.count(b'(SQLite %s)') == 1 and b'ltrim\0' in plugin
    parts = plugin.replace(b'(SQLite %s)', b'(SQLite 99)').split(b'ltrim\0')
    return b'rtrim\0'.join(part.replace(b'rtrim\0', b'ltrim\0') for part in parts)


def archived_index(path: str) -> int:
    verified = support.cli('-o', 'json', 'backup', 'verify', path)
    return json.loads(verified.stdout or '{}').get('last_index', 0)


class Sql(Members):
    def install(self, other: bool) -> None:
        plugin = pathlib.Path(support.PLUGINS, 'sql.so').read_bytes()
        new = pathlib.Path(self.plugins, 'sql.new')
        new.write_bytes(other_sqlite(plugin) if other else plugin)
        new.rename(new.with_suffix('.so'))

    def start(self, *arguments: object) -> None:
        self.servers[1] = self.server(1, *arguments).start()
        self.in_cluster.add(1)

    def sql(self, statement: str, service: str = 'sql') -> list[str]:
        return self.must('sql', '-s', service, '-o', 'csv', statement).stdout.splitlines()[1:]

    def wait_for_health(self, text: str, node: int = 1) -> None:
        self.wait(text, lambda: text in self.status(node).get('health', ''), 30)


class OsUpgrade(unittest.TestCase):
    def cluster(self, other: bool = False) -> Sql:
        cluster = self.enterContext(Sql(3))
        cluster.install(other)
        return cluster

    def with_rows(self, *arguments: object) -> Sql:
        cluster = self.cluster()
        cluster.start(*arguments)
        cluster.sql(SCHEMA)
        return cluster

    def backup(self, cluster: Sql) -> str:
        path = os.path.join(cluster.folder, 'backup')
        self.assertNotIn('warning', cluster.must('backup', path).stderr)
        return path

    def restore(self, path: object, other: bool = True) -> Sql:
        cluster = self.cluster(other)
        cluster.start('--restore', path)
        return cluster

    def assert_moved(self, cluster: Sql) -> None:
        self.assertEqual(cluster.sql('select distinct stored from t'), ['a.'])
        self.assertEqual(cluster.sql('pragma integrity_check'), ['ok'])
        self.assertEqual(cluster.sql("select distinct raw from t where ltrim(raw, '.') = '.a'"),
                         ['.a.'])
        self.assertNotIn(WARNING, cluster.servers[1].text())

    def assert_needs_original(self, cluster: Sql, service: str = 'sql') -> None:
        cluster.wait_for_health(REFUSAL)
        cluster.install(other=False)
        cluster.wait('the service to resume', lambda: cluster.status(1).get('health') == 'ok')
        self.assertEqual(cluster.sql('select distinct stored from t', service), ['a.'])

    def test_no_replay_after_a_crash_before_the_first_checkpoint(self) -> None:
        cluster = self.with_rows()
        self.assertNotIn(WARNING, cluster.servers[1].text())
        cluster.servers[1].kill()
        cluster.install(other=True)
        cluster.start()
        self.assert_needs_original(cluster)

    def test_an_unused_service_accepts_any_version(self) -> None:
        cluster = self.cluster()
        cluster.start()
        cluster.sql('select 1')
        self.backup(cluster)
        self.assertEqual(cluster.servers[1].stop(), 0)
        cluster.install(other=True)
        cluster.start()
        cluster.sql(SCHEMA)
        self.assertEqual(cluster.sql('select stored from t'), ['.a'])

    def test_a_clean_shutdown_leaves_nothing_to_replay(self) -> None:
        cluster = self.with_rows()
        self.assertEqual(cluster.servers[1].stop(), 0)
        cluster.install(other=True)
        cluster.start()
        cluster.wait_for_health(REFUSAL)
        self.assert_moved(self.restore(self.backup(cluster)))

    def test_all_members_checkpoint_when_they_stop_at_once(self) -> None:
        cluster = self.with_rows()
        cluster.add_voter(2)
        cluster.add_voter(3)
        cluster.must('status', '--converged')
        for server in cluster.servers.values():
            server.process.terminate()
        for server in cluster.servers.values():
            self.assertEqual(server.process.wait(30), 0)
            self.assertNotIn('without a checkpoint', server.text())
        cluster.install(other=True)
        cluster.must('force-new-cluster', '--data', cluster.data(2), '--yes')
        cluster.servers[2] = cluster.server(2).start()
        cluster.in_cluster = {2}
        self.assert_moved(cluster)

    def test_a_halted_service_with_commands_to_replay_is_backed_up_with_a_warning(self) -> None:
        cluster = self.with_rows()
        cluster.servers[1].kill()
        cluster.install(other=True)
        cluster.start()
        cluster.wait_for_health(REFUSAL)
        path = os.path.join(cluster.folder, 'backup')
        self.assertIn('only with the same SQLite version', cluster.must('backup', path).stderr)
        self.assert_needs_original(self.restore(path))

    def test_a_shutdown_gives_up_on_the_checkpoint_of_a_hung_plugin(self) -> None:
        cluster = self.with_rows('--set', 'plugins.timeout_ms=15000')
        server = cluster.servers[1]
        hosts = support.processes_of(server.process.pid)
        self.assertTrue(hosts)
        for pid in hosts:
            os.kill(pid, signal.SIGSTOP)
        self.assertEqual(server.stop(60), 0)
        self.assertIn('stopping without a checkpoint', server.text())
        cluster.start()
        self.assertEqual(cluster.sql('select stored from t'), ['a.'])

    def test_a_backup_restores_with_rebuilt_indexes(self) -> None:
        old = self.with_rows()
        old.must('snapshot')  # the backup must not reuse it
        path = self.backup(old)
        new = self.restore(path)
        self.assert_moved(new)
        new.add_voter(2)
        new.must('leader', 'transfer', 2)
        self.assert_moved(new)
        same = self.restore(path, other=False)
        self.assertEqual(same.sql('pragma integrity_check'), ['ok'])
        self.assertNotIn('rebuilding', same.servers[1].text())

    def test_a_backup_from_a_follower_while_clients_write(self) -> None:
        old = self.with_rows()
        old.add_voter(2)
        done = threading.Event()

        def write() -> int:
            count = 0
            while not done.is_set():
                old.sql("insert into t values ('.a.', ltrim('.a.', '.'))")
                count += 1
            return count
        with ThreadPoolExecutor() as pool:
            writers = [pool.submit(write) for _ in range(4)]
            try:
                old.wait('writes', lambda: int(old.sql('select count(*) from t')[0]) > 10)
                path = self.backup(old)
            finally:
                done.set()
        self.assertEqual(old.sql('select count(*) from t'),
                         [str(1 + sum(writer.result() for writer in writers))])
        self.assert_moved(self.restore(path))

    def test_an_index_that_cannot_be_rebuilt_halts_the_service(self) -> None:
        old = self.with_rows()
        old.sql("create table u(a); create unique index clash on u(ltrim(a, '.'));"
                "insert into u values ('a.'), ('a..')")
        new = self.restore(self.backup(old))
        new.servers[1].says('cannot rebuild index "clash"')
        new.wait_for_health('failed in leap')
        self.assertEqual(new.servers[1].stop(), 0)
        new.install(other=False)
        new.start()
        self.assertEqual(new.sql('pragma integrity_check'), ['ok'])

    def test_archived_commands_need_the_original_version(self) -> None:
        old = self.cluster()
        old.start()
        old.sql('select 1')
        path = os.path.join(old.folder, 'archive')
        command = [support.CLI, '-e', old.endpoints(), 'backup', '--follow', path]
        with subprocess.Popen(command, stdout=subprocess.DEVNULL) as follower:
            try:
                old.wait('a base backup', lambda: archived_index(path) > 0)
                old.must('service', 'create', 'later', 'org.raftcs.sql')
                old.sql(SCHEMA, 'later')
                index = old.status(1)['commit']
                old.wait('the archive to catch up', lambda: archived_index(path) >= index)
            finally:
                follower.terminate()
        self.assert_needs_original(self.restore(path), service='later')

    def test_a_wrong_guess_yields_to_the_leader(self) -> None:
        cluster = self.with_rows()
        cluster.add_voter(2)
        cluster.add_voter(3)
        cluster.must('status', '--converged')
        node = cluster.leader() % 3 + 1
        cluster.servers[node].kill()
        cluster.must('kv', 'put', 'key', 'value')  # with a shorter log it cannot win an election
        record, = glob.glob(os.path.join(cluster.data(node), 'files-*-library'))
        os.remove(record)  # as an earlier release leaves it
        others = [server for n, server in cluster.servers.items() if n != node]
        cluster.plugins = support.plugins_only(os.path.join(cluster.folder, 'other'))
        cluster.install(other=True)
        for server in others:
            server.pause()
        cluster.servers[node] = cluster.server(node).launch()
        cluster.wait('the guess', lambda: os.path.exists(record))
        for server in others:
            server.go_on()
        cluster.wait_for_health('the leader runs it with', node)
        cluster.install(other=False)
        cluster.wait('the service to resume', lambda: cluster.status(node).get('health') == 'ok')

    def samples(self) -> pathlib.Path:
        folder = self.enterContext(tempfile.TemporaryDirectory())
        with tarfile.open(RELEASED / 'versions' / 'samples.tar.xz') as archive:
            archive.extractall(folder)
        return pathlib.Path(folder)

    def test_released_data_opens_with_a_warning(self) -> None:
        samples = self.samples()
        opened = self.cluster()
        (samples / 'node-64bdd57').rename(opened.data(1))
        opened.start()
        for cluster in opened, self.restore(samples / 'backup-64bdd57', other=False):
            self.assertEqual(cluster.sql('select stored from t'), ['a.'])
            cluster.servers[1].says(WARNING)
            cluster.servers[1].kill()
            cluster.install(other=True)
            cluster.start()
            cluster.wait_for_health(REFUSAL)

    def test_the_sample_of_backup_format_3(self) -> None:
        self.assert_moved(self.restore(self.samples() / 'backup-format-3'))


if __name__ == '__main__':
    unittest.main(verbosity=2)
