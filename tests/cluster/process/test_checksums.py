#!/usr/bin/env python3
"""A flipped bit in a small file of the data directory is detected, and harms no other member."""
import json
import pathlib
import unittest

import test_sql_engine as engine
from test_failed_calls import install


def flip_after(path: pathlib.Path, text: bytes) -> None:
    """Changes the digit that follows the text into another digit."""
    data = bytearray(path.read_bytes())
    data[data.index(text) + len(text)] ^= 1
    path.write_bytes(data)


class Checksums(unittest.TestCase):
    def test_a_corrupt_library_record_is_detected(self) -> None:
        cluster = self.enterContext(engine.Cluster(1))
        cluster.start(1, engine.OLD)
        cluster.sql('create table t(a); insert into t values (7)')
        self.assertEqual(cluster.servers[1].stop(), 0)
        record, = pathlib.Path(cluster.data(1)).glob('files-*-library')
        flip_after(record, b'(SQLite 3.')
        cluster.start(1, engine.OLD)
        self.assertEqual(cluster.sql('select a from t'), ['7'])
        cluster.servers[1].says(f'{record} is corrupt')
        cluster.start(1, engine.PATCHED)
        cluster.wait_for_health(1, 'its state here was made with SQLite 3.')

    def test_a_corrupt_skip_list_prevents_the_start(self) -> None:
        cluster = self.enterContext(engine.Cluster(1))
        cluster.start(1, engine.OLD)
        self.assertEqual(cluster.servers[1].stop(), 0)
        skips = pathlib.Path(cluster.data(1), 'skips')
        skips.write_text('31 shop\n0 crc32c 1308221722\n')
        cluster.must('log', 'verify', '--data', cluster.data(1))
        flip_after(skips, b'3')
        self.assertEqual(cluster.cli('log', 'verify', '--data', cluster.data(1)).returncode, 1)
        cluster.servers[1].launch().says('the list of skipped calls is corrupt')
        self.assertNotEqual(cluster.servers[1].process.wait(30), 0)

    def test_a_corrupt_vote_record_harms_no_other_member(self) -> None:
        cluster = self.enterContext(engine.Cluster(3))
        cluster.start(1, engine.OLD)
        for node in (2, 3):
            cluster.join(node, engine.OLD)
        for node in (1, 2, 3):
            install(f'{cluster.folder}/plugins-{node}', 'faulty.so', has_bug=node == 1)
        cluster.must('leader', 'transfer', 1)
        cluster.must('service', 'create', 'sum', 'org.test.faulty')
        self.assertEqual(cluster.must('call', 'sum', 'odd').stdout.strip(), '1000001')
        cluster.servers[1].says('a majority')
        folder = pathlib.Path(cluster.data(2))
        cluster.wait('the verdict', lambda: any(
            b'majority' in path.read_bytes() for path in folder.glob('files-*-votes')))
        install(f'{cluster.folder}/plugins-1', 'faulty.so', has_bug=False)
        for server in cluster.servers.values():
            server.kill()

        votes, = folder.glob('files-*-votes')
        verdict = votes.read_bytes().split(b'majority ')[1].split()
        flip_after(votes, b'majority %s %s %s' % (*verdict[:2], verdict[2][:-1]))
        for node in (2, 3, 1):
            cluster.servers[node].start()
        self.assertEqual(cluster.must('call', 'sum', '').stdout.strip(), '2')
        # Node 1 has crashed and replays with the corrected plugin. A snapshot accepts that.
        cluster.wait_for_health(1, 'with changed code')
        cluster.must('-e', cluster.client[1], 'snapshot')
        converged = cluster.must('-o', 'json', 'status', '--converged')
        self.assertEqual([node['health'] for node in json.loads(converged.stdout)['nodes']],
                         ['ok'] * 3)
        cluster.servers[2].says(f'{votes} is corrupt')


if __name__ == '__main__':
    unittest.main(verbosity=2)
