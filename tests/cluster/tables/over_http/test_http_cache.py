"""The gateway's cached descriptions save a request, and never change a response."""
import json
import random
import re
import unittest
import urllib.request
from typing import Any

from rig.table_cluster import TableCluster, program, support
from rig.gateway import Gateway

SOURCE = '''
    @dataclass
    class Pair:
        left: int
        right: int

    @raftcs.service('org.test.app')
    class Service:
        rows = raftcs.Table(int, int)

        @raftcs.command
        def moved(self, ctx: raftcs.Context, a: int, b: int) -> int:
            return a - b

        @raftcs.query
        def converted(self, value: str) -> str:
            return repr(value)

        @raftcs.query
        def labelled(self) -> tuple[int, int]:
            return (1, 2)

        @raftcs.query
        def gap(self, a: int = 1, b: int = 0) -> int:
            return a

        @raftcs.query
        def kind(self) -> int:
            return 1

        @raftcs.query
        def before(self) -> int:
            return 1

        @raftcs.command
        def add(self, ctx: raftcs.Context, text: str) -> int:
            self.rows[len(self.rows)] = 0
            return len(self.rows)

        @raftcs.query
        def echo(self, a: int, b: str = '', c: Pair | None = None) -> str:
            assert a != 0
            if a < 0:
                raise raftcs.Refused(7, 'negative')
            return repr((a, b, c))
'''
OLD = program(SOURCE)
NEW = program(SOURCE.replace('a: int, b: int', 'b: int, a: int').replace('value: str', 'value: int')
              .replace('tuple[int, int]', 'Pair').replace('(1, 2)', 'Pair(1, 2)')
              .replace('int = 1', 'int = 2').replace('before', 'after')
              .replace('query\n        def kind(self', 'command\n        def kind(self, ctx'))
DETERMINISTIC = program('''
    @raftcs.service('org.test.plain')
    class Service:
        @raftcs.command
        def moved(self, ctx: raftcs.Context, b: int, a: int) -> int:
            return a - b
''')
MOVED = '{"a": 5, "b": 3}'
# The method, the body, and the result or the status with the old and the new code.
CASES = [('moved', MOVED, 2, 2), ('converted', '["5"]', "'5'", '5'), ('converted', '[5]', 400, '5'),
         ('labelled', '', [1, 2], {'left': 1, 'right': 2}), ('gap', '{"b": 1}', 1, 2),
         ('kind', '', 1, 1), ('kind?min_index=1', '', 1, 400), ('after', '', 404, 1)]
UNCACHED = ' ' * 70_000  # A body of this size is always encoded from a fresh description.
PAYLOAD_BYTES = 4096


def post(gateway: Gateway, method: str, body: str, **headers: str) -> Any:
    return gateway.ask('POST', f'/v1/services/app/{method}', body, **headers).json()


def call(gateway: Gateway, method: str, body: str, **headers: str) -> Any:
    document = post(gateway, method, body, **headers)
    return document.get('result', document.get('status'))


class Cache(unittest.TestCase):
    def setUp(self) -> None:
        self.cluster = self.enterContext(TableCluster(1, [
            'plugins.hold_deployments=false', 'server.http_listen=127.0.0.1:0',
            f'limits.payload_bytes={PAYLOAD_BYTES}']))
        self.cluster.install(1, 'app.run', OLD)
        self.cluster.found()
        self.gateway = self.warm_gateway()

    def warm_gateway(self) -> Gateway:
        gateway = self.enterContext(Gateway(self.cluster.endpoints()))
        support.wait_until(lambda: gateway.ask('GET', '/v1/services/app').status == 200, 'the code')
        return gateway

    def deploy(self, code: bytes) -> None:
        self.cluster.install(1, 'app.run', code)
        self.cluster.must('deployment', 'wait', 'app', self.cluster.folder_of(1) / 'app.run',
                          timeout_ms=60_000)

    def count_calls(self, labels: str = '') -> int:
        address = re.findall(r'status page: (\S+)', self.cluster.servers[1].text())[-1]
        with urllib.request.urlopen(address + 'metrics', timeout=60) as answer:
            pattern = rf'raftcs_service_calls_total{{service="app".*{labels}.* (\d+)'
            return sum(map(int, re.findall(pattern, answer.read().decode())))

    def test_a_call_takes_one_request(self) -> None:
        totals = []
        for number in (1, 2):
            self.assertEqual(call(self.gateway, 'gap', ''), 1)
            self.assertEqual(call(self.gateway, 'add', '[""]'), number)
            support.wait_until(lambda: self.count_calls('"add"') == number, 'the metrics')
            totals.append(self.count_calls())
        self.assertEqual(totals[1] - totals[0], 2)

    def test_responses_equal_those_from_a_fresh_description(self) -> None:
        chance = random.Random(1)
        choices: dict[str, list[Any]] = {'a': [1, 2**40, '7', 3.0, 0, -1, None],
                                         'b': ['', 'é', 'text', 5],
                                         'c': [None, {'left': 1, 'right': 2}, {'left': 1}]}
        bodies = [json.dumps({name: chance.choice(values) for name, values in choices.items()
                              if chance.random() < 0.8}) for _ in range(60)]
        statuses = set()
        for body in [*bodies, '[1]', '[}', '5']:
            cached = post(self.gateway, 'echo', body)
            self.assertEqual(cached, post(self.gateway, 'echo', body + UNCACHED), body)
            statuses.add(cached.get('status', 200))
        self.assertEqual(statuses, {200, 400, 409, 500})
        # This call fits the limit only without a digest.
        self.assertEqual(call(self.gateway, 'add', json.dumps(['x' * (PAYLOAD_BYTES - 8)])), 1)

    def test_a_deployment_and_a_rollback(self) -> None:
        gateways = [self.warm_gateway() for _ in CASES]  # One call would refresh a shared cache.
        self.assertEqual(call(self.gateway, 'moved', MOVED, Idempotency_Key='k'), 2)
        for code in (NEW, OLD):
            self.deploy(code)
            for gateway, (method, body, old, new) in zip(gateways, CASES):
                self.assertEqual(call(gateway, method, body), new if code is NEW else old, method)
            self.assertEqual(call(self.gateway, 'moved', MOVED, Idempotency_Key='k'), 2)

    def test_another_service_takes_the_name(self) -> None:
        keyed = self.warm_gateway()
        self.cluster.install(1, 'plain.run', DETERMINISTIC)
        self.cluster.must('service', 'drop', 'app', '--yes')
        self.cluster.must('service', 'create', 'app', 'org.test.plain', timeout_ms=60_000)
        self.assertEqual(call(self.gateway, 'moved', MOVED), 2)
        self.assertEqual(call(keyed, 'moved', MOVED, Idempotency_Key='k'), 2)

    @unittest.skipUnless(support.EARLIER_BUILD, support.NO_EARLIER_BUILD)
    def test_a_program_with_an_earlier_library(self) -> None:
        release, gateway = support.EARLIER_BUILD, self.warm_gateway()
        prelude = (f'import sys\nsys.path.insert(0, "{release}/python")\n'
                   f'os.environ["RAFTCS_LIBRARY"] = "{release}/libraftcs.so"\nimport raftcs')
        self.deploy(NEW.replace(b'import raftcs', prelude.encode()))
        self.assertEqual(call(gateway, 'moved', MOVED), 2)
        self.assertIn(b'digest', gateway.ask('GET', '/v1/services/app').body)


if __name__ == '__main__':
    unittest.main()
