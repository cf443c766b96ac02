"""Readers of a change feed resume if they have missed nothing, and only then.

With --make FILE it writes a sample: a node whose feed has ended ids in a snapshot and in the log.
"""
import json
import os
import shutil
import sys
import tarfile
import unittest
from pathlib import Path

from rig.table_cluster import ROOT, TableCluster, support
from test_tool_feed import Case, select, start_bank

from cluster.process.test_lost_end import accept_loss, current_segment

SAMPLES = ROOT / 'tests/interface/released/tables/feed'


def make(path):
    with TableCluster(1, ['log.segment_bytes=65536']) as cluster:
        start_bank(cluster)
        cluster.must('table', 'feed', 'bank', '--keep', '64KiB')
        positions = []
        for key in range(3):
            cluster.must('table', 'delete', 'bank', 'accounts', key)
            feed = cluster.must('table', 'feed', 'bank', '-o', 'json')
            positions.append(json.loads(feed.stdout)['position'])
            if key == 1:
                cluster.must('snapshot')
            cluster.servers[1].kill()
            if key < 2:
                cluster.servers[1].start()
        listed = Path(cluster.folder, 'positions.json')
        listed.write_text(json.dumps(positions))
        with tarfile.open(path, 'w:xz') as tar:
            tar.add(cluster.data(1), 'node-1')
            tar.add(listed, listed.name)


def id_of(position):
    return position.split(':')[0]


class LostTransactions(Case):
    def transfer(self, count, source, target):
        service = self.cluster.connect().service('bank')
        for _ in range(count):
            service.transfer(source, target, 1)

    def stop_and_lose(self, step):
        """Stops the node, and truncates its log to where it ended before the step."""
        server = self.cluster.servers[1]
        server.stop()
        path, end = current_segment(self.cluster.data(1))
        server.start()
        step()
        server.kill()
        self.assertEqual(current_segment(self.cluster.data(1))[0], path)
        os.truncate(path, end)
        accept_loss(server)

    def test_readers_notice_a_truncated_log(self):
        start_bank(self.cluster)
        self.feed('--keep', '1MiB')
        seen = []

        def read_what_will_be_lost():
            self.transfer(5, 1, 2)
            self.table('copy', self.file)
            seen.append(self.feed()['position'])
        self.stop_and_lose(read_what_will_be_lost)
        self.cluster.servers[1].start().says('the log is truncated')
        self.transfer(10, 3, 4)
        copy = self.start('copy', self.file, '--follow')
        self.cluster.wait('a copy that claims to be current', lambda: select(
            self.file, 'select position from raftcs_copy') == [(self.feed()['position'],)])
        self.assertEqual(select(self.file, 'select cents from accounts where key between 1 and 4'),
                         [(1000,), (1000,), (990,), (1010,)])
        copy.says('new change feed')
        self.refused(5, 'another change feed', 'table', 'follow', 'bank', '--from', seen[0])
        self.assertEqual(self.feed()['keep_bytes'], 2**20)
        self.cluster.servers[1].says("service 'bank' has a new change feed")

    def test_running_readers_notice_a_truncated_log(self):
        start_bank(self.cluster)
        start = self.feed('--keep', '1MiB')['position']
        copy = self.start('copy', self.file, '--follow')
        follower = self.start('follow', '--from', start)
        copy.says('following from')

        def read_what_will_be_lost():
            self.transfer(5, 1, 2)
            follower.changes(10)
            self.await_equal_copy()
        self.stop_and_lose(read_what_will_be_lost)
        self.cluster.servers[1].start()
        follower.says('another change feed')
        self.assertEqual(follower.process.wait(), 5)
        copy.says('new change feed')
        self.await_equal_copy()


