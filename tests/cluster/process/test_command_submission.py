#!/usr/bin/env python3
"""Commands on real processes: exactly once, in order, with an honest outcome; the command line
under failures; ids and payloads that no library would send."""
import os
import statistics
import threading
import time
import unittest

from rig import suite, support
from rig.suite import errors, kv, raftcs, wait_for


class CommandSubmission(suite.Suite):
    def test_T_I02_a_command_reports_its_log_index(self):
        store = self.connected()
        call = kv.incr('T-I02')
        replies = [store.submit('kv', call.payload) for _ in range(5)]
        indexes = [reply.index for reply in replies]
        self.assertEqual(indexes, sorted(set(indexes)))
        self.assertGreater(indexes[0], 0)
        self.assertGreaterEqual(self.status(self.leader())['commit'], indexes[-1])

    def test_T_I03_a_follower_as_the_only_endpoint_leads_to_the_leader(self):
        leader = self.leader()
        for follower in self.followers(leader):
            config = {**self.config(), 'client.endpoints': self.cluster.addresses[follower]}
            with raftcs.Client(config) as client:
                self.assertGreater(kv.Kv(client).incr('T-I03'), 0)
                self.assertEqual(client.info().leader, leader)

    def test_T_I14_latencies_are_measured(self):
        # A measurement, not a bar: raftcs-bench has the numbers, a shared machine has none.
        client = self.connected()
        store, put, get = kv.Kv(client), [], []
        for i in range(200):
            begun = time.perf_counter()
            store.put('T-I14', str(i))
            middle = time.perf_counter()
            self.assertEqual(store.get('T-I14'), str(i).encode())
            put.append(middle - begun)
            get.append(time.perf_counter() - middle)
        for name, times in (('command', put), ('query', get)):
            print(f'{name}: median {statistics.median(times) * 1e3:.2f} ms, longest '
                  f'{max(times) * 1e3:.2f} ms of {len(times)}')
        self.assertEqual(len(put) + len(get), 400)

    def test_CMD19_pipelined_commands_are_applied_in_order(self):
        client = self.connected()
        pending = [client.start_submit('kv', kv.append('CMD-19', f'{i},').payload)
                   for i in range(300)]
        self.network.close_all(self.network.client[self.leader()])
        indexes = [p.result().index for p in pending]
        self.assertEqual(indexes, sorted(indexes))
        self.assertEqual(kv.Kv(client).get('CMD-19').decode(),
                         ''.join(f'{i},' for i in range(300)))

    def test_CMD17_each_failure_has_its_own_error(self):
        client = self.connected()
        with self.assertRaises(errors.NotFound) as gone:
            client.submit('no-such-service', b'x')
        self.assertEqual(gone.exception.outcome, suite.NOT_APPLIED)
        with self.assertRaises(errors.TooLarge):
            client.submit('kv', b'\0' * (1 << 21))
        with self.assertRaises(errors.NotFound):  # QRY-08: queries fail as clearly
            client.query('no-such-service', b'x')
        self.assertEqual(client.query('kv', b'\xc1').app_code, kv.MALFORMED)
        kv.Kv(client).put('word', 'letters')
        with self.assertRaises(kv.KvError):
            kv.Kv(client).incr('word')
        client.close()
        with self.assertRaises(errors.Closed):
            client.submit('kv', b'x')

    def test_CLI18_payloads_of_a_megabyte_work_and_larger_ones_fail_cleanly(self):
        client = self.connected()
        store = kv.Kv(client)
        value = bytes(1_000_000)
        store.put('CLI-18', value)
        self.assertEqual(store.get('CLI-18'), value)
        with self.assertRaises(errors.TooLarge):
            store.put('CLI-18', bytes(10_000_000))
        self.assertEqual(store.get('CLI-18'), value)


