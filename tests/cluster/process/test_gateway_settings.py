#!/usr/bin/env python3
"""No mistake in the gateway's settings or token file leaves it running without authentication."""
import pathlib
import signal
import socket
import subprocess
import unittest

from rig import support
from rig.gateway import GATEWAY, Gateway, write_secret

TOKEN = 'reader-0123456789'


class SettingsTest(unittest.TestCase):
    def setUp(self) -> None:
        self.cluster = support.Cluster(1, plugins=('kv.so',))
        self.addCleanup(self.cluster.__exit__)
        self.cluster.__enter__()
        self.settings = pathlib.Path(self.cluster.folder, 'gateway.toml')
        self.tokens = pathlib.Path(self.cluster.folder, 'tokens')
        write_secret(self.tokens, f'{TOKEN} reader read\n')

    def config(self, text: str, encoding: str = 'utf-8') -> tuple[str, str]:
        self.settings.write_bytes(text.replace('FILE', str(self.tokens)).encode(encoding))
        return '--config', str(self.settings)

    def assert_needs_token(self, *arguments: str, host: str = 'localhost') -> None:
        with Gateway(self.cluster.endpoints, *arguments) as gateway:
            self.assertEqual(gateway.ask('GET', '/v1/kv/', Host=host).status, 401)
            answer = gateway.ask('GET', '/v1/kv/', Host=host, Authorization=f'Bearer {TOKEN}')
            self.assertEqual(answer.status, 200)

    def assert_does_not_start(self, reason: str, *arguments: str) -> None:
        command = [GATEWAY, '-e', self.cluster.endpoints, '--listen', '127.0.0.1:0', *arguments]
        with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE,
                              text=True) as process:
            if process.stdout.readline():
                process.kill()
                self.fail('the gateway started')
            self.assertIn(reason, process.stderr.read())
        self.assertEqual(process.returncode, 2)

    def test_toml_is_read_like_the_servers(self) -> None:
        for text in ('\ufefftokens = "FILE"\r\n', '[gateway]\ntokens = "FILE"',
                     '[ gateway ]  # HTTP\n"tokens" = \'FILE\'', 'gateway.tokens = "FILE"',
                     'gateway = {tokens = "FILE", timeout = 10_000}',
                     'host = []\ntokens = """FILE"""'):
            with self.subTest(text):
                self.assert_needs_token(*self.config(text))
        self.assert_needs_token(*self.config('host = [\n"a",\n"b",\n] # names\ntokens = "FILE"'),
                                host='b')

    def test_mistakes_prevent_the_start(self) -> None:
        for text, reason in (('token = "FILE"', "gateway.toml: unknown setting 'token'"),
                             ('tokens = FILE', 'strings in quotes'),
                             ('[default]\ntokens = "FILE"', "unknown setting 'default.tokens'"),
                             ('Tokens = "FILE"', "unknown setting 'Tokens'"),
                             ('tokens: "FILE"', 'line 1'),
                             ('[server]\ntokens = "FILE"', "unknown setting 'server.tokens'"),
                             ('host = ["a"\ntokens = "FILE"', 'line 2'),
                             ('host = ["a"],\ntokens = "FILE"', 'line 1'),
                             ('host = "a" tokens = "FILE"', 'line 1'),
                             ('# settings\rtokens = "FILE"\r', 'line 1'),
                             ('tokens = "FILE"\n[gateway]\ntokens = "b"', 'set twice'),
                             ('tokens = {}', 'must be a string'),
                             ('[' + 'a.' * 50_000 + 'a]', 'line 1: a name or value is nested'),
                             ('tokens = []', 'empty'), ('tokens = ""', 'empty'),
                             ('tokens =', 'line 1')):
            with self.subTest(text[:80]):
                self.assert_does_not_start(reason, *self.config(text))
        self.assert_does_not_start('UTF-8', *self.config('tokens = "FILE"', 'utf-16'))

    def test_an_unset_shell_variable_prevents_the_start(self) -> None:
        for option in ('--tokens', '--config'):
            with self.subTest(option):
                self.assert_does_not_start('empty', option, '')

    def test_the_token_file_is_read_like_the_servers_allow_list(self) -> None:
        self.tokens.write_text(f'\ufeff{TOKEN}\treader\tRead, WRITE:kv\r\n', 'utf-8')
        self.assert_needs_token('--tokens', str(self.tokens))
        self.tokens.write_text(f'{TOKEN} reader read\n', 'utf-16')
        self.assert_does_not_start('UTF-8', '--tokens', str(self.tokens))

    def test_a_file_without_tokens_prevents_the_start(self) -> None:
        self.tokens.write_text('# nobody\n')
        self.assert_does_not_start('no token', '--tokens', str(self.tokens))

    def test_a_public_address_needs_tls_or_a_proxy(self) -> None:
        # The port is taken, so a gateway that passes the check exits too, and is never exposed.
        taken = self.enterContext(socket.create_server(('127.0.0.1', 0)))
        for settings, arguments, reason in (('', (), '--plain-http'),
                                            ('plain-http = false', (), '--plain-http'),
                                            ('plain-http = true', (), 'cannot listen'),
                                            ('', ('--plain-http',), 'cannot listen')):
            done = subprocess.run(
                [GATEWAY, '-e', self.cluster.endpoints, '--tokens', self.tokens, *arguments,
                 '--listen', f'0.0.0.0:{taken.getsockname()[1]}', *self.config(settings)],
                timeout=20, capture_output=True, text=True, check=False)
            self.assertIn(reason, done.stderr)
        self.assert_does_not_start('contradicts', '--plain-http', '--certificate', 'a',
                                   '--certificate-key', 'b')

    def test_vouching_cannot_be_turned_off(self) -> None:
        self.assert_needs_token(*self.config('tokens = "FILE"\nvouch = true'))
        self.assert_does_not_start('--user', *self.config('tokens = "FILE"\nvouch = false'))
        self.assert_does_not_start('at most 64', '--tokens', str(self.tokens), '--user', 'x' * 65)
        self.assert_does_not_start('need --tokens', '--user', 'shop')

    def test_tokens_that_others_may_read_prevent_the_start(self) -> None:
        link = self.tokens.with_name('link')
        link.symlink_to(self.tokens)
        self.tokens.chmod(0o640)
        self.assert_needs_token('--tokens', str(link))
        self.tokens.chmod(0o604)
        self.assert_does_not_start(f'chmod o= {link}', '--tokens', str(link))

    def test_a_reload_of_tokens_that_others_may_read_only_revokes_and_warns(self) -> None:
        write_secret(self.tokens, f'{TOKEN} reader read\nkept-{TOKEN} kept read,write\n')
        with Gateway(self.cluster.endpoints, '--tokens', self.tokens) as gateway:
            def status(method: str, token: str) -> int:
                return int(gateway.ask(method, '/v1/kv/a', Authorization=f'Bearer {token}').status)

            self.assertEqual(status('PUT', f'kept-{TOKEN}'), 204)
            self.tokens.write_text(f'new-{TOKEN} reader read\nkept-{TOKEN} kept read:kv\n')
            for mode, fields, of_new in ((0o644, ['healthy', 'warning'], 401),
                                         (0o600, ['healthy'], 200)):
                self.tokens.chmod(mode)
                gateway.process.send_signal(signal.SIGHUP)
                support.wait_until(lambda: sorted(gateway.ask('GET', '/health').json()) == fields,
                                   'the reload')
                self.assertEqual([status('GET', start + TOKEN) for start in ('', 'kept-', 'new-')],
                                 [401, 200, of_new])
                self.assertEqual(status('PUT', f'kept-{TOKEN}'), 403)

    def test_signals_work_after_a_failed_reload(self) -> None:
        with Gateway(self.cluster.endpoints, '--tokens', self.tokens) as gateway:
            self.addCleanup(gateway.process.kill)
            self.tokens.unlink()
            self.tokens.mkdir()
            gateway.process.send_signal(signal.SIGHUP)
            self.assertEqual(gateway.ask('GET', '/v1/kv/').status, 401)
        self.assertEqual(gateway.process.returncode, 0)


if __name__ == '__main__':
    unittest.main()
