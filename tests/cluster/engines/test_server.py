#!/usr/bin/env python3
"""The server in examples/rocksdb answers Redis's clients in order, with bounded buffers. It stays
linearizable and applies each write once while members are killed, stop and join."""
import contextlib
import ctypes
import itertools
import re
import socket
import subprocess
import threading
import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from cluster.engines.servers import Connection, ServerCluster, encode
from cluster.engines.stores import StoreTest
from rig.support import wait_until


def rows_of(database):
    """The keys of a closed database, through RocksDB's C API."""
    library = ctypes.CDLL('librocksdb.so')

    def call(name, *arguments, result=ctypes.c_void_p):
        function = getattr(library, f'rocksdb_{name}')
        function.restype = result
        returned = function(*arguments)
        return ctypes.c_void_p(returned) if result is ctypes.c_void_p else returned

    error, size, keys = ctypes.c_char_p(), ctypes.c_size_t(), []
    opened = call('open_for_read_only', call('options_create'), bytes(database), 0,
                  ctypes.byref(error))
    assert opened, error.value
    rows = call('create_iterator', opened, call('readoptions_create'))
    call('iter_seek_to_first', rows)
    while call('iter_valid', rows, result=ctypes.c_bool):
        key = call('iter_key', rows, ctypes.byref(size))
        keys.append(ctypes.string_at(key, size.value))
        call('iter_next', rows)
    call('iter_destroy', rows)
    call('close', opened)
    return keys


class Counting:
    """Two clients at each member increment one counter and read it, in pipelines."""

    def __init__(self, cluster, nodes):
        self.cluster, self.nodes = cluster, nodes
        self.lock, self.stop = threading.Lock(), threading.Event()
        self.counts = []  # the replies to INCR
        self.unknown = 0  # increments whose connection broke
        self.seen = 0  # the highest value in any reply
        self.rounds = dict.fromkeys(nodes, 0)

    def __enter__(self):
        self.pool = ThreadPoolExecutor(2 * len(self.nodes))
        self.clients = [self.pool.submit(self.run, node) for node in 2 * self.nodes]
        return self

    def __exit__(self, *_):
        self.stop.set()
        self.pool.shutdown()
        for client in self.clients:
            client.result()

    def run(self, node):
        while not self.stop.wait(0.05):
            with contextlib.suppress(ConnectionError), \
                    contextlib.closing(Connection(self.cluster.port[node])) as connection:
                while not self.stop.is_set():
                    self.round(connection)
                    with self.lock:
                        self.rounds[node] += 1

    def round(self, connection):
        with self.lock:
            least = self.seen
            self.unknown += 2
        connection.socket.sendall(encode(('GET', 'n'), ('INCR', 'n'), ('INCR', 'n'), ('GET', 'n')))
        for is_write in (False, True, True, False):
            value = int(connection.reply() or 0)  # an error reply fails the test here
            if value < least + is_write:
                raise AssertionError(f'got {value} after {least}; is a write: {is_write}')
            least = value
            with self.lock:
                self.seen = max(self.seen, value)
                self.unknown -= is_write
                self.counts += [value] * is_write

    def await_progress(self):
        goals = {node: rounds + 10 for node, rounds in self.rounds.items()}
        wait_until(lambda: any(client.done() for client in self.clients) or
                   all(self.rounds[node] >= goals[node] for node in goals), 'replies everywhere')
        for client in self.clients:
            if client.done():
                client.result()


