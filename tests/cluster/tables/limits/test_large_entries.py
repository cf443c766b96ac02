"""The largest legal entries reach every member and the archive. Larger ones are never proposed."""
import json
import subprocess
import unittest
from pathlib import Path

from rig.table_cluster import TableCluster, program, support

BLOBS = '''
    @dataclass
    class Row:
        data: bytes
        padding: bytes = b'x' * {default_bytes}

    @raftcs.service('org.test.blobs', timeout_ms=60_000)
    class Service:
        rows = raftcs.Table(int, bytes)
        {table} = raftcs.Table(int, Row)

        @raftcs.command
        def fill(self, ctx: raftcs.Context, size: int) -> None:
            for _ in range(4):
                self.rows[len(self.rows)] = os.urandom(size // 4)

        @raftcs.query
        def digest(self) -> int:
            import zlib
            return zlib.crc32(b''.join(self.rows.values()))
'''
SMALL_FRAMES = 'limits.frame_bytes=5MiB'
PATIENT = 'raft.election_timeout_ms=5000'


def blobs(table='small', default_bytes=1):
    return program(BLOBS.format(table=table, default_bytes=default_bytes))


class LargeEntries(unittest.TestCase):
    def start(self, *settings):
        cluster = self.enterContext(TableCluster(2, [PATIENT, *settings]))
        for node in (1, 2):
            cluster.install(node, 'blobs.run', blobs())
        cluster.found((1,))
        return cluster, cluster.connect().service('blobs')

    def test_the_archive_has_the_largest_transaction(self):
        cluster, service = self.start()
        archive = Path(cluster.folder, 'archive')
        with subprocess.Popen([support.CLI, '-e', cluster.endpoints(), '--timeout', '60000',
                               'backup', '--follow', archive], stderr=subprocess.PIPE,
                              text=True) as archiver:
            try:
                support.wait_until(lambda: list(archive.glob('backup-*')), 'the first backup')
                for size in (4, 2**24 - 1000, 4):
                    service.fill(size)
                index = cluster.status(1)['commit']
                cluster.wait('the archived entries', lambda: json.loads(
                    support.cli('-o', 'json', 'backup', 'verify', archive).stdout or '{}')
                    .get('last_index', 0) >= index)
            finally:
                archiver.terminate()
            self.assertNotIn('no member has the log', archiver.stderr.read())
        self.assertEqual(len(list(archive.glob('backup-*'))), 1)
        digest = service.digest()
        cluster.servers[1].kill()
        cluster.servers[2] = cluster.server(2, '--restore', archive).start()
        cluster.in_cluster = {2}
        self.assertEqual(cluster.connect().service('blobs').digest(), digest)

    def test_a_member_with_small_frames_receives_a_large_transaction(self):
        cluster, service = self.start()
        service.fill(6 << 20)
        cluster.settings.append(SMALL_FRAMES)
        cluster.add_voter(2)
        service.fill(6 << 20)
        self.assertEqual(cluster.connect(2).service('blobs').digest(), service.digest())

    def refuse_deployment(self, default_bytes, *settings):
        cluster, service = self.start(*settings)
        service.fill(4)
        cluster.install(1, 'blobs.run', blobs('large', default_bytes))
        cluster.wait('the refusal', lambda: cluster.fault(1, 'blobs'))
        self.assertEqual(cluster.fault(1, 'blobs')['code'], 'deployment_refused')
        cluster.servers[1].says('the schema would have', 'smaller defaults')
        service.fill(4)
        cluster.must('kv', 'put', 'key', 'value')
        return cluster.folder_of(1) / 'blobs.run'

    def test_a_schema_that_no_member_could_apply_is_refused(self):
        file = self.refuse_deployment(8 << 20)
        done = subprocess.run(['raftcs-plugin-check', '--timeout', '60000', file], text=True,
                              stdout=subprocess.PIPE, check=False)
        self.assertEqual(done.returncode, 1, done.stdout)
        self.assertIn("table 'large', field 'padding'", done.stdout)

    def test_a_schema_that_exceeds_a_lower_limit_is_refused(self):
        self.refuse_deployment(1 << 20, SMALL_FRAMES)


if __name__ == '__main__':
    unittest.main()
