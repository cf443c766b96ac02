"""Two tokens of a gateway share neither ctx.user nor ctx.session, even without keys."""
import signal
import threading
import unittest
import uuid
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from rig.table_cluster import TableCluster, program, support
from rig.gateway import Gateway, write_secret
from raftcs.msgpack import pack, unpack

SOURCE = '''
    @raftcs.service('org.test.app', timeout_ms=30_000)
    class Service:
        logins = raftcs.Table(int, str)

        @raftcs.command
        def login(self, ctx: raftcs.Context, name: str) -> None:
            self.logins[ctx.session] = name

        @raftcs.query
        def who(self, ctx: raftcs.Context) -> str:
            return self.logins.get(ctx.session, 'nobody')

        @raftcs.query
        def user(self, ctx: raftcs.Context) -> str:
            return ctx.user
'''
PLAIN = program(SOURCE)
HOOKED = program(SOURCE + '''
        def on_session_end(self, ctx: raftcs.Context) -> None:
            self.logins.pop(ctx.session, None)
''')
VISITS = '''
        @raftcs.command
        def visit(self, ctx: raftcs.Context, tags: dict[str, int]) -> tuple[int, int]:
            self.logins[len(self.logins)] = ctx.user
            return len(self.logins), ctx.session if hasattr(self, 'on_session_end') else 0
'''
VISITS_PLAIN = program(SOURCE + VISITS)
VISITS_HOOKED = program(SOURCE + VISITS + '''
        def on_session_end(self, ctx: raftcs.Context) -> None:
            pass
''')
KV_LOOKALIKE = program(SOURCE + '''
        @raftcs.command
        def put(self, ctx: raftcs.Context, key: bytes, value: bytes) -> list[int]:
            self.logins[0] = ctx.user
            return [1]

        @raftcs.query
        def count(self) -> int:
            return len(self.logins)
''')
SESSIONS_MAX = 2000
# Two of the tokens have the same name.
NAMES = {'ann': 'ann', 'bob': 'bob', 'phone': 'ann', **{f'u{i}': 'u' for i in range(SESSIONS_MAX)}}


def bearer(token):
    return {'Authorization': f'Bearer {token:-<16}'}