class PutBack(Case):
    def add_notes(self, *keys):
        """Returns the position after the last one."""
        for key in keys:
            self.table('import', 'notes', stdin=json.dumps({'key': key, 'row': ''}))
        return self.feed()['position']

    def restart(self):
        self.cluster.servers[1].kill()
        self.cluster.servers[1].start()

    def expect_gone(self, position):
        follower = self.start('follow', '--from', position)
        self.assertEqual(follower.process.wait(20), 5, follower.err.read_text())
        self.assertEqual(follower.out.read_text(), '')

    def extract(self, sample):
        with tarfile.open(SAMPLES / sample) as tar:
            tar.extractall(self.cluster.folder)
        self.cluster.found()

    def test_only_the_lost_positions_are_gone(self):
        start_bank(self.cluster)
        start = self.feed('--keep', '1MiB')['position']
        kept = self.add_notes('kept')
        data, earlier = Path(self.cluster.data(1)), Path(self.cluster.folder, 'earlier')
        shutil.copytree(data, earlier, ignore=lambda folder, names: [
            name for name in names if Path(folder, name).is_socket()])
        lost = [self.add_notes('lost')]
        self.table('copy', self.file)
        self.restart()
        lost.append(self.add_notes('lost after a restart'))
        self.cluster.servers[1].kill()
        shutil.rmtree(data)
        earlier.rename(data)
        self.cluster.servers[1].start()
        new = [f'new {n}' for n in range(5)]
        self.add_notes(*new)
        for position in lost:
            self.expect_gone(position)
        for position, keys in (start, ['kept', *new]), (kept, new):
            lines = self.start('follow', '--from', position).changes(len(keys))
            self.assertEqual([each['key'] for each in lines], keys)
        self.start('copy', self.file, '--follow').says('copied 16 rows')
        self.assertEqual(select(self.file, 'select key from notes order by key'),
                         [(key,) for key in ('kept', *new)])

    def test_readers_continue_through_restarts(self):
        start_bank(self.cluster)
        start = self.feed('--keep', '4KiB')['position']
        follower = self.start('follow', '--from', start)
        copy = self.start('copy', self.file, '--follow')
        copy.says('following from')
        positions = []
        for key in range(3):
            self.restart()
            self.table('delete', 'accounts', key)
            positions.append(self.feed()['position'])
        self.assertEqual(len({id_of(each) for each in (start, *positions)}), 4)
        expected = list(enumerate(positions))
        self.assertEqual([(each['key'], each['last']) for each in follower.changes(3)], expected)
        self.cluster.wait('a current copy', lambda: select(
            self.file, 'select position from raftcs_copy') == [(positions[-1],)])
        self.assertEqual(copy.err.read_text().count('copied'), 1)

        page, names = (ROOT / 'docs/operate/change-feed.md').read_text(), {}
        exec(page.split('```python')[1].split('```')[0], names)
        client, position = self.cluster.connect(), start
        for each in expected:
            position, changes = next(names['follow'](client, 'bank', position))
            self.assertEqual([(change[3], position) for change in changes], [each])

    def test_the_id_stays_until_the_level_is_raised(self):
        self.extract('level-10.tar.xz')
        start = self.feed()['position']
        self.assertEqual(id_of(self.add_notes('before')), id_of(start))
        self.cluster.must('level', 'raise', '--yes')
        self.assertNotEqual(id_of(self.add_notes('after')), id_of(start))
        self.assertEqual([each['key'] for each in self.start('follow', '--from', start).changes(2)],
                         ['before', 'after'])

    def test_the_ended_ids_of_level_13_are_read(self):
        self.extract('level-13.tar.xz')
        positions = json.loads(Path(self.cluster.folder, 'positions.json').read_text())
        lines = self.start('follow', '--from', self.feed()['oldest']).changes(3)
        self.assertEqual([(each['key'], each['last']) for each in lines],
                         list(enumerate(positions)))
        self.assertEqual(self.start('follow', '--from', positions[0]).changes(2), lines[1:])
        for earlier, later in zip(positions, positions[1:]):
            self.expect_gone(later.replace(id_of(later), id_of(earlier)))


class QuietTable(Case):
    def setUp(self):
        super().setUp()
        start_bank(self.cluster)
        self.service = self.cluster.connect().service('bank')

    def overrun_feed(self, first, await_position):
        """Changes the notes until the feed has dropped the first position."""
        for _ in range(6):
            self.service.note(1000)
            await_position(self.feed()['position'])
        self.refused(5, 'dropped the changes', 'table', 'follow', 'bank', '--from', first)

    def test_follow_resumes_from_a_position_line(self):
        first = self.feed('--keep', '4KiB')['position']
        follower = self.start('follow', 'accounts')
        follower.says('following from')
        self.assertEqual(follower.lines(1), [{
            'change': 'position', 'table': None, 'key': None, 'row': None, 'version': first,
            'last': first}])
        self.service.transfer(1, 2, 30)
        follower.lines(3)
        self.overrun_feed(first, lambda position: support.wait_until(
            lambda: follower.lines(1)[-1]['version'] == position, position))
        follower.kill()
        lines = follower.lines(9)
        self.assertEqual([each['change'] for each in lines[1:]],
                         ['update'] * 2 + ['position'] * 6)
        resumed = self.start('follow', 'accounts', '--from', lines[-1]['version'])
        self.service.transfer(3, 4, 30)
        self.assertEqual([each['key'] for each in resumed.lines(2)], [3, 4])

    def test_no_position_line_is_inside_a_transaction(self):
        start = self.feed('--keep', '4MiB')['position']
        self.service.note(1)
        # The node visits these rows in several pages, and only two of them match.
        rows = [{'table': 'accounts', 'key': 20, 'row': {'owner': 'first', 'cents': 0}},
                {'table': 'accounts', 'key': 21, 'row': {'owner': 'second', 'cents': 0}},
                *({'table': 'notes', 'key': str(n), 'row': 'x' * 10_000} for n in range(60))]
        self.table('import', stdin=''.join(json.dumps(row) + '\n' for row in rows))
        self.service.transfer(1, 2, 30)
        end = self.feed()['position']
        follower = self.start('follow', 'accounts', '--positions', '--from', start)
        support.wait_until(lambda: follower.lines(1)[-1]['version'] == end, end)
        lines = follower.lines(4)
        self.assertEqual([each['key'] for each in lines if each['table']], [20, 21, 1, 2])
        for line, following in zip(lines, lines[1:]):
            if line['version'] != line['last']:
                self.assertEqual((following['table'], following['last']),
                                 ('accounts', line['last']))

    def test_the_example_of_the_manual_resumes(self):
        first = self.feed('--keep', '4KiB')['position']
        page, names = (ROOT / 'docs/operate/change-feed.md').read_text(), {}
        exec(page.split('```python')[1].split('```')[0], names)
        client = self.cluster.connect()
        quiet = names['follow'](client, 'bank', first, 'accounts')
        self.overrun_feed(first, lambda position: self.assertEqual(next(quiet), (position, [])))
        last = self.feed()['position']
        self.service.transfer(1, 2, 30)
        _, changes = next(names['follow'](client, 'bank', last, 'accounts'))
        self.assertEqual([each[3] for each in changes], [1, 2])


if __name__ == '__main__':
    make(sys.argv[2]) if sys.argv[1:2] == ['--make'] else unittest.main()
