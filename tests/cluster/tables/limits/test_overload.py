"""A call that cannot start in time fails early, and does not run later.

Rates and delays are judged by the simulator and by `scripts/bench.sh spike`.
"""
import concurrent.futures
import time
import unittest
from pathlib import Path

from rig.table_cluster import TableCluster, program, support
from rig.gateway import Gateway
from raftcs import errors

SERVICE = '''
    @raftcs.service('org.test.%s', timeout_ms=60_000)
    class Service:
        %s

        @raftcs.command
        def hold(self, ctx: raftcs.Context, path: str) -> None:
            open(path, 'w').close()
            while os.path.exists(path):
                time.sleep(0.01)

        @raftcs.command
        def work(self, ctx: raftcs.Context, number: int, ms: int) -> int:
            time.sleep(ms / 1000)
            self.rows[number] = ms
            return number

        @raftcs.query
        def look(self, number: int, ms: int) -> int:
            time.sleep(ms / 1000)
            return number

        @raftcs.query
        def done(self) -> list[int]:
            return [number for number in range(1000) if number in self.rows]
'''


class Overload(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(TableCluster(1))
        self.cluster.install(1, 'tables.run',
                             program(SERVICE % ('tables', 'rows = raftcs.Table(int, int)')))
        self.cluster.install(1, 'plain.run', program(SERVICE.replace(', timeout_ms=60_000', '') % (
            'plain', 'def __init__(self): self.rows = {}')))
        self.cluster.found()
        self.pool = self.enterContext(concurrent.futures.ThreadPoolExecutor(100))

    def service(self, name, timeout_ms=90_000):
        self.cluster.connect().service(name).done()
        client = self.cluster.connect(**{'client.request.timeout_ms': timeout_ms})
        return client.wait_connected(60).service(name)

    def flood(self, method, ms):
        """Returns the numbers of the calls that were shed."""
        calls = {number: self.pool.submit(method, number, ms) for number in range(1, 101)}
        shed = {number for number, call in calls.items()
                if isinstance(call.exception(), errors.Busy)}
        self.assertTrue(shed)
        return shed

    def test_an_expired_command_does_not_run(self):
        patient, hasty = self.service('tables'), self.service('tables', 2000)
        gate = Path(self.cluster.folder, 'gate')
        held = self.pool.submit(patient.hold, str(gate))
        support.wait_until(gate.exists, 'the slow command')
        self.assertRaises(errors.TimedOut, hasty.work, 1, 0)
        time.sleep(1)  # the server counts from the arrival
        gate.unlink()
        held.result()
        hasty.work(2, 0)
        self.assertEqual(patient.done(), [2])

    def test_shed_commands_are_not_applied(self):
        for name in 'tables', 'plain':
            patient = self.service(name)
            for _ in range(3):
                patient.work(0, 300)
            shed = self.flood(self.service(name, 3000).work, 300)
            patient.work(0, 0)
            self.assertFalse(shed.intersection(patient.done()), name)

    def test_a_backlog_with_time_to_spare_delays_no_other_service(self):
        plain = self.service('plain')
        for _ in range(3):
            plain.work(0, 100)
        list(self.pool.map(plain.work, range(20), [100] * 20))
        self.assertEqual(self.cluster.status(1)['counters']['refused']['commands']['delay'], 0)

    def test_one_slow_command_sheds_no_quick_ones(self):
        tables, gate = self.service('tables', 12_000), Path(self.cluster.folder, 'gate')
        self.pool.submit(tables.hold, str(gate))
        support.wait_until(gate.exists, 'the slow command')
        quick = self.pool.map(tables.work, range(3), [0] * 3)
        time.sleep(6.5)
        gate.unlink()
        self.assertEqual(list(quick), [0, 1, 2])

    def test_a_method_that_overruns_is_not_taken_for_overload(self):
        self.cluster.install(1, 'brief.run', program(SERVICE.replace('60_000', '3000') % (
            'brief', 'rows = raftcs.Table(int, int)')))
        self.cluster.must('service', 'create', 'brief', 'org.test.brief')
        self.assertRaises(errors.TimedOut, self.service('brief', 2000).work, 1, 60_000)
        support.wait_until(lambda: "method 'work' failed" in self.cluster.servers[1].text(),
                           'the warning')

    def test_a_shed_retry_is_unknown_while_its_first_attempt_waits(self):
        tables, gate = self.service('tables'), Path(self.cluster.folder, 'gate')
        gateways = [self.enterContext(Gateway(self.cluster.endpoints(), '--timeout', timeout_ms))
                    for timeout_ms in (60_000, 6000)]

        def post(gateway, ms, **key):
            return gateway.ask('POST', '/v1/services/tables/work', f'{{"number": 1, "ms": {ms}}}',
                               Content_Type='application/json', **key).status

        for _ in range(2):  # so its next call is expected to be slow, and is shed after 3 s
            post(gateways[1], 1400)
        self.pool.submit(tables.hold, str(gate))
        support.wait_until(gate.exists, 'the slow command')
        attempts = [self.pool.submit(post, each, 0, Idempotency_Key='k') for each in gateways]
        time.sleep(4)
        gate.unlink()
        self.assertEqual(attempts[0].result(), 200)
        self.assertNotEqual(attempts[1].result(), 503)

    def test_queries_are_shed(self):
        for name in 'tables', 'plain':
            self.flood(self.service(name, 3000).look, 300)

    def test_a_batch_job_completes(self):
        for name in 'tables', 'plain':
            numbers = range(200)
            results = self.pool.map(self.service(name).work, numbers, [10] * len(numbers))
            self.assertEqual(list(results), list(numbers))

    def test_http_gets_a_definite_answer_and_health_shows_lasting_overload(self):
        patient = self.service('tables')
        gateway = self.enterContext(Gateway(self.cluster.endpoints(), '--timeout', 3000))

        def post(number):
            return gateway.ask('POST', '/v1/services/tables/work',
                               f'{{"number": {number}, "ms": 300}}', Idempotency_Key=f'k{number}',
                               Content_Type='application/json')

        def is_overloaded():
            before = patient.done()
            answers = list(self.pool.map(post, range(100)))
            shed = {number for number, answer in enumerate(answers) if answer.status == 503}
            self.assertTrue(shed)
            self.assertFalse(shed.intersection(before), 'a duplicate was shed')
            self.assertFalse(shed.intersection(patient.done()))
            return "service 'tables'. Calls fail" in self.cluster.status(1)['health']

        support.wait_until(is_overloaded, 'the warning')
        support.wait_until(lambda: self.cluster.status(1)['health'] == 'ok', 'its end')


if __name__ == '__main__':
    unittest.main()
