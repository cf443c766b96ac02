"""ctx.user: the token's name behind a gateway with tokens, and otherwise the caller."""
import unittest
from pathlib import Path
from typing import Any
from unittest import mock

from rig.table_cluster import TableCluster, program, raftcs, support
from rig.gateway import Gateway, write_secret
from rig.members import Members
from raftcs.msgpack import pack, unpack

NAMES = '''
    @raftcs.service('org.test.names', timeout_ms=30_000)
    class Service:
        starters = raftcs.Table(int, str)

        @raftcs.command
        def write(self, ctx: raftcs.Context) -> list[str]:
            assert self.starters[ctx.session] == ctx.caller
            return [ctx.caller, ctx.user]

        @raftcs.command(subscription=True)
        def watch(self, ctx: raftcs.Context) -> list[str]:
            return [ctx.caller, ctx.user]

        @raftcs.query
        def read(self, ctx: raftcs.Context) -> list[str]:
            return [ctx.caller, ctx.user]

        def on_session_start(self, ctx: raftcs.Context) -> None:
            self.starters[ctx.session] = ctx.user
'''
KEYS = {'node': 'node peer', 'plain': 'web read,write,admin', 'vouching': 'web read,write,vouch',
        'reader': 'viewer read:names,vouch'}


def token_of(user: str) -> str:
    return user * 8


def post(gateway: Gateway, user: str, path: str, body: bytes = b'', **headers: str) -> Any:
    return gateway.ask('POST', path, body, Authorization=f'Bearer {token_of(user)}', **headers)


def invoke(gateway: Gateway, user: str, method: str, **headers: str) -> Any:
    """The result, or the text of the problem."""
    document = post(gateway, user, f'/v1/services/names/{method}', **headers).json()
    return document.get('result') or document['detail']


class Users(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = cls.enterClassContext(TableCluster(1))
        cls.files = files = Path(cls.cluster.folder)
        for key in KEYS:
            support.cli('keygen', files / key)
        (files / 'allow').write_text(''.join(
            f'{(files / f"{key}.pub").read_text().strip()} {rest}\n' for key, rest in KEYS.items()))
        write_secret(files / 'tokens', ''.join(
            f'{token_of(user)} {user} read,write\n' for user in ('ann', 'bob')))
        cls.cluster.settings = [f'security.key={files}/node.key', f'security.allow={files}/allow']
        cls.cluster.install(1, 'names.run', program(NAMES))
        cls.cluster.found()
        cls.connect('plain').service('names').write()

    @classmethod
    def connect(cls, key: str) -> raftcs.Client:
        return cls.cluster.connect(**{'security.key': f'{cls.files}/{key}.key',
                                      'security.server_keys': f'{cls.files}/node.pub'})

    def start(self, key: str, *arguments: object) -> Gateway:
        return self.enterContext(Gateway(
            self.cluster.endpoints(), '--key', self.files / f'{key}.key', '--server-key',
            self.files / 'node.pub', '--tokens', self.files / 'tokens', *arguments))

    def test_each_token_is_a_user(self) -> None:
        gateway = self.start('vouching')
        for user in 'ann', 'bob':
            for method in 'write', 'read', 'read?max_age_ms=1000':
                self.assertEqual(invoke(gateway, user, method), ['web', user])
            self.assertEqual(invoke(gateway, user, 'write', Idempotency_Key='same'), ['web', user])
            for path, method in ('/v1/call/names', 'write'), ('/v1/query/names', 'read'):
                answer = post(gateway, user, path, pack([method]))
                self.assertEqual(unpack(answer.body), ['web', user])
        self.assertEqual(post(gateway, 'ann', '/v1/kv/visits/incr').status, 200)
        support.wait_until(lambda: gateway.ask('GET', '/health').status == 200, 'health')

    def test_a_live_query_has_its_user(self) -> None:
        gateway = self.start('reader', '--vouch')
        for user in 'ann', 'bob':
            events = self.enterContext(gateway.stream('/v1/services/names/read?watch=1',
                                                      Authorization=f'Bearer {token_of(user)}'))
            self.assertEqual(events.next()[1], {'result': ['viewer', user]})

    def test_a_subscription_has_its_user(self) -> None:
        gateway = self.start('reader', '--vouch')
        self.assertEqual(invoke(gateway, 'ann', 'watch'), ['viewer', 'ann'])
        self.assertIn('may not write', invoke(gateway, 'ann', 'write'))

    def test_idempotency_keys_stay_valid_when_vouching_begins(self) -> None:
        # This is the command of a gateway that does not vouch, as in release 0.9.
        self.connect('plain').submit('names', pack(['write']), name='ann =old')
        self.assertEqual(invoke(self.start('vouching'), 'ann', 'write', Idempotency_Key='old'),
                         ['web', 'web'])

    def test_only_table_services_need_the_role(self) -> None:
        gateway = self.start('plain')
        self.assertIn('needs the role vouch', invoke(gateway, 'ann', 'read'))
        with gateway.stream('/v1/services/names/read?watch=1',
                            Authorization=f'Bearer {token_of("ann")}') as events:
            self.assertEqual(events.status, 403)
        for path, body in (('/v1/kv/visits/incr', b''), ('/v1/call/kv', pack(['put', 'a', 'b'])),
                           ('/v1/query/kv', pack(['get', 'a']))):
            self.assertEqual(post(gateway, 'ann', path, body).status, 200, path)

    @unittest.skipUnless(support.EARLIER_BUILD, support.NO_EARLIER_BUILD)
    def test_kv_works_on_a_server_of_the_last_release(self) -> None:
        release = Path(support.EARLIER_BUILD)
        keys = ['--key', self.files / 'plain.key', '--server-key', self.files / 'node.pub']
        ann = {'Authorization': f'Bearer {token_of("ann")}'}
        for settings, options in ([], []), (self.cluster.settings, keys):
            old = self.enterContext(Members(1, settings))
            old.plugins = release / 'plugins-out'
            with mock.patch.object(support, 'SERVER', str(release / 'bin/raftcs-server')):
                old.found()
            gateway = self.enterContext(
                Gateway(old.endpoints(), '--tokens', self.files / 'tokens', *options))
            events = self.enterContext(gateway.stream('/v1/kv/visits?watch=1', **ann))
            events.until('current')
            self.assertEqual(post(gateway, 'ann', '/v1/kv/visits/incr').body, b'1')
            self.assertEqual(gateway.ask('GET', '/v1/kv/visits', **ann).body, b'1')
            self.assertEqual(events.next()[1]['value'], '1')

    def test_the_tokens_and_the_role_need_each_other(self) -> None:
        without_tokens = self.enterContext(Gateway(
            self.cluster.endpoints(), '--key', self.files / 'vouching.key', '--server-key',
            self.files / 'node.pub'))
        for gateway, advice in ((self.start('plain'), 'needs the role vouch'),
                                (without_tokens, 'with --tokens')):
            for path, method in ('/v1/call/names', 'write'), ('/v1/query/names', 'read'):
                answer = post(gateway, 'bob', path, pack([method]))
                self.assertEqual(answer.status, 403)
                self.assertIn(advice, answer.json()['detail'])
            answer = post(gateway, 'bob', '/v1/call/names%00ann', pack(['write']))
            self.assertEqual(answer.status, 404)


if __name__ == '__main__':
    unittest.main()