class Server(StoreTest):
    def cluster(self, members, spare=0):
        self.c = self.use(ServerCluster(members + spare))
        self.c.found(tuple(range(1, members + 1)))
        return self.c

    def connect(self, node=1):
        return self.enterContext(contextlib.closing(Connection(self.c.port[node])))

    def test_commands_one_by_one_and_in_a_pipeline(self):
        self.cluster(1)
        key, value = b'a key\r\n\0', bytes(range(256))
        not_a_number = '-ERR value is not an integer or out of range'
        unknown = '-ERR unknown command, or wrong number of arguments'
        calls = [(('PING',), 'PONG'), (('GET', key), None), (('set', key, value), 'OK'),
                 (('gEt', key), value), (('INCR', key), not_a_number), (('SET', '', ''), 'OK'),
                 (('GET', ''), b''), (('INCR', 'n'), 1), (('INCR', 'n'), 2), (('GET', 'n'), b'2'),
                 (('SET', 'n', 2**63 - 1), 'OK'), (('INCR', 'n'), not_a_number),
                 (('TTL', 'n'), -1), (('TTL', 'none'), -2), (('EXPIRE', 'none', 5), 0),
                 (('EXPIRE', 'n', 2**63 - 1), '-ERR invalid expire time'),
                 (('EXPIREAT', 'n', 1), 1), (('GET', 'n'), None), (('INCR', 'n'), 1),
                 (('GET',), unknown), (('DEL',), unknown), (('FLUSHALL',), unknown),
                 (('DEL', key, 'none', 'n', 'n', ''), 3), (('GET', key), None)]
        requests, expected = zip(*calls)
        connection = self.connect()
        self.assertEqual(tuple(connection.call(*request) for request in requests), expected)
        self.assertEqual(tuple(connection.pipeline(*requests * 20)), expected * 20)
        connection.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        for byte in encode(*requests):
            connection.socket.sendall(bytes([byte]))
        connection.socket.shutdown(socket.SHUT_WR)
        self.assertEqual(tuple(connection.reply() for _ in requests), expected)
        self.assertEqual(connection.input.read(), b'')

    def test_a_malformed_request_closes_only_its_connection(self):
        self.cluster(1)
        other = self.connect()
        for bad in (b'GET a\r\n', b'*0\r\n', b'*-1\r\n', b'*1025\r\n', b'*1\r\n$1\r\nabc',
                    b'*1\r\n$' + b'9' * 30, b'*1\r\n$2000000\r\n'.ljust(1 << 20, b'x')):
            connection = self.connect()
            connection.socket.sendall(bad)
            self.assertRegex(connection.reply(), '^-ERR Protocol error', bad[:20])
            self.assertEqual(connection.input.read(), b'')
        self.assertEqual(other.call('SET', 'a', b'x' * 1_000_000), 'OK')

    def test_a_client_that_does_not_read_takes_little_memory(self):
        c = self.cluster(1)

        def peak_mib():
            status = Path(f'/proc/{c.servers[1].process.pid}/status').read_text()
            return int(re.findall(r'VmHWM:\s*(\d+)', status)[0]) >> 10

        slow, other, value = self.connect(), self.connect(), b'x' * 500_000
        self.assertEqual(slow.pipeline(('SET', 'a', value), ('GET', 'a')), ['OK', value])
        before = peak_mib()
        slow.socket.sendall(encode(*[('GET', 'a')] * 600, ('INCR', 'n')))
        for _ in range(50):
            self.assertIsNone(other.call('GET', 'n'))
        self.assertTrue(all(slow.reply() == value for _ in range(600)))
        self.assertEqual(slow.reply(), 1)
        self.assertLess(peak_mib() - before, 100)  # the replies have 300 MB

    def test_keys_expire_without_further_commands_and_after_restarts(self):
        c = self.cluster(3)
        hour = int(time.time()) + 3600
        self.assertEqual(self.connect(1).pipeline(
            ('SET', 'px', 1, 'PX', 300), ('INCR', 'px'),
            ('SET', 'kept', 1, 'PX', 300), ('SET', 'kept', 2),
            ('SET', 'extended', 1, 'PX', 300), ('EXPIRE', 'extended', 3600),
            ('SET', 'exat', 1, 'EXAT', hour), ('SET', 'at', 1), ('EXPIREAT', 'at', hour)),
            ['OK', 2, 'OK', 'OK', 'OK', 1, 'OK', 'OK', 1])
        reader = self.connect(2)
        wait_until(lambda: reader.call('GET', 'px') is None, 'the expiry')
        deadline = int(time.time()) + 4
        self.assertEqual(reader.pipeline(('SET', 'soon', 1), ('EXPIREAT', 'soon', deadline)),
                         ['OK', 1])
        c.must('snapshot')
        for server in c.servers.values():
            server.kill()
        for server in c.servers.values():
            server.start()
        for node in c.servers:
            reader = self.connect(node)
            wait_until(lambda: reader.call('GET', 'soon') is None, 'the expiry after the restart')
            self.assertGreaterEqual(time.time(), deadline)
            self.assertEqual(reader.pipeline(('GET', 'kept'), ('TTL', 'kept')), [b'2', -1])
            for key in ('extended', 'exat', 'at'):
                self.assertIn(reader.call('TTL', key), range(3300, 3600))

    def test_the_timer_deletes_expired_keys(self):
        c = self.cluster(1)
        connection = self.connect()
        for first in range(0, 2500, 100):
            connection.pipeline(*[('SET', n, 'x', 'PX', 500) for n in range(first, first + 100)])
        connection.pipeline(('SET', 'kept', 1, 'EX', 3600), ('SET', 'kept', 2),
                            ('SET', 'later', 1, 'EX', 3000), ('EXPIRE', 'later', 3600))

        def stored():
            c.must('snapshot')
            paths = Path(c.data(1)).glob('files-*-directory/checkpoint-*/files/db')
            return rows_of(max(paths, key=lambda path: int(path.parts[-3].split('-')[-2])))

        wait_until(lambda: len(stored()) == 4, 'the deletion')
        self.assertEqual([row[:1] + row[9:] if row.startswith(b't') else row for row in stored()],
                         [b'a', b'kkept', b'klater', b'tlater'])

    def test_the_tools_of_redis(self):
        c = self.cluster(3)
        for node in c.servers:
            subprocess.run(['redis-benchmark', '-p', str(c.port[node]), '-q', '-n', '480', '-c',
                            '10', '-P', '4', '-t', 'set,get,incr,ping_mbulk'],
                           check=True, capture_output=True, timeout=120)
        count = subprocess.check_output(
            ['redis-cli', '-p', str(c.port[1]), 'GET', 'counter:__rand_int__'], timeout=60)
        self.assertEqual(int(count), 3 * 480)

    def check(self, load, nodes):
        self.assertEqual(len(set(load.counts)), len(load.counts))
        finals = {int(self.connect(node).call('GET', 'n')) for node in nodes}
        self.assertEqual(len(finals), 1)
        self.assertIn(finals.pop(), range(max(load.counts), len(load.counts) + load.unknown + 1))
        self.c.must('status', '--converged')

    def test_kills_of_the_leader_under_load(self):
        c = self.cluster(3)
        with Counting(c, (1, 2, 3)) as load:
            for lease, _ in itertools.product(('off', '400ms'), range(2)):
                c.must('leader', 'lease', lease)
                load.await_progress()
                leader = c.leader()
                c.servers[leader].kill()
                c.servers[leader].start()
                load.await_progress()
        self.check(load, (1, 2, 3))

    def test_requests_wait_until_a_new_cluster_has_the_service(self):
        self.c = c = self.use(ServerCluster(2))
        c.found((1, 2), late=2)
        reader, writer = self.connect(), self.connect()
        reader.socket.sendall(encode(('GET', 'a')))
        writer.socket.sendall(encode(('INCR', 'n')))
        c.servers[2].start()
        self.assertEqual((reader.reply(), writer.reply()), (None, 1))

    def test_a_paused_leader_serves_no_old_value(self):
        c = self.cluster(3)
        for count, lease in enumerate(('off', '400ms'), 1):
            c.must('leader', 'lease', lease)
            leader = c.leader()
            reader, writer = self.connect(leader), self.connect(leader % 3 + 1)
            self.assertEqual(int(reader.call('GET', 'n') or 0), count - 1)
            c.servers[leader].pause()
            self.assertEqual(writer.call('INCR', 'n'), count)
            reader.socket.sendall(encode(('GET', 'n')))
            c.servers[leader].go_on()
            self.assertEqual(reader.reply(), b'%d' % count)

    def test_joining_and_stopping_under_load(self):
        c = self.cluster(1, spare=2)
        with Counting(c, (1,)) as load:
            load.await_progress()
            for node in (2, 3):
                c.start_joining(node)
                c.in_cluster.add(node)
        self.assertEqual(c.roles(), dict.fromkeys((1, 2, 3), 'voter'))
        self.check(load, (1, 2, 3))
        self.assertEqual(self.connect(3).call('DEL', 'n'), 1)
        with Counting(c, (1, 2, 3)) as load:
            for server in c.servers.values():
                load.await_progress()
                self.assertEqual(server.stop(), 0)
                server.start()
            load.await_progress()
        self.check(load, (1, 2, 3))

    def test_without_a_majority_requests_fail_and_a_stop_ends(self):
        self.c = c = self.use(ServerCluster(3))
        c.settings.append('client.request.timeout_ms=3000')
        c.found((1, 2, 3))
        connection = self.connect()
        wait_until(lambda: connection.call('SET', 'a', 1) == 'OK', 'a leader')
        for node in (2, 3):
            c.servers[node].kill()
        replies = connection.pipeline(('GET', 'a'), ('GET', 'a'), ('INCR', 'a'), ('PING',))
        self.assertRegex('\n'.join(replies), r'^-ERR .+\n-ERR .+\n-(ERR|UNKNOWN) .+\nPONG$')
        connection.socket.sendall(encode(('GET', 'a')))
        self.assertEqual(c.servers[1].stop(), 0)


if __name__ == '__main__':
    unittest.main()
