"""Table services with slow methods and full limits. The checks count calls, and measure no time."""
import os
import signal
import socket
import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from rig.table_cluster import TableCluster, program, raftcs, support

from raftcs.msgpack import pack, unpack
from rig.suite import Raw

SESSION_CONTINUED, SESSION_REJECTED, REQUEST_ERROR = 66, 67, 72
SOURCE = '''
    FOLDER = %r
    if os.path.exists(FOLDER + '/broken'):
        os._exit(3)

    def trace(text):
        with open(FOLDER + '/trace', 'a') as file:
            print(text, file=file)

    def block(text):
        trace(text)
        while not os.path.exists(FOLDER + '/open'):
            time.sleep(0.005)

    @raftcs.service('org.test.busy', timeout_ms=%d)
    class Service:
        log = raftcs.Table(int, int)
        carts = raftcs.Table(int, list[str])

        @raftcs.command
        def append(self, ctx: raftcs.Context, number: int) -> bytes:
            trace(number)
            self.log[len(self.log)] = number
            return bytes(1_000_000)

        @raftcs.command
        def work(self, ctx: raftcs.Context, text: str, seconds: float = 0.0,
                 load: bytes = b'') -> None:
            block(text)
            time.sleep(seconds)

        @raftcs.command
        def crash(self, ctx: raftcs.Context) -> None:
            open(FOLDER + '/broken', 'w').close()
            os._exit(9)

        @raftcs.command
        def set_timers(self, ctx: raftcs.Context, count: int) -> None:
            for number in range(count):
                ctx.after(1, str(number))

        @raftcs.command
        def buy(self, ctx: raftcs.Context, item: str) -> list[str]:
            self.carts[ctx.session] = self.carts.get(ctx.session, ['no hook']) + [item]
            return self.carts[ctx.session]

        @raftcs.query
        def numbers(self) -> list[int]:
            return list(self.log.values())

        @raftcs.query
        def read(self, blocks: bool) -> bool:
            if blocks:
                block('query')
            return blocks

        @raftcs.query
        def now(self, ctx: raftcs.Context) -> int:
            return ctx.now_ms

        def on_timer(self, ctx, name):
            block('timer')
            time.sleep(0.05)

        def on_session_start(self, ctx):
            self.carts[ctx.session] = []
'''


