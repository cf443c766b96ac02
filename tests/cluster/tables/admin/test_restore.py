"""A point-in-time restore gives the rows that a table service had then, without its code."""
import datetime
import json
import subprocess
import time
import unittest
from pathlib import Path

from rig.table_cluster import TableCluster, program, support

TOKENS = '''
    @raftcs.service('org.test.tokens')
    class Service:
        tokens = raftcs.Table(int, str)

        @raftcs.command
        def draw(self, ctx: raftcs.Context) -> str:
            token = self.tokens[len(self.tokens)] = os.urandom(8).hex()
            return token

        @raftcs.query
        def all(self) -> list[str]:
            return list(self.tokens.values())
'''


class Restore(unittest.TestCase):
    def test_a_past_moment_has_the_random_values_that_callers_got(self):
        with TableCluster(2) as cluster:
            cluster.install(1, 'tokens.run', program(TOKENS))
            cluster.found((1,))
            tokens = cluster.connect().service('tokens')
            archive = Path(cluster.folder, 'archive')

            def draw_and_archive():
                token = tokens.draw()
                index = cluster.status(1)['commit']
                support.wait_until(lambda: json.loads(support.cli(
                    '-o', 'json', 'backup', 'verify', archive).stdout)['last_index'] >= index,
                    'the archived entry')
                return token

            drawn = [tokens.draw()]
            with subprocess.Popen([support.CLI, '-e', cluster.endpoints(), 'backup', '--follow',
                                   archive]) as archiver:
                try:
                    support.wait_until(lambda: list(archive.glob('backup-*')), 'the first backup')
                    drawn.append(draw_and_archive())
                    time.sleep(0.5)
                    moment = datetime.datetime.now(datetime.timezone.utc)
                    time.sleep(1)
                    draw_and_archive()
                finally:
                    archiver.terminate()
            cluster.servers[1].kill()
            cluster.servers[2] = cluster.server(2, '--restore', archive, '--until',
                                                moment.isoformat(timespec='milliseconds')).start()
            cluster.in_cluster = {2}
            cluster.leader()
            cluster.install(2, 'tokens.run', program(TOKENS))
            support.wait_until(lambda: cluster.cli('invoke', 'tokens', 'all').returncode == 0,
                               'the code')
            self.assertEqual(cluster.connect().service('tokens').all(), drawn)


if __name__ == '__main__':
    unittest.main()