class CommandLine(suite.Suite):
    def cli(self, *arguments, **keywords):
        return self.cluster.cli(*arguments, **keywords)

    def test_T_K26_without_a_server_the_failure_is_clear_and_soon(self):
        nobody = support.free_ports(1)[0]
        begun = time.monotonic()
        put = support.cli('-e', f'127.0.0.1:{nobody}', 'kv', 'put', 'k', 'v', timeout_ms=1500)
        self.assertLess(time.monotonic() - begun, 30, 'the deadline of 1.5 s was not kept')
        self.assertEqual((put.returncode, put.stdout), (4, ''))
        self.assertTrue(put.stderr.strip())

    def test_T_K27_servers_killed_in_the_middle_of_a_set(self):
        # Nothing of the set's answer comes back, then there is nobody left to ask.
        leader = self.leader()
        link = self.network.client[leader]
        link.drop = lambda m: m.type == suite.RESPONSE
        put = self.cluster.start_cli('kv', 'put', 'T-K27', 'v', timeout_ms=4000)
        wait_for(lambda: link.count('dropped', suite.RESPONSE) > 0, 'the reply to be lost')
        for server in self.servers.values():
            server.kill()
        _, err = put.communicate(timeout=60)
        self.assertEqual(put.returncode, 3, err)  # unknown: it may have happened
        self.assertTrue(err.strip())
        self.network.heal()
        for server in self.servers.values():
            server.start()
        self.assertEqual(self.cli('kv', 'get', 'T-K27').stdout, 'v\n')

    def test_T_K32_five_parallel_clients(self):
        running = [self.cluster.start_cli('kv', 'count', 'T-K32', '--times', 40) for _ in range(5)]
        for process in running:
            _, err = process.communicate(timeout=90)
            self.assertEqual(process.returncode, 0, err)
        self.assertEqual(self.cli('kv', 'get', 'T-K32').stdout, '200\n')

    def test_T_K34_fifty_rapid_clients_leave_nothing(self):
        wait_for(lambda: not self.sessions(), 'earlier sessions to end')
        results, lock = [], threading.Lock()

        def some(first):
            for i in range(first, 50, 5):
                put = self.cli('kv', 'put', f'T-K34-{i}', 'v')
                with lock:
                    results.append((put.returncode, put.stderr))
        threads = [threading.Thread(target=some, args=(i,)) for i in range(5)]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
        self.assertEqual([r for r in results if r[0] != 0], [])
        self.assertEqual(len(results), 50)
        self.assertEqual(len(self.cli('kv', 'range', 'T-K34-', 'T-K34.').stdout.splitlines()), 50)
        for node in self.servers:
            wait_for(lambda node=node: not self.sessions(node), 'the sessions to end')

    def test_T_K35_the_logs_tell_no_trouble(self):
        for server in self.servers.values():
            server.stop()
            server.start()
        self.leader()
        self.assertEqual(self.cli('kv', 'put', 'T-K35', 'v').returncode, 0)
        self.assertEqual(self.cli('kv', 'get', 'T-K35').stdout, 'v\n')
        counters = [self.status(node)['counters'] for node in self.servers]
        self.assertGreaterEqual(sum(c['requests'] for c in counters), 1)
        self.assertGreaterEqual(sum(c['queries'] for c in counters), 1)
        for server in self.servers.values():
            self.assertEqual(server.stop(), 0)
            # One that is stopped here is missed, as it should be.
            bad = [x for x in server.text().splitlines()
                   if any(word in x.lower() for word in ('warning', 'error', 'critical'))
                   and 'is lost: unreachable for' not in x]
            self.assertEqual(bad, [], os.path.basename(server.log))
            server.start()


class OneServer(suite.Suite):
    """Nobody can take the lead from a server alone, however long its disk takes."""
    nodes = 1

    def test_CMD03_a_used_id_gives_the_first_reply_and_refuses_another_payload(self):
        raw = self.raw(self.leader())
        raw.hello()
        raw.opened()
        add = kv.incr('CMD-03').payload
        first = raw.request(1, add)
        self.assertEqual(raw.request(1, add), first)
        other = raw.request(1, kv.incr('CMD-03', 5).payload)
        self.assertEqual((other[0], other[3]), (suite.ERROR, errors.Misuse.default_status))
        self.assertEqual(raw.request(1, add), first, 'the misuse has changed something')
        self.assertEqual(kv.Kv(self.connected()).get('CMD-03'), b'1')

    def test_CMD05_ids_out_of_order_and_evicted_ones(self):
        raw = self.raw(self.leader())
        raw.hello()
        session = raw.opened()[3]
        add = kv.incr('CMD-05').payload
        for number in (3, 1, 2):
            self.assertEqual(raw.request(number, add, lowest=1)[0], suite.RESPONSE)
        row = self.sessions()[session.hex()]
        self.assertEqual((row['replies_cached'], row['highest_request']), (3, 3))  # SSM-12
        self.assertEqual(raw.request(4, add, lowest=4)[0], suite.RESPONSE)
        self.assertEqual(self.sessions()[session.hex()]['replies_cached'], 1)
        evicted = raw.request(2, add, lowest=2)  # everything below 4 was given up
        self.assertEqual((evicted[0], evicted[3]), (suite.ERROR, errors.Evicted.default_status))
        self.assertEqual(kv.Kv(self.connected()).get('CMD-05'), b'4')

    def test_CMD07_a_lowest_pending_above_the_id_is_refused(self):
        node = self.leader()
        raw = self.raw(node)
        raw.hello()
        raw.opened()
        before = self.status(node)['counters']['malformed_client_frames']
        raw.send(5, 1, 1, 2, 'kv', kv.incr('CMD-07').payload)
        raw.send(5, 1, 1, 0, 'kv', kv.incr('CMD-07').payload)
        wait_for(lambda: self.status(node)['counters']['malformed_client_frames'] == before + 2,
                 'both frames to be counted')
        self.assertEqual(raw.request(1, kv.incr('CMD-07').payload)[0], suite.RESPONSE)
        self.assertEqual(kv.Kv(self.connected()).get('CMD-07'), b'1')

    def test_CMD13_a_session_that_ended_leaves_nothing_behind(self):
        raw = self.raw(self.leader())
        raw.hello()
        raw.opened()
        raw.send(8, 1).receive(suite.CLOSED)
        answer = raw.request(1, kv.incr('CMD-13').payload)
        self.assertEqual((answer[0], answer[2]), (suite.CLOSED, 3), answer)
        self.assertIsNone(kv.Kv(self.connected()).get('CMD-13'))

    def test_SRQ06_acknowledgements_of_pushes_never_sent_change_nothing(self):
        raw = self.raw(self.leader())
        raw.hello()
        session = raw.opened()[3].hex()
        raw.send(7, 1, 1000)
        self.assertEqual(raw.request(1, kv.watch('SRQ-06').payload)[0], suite.RESPONSE)
        kv.Kv(self.connected()).put('SRQ-06', 'x')
        self.assertEqual(raw.receive(73)[2], 1, 'the first push has number 1')
        row = self.sessions()[session]
        self.assertEqual((row['last_push'], row['acked_push']), (1, 0))


if __name__ == '__main__':
    unittest.main(verbosity=2)
