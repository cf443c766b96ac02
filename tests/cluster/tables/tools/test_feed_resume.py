"""Readers of a change feed resume if they have missed nothing, and only then."""
import json
import os
import shutil
import unittest
from pathlib import Path

from rig.table_cluster import ROOT, support
from test_tool_feed import Case, select, start_bank

from cluster.process.test_lost_end import accept_loss, current_segment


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

    def test_the_manual_ends_the_positions_of_a_directory_that_was_put_back(self):
        start_bank(self.cluster)
        self.feed('--keep', '1MiB')
        server, earlier = self.cluster.servers[1], Path(self.cluster.folder, 'earlier')
        server.stop()
        shutil.copytree(self.cluster.data(1), earlier)
        server.start()
        self.transfer(5, 1, 2)
        self.table('copy', self.file)
        seen = self.feed()['position']
        server.stop()
        shutil.rmtree(self.cluster.data(1))
        earlier.rename(self.cluster.data(1))
        server.start()
        self.refused(2, 'data directory was put back', 'table', 'follow', 'bank', '--from', seen)
        self.transfer(10, 3, 4)
        self.feed('--off')
        self.feed('--keep', '1MiB')
        self.refused(5, 'another change feed', 'table', 'follow', 'bank', '--from', seen)
        self.start('copy', self.file, '--follow').says('new change feed')
        self.await_equal_copy()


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
    unittest.main()
