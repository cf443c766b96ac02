#!/usr/bin/env python3
"""One member's database diverges, and no reply shows it. The digest of its files reveals the
divergence, and the member is repaired with the data of the others."""
import os
import subprocess
import unittest

from rig import support
from rig.members import Members

BENCH = os.path.join(support.BUILD, 'bin', 'raftcs-bench')
MARK_ENTRIES = 4096  # LaneBounds::mark_every
SAVE_ENTRIES = 200


class Comparison(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(Members(3, [f'snapshot.entries={SAVE_ENTRIES}']))
        support.plugins_only(self.cluster.plugins, ('sql.so',))
        self.cluster.found((1, 2, 3))

    def commit(self):
        return self.cluster.status(self.cluster.leader())['commit']

    def write_up_to(self, index):
        while self.commit() < index:
            subprocess.run([BENCH, '-e', self.cluster.endpoints(), '--keys', '1', '--warmup', '0',
                            '--seconds', '0.5', '--repeat', '1', 'sqlinsert:1:1'],
                           check=True, capture_output=True, timeout=120)

    def write_until_a_digest_is_taken(self):
        self.write_up_to((self.commit() // MARK_ENTRIES + 1) * MARK_ENTRIES + 10)

    def all_name(self, wrong):
        return all(self.cluster.status(n).get('divergence', {}).get('wrong') == wrong
                   for n in (1, 2, 3))

    def test_a_silently_diverged_member_is_found_and_repaired(self):
        c = self.cluster
        self.write_up_to(SAVE_ENTRIES)  # must come first: a new table resets the count below
        c.must('sql', 'create table t(a); create virtual table f using fts5(word); '
                      "insert into f values ('tea')")
        c.must('sql', 'insert into t select count(*) from f')
        self.write_up_to(self.commit() + 3 * SAVE_ENTRIES)
        odd = c.leader() % 3 + 1
        c.servers[odd].stop()
        c.servers[odd].start()
        # The plugin's README warns of this column: it counts what one process has read.
        c.must('sql', 'update t set a = (select f from f)')
        self.write_until_a_digest_is_taken()
        c.wait('all name it', lambda: self.all_name([odd]))
        self.assertIn("in service 'sql'", c.status(odd)['health'])
        self.assertIn('member reseed', c.cli('explain').stdout)
        c.servers[odd].stop()
        c.servers[odd].start()
        c.wait('the verdict', lambda: "in service 'sql'" in c.status(odd)['health'] and
               c.status(odd)['leader'])

        c.must('member', 'reseed', odd)
        c.servers[odd].stop()
        c.servers[odd].start()
        c.wait('it is a voter again', lambda: c.status(odd).get('standing') == 'voter')
        self.write_until_a_digest_is_taken()
        c.wait('nobody is wrong', lambda: self.all_name([]))
        self.assertEqual(c.status(odd)['health'], 'ok')


if __name__ == '__main__':
    unittest.main(verbosity=2)
