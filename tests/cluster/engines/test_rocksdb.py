#!/usr/bin/env python3
"""examples/rocksdb loses no acknowledged command and applies none twice: through kills, transfers
and a flipped bit. test_disks.py adds power cuts and a full disk."""
import glob
import os
import signal
import unittest

from cluster.engines.stores import IN_PROCESS, StoreCluster, StoreTest
from rig import support
from rig.support import wait_until


class Isolated(StoreTest):
    def cluster(self, count, settings=()):
        return self.use(StoreCluster(count, 'rocksdb', 'store', self.SETTINGS + settings))

    def test_commands_and_refusals(self):
        c = self.cluster(1)
        c.found()
        for call, expected in (('put a b c', (0, b'')), ('get a', (0, b'b c')),
                               ('incr a', (3, b'not a counter')), ('delete a', (0, b'')),
                               ('get a', (2, b'no such key')), ('incr a', (0, b'1')),
                               ('put a 9223372036854775807', (0, b'')),
                               ('incr a', (3, b'not a counter'))):
            send = c.caller.query if call.startswith('get') else c.caller.submit
            reply = send('store', call.encode())
            self.assertEqual((reply.app_code, reply.data), expected, call)
        for call in (b'', b'put', b'incr ', b'get a'):
            self.assertEqual(c.caller.submit('store', call).app_code, 1, call)

    def test_queries_during_commands(self):
        c = self.cluster(1)
        c.found()
        c.read_while_writing()

    def test_kills_and_a_new_member_under_load(self):
        c = self.cluster(4, ('snapshot.trailing_entries=0',))
        c.found((1, 2, 3))
        with c.writing() as await_rounds:
            for victims in ('leader', 'plugin', 'all'):
                await_rounds(24)
                c.snapshot()
                await_rounds(24)
                if victims == 'plugin':
                    for process in c.processes(c.leader())[1:]:
                        os.kill(process, signal.SIGKILL)
                    continue
                nodes = (1, 2, 3) if victims == 'all' else (c.leader(),)
                for node in nodes:
                    c.servers[node].kill()
                for node in nodes:
                    c.servers[node].start()
            c.add_voter(4)
            await_rounds(24)
        c.check(1, 2, 3, 4)
        c.servers[4].says('received the snapshot')

    def test_the_tables_of_ascending_keys_are_merged(self):
        c = self.cluster(1)
        c.found()
        for number in range(16):
            c.call(f'put key-{number:02} value')
            c.snapshot()

        def open_tables():
            links = [os.path.realpath(path) for process in c.processes(1)
                     for path in glob.glob(f'/proc/{process}/fd/*')]
            return len({link for link in links if '.sst' in link})

        wait_until(lambda: 1 <= open_tables() <= 8, 'a compaction', 20)

    def flip_a_bit(self, c, node):
        """In a table of the stopped node's checkpoint. Its size and time stay, as after bit rot."""
        c.servers[node].stop()
        table = max(c.paths(node, 'checkpoint-*/files/db/*.sst'), key=os.path.getsize)
        before = os.stat(table)
        support.flip_byte(table, before.st_size // 2)
        os.utime(table, ns=(before.st_atime_ns, before.st_mtime_ns))
        return table

    def read_until_it_fails(self, c):
        self.assertEqual(c.ask('get rounds'), b'%d' % c.rounds)  # so the next are no timeouts
        self.assertTrue(any(c.cli('call', 'store', '--query', f'get key-{n}', '-o', 'json',
                                  timeout_ms=2000).returncode for n in range(c.rounds)))

    def test_a_flipped_bit_is_repaired_from_another_member(self):
        c = self.cluster(3, ('storage.scrub_mib_per_s=0',))
        c.found((1, 2, 3))
        c.write(8)
        c.must('status', '--converged')
        table = self.flip_a_bit(c, 2)
        c.servers[2].start()
        c.let_lead(2)
        self.read_until_it_fails(c)
        c.servers[2].says(f'{os.path.basename(table)} is corrupt')
        c.write(8)
        c.check(1, 2, 3)

    def test_a_single_node_keeps_its_corrupt_files(self):
        c = self.cluster(1, ('storage.scrub_mib_per_s=0',))
        c.found()
        c.write(8)
        table = self.flip_a_bit(c, 1)
        inode = os.stat(table).st_ino
        c.servers[1].start()
        self.read_until_it_fails(c)
        wait_until(lambda: c.cli('status', '--check').returncode != 0, 'an unhealthy node')
        c.servers[1].says(f'{os.path.basename(table)} is corrupt')
        c.clients.close()
        c.servers[1].stop()
        self.assertIn(inode, [os.stat(path).st_ino
                              for path in c.paths(1, 'checkpoint-*/files/db/*.sst')])


class InProcess(Isolated):
    SETTINGS = IN_PROCESS


if __name__ == '__main__':
    unittest.main()
