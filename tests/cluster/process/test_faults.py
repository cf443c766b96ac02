#!/usr/bin/env python3
"""The metric, the log, `status --check` and the status page all report each fault: a killed member,
a cut link, a full disk, a wrong clock and a slow disk.

A preloaded library (tests/cluster/nemesis) fakes disks and clocks. The page is rendered in a
headless Chromium if one is installed; otherwise the test reads the page's data."""
import json
import os
import re
import unittest

from cluster.nemesis import shim
from rig import browser, support
from test_monitoring import Monitored

QUICK_US, SLOW_US = 5000, 200000
AHEAD_S = 300


class Faults(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = Monitored(3, relays=True)
        cls.addClassCleanup(cls.cluster.__exit__)
        cls.shims = {}
        for i, server in cls.cluster.servers.items():
            cls.shims[i] = shim.Control(os.path.join(cls.cluster.folder, f'shim-{i}'))
            at = server.arguments.index(support.SERVER)
            server.arguments[at:at] = cls.shims[i].environment()
        cls.cluster.__enter__()

    def setUp(self):
        self.addCleanup(self.end_faults)
        support.wait_until(lambda: self.cluster.check()[0] == 0, 'all is well')
        self.leader = self.cluster.leader()
        self.follower = next(i for i in self.cluster.servers if i != self.leader)

    def end_faults(self):
        self.cluster.network.heal()
        for i, server in self.cluster.servers.items():
            self.shims[i][shim.FULL] = self.shims[i][shim.WALL_NS] = 0
            if not server.running():
                server.start()

    def shows(self, i, text, member=None, field=None):
        """Whether the server's page shows the text, and the member's field, if given, is not 0."""
        state = json.loads(self.cluster.ask(i, '/state')[1])
        if member and not next(m for m in state['members'] if m['id'] == member)[field]:
            return False
        if browser.PROGRAM is None:
            with self.subTest('rendered page'):
                self.skipTest(browser.MISSING)
            return bool(member) or bool(re.search(text, state['reason'] + state['health']))
        drawn = browser.visit(f'http://127.0.0.1:{self.cluster.http_ports[i]}/', '--dump-dom')
        return re.search(text, drawn.split('<script>')[0]) is not None

    def is_told(self, by, metric, log, check, page):
        """Waits until server `by` and `status --check`, which asks all, report the fault."""
        support.wait_until(lambda: self.cluster.metric(by, metric) > 0, metric)
        self.cluster.servers[by].says(log)
        support.wait_until(lambda: check in self.cluster.check()[1], check)
        code, line = self.cluster.check()
        self.assertEqual(code, 1, line)
        support.wait_until(lambda: self.shows(by, *page), f'{page} on the page')

    def is_lost(self, member, by):
        self.is_told(by, f'raftcs_member_silent_seconds{{member="{member}"}}',
                     f'member {member} is lost: unreachable for ',
                     f'member {member} is unreachable',
                     (r'not for \d+ s', member, 'silent_ms'))

    def test_a_killed_follower_is_reported_everywhere(self):
        self.cluster.servers[self.follower].kill()
        self.is_lost(self.follower, self.leader)
        other, = set(self.cluster.servers) - {self.leader, self.follower}
        text = rf'(?s)Member {self.follower} is unreachable.*not for \d+ s.*<h2>Services'
        support.wait_until(lambda: self.shows(other, text, self.follower, 'unconnected_ms'),
                           "the loss on the other follower's page")

    def test_a_killed_leader_is_reported_everywhere(self):
        self.cluster.servers[self.leader].kill()
        self.is_lost(self.leader, self.cluster.leader(after=self.leader))

    def test_a_cut_link_is_reported_everywhere(self):
        self.cluster.network.cut_peers(self.follower)
        self.is_lost(self.follower, self.leader)
        # The member forgets its leader after its own timeout.
        support.wait_until(lambda: self.cluster.metric(self.follower, 'raftcs_ready') == 0,
                           'the member knows no leader')
        self.assertTrue(self.shows(self.follower, 'no leader is known|has had no leader for'))

    def test_a_full_disk_is_reported_everywhere(self):
        self.shims[self.follower][shim.FULL] = 1
        self.is_told(self.follower, 'raftcs_trouble{kind="no_space"}', 'log.disk_reserve_bytes',
                     f'member {self.follower}: ', ('log.disk_reserve_bytes',))
        self.assertIn('log.disk_reserve_bytes', self.cluster.check()[1])

    def test_a_wrong_clock_is_reported_everywhere(self):
        self.shims[self.follower][shim.WALL_NS] = int(AHEAD_S * 1e9)
        self.is_told(self.leader, f'raftcs_member_clock_offset_seconds{{member="{self.follower}"}}',
                     f'the clock of member {self.follower} is ',
                     f'member {self.follower}: its clock is ',
                     (f'its clock is {AHEAD_S} s ahead', self.follower, 'clock_ahead_ms'))
        self.assertGreater(self.shims[self.follower][shim.WALL_READ], 0)

    def test_slow_disk(self):  # the last one: it needs many writes to be called quick again
        for each in self.shims.values():
            each[shim.SYNC_DELAY_US] = QUICK_US
        load = self.cluster.load(1, rate=50)
        try:
            self.shims[self.leader][shim.SYNC_DELAY_US] = SLOW_US
            self.is_told(self.leader, 'raftcs_trouble{kind="slow_disk"}',
                         'the disk of this node is slow', f'member {self.leader}: the disk of this',
                         ('the disk of this node is slow',))
            load.finish(self.cluster)
        finally:
            load.end()


if __name__ == '__main__':
    unittest.main(verbosity=2)
