"""A table service behind the gateway: retries after deployments, recovery, and named schemas."""
import json
import shutil
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

from rig.table_cluster import TableCluster, program, support
from rig.gateway import Gateway

TILL = '''
    @dataclass
    class Payer:
        name: str

    @dataclass
    class Payment:
        payer: Payer
        problem: list[Payer]

    @dataclass
    class Report:
        problem: Payment

    @raftcs.service('org.test.till', timeout_ms=30_000)
    class Service:
        payments = raftcs.Table(int, int)

        @raftcs.command
        def pay(self, ctx: raftcs.Context, cents: int) -> int:
            assert cents > 0
            self.payments[len(self.payments)] = cents
            return len(self.payments)

        @raftcs.command
        def hold(self, ctx: raftcs.Context, marker: str) -> None:
            with open(marker + '.runs', 'a') as runs:
                runs.write('x')
            while not os.path.exists(marker):
                time.sleep(0.01)

        @raftcs.query
        def report_on(self, payer: Payer) -> list[Report]:
            return []
'''


class Calls(unittest.TestCase):
    def setUp(self) -> None:
        self.cluster = self.enterContext(TableCluster(2))
        self.cluster.install(1, 'till.run', program(TILL))
        self.cluster.found()
        self.server = self.cluster.servers[1]
        self.backup = Path(self.cluster.folder, 'backup')
        self.gateway = self.enterContext(Gateway(self.cluster.endpoints()))
        self.wait_for_payment('first', 1)

    def pay(self, key: str, method: str = 'pay', **arguments: int) -> tuple[int, Any]:
        answer = self.gateway.ask('POST', f'/v1/services/till/{method}', json.dumps(arguments),
                                  Idempotency_Key=key)
        return answer.status, answer.json()['result' if answer.status == 200 else 'outcome']

    def wait_for_payment(self, key: str, number: int) -> None:
        support.wait_until(lambda: self.pay(key, cents=5) == (200, number), f'payment {key}')

    def wait_for_health(self, status: int) -> None:
        support.wait_until(lambda: self.gateway.ask('GET', '/health').status == status, 'health')

    def restore(self) -> None:
        shutil.rmtree(self.cluster.data(1))
        self.cluster.servers[1] = self.cluster.server(1, '--restore', self.backup).start()

    def test_a_retry_is_not_refused_while_the_service_has_no_code(self) -> None:
        self.cluster.must('backup', self.backup)
        self.server.kill()
        (self.cluster.folder_of(1) / 'till.run').unlink()
        self.restore()
        self.gateway = self.enterContext(Gateway(self.cluster.endpoints()))
        support.wait_until(lambda: self.gateway.ask('GET', '/v1/services/till').status == 500,
                           'the missing code')
        self.assertEqual(self.pay('first', cents=5), (504, 'unknown'))
        self.assertEqual(self.cluster.cli('invoke', 'till', 'pay', 5, '--name', 'a').returncode, 3)
        self.cluster.install(1, 'till.run', program(TILL))
        self.wait_for_payment('first', 1)

    def test_a_call_that_does_not_fit_the_code_is_refused_only_if_its_key_is_unused(self) -> None:
        # The gateway sees the same after a deployment has removed a method or an argument.
        self.assertEqual(self.pay('first', 'removed', cents=5), (504, 'unknown'))
        self.assertEqual(self.pay('first', removed=5), (504, 'unknown'))
        self.assertEqual(self.pay('second', 'removed', cents=5), (404, 'refused'))
        self.assertEqual(self.pay('second', removed=5), (400, 'refused'))
        self.assertEqual(self.pay('second', cents=0), (500, 'refused'))
        self.assertEqual(self.pay('second', cents=5), (200, 2))
        self.cluster.must('service', 'rename', 'till', 'other')
        self.assertEqual(self.pay('first', cents=5), (404, 'unknown'))

    def test_the_gateway_follows_a_restore_and_a_forced_cluster(self) -> None:
        self.gateway.ask('PUT', '/v1/kv/a', 'kept')
        self.cluster.must('backup', self.backup)
        self.wait_for_payment('lost', 2)
        self.gateway.ask('PUT', '/v1/kv/a', 'lost')
        with self.gateway.stream('/v1/kv/?watch=1') as events:
            events.socket.settimeout(90)
            events.until('current')
            self.server.kill()
            self.wait_for_health(503)
            self.restore()
            self.wait_for_health(200)
            self.assertEqual(events.until('current')[0],
                             [('reset', None, None), ('put', 'a', 'kept')])
        self.wait_for_payment('second', 2)

        self.cluster.install(2, 'till.run', program(TILL))
        self.cluster.add_voter(2)
        for server in self.cluster.servers.values():
            server.kill()
        forced = support.cli('force-new-cluster', '--data', self.cluster.data(1), '--yes')
        self.assertEqual(forced.returncode, 0, forced.stderr)
        self.cluster.servers[1] = self.server.start()
        self.wait_for_payment('third', 3)
        self.wait_for_payment('first', 1)

    def test_a_slow_service_delays_no_other_and_runs_no_expired_command(self) -> None:
        marker = f'{self.cluster.folder}/released'
        self.gateway = self.enterContext(Gateway(self.cluster.endpoints(), '--timeout', 6000))

        def hold(_: int) -> int:
            body = json.dumps({'marker': marker})
            return int(self.gateway.ask('POST', '/v1/services/till/hold', body).status)

        with ThreadPoolExecutor(16) as pool:
            statuses = list(pool.map(hold, range(16)))
        self.assertEqual(set(statuses), {504})  # a refusal must follow the running command
        self.assertEqual(self.gateway.ask('POST', '/v1/kv/visits/incr').status, 200)
        Path(marker).touch()
        self.wait_for_payment('second', 2)
        self.assertEqual(Path(marker + '.runs').read_text(), 'x')

    def test_each_record_has_one_named_schema(self) -> None:
        document = self.gateway.ask('GET', '/v1/services/till/openapi.json').json()
        schemas = document['components']['schemas']
        self.assertEqual(set(schemas),
                         {'Problem', 'PayerInput', 'Payer', 'Problem2', 'ReportOnResultItem'})
        payer = {'$ref': '#/components/schemas/Payer'}
        self.assertEqual(schemas['Problem2']['properties'],
                         {'payer': payer, 'problem': {'type': 'array', 'items': payer}})


if __name__ == '__main__':
    unittest.main()