class Pressure(unittest.TestCase):
    def start(self, count=1, timeout_ms=120_000, settings=()):
        cluster = TableCluster(count, settings)
        self.addCleanup(cluster.__exit__)
        self.folder = Path(cluster.folder)
        (self.folder / 'trace').touch()
        self.addCleanup(self.open)
        nodes = range(1, count + 1)
        for node in nodes:
            cluster.install(node, 'busy.run', program(SOURCE % (str(self.folder), timeout_ms)))
        cluster.found(nodes)
        support.wait_until(lambda: 'busy' in cluster.cli('service', 'list').stdout, 'the service')
        return cluster

    def open(self):
        (self.folder / 'open').touch()

    def trace(self):
        return (self.folder / 'trace').read_text().split()

    def await_trace(self, text):
        support.wait_until(lambda: text in self.trace(), text)

    def client(self, cluster, **settings):
        client = cluster.connect(**settings)
        self.assertEqual(client.service('busy').buy('tea'), ['tea'])
        return client

    def send(self, cluster, client, *calls):
        """Returns when the node has received the calls."""
        def received():
            return cluster.status(1)['counters']['requests']
        before = received()
        started = [client.start_submit('busy', pack(call)) for call in calls]
        support.wait_until(lambda: received() >= before + len(calls), 'the calls')
        return started

    def test_a_full_reply_cache_keeps_the_order_and_causes_one_rerun_at_most(self):
        cluster = self.start()
        client = self.client(cluster)
        calls = self.send(cluster, client, ['work', 'gate'], *(['append', n] for n in range(80)))
        self.open()
        for number in range(80, 130):
            calls.pop(0).result()
            calls.append(client.start_submit('busy', pack(['append', number])))
        while calls:
            calls.pop(0).result()
        self.assertEqual(client.service('busy').numbers(), list(range(130)))
        self.assertLessEqual(max(map(self.trace().count, self.trace())), 2)

    def test_a_resumed_session_does_not_run_a_refused_command_after_a_later_one(self):
        cluster = self.start()
        first = self.client(cluster)
        calls = [('later', pack(['work', 'old'])), ('busy', pack(['work', 'new']))]
        server = cluster.servers[1].process
        server.send_signal(signal.SIGSTOP)
        os.waitid(os.P_PID, server.pid, os.WSTOPPED)
        started = [first.start_submit(*call) for call in calls]
        token = first.export_session()
        server.send_signal(signal.SIGCONT)
        self.assertRaises(raftcs.errors.NotFound, started[0].result)
        self.await_trace('new')
        cluster.must('service', 'create', 'later', 'org.test.busy')

        def is_told_to_wait():
            with self.assertRaises(raftcs.RaftcsError) as failure:
                second.wait_connected(0.1)
            return isinstance(failure.exception, raftcs.errors.Busy)

        with raftcs.Client({'client.endpoints': cluster.endpoints()}, session=token) as second:
            support.wait_until(is_told_to_wait, 'the postponed takeover')
            self.open()
            with self.assertRaisesRegex(raftcs.errors.PluginFailed, 'a later command had'):
                second.submit(*calls[0])
            second.submit(*calls[1])
        self.assertEqual(self.trace(), ['new'])

    def test_the_share_of_timers_does_not_shrink_with_more_clients(self):
        cluster = self.start()
        clients = [self.client(cluster) for _ in range(12)]
        clients[0].service('busy').set_timers(12)
        self.await_trace('timer')
        for client in clients:
            self.send(cluster, client, *[['work', 'command', 0.05]] * 20)
        self.open()
        support.wait_until(lambda: self.trace().count('timer') == 12, 'the timers')
        # Commands first make up for the time for which the first timer was blocked.
        between = ' '.join(self.trace()).split('timer')[2:-1]
        self.assertLess(sum(each.count('command') for each in between), 60)

    def test_no_command_is_admitted_behind_a_takeover(self):
        cluster = self.start()
        port = int(cluster.client[1].rsplit(':', 1)[1])
        raw, proof = Raw(port), os.urandom(16)
        self.addCleanup(raw.dealer.socket.close)
        raw.dealer.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        raw.hello()
        session = raw.opened(proof=proof, timeout_ms=60_000)[3]
        self.open()
        passed, later = pack(['work', 'old']), pack(['work', 'new'])
        self.assertEqual(raw.request(1, passed, service='later')[0], REQUEST_ERROR)
        self.assertEqual(raw.request(2, later, 1, service='busy')[0], REQUEST_ERROR)
        # The server reads both at once, so the retry comes before the takeover is applied.
        server = cluster.servers[1].process
        server.send_signal(signal.SIGSTOP)
        os.waitid(os.P_PID, server.pid, os.WSTOPPED)
        raw.send(3, 2, 8, session, proof, 0, 1 << 32 | 7).send(5, 1, 2, 1, 'busy', later)
        server.send_signal(signal.SIGCONT)
        self.assertEqual(raw.receive(SESSION_CONTINUED, SESSION_REJECTED)[0], SESSION_CONTINUED)
        cluster.must('service', 'create', 'later', 'org.test.busy')
        raw.request(1, passed, channel=2, service='later')
        raw.request(2, later, 1, channel=2, service='busy')
        self.assertEqual(self.trace(), ['old', 'new'])

    def test_a_command_passes_the_queues_of_timers_and_of_another_session(self):
        cluster = self.start()
        greedy, modest = self.client(cluster), self.client(cluster)
        greedy.service('busy').set_timers(40)
        self.await_trace('timer')
        calls = self.send(cluster, greedy, *[['work', 'greedy', 0.05]] * 30)
        calls += self.send(cluster, modest, ['work', 'modest'])
        self.open()
        calls[-1].result()
        self.assertLess(self.trace().index('modest'), 20)

    def test_the_commands_of_a_closed_session_do_not_run(self):
        cluster = self.start()
        leaving, staying = self.client(cluster), self.client(cluster)
        calls = self.send(cluster, leaving, *[['work', 'leaving', 0.03]] * 30)
        self.await_trace('leaving')
        for call in calls:
            call.cancel()
        leaving.close()
        self.open()
        for _ in range(3):
            staying.service('busy').work('staying')
        self.assertEqual(self.trace().count('leaving'), 1)

    def test_a_slow_query_delays_no_other(self):
        cluster = self.start()
        client = self.client(cluster)
        with ThreadPoolExecutor(8) as pool:
            try:
                slow = [pool.submit(client.service('busy').read, True) for _ in range(8)]
                self.await_trace('query')
                self.assertEqual(unpack(client.query('busy', pack(['numbers']), timeout=30).data),
                                 [])
            finally:
                self.open()
            self.assertTrue(all(each.result() for each in slow))

    def test_a_slow_service_leaves_room_for_the_others(self):
        cluster = self.start(settings=['limits.inflight_bytes=1048576'])
        cluster.must('service', 'create', 'other', 'org.test.busy')
        clients = [self.client(cluster) for _ in range(3)]
        calls = [self.send(cluster, each, ['work', 'large', 0, bytes(800_000)])
                 for each in clients[:2]]
        reply = clients[2].submit('other', pack(['buy', 'milk']), timeout=30)
        self.assertEqual(unpack(reply.data), ['milk'])
        self.open()
        for (call,) in calls:
            call.result()

    def test_the_start_hook_comes_first_after_a_timer_has_missed_its_deadline(self):
        cluster = self.start(timeout_ms=1500)
        self.client(cluster).service('busy').set_timers(1)
        self.await_trace('timer')
        self.assertEqual(cluster.connect().service('busy').buy('milk'), ['milk'])

    def test_a_worker_that_did_not_start_is_retried_without_a_call(self):
        cluster = self.start()
        with self.assertRaises(raftcs.errors.PluginFailed):
            self.client(cluster).service('busy').crash()
        self.assertEqual(cluster.fault(1, 'busy')['code'], 'plugin_unavailable')
        (self.folder / 'broken').unlink()
        support.wait_until(lambda: cluster.fault(1, 'busy') is None, 'a new worker')

    def test_the_time_of_linearizable_queries_never_goes_back(self):
        cluster = self.start(3)
        readers = [cluster.connect(node).service('busy') for node in (1, 2, 3)]
        times = []
        for _ in range(8):
            times += [reader.now() for reader in readers]
            time.sleep(0.08)  # the log is idle meanwhile
        self.assertEqual(times, sorted(times))
        self.assertGreater(len(set(times)), 3)


if __name__ == '__main__':
    unittest.main(verbosity=2)
