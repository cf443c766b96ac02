#!/usr/bin/env python3
"""Two machines with the data, and a witness: each is lost in turn, with its disk, under load."""
import glob
import json
import os
import shutil
import signal
import tarfile
import unittest
import unittest.mock

from rig import members, support

SAMPLES = glob.glob(os.path.join(os.path.dirname(__file__), '../../interface/released',
                                 'witness', '*.tar.xz'))
MIB = 1 << 20
SMALL = 20 * MIB  # the limit for a witness, in memory and on disk
VALUES, VALUE_BYTES = 150, 1_000_000


def disk_bytes(folder):
    return sum(os.lstat(os.path.join(path, name)).st_blocks * 512
               for path, _, names in os.walk(folder) for name in names)


def resident_bytes(pid):
    with open(f'/proc/{pid}/status', encoding='utf-8') as f:
        return next(int(line.split()[1]) * 1024 for line in f if line.startswith('VmRSS'))


class Witness(unittest.TestCase):
    def members(self, count=4, settings=()):
        cluster = members.Members(count, settings)
        self.addCleanup(cluster.__exit__)
        return cluster

    def wait_until_any_may_be_lost(self, cluster):
        def is_said():
            check = cluster.cli('status', '--check')
            return check.returncode == 0 and 'any one may be lost' in check.stdout
        cluster.wait('any one may be lost', is_said)

    def test_each_machine_is_lost_with_its_disk(self):
        cluster = self.members()
        cluster.found((1, 2, 3), witness=3)
        load = cluster.load(2)
        self.addCleanup(load.end)
        leader = cluster.leader()
        for lost in (leader, 3 - leader, 3):
            self.wait_until_any_may_be_lost(cluster)
            cluster.servers[lost].kill()
            shutil.rmtree(cluster.data(lost))
            cluster.must('kv', 'put', 'lost', lost, timeout_ms=20000)
            self.assertNotIn('any one may be lost', cluster.cli('status', '--check').stdout)
            cluster.servers[lost].start()
            cluster.must('member', 'replace', lost, lost, '--wait', timeout_ms=60000)
        self.wait_until_any_may_be_lost(cluster)
        self.assertGreater(min(load.finish(cluster)), 100)
        cluster.must('status', '--converged', timeout_ms=60000)

    def test_a_cluster_of_an_earlier_feature_level_can_get_a_witness(self):
        cluster = self.members()
        support.plugins_only(cluster.plugins, ('kv.so', 'queue.so', 'counter.so'))
        sample = os.path.join(os.path.dirname(__file__), '../../interface/released/level-3.tar.xz')
        with tarfile.open(sample) as tar:
            tar.extractall(cluster.folder)
        cluster.found()
        cluster.add_voter(2)
        cluster.start_joining(3, '--witness')
        add = ('member', 'add', 3, cluster.peer[3], cluster.client[3])
        self.assertIn('give --witness here', cluster.cli(*add).stderr)
        cluster.must(*add, '--witness')
        cluster.in_cluster.add(3)
        self.wait_until_any_may_be_lost(cluster)
        lost = cluster.leader()
        cluster.servers[lost].kill()
        cluster.must('kv', 'put', 'after', 'a loss', timeout_ms=20000)

    def test_directories_that_earlier_releases_wrote(self):
        self.assertTrue(SAMPLES, 'there is no sample')
        for sample in SAMPLES:
            cluster = self.members()
            with tarfile.open(sample) as tar:
                tar.extractall(cluster.folder)
            cluster.found((1, 2, 3), witness=3)  # at new addresses
            self.wait_until_any_may_be_lost(cluster)
            cluster.servers[cluster.leader()].kill()
            cluster.must('kv', 'put', 'new', 'value', timeout_ms=20000)
            keys = dict(line.split('\t') for line in cluster.must('kv', 'dump').stdout.splitlines())
            self.assertEqual(keys.pop('new'), 'value')
            self.assertEqual(len(keys), 50)
            self.assertTrue(all(key == value for key, value in keys.items()), keys)

    def test_a_witness_stays_small_whatever_the_others_hold(self):
        cluster = self.members()
        cluster.found((1, 2, 3), witness=3)
        value = os.path.join(cluster.folder, 'value')
        with open(value, 'wb') as f:
            f.write(os.urandom(VALUE_BYTES // 2).hex().encode())
        for i in range(VALUES):
            with open(value, encoding='ascii') as f:
                cluster.must('kv', 'put', f'key-{i}', stdin=f.read())
        leader = cluster.leader()
        self.assertGreater(disk_bytes(cluster.data(leader)), VALUES * VALUE_BYTES)
        disk, memory = disk_bytes(cluster.data(3)), resident_bytes(cluster.servers[3].process.pid)
        print(f'a witness takes {memory / MIB:.1f} MiB of memory and {disk / MIB:.1f} of disk')
        self.assertLess(disk, SMALL)
        self.assertLess(memory, SMALL)

    def test_a_witness_is_shown_as_a_witness(self):
        cluster = self.members()
        cluster.found((1, 2, 3), witness=3)
        self.wait_until_any_may_be_lost(cluster)
        self.assertIn('witness=1', cluster.servers[3].ready_line())
        shown = cluster.must('status')
        self.assertIn('witness', shown.stdout)
        self.assertIn('any one may be lost', shown.stderr)
        listed = json.loads(cluster.must('-o', 'json', 'member', 'list').stdout)
        self.assertEqual([m['id'] for m in listed if m['witness']], [3])
        self.assertIn('nothing is wrong', cluster.must('explain').stdout)
        at_witness = ('-e', cluster.client[3])
        self.assertIn('is a witness', support.cli(*at_witness, 'snapshot').stderr)
        backup = support.cli(*at_witness, 'backup', os.path.join(cluster.folder, 'backup'))
        self.assertEqual(backup.returncode, 0, backup.stderr)  # of a member that has data
        self.assertIn('never leads', cluster.cli('leader', 'transfer', 3).stderr)
        cluster.servers[3].stop()
        for verb, said in (('verify', 'note: '), ('dump', 'position')):
            looked = support.cli('log', verb, '--data', cluster.data(3))
            self.assertEqual(looked.returncode, 0, looked.stderr)
            self.assertIn(said, looked.stdout + looked.stderr)

    def test_no_fault_tolerance_is_claimed_while_the_witness_rejects_a_follower(self):
        cluster = self.members(3)
        key = {who: os.path.join(cluster.folder, f'key-{who}') for who in (1, 2, 3, 'alice')}
        for path in key.values():
            self.assertEqual(support.cli('keygen', path).returncode, 0)

        def allow(member, peers):
            with open(f'{key[member]}.allow', 'w', encoding='ascii') as file:
                for who in (*peers, 'alice'):
                    with open(f'{key[who]}.pub', encoding='ascii') as public:
                        roles = 'peer' if who in peers else 'read,write,admin'
                        file.write(f'{public.read().strip()} n{who} {roles}\n')

        for member in (1, 2, 3):
            allow(member, (1, 2, 3))
        plain = cluster.server
        cluster.server = lambda n, *more: plain(n, '--set', f'security.key={key[n]}.key',
                                                '--set', f'security.allow={key[n]}.allow', *more)
        keys = {'RAFTCS_KEY': f"{key['alice']}.key",
                'RAFTCS_SERVER_KEY': ','.join(f'{key[n]}.pub' for n in (1, 2, 3))}
        with unittest.mock.patch.dict(os.environ, keys):
            cluster.found((1, 2, 3), witness=3)
            self.wait_until_any_may_be_lost(cluster)
            leader = cluster.leader()
            allow(3, (leader, 3))
            cluster.servers[3].stop()
            cluster.servers[3].start()
            cut = f'member {3 - leader} cannot connect to member 3'
            cluster.wait('the warning', lambda: cut in cluster.cli('status', '--check').stdout)
            self.assertNotIn('any one may be lost', cluster.must('status').stderr)
            self.assertIn(cut, cluster.cli('explain').stdout)
            allow(3, (1, 2, 3))
            cluster.servers[3].process.send_signal(signal.SIGHUP)
            self.wait_until_any_may_be_lost(cluster)
            cluster.servers[cluster.leader()].kill()
            cluster.must('kv', 'put', 'after', 'a loss', timeout_ms=20000)

    def test_explain_says_why_an_outdated_member_cannot_lead(self):
        cluster = self.members()
        cluster.found((1, 2, 3), witness=3)
        self.wait_until_any_may_be_lost(cluster)
        leader = cluster.leader()
        cluster.servers[3 - leader].kill()
        cluster.must('kv', 'put', 'only', 'here', timeout_ms=20000)
        backup = cluster.must('backup', os.path.join(cluster.folder, 'backup'))
        self.assertNotIn('behind the leader', backup.stderr)  # the witness is not asked
        cluster.servers[leader].kill()
        cluster.servers[3 - leader].launch()
        cause = f'member {3 - leader} lacks acknowledged writes'
        cluster.wait('the cause', lambda: cause in cluster.cli('explain').stdout)

    def test_invalid_witness_settings_are_refused(self):
        cluster = self.members(2)
        refused = support.run_server('--id', 1, '--data', cluster.data(1), '--witness')
        self.assertEqual(refused.returncode, 1)
        self.assertIn('server.join', refused.stderr)
        cluster.found()
        cluster.servers[1].stop()
        refused = support.run_server('--id', 1, '--data', cluster.data(1), '--witness')
        self.assertIn('without server.witness', refused.stderr)


if __name__ == '__main__':
    unittest.main(verbosity=2)
