#!/usr/bin/env python3
"""The log of a stopped node is truncated. No node may treat it as complete."""
import json
import os
import re
import unittest

from rig import members, support
from rig.suite import raftcs

KEYS = 100


def current_segment(data):
    """Returns the current segment, and how many of its bytes are used."""
    dump = support.cli('log', 'dump', '--data', data)
    if dump.returncode != 0:
        raise AssertionError(dump.stderr)
    begun = [r for r in map(json.loads, dump.stdout.splitlines()) if r.get('begun')]
    return os.path.join(data, begun[-1]['file']), begun[-1]['end']


def accept_loss(server):
    """Expects that the server refuses to start, and adds the setting that its message gives."""
    status = server.launch().process.wait(30)
    found = re.search(r'the log is truncated: .*(storage\.accept_loss=[\w-]+)', server.text())
    if status != 1 or not found:
        raise AssertionError(f'exit status {status}: {server.text()}')
    server.arguments += ['--set', found[1]]
    return server


class LostEnd(unittest.TestCase):
    def cut(self, data, share):
        """Truncates the current segment to a fraction of its used size, and returns its path."""
        whole = support.cli('log', 'verify', '--data', data)
        self.assertEqual(whole.returncode, 0, whole.stdout)
        path, used = current_segment(data)
        os.truncate(path, int(used * share))
        verify = support.cli('log', 'verify', '--data', data)
        self.assertEqual(verify.returncode, 1, verify.stdout)
        self.assertIn(os.path.basename(path), verify.stdout + verify.stderr)
        current_segment(data)  # the remainder is still readable
        return path

    def put_keys(self, cluster):
        for i in range(KEYS):
            cluster.must('kv', 'put', f'key-{i}', f'value {i}')

    def missing(self, cluster):
        there = dict(line.split('\t') for line in cluster.must('kv', 'dump').stdout.splitlines())
        return [i for i in range(KEYS) if there.get(f'key-{i}') != f'value {i}']

    def test_PS_14_with_an_older_node_it_does_not_outvote_what_was_acknowledged(self):
        with members.Members(3) as c:
            c.found((1, 2, 3))
            c.leader()
            c.servers[1].stop()
            self.put_keys(c)
            c.must('-o', 'json', 'leader', 'show')
            c.servers[2].stop()
            c.servers[3].stop()
            path = self.cut(c.data(3), 0.5)
            c.servers[1].start()
            c.servers[3].start()
            c.servers[3].says(f'{path} at offset ', 'the last good entry is')
            # These two lack acknowledged entries, so they must not serve without the third.
            alone = c.cli('kv', 'get', 'key-0', timeout_ms=4000)
            self.assertNotEqual(alone.returncode, 0, alone.stdout)
            c.servers[2].start()
            self.assertEqual(self.missing(c), [])
            c.wait('it is a voter again', lambda: c.roles().get(3) == 'voter' and
                   c.status(3).get('standing') == 'voter')
            c.must('-o', 'json', 'status', '--converged', timeout_ms=60000)

    def test_PS_14_a_single_node_starts_only_after_that_loss_is_accepted(self):
        with members.Members(1) as c:
            c.found()
            client = self.enterContext(raftcs.Client({'client.endpoints': c.endpoints(),
                                                      'client.session_timeout_ms': 600_000}))
            client.wait_connected(60)
            self.put_keys(c)
            issued = c.status(1)['commit']
            self.assertGreater(c.status(1)['sessions'], 0)
            client.close(keep_session=True)
            c.servers[1].stop()
            path = self.cut(c.data(1), 0.5)
            before = sorted(os.listdir(c.data(1))), os.path.getsize(path)
            accept_loss(c.servers[1])
            self.assertEqual((sorted(os.listdir(c.data(1))), os.path.getsize(path)), before)
            c.servers[1].start()
            c.leader()
            self.assertGreater(c.status(1)['first_index'], issued)
            self.assertEqual(c.status(1)['sessions'], 0)
            c.servers[1].says(path, 'the last good entry is', 'may be missing')
            self.assertIn(path, c.status(1)['health'])
            missing = self.missing(c)
            self.assertTrue(0 < len(missing) < KEYS, missing)
            self.assertEqual(missing, list(range(missing[0], KEYS)), 'what is there is a beginning')
            self.put_keys(c)
            c.servers[1].kill()
            c.servers[1].start()
            self.assertEqual(self.missing(c), [])
            self.assertEqual(c.status(1)['health'], 'ok')
            c.servers[1].stop()
            self.cut(c.data(1), 0.9)
            accept_loss(c.servers[1])  # the earlier value is still set

    def test_PS_14_an_initial_member_that_gained_peers_does_not_serve_alone(self):
        with members.Members(2) as c:
            c.found()
            c.add_voter(2)
            self.put_keys(c)
            for server in c.servers.values():
                server.stop()
            path = self.cut(c.data(1), 0.02)  # without the entry that made the other a member
            before = sorted(os.listdir(c.data(1)))
            line = c.servers[1].arguments
            refused = support.run_server(*line[line.index(support.SERVER) + 1:])
            self.assertEqual(refused.returncode, 1, refused.stderr)
            self.assertIn(path, refused.stderr)
            self.assertEqual(sorted(os.listdir(c.data(1))), before)


if __name__ == '__main__':
    unittest.main(verbosity=2)
