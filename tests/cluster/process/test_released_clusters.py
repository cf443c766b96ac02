#!/usr/bin/env python3
"""This build opens the crashed clusters and the archives of each release, and loses nothing.

The samples are made by released/clusters/make.py.
"""
import json
import shutil
import tarfile
import unittest
from pathlib import Path
from typing import Any

from rig import support
from rig.checkout import BUILD, ROOT
from rig.members import Members

import raftcs

SAMPLES = ROOT / 'tests/interface/released/clusters'
RELEASES = ('0.3', '0.4', '0.5', '0.6', '0.7', '0.8', '0.9', '0.10')
SAMPLES_SQLITE = '3.40.1'
LEVEL_FLOOR = 12
NODES = (1, 2, 3)
TIMEOUT_MS = 60_000


class ReleasedClusters(unittest.TestCase):
    def unpack(self, cluster: Members, sample: str) -> dict[str, Any]:
        """Returns what the release has recorded. A table service brings its own program."""
        with tarfile.open(SAMPLES / f'{sample}.tar.xz') as tar:
            tar.extractall(cluster.folder)
        expected: dict[str, Any] = json.loads(Path(cluster.folder, 'expected.json').read_text())
        return expected

    def install_plugins(self, cluster: Members) -> None:
        support.plugins_only(cluster.plugins, ('sql.so', 'counter.so'))
        shutil.copy(BUILD / 'plugins-hostile/sum_1.so', Path(cluster.plugins, 'sum.so'))

    def require_sqlite_of_samples(self) -> None:
        """A node refuses to replay the samples with another SQLite, as its results may differ."""
        with Members(1) as cluster:
            self.install_plugins(cluster)
            cluster.found()
            version = cluster.must('-o', 'csv', 'sql', 'select sqlite_version()').stdout.split()[-1]
        self.assertRegex(version, r'^3\.\d+\.\d+$')
        if version != SAMPLES_SQLITE:
            self.skipTest(f'the samples need SQLite {SAMPLES_SQLITE}, and sql.so has {version}')

    def check_first_replies(self, cluster: Members, expected: dict[str, Any]) -> None:
        """Each command has an idempotency key. In the log's tail, the replay gives its reply."""
        with raftcs.Client({'client.endpoints': cluster.endpoints(),
                            'client.request.timeout_ms': TIMEOUT_MS}) as client:
            for each in expected['commands']:
                payload = bytes.fromhex(each['payload'])
                reply = client.submit(each['service'], payload, name=each['name'])
                self.assertEqual([reply.app_code, reply.data.hex(), reply.index], each['reply'],
                                 payload)
        # A follower may not have applied the raise yet.
        self.assertEqual(cluster.status(cluster.leader())['level'], LEVEL_FLOOR)

    def check_data(self, cluster: Members, expected: dict[str, Any]) -> None:
        self.check_first_replies(cluster, expected)
        for each in expected['queries']:
            self.assertEqual(cluster.must(*each['words'], timeout_ms=TIMEOUT_MS).stdout,
                             each['stdout'], each['words'])
        cluster.must('kv', 'put', 'new', 'value')
        cluster.must('sql', "insert into items(name) values ('new')")
        cluster.must('status', '--converged', timeout_ms=TIMEOUT_MS)
        # A replica that repairs itself leaves no trace in the final state, only in the log.
        for server in cluster.servers.values():
            self.assertNotIn('diverged', server.text())

    def test_three_killed_members_recover(self) -> None:
        self.require_sqlite_of_samples()
        for release in RELEASES:
            with self.subTest(release), Members(len(NODES)) as cluster:
                expected = self.unpack(cluster, release)
                self.install_plugins(cluster)
                for node in NODES:
                    verified = support.cli('log', 'verify', '--data', cluster.data(node))
                    self.assertEqual(verified.returncode, 0, verified.stdout)
                cluster.found(NODES)  # at new addresses
                self.check_data(cluster, expected)

    def test_an_archive_is_restored(self) -> None:
        self.require_sqlite_of_samples()
        for release in RELEASES:
            with self.subTest(release), Members(1) as cluster:
                expected = self.unpack(cluster, release)
                self.install_plugins(cluster)
                archive = Path(cluster.folder, 'archive')
                verified = support.cli('backup', 'verify', archive)
                self.assertEqual(verified.returncode, 0, verified.stderr)
                shutil.rmtree(cluster.data(1))
                cluster.servers[1] = cluster.server(1, '--restore', archive).start()
                cluster.in_cluster.add(1)
                self.check_data(cluster, expected)

    def test_a_new_member_replays_no_refused_state_file_from_before_level_11(self) -> None:
        """The old checkpoint has the names of removed files, but a transfer omits them."""
        with Members(2, ['snapshot.trailing_entries=1']) as cluster:
            expected = self.unpack(cluster, 'file-limit-0.8')
            shutil.copy(BUILD / 'plugins-hostile/rotating.so', cluster.plugins)
            # Without this record, today's build of the plugin does not count as changed code.
            Path(cluster.data(1), 'code').unlink()
            cluster.found()
            self.check_first_replies(cluster, expected)
            cluster.wait('the snapshot after the raise', lambda:
                         cluster.status(1).get('snapshot_index', 0) > expected['last_index'])
            cluster.add_voter(2)
            self.assertEqual(cluster.must('call', 'rotating', '1100').stdout.strip(), '0')
            cluster.must('status', '--converged', timeout_ms=TIMEOUT_MS)


if __name__ == '__main__':
    unittest.main(verbosity=2)
