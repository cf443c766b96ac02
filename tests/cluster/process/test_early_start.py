#!/usr/bin/env python3
"""A command that follows a cluster waits for it, unless waiting cannot help.

The commands for table services are in tests/cluster/tables/tools/test_tool_feed.py.
"""
import signal
import tempfile
import unittest
from pathlib import Path

from rig import support

WATCH, FOLLOW, WORK = ('kv', 'watch', 'a'), ('sql', 'follow', 't'), ('queue', 'work', 'jobs')


class EarlyStart(unittest.TestCase):
    def start(self, cluster, *words):
        process = self.enterContext(cluster.start_cli(*words, timeout_ms=500))
        self.addCleanup(process.kill)
        return process

    def says(self, stream, text):
        self.assertTrue(any(text in line for line in stream), f'it exited before: {text}')

    def test_commands_begin_when_the_cluster_is_back(self):
        cluster = self.enterContext(support.Cluster(1, plugins=('kv.so', 'sql.so', 'queue.so')))
        cluster.must('sql', 'create table t (a)')
        cluster.must('queue', 'create', 'jobs')
        cluster.servers[1].kill()
        waiting = [self.start(cluster, *words, '--count', 1) for words in (WATCH, FOLLOW, WORK)]
        archiver = self.start(cluster, 'backup', '--follow', Path(cluster.folder, 'archive'))
        for process in waiting:
            self.says(process.stderr, 'waiting for the cluster')
        self.says(archiver.stderr, 'retrying')
        cluster.servers[1].start()
        for process, text in zip(waiting, ('watching', 'following', 'working')):
            self.says(process.stderr, text)
        cluster.must('kv', 'put', 'a', 'news')
        cluster.must('sql', "insert into t values ('news')")
        cluster.must('queue', 'put', 'jobs', 'news')
        for process in waiting:
            self.says(process.stdout, 'news')
            self.assertEqual(process.wait(30), 0)
        self.says(archiver.stdout, 'backup at entry')

    def test_a_signal_or_a_time_limit_ends_the_wait(self):
        stopped = support.Cluster(1)
        self.addCleanup(stopped.__exit__)
        limited = [self.start(stopped, *words, 1) for words in (
            (*WATCH, '--for'), (*FOLLOW, '--for'), (*WORK, '--for'), (*WORK, '--idle'))]
        top = self.start(stopped, 'top', 'bank', '--times', 0, '-o', 'json')
        watch = self.start(stopped, *WATCH)
        self.says(top.stdout, 'health')
        self.says(watch.stderr, 'waiting for the cluster')
        for process in top, watch:
            process.send_signal(signal.SIGTERM)
            self.assertEqual(process.wait(30), 0)
        self.assertEqual([process.wait(30) for process in limited], [4] * 4)

    def test_a_refused_key_ends_the_wait(self):
        folder = Path(self.enterContext(tempfile.TemporaryDirectory(prefix='raftcs-test-')))
        for name in 'node', 'stranger':
            support.cli('keygen', folder / name).check_returncode()
        (folder / 'allow').write_text((folder / 'node.pub').read_text().strip() + ' node peer\n')
        cluster = self.enterContext(support.Cluster(1, settings=(
            f'security.key={folder}/node.key', f'security.allow={folder}/allow')))
        key = '--key', folder / 'stranger.key', '--server-key', folder / 'node.pub'
        commands = (WATCH, FOLLOW, WORK, ('table', 'follow', 'bank'),
                    ('invoke', 'bank', 'owner', '--watch', '--stale'))
        refused = [(self.start(cluster, *key, *words), 'does not allow the key')
                   for words in commands]
        for process, text in *refused, (self.start(cluster, *WATCH), 'asks for a key'):
            self.assertEqual(process.wait(60), 4, process.args)
            self.assertIn(text, process.stderr.read().splitlines()[-1])


if __name__ == '__main__':
    unittest.main()
