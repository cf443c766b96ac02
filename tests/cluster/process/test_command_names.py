#!/usr/bin/env python3
"""A command with an idempotency key runs once, across processes, retries and leader changes."""
import hashlib
import unittest

from rig import suite, support
from raftcs.errors import InvalidArgument
from raftcs.queue import Queue


class CommandNames(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(support.Cluster(3, plugins=('kv.so', 'queue.so')))
        cls.cluster.leader()

    def cli(self, *arguments, code=0):
        result = self.cluster.cli(*arguments)
        self.assertEqual(result.returncode, code, (arguments, result.stdout, result.stderr))
        return result.stdout.strip() if code == 0 else result.stderr

    def test_a_command_runs_once(self):
        incr = ('kv', 'incr', 'orders', '--name', 'order-4711')
        together = [self.cluster.start_cli(*incr) for _ in range(8)]
        self.assertEqual({process.communicate(timeout=60)[0] for process in together}, {'1\n'})
        leader = self.cluster.leader()
        self.cluster.servers[leader].kill()
        self.assertEqual(self.cli(*incr), '1')
        self.cluster.servers[leader].start()
        self.assertEqual(self.cli('kv', 'incr', 'orders', '--name', 'order-4712'), '2')
        self.assertIn('this idempotency key was used for another command',
                      self.cli(*incr, '--by', '2', code=1))
        self.assertEqual(self.cli('kv', 'get', 'orders'), '2')

    def test_only_part_numbers_may_exceed_the_length_of_a_key(self) -> None:
        kv = suite.kv.Kv(self.enterContext(suite.raftcs.Client(
            {'client.endpoints': f'tcp://{self.cluster.endpoints}'})))
        longest = 'é' * 64
        for count, key in enumerate((longest + '/2', longest + '/10', longest + '/2/2'), 1):
            self.assertEqual(kv.incr('parts', name=key), count)
            self.assertEqual(kv.incr('parts', name=hashlib.sha256(key.encode()).hexdigest()), count)
        for key in (longest + '/', longest + '2', longest + '/x', longest + 'k/2', '1' * 129):
            with self.subTest(key), self.assertRaises(InvalidArgument):
                kv.incr('parts', name=key)

    def test_a_job_is_put_once(self):
        self.cli('queue', 'create', 'mail')
        put = ('queue', 'put', 'mail', 'to alice', '--name', 'welcome alice')
        self.assertEqual(self.cli(*put), self.cli(*put))
        self.assertIn('waiting\t1\n', self.cli('queue', 'stats', 'mail') + '\n')

    def test_python_and_the_command_line_share_idempotency_keys(self):
        """Python sends strings as bytes and the command line as text, yet the commands match."""
        client = self.enterContext(suite.raftcs.Client(
            {'client.endpoints': f'tcp://{self.cluster.endpoints}'}))
        kv, queue = suite.kv.Kv(client), Queue(client)
        self.cli('kv', 'put', 'city', 'Köln', '--name', 'put')
        version = kv.put('city', 'Köln', name='put')
        self.cli('kv', 'append', 'city', '!', '--name', 'append')
        self.assertGreater(kv.append('city', '!', name='append'), version)
        self.assertEqual(kv.get('city'), b'K\xc3\xb6ln!')
        self.cli('kv', 'cas', 'city', '--expect', 'Köln!', '--value', 'Bonn', '--name', 'cas')
        self.assertTrue(kv.cas('city', 'Köln!', 'Bonn', name='cas'))
        self.cli('kv', 'del', 'city', '--name', 'del')
        self.assertTrue(kv.delete('city', name='del'))
        self.assertEqual(self.cli('kv', 'incr', 'n', '--by', '300', '--name', 'incr'), '300')
        self.assertEqual(kv.incr('n', 300, name='incr'), 300)
        self.cli('queue', 'create', 'post')
        put = ('queue', 'put', 'post', 'letter', '--priority', '3', '--name', 'letter')
        self.assertEqual(self.cli(*put),
                         str(queue.put('post', 'letter', priority=3, command_name='letter')))

    def test_invalid_idempotency_keys_are_refused(self):
        client = self.enterContext(suite.raftcs.Client(f'tcp://{self.cluster.endpoints}'))
        for name in ('', 'n' * 129):
            self.assertIn('an idempotency key has 1 to 128 bytes',
                          self.cli('kv', 'incr', 'n', '--name', name, code=2))
            with self.assertRaisesRegex(InvalidArgument, '1 to 128 bytes.*hash'):
                client.submit('kv', b'x', name=name)
        self.assertIn('--name is for commands', self.cli('call', 'kv', 'x', '--query', '--name',
                                                         'x', code=2))


if __name__ == '__main__':
    unittest.main(verbosity=2)