class Sessions(unittest.TestCase):
    def start(self, code, *arguments):
        self.cluster = self.enterContext(TableCluster(1, ['plugins.hold_deployments=false']))
        self.cluster.install(1, 'app.run', code)
        self.cluster.found()
        self.tokens = Path(self.cluster.folder, 'tokens')
        self.write_tokens(NAMES)
        self.gateway = self.enterContext(
            Gateway(self.cluster.endpoints(), '--tokens', self.tokens, *arguments))
        support.wait_until(lambda: self.post('ann', 'services/app/user').status == 200, 'the code')

    def write_tokens(self, names):
        write_secret(self.tokens,
                     ''.join(f'{token:-<16} {name} read,write\n' for token, name in names.items()))

    def post(self, token, path, body=b''):
        return self.gateway.ask('POST', f'/v1/{path}', body, **bearer(token))

    def call(self, token, method, body=b''):
        answer = self.post(token, f'services/app/{method}', body)
        self.assertEqual(answer.status, 200, answer)
        return answer.json()['result']

    def visit(self, token, key, body='[{"a": 1, "b": 2}]'):
        answer = self.gateway.ask('POST', '/v1/services/app/visit', body, Idempotency_Key=key,
                                  **bearer(token))
        self.assertEqual(answer.status, 200, answer)
        return tuple(answer.json()['result'])

    def deploy(self, code):
        self.cluster.install(1, 'app.run', code)
        self.cluster.must('deployment', 'wait', 'app', self.cluster.folder_of(1) / 'app.run',
                          timeout_ms=60_000)

    def watch(self, token):
        return self.enterContext(
            self.gateway.stream('/v1/services/app/who?watch=1', **bearer(token)))

    def test_each_token_is_a_user(self):
        self.start(PLAIN)
        self.assertEqual([self.call(token, 'user') for token in ('ann', 'bob')], ['ann', 'bob'])

    def test_all_tokens_can_be_one_user_and_still_have_their_own_sessions(self):
        self.start(HOOKED, '--user', 'shop')
        self.assertEqual([self.call(token, 'user') for token in ('ann', 'bob')], ['shop', 'shop'])
        self.call('ann', 'login', '["Ann"]')
        self.assertEqual(self.call('bob', 'who'), 'nobody')

    def test_the_empty_user_keeps_the_rows_of_a_gateway_that_did_not_vouch(self):
        self.start(HOOKED, '--user', '')
        self.assertEqual(self.call('ann', 'user'), '')
        self.call('ann', 'login', '["Ann"]')
        self.assertEqual(self.call('bob', 'who'), 'nobody')

    def test_a_login_holds_for_its_token_on_every_route(self):
        self.start(HOOKED, '--reads', 'nearest')
        self.call('ann', 'login', '["Ann"]')
        self.assertEqual(self.post('bob', 'call/app', pack(['login', 'Bob'])).status, 200)
        for token, name in ('ann', 'Ann'), ('bob', 'Bob'), ('phone', 'nobody'):
            self.assertEqual(self.call(token, 'who'), name)
            self.assertEqual(self.call(token, 'who?max_age_ms=1000'), name)
            self.assertEqual(unpack(self.post(token, 'query/app', pack(['who'])).body), name)
            self.assertEqual(self.watch(token).next()[1], {'result': name})

    def test_a_reload_keeps_a_login_unless_the_token_is_renamed(self):
        self.start(HOOKED)
        for token in 'ann', 'bob':
            self.call(token, 'login', '["known"]')
        self.write_tokens({'ann': 'ann', 'bob': 'eve'})
        self.gateway.process.send_signal(signal.SIGHUP)
        support.wait_until(lambda: self.call('bob', 'user') == 'eve', 'the reload')
        self.assertEqual([self.call(token, 'who') for token in ('ann', 'bob')], ['known', 'nobody'])

    def test_the_session_of_a_revoked_token_ends_at_once(self) -> None:
        self.start(program(SOURCE + '''
        def on_session_end(self, ctx: raftcs.Context) -> None:
            self.logins.pop(ctx.session, None)

        @raftcs.query
        def present(self) -> list[str]:
            return [name for _, name in self.logins.scan()]
'''))
        for token in 'ann', 'bob', 'phone', 'u0':
            self.call(token, 'login', f'["{token}"]')
        events = self.watch('bob')
        self.assertEqual(events.next()[1], {'result': 'bob'})
        write_secret(self.tokens, f'{"ann":-<16} ann read\n{"phone":-<16} ann write:kv\n'
                                  f'{"u0":-<16} renamed read,write\n')
        self.gateway.process.send_signal(signal.SIGHUP)
        self.assertEqual(events.next()[1]['status'], 401)
        support.wait_until(lambda: self.call('ann', 'present') == ['ann'], 'their ends', 20)

    def test_a_shared_session_cannot_be_read_until_a_deployment_adds_a_hook(self):
        self.start(PLAIN)
        for method, body in ('login', '["Ann"]'), ('who', ''):
            answer = self.post('ann', f'services/app/{method}', body)
            self.assertEqual(answer.status, 500, answer)
            self.assertIn('ctx.user', answer.json()['detail'])
        events = self.watch('ann')
        self.assertIn('ctx.user', events.next()[1]['detail'])
        self.call('ann', 'user')  # The gateway now has the old description in its cache.
        self.deploy(HOOKED)
        self.call('ann', 'login', '["Ann"]')
        self.assertEqual([self.call(token, 'who') for token in ('ann', 'bob')], ['Ann', 'nobody'])
        while (event := events.next()[1]) != {'result': 'Ann'}:
            self.assertEqual(event, {'result': 'nobody'})

    def test_no_session_is_shared_while_a_deployment_adds_a_hook(self):
        self.start(VISITS_PLAIN)
        has_ended = threading.Event()

        def visits_until_hooked(token):
            visits = [self.visit(token, str(uuid.uuid4()))]
            while visits[-1][1] == 0 and not has_ended.is_set():
                visits.append(self.visit(token, str(uuid.uuid4())))
            return visits

        tokens = [f'u{i}' for i in range(12)]
        with ThreadPoolExecutor(len(tokens)) as pool:
            running = pool.map(visits_until_hooked, tokens)
            try:
                self.deploy(VISITS_HOOKED)
            finally:
                has_ended.set()
            visits = dict(zip(tokens, running))
        counts = sorted(count for each in visits.values() for count, _ in each)
        self.assertEqual(counts, list(range(1, len(counts) + 1)))
        for token in tokens:
            self.assertIn(visits[token][-1][1], (0, self.visit(token, token)[1]))

    def test_a_key_holds_in_shared_and_own_sessions(self):
        self.start(VISITS_PLAIN)
        first = self.visit('ann', 'typed')
        raw = pack(['visit', {'b': 2, 'a': 1}])
        for key, count in ('typed', 1), ('raw', 2):
            answer = self.gateway.ask('POST', '/v1/call/app', raw, Idempotency_Key=key,
                                      **bearer('ann'))
            self.assertEqual(answer.status, 200, answer)
            self.assertEqual(self.visit('ann', key), (count, 0))
        self.deploy(VISITS_HOOKED)
        self.assertEqual(self.visit('ann', 'typed'), first)

    def test_the_routes_for_kv_and_sql_reach_no_table_service(self):
        self.start(KV_LOOKALIKE)
        for method, path, body, headers in (
                ('PUT', 'kv/diary?service=app', b'text', {}),
                ('PUT', 'kv/diary?service=app', b'text', {'Idempotency_Key': 'k'}),
                ('PUT', 'kv/diary?service=app', b'text', {'If_Match': '*'}),
                ('GET', 'kv/diary?service=app', None, {}),
                ('GET', 'kv/diary?service=app&watch=1', None, {}),
                ('POST', 'sql/app', '{"sql": "SELECT 1"}', {})):
            with self.subTest(method=method, path=path, headers=headers):
                answer = self.gateway.ask(method, f'/v1/{path}', body, **headers, **bearer('ann'))
                self.assertEqual(answer.status, 404, answer)
                self.assertIn('table service', answer.json()['detail'])
        self.assertEqual(self.call('ann', 'count'), 0)

    def test_only_calls_that_need_another_session_are_refused_at_the_limit(self):
        self.start(PLAIN)

        def raw_status(token, service='kv'):
            return self.post(token, f'query/{service}', pack(['get', 'a'])).status

        self.assertEqual(self.post('ann', 'kv/a/incr').status, 200)
        self.assertEqual([raw_status('bob', name) for name in ('typo', 'x' * 300)], [404, 400])
        with ThreadPoolExecutor(16) as pool:
            statuses = set(pool.map(raw_status, (f'u{i}' for i in range(1, SESSIONS_MAX))))
        self.assertEqual(statuses, {200})
        support.wait_until(lambda: raw_status('u0') == 200, 'the end of the unused session')
        self.assertEqual([raw_status('bob'), raw_status('u1')], [503, 200])
        self.assertEqual(self.call('bob', 'user'), 'bob')
        self.assertEqual(self.post('bob', 'kv/visits/incr').status, 200)


if __name__ == '__main__':
    unittest.main()
