"""A call that cannot start in time fails early, and does not run later.

Rates and delays are judged by the simulator and by `scripts/bench.sh spike`.
"""
import concurrent.futures
import time
import unittest
from pathlib import Path

from table_cluster import TableCluster, program, support

from gateway import Gateway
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
