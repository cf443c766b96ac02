#!/usr/bin/env python3
"""raftcs-gateway in front of a real server: every response in docs/use/openapi.yaml, streams that
resume after a lost connection, tokens, TLS, and misbehaving clients."""
import contextlib
import http.client
import json
import os
import re
import signal
import ssl
import subprocess
import unittest

import yaml

from rig import support
from rig.gateway import GATEWAY, Gateway, memory_of, write_secret

DESCRIPTION = os.path.join(os.path.dirname(__file__), '../../..', 'docs', 'use', 'openapi.yaml')
TOKENS = '''# who may do what
reader-0123456789 reader read
writer-0123456789 writer write:kv,read:kv
'''
P256 = '-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:prime256v1'
LARGE = b'x' * (10 << 20)
SQL = '/v1/sql/sql'
TEXT = '{"sql": "select 1 as n"}'
WRITE = '{"sql": "insert into t values (1)"}'
PACKED_GET = b'\x92\xa3get\xa6colour'
PACKED_PUT = b'\x93\xa3put\xa6colour\xa4blue'
UNKNOWN_TOKEN = {'Authorization': 'Bearer nobody-0123456789'}
READER = {'Authorization': 'Bearer reader-0123456789'}
WRITER = {'Authorization': 'Bearer writer-0123456789'}
JSON = {'Accept': 'application/json'}
KEY = {'Idempotency-Key': 'order-4711'}  # belongs to another request, in both services

# A request that produces each response: the documented path, method and status, then the request's
# address, body and headers.
CASES = (
    ('/v1/kv/{key}', 'get', 200, '/v1/kv/colour', None, {}),
    ('/v1/kv/{key}', 'get', 304, '/v1/kv/colour', None, {'If-None-Match': '*'}),
    ('/v1/kv/{key}', 'get', 400, '/v1/kv/colour?max_age_ms=0', None, {}),
    ('/v1/kv/{key}', 'get', 404, '/v1/kv/none', None, {}),
    ('/v1/kv/{key}', 'get', 412, '/v1/kv/colour', None, {'If-Match': '"1"'}),
    ('/v1/kv/{key}', 'put', 200, '/v1/kv/colour', 'blue', JSON),
    ('/v1/kv/{key}', 'put', 204, '/v1/kv/colour', 'blue', {}),
    ('/v1/kv/{key}', 'put', 400, '/v1/kv/colour', 'blue', {'If-Match': 'blue'}),
    ('/v1/kv/{key}', 'put', 412, '/v1/kv/colour', 'blue', {'If-None-Match': '*'}),
    ('/v1/kv/{key}', 'put', 413, '/v1/kv/colour', LARGE, {}),
    ('/v1/kv/{key}', 'put', 422, '/v1/kv/colour', 'blue', KEY),
    ('/v1/kv/{key}', 'delete', 200, '/v1/kv/old', None, JSON),
    ('/v1/kv/{key}', 'delete', 204, '/v1/kv/older', None, {}),
    ('/v1/kv/{key}', 'delete', 400, '/v1/kv/colour', None, {'If-Match': ''}),
    ('/v1/kv/{key}', 'delete', 404, '/v1/kv/none', None, {}),
    ('/v1/kv/{key}', 'delete', 412, '/v1/kv/colour', None, {'If-Match': '"1"'}),
    ('/v1/kv/{key}', 'delete', 422, '/v1/kv/colour', None, KEY),
    ('/v1/kv/{key}/incr', 'post', 200, '/v1/kv/visits/incr?by=5', None, JSON),
    ('/v1/kv/{key}/incr', 'post', 400, '/v1/kv/visits/incr', None, {'If-Match': '*'}),
    ('/v1/kv/{key}/incr', 'post', 409, '/v1/kv/colour/incr', None, {}),
    ('/v1/kv/{key}/incr', 'post', 422, '/v1/kv/visits/incr', None, KEY),
    ('/v1/kv/{prefix}/', 'get', 200, '/v1/kv/some/', None, {}),
    ('/v1/kv/{prefix}/', 'get', 400, '/v1/kv/some/?limit=no', None, {}),
    ('/v1/sql/{name}', 'post', 200, SQL, TEXT, {}),
    ('/v1/sql/{name}', 'post', 400, SQL, 'select 1', {}),
    ('/v1/sql/{name}', 'post', 404, '/v1/sql/none', TEXT, {}),
    ('/v1/sql/{name}', 'post', 409, SQL, '{"sql": "select none"}', {}),
    ('/v1/sql/{name}', 'post', 413, SQL, LARGE, {}),
    ('/v1/sql/{name}', 'post', 422, SQL, WRITE, KEY),
    ('/v1/call/{name}', 'post', 200, '/v1/call/kv', PACKED_PUT, {}),
    ('/v1/call/{name}', 'post', 404, '/v1/call/none', PACKED_PUT, {}),
    ('/v1/call/{name}', 'post', 409, '/v1/call/kv', b'odd', {}),
    ('/v1/call/{name}', 'post', 413, '/v1/call/kv', LARGE, {}),
    ('/v1/call/{name}', 'post', 422, '/v1/call/kv', PACKED_PUT, KEY),
    ('/v1/query/{name}', 'post', 200, '/v1/query/kv', PACKED_GET, JSON),
    ('/v1/query/{name}', 'post', 400, '/v1/query/kv?limit=1', PACKED_GET, {}),
    ('/v1/query/{name}', 'post', 404, '/v1/query/none', PACKED_GET, {}),
    ('/v1/query/{name}', 'post', 409, '/v1/query/kv', b'odd', {}),
    ('/v1/query/{name}', 'post', 413, '/v1/query/kv', LARGE, {}),
    ('/openapi.yaml', 'get', 200, '/openapi.yaml', None, {}),
    ('/health', 'get', 200, '/health', None, {}),
)
# One request for each operation that needs a token or a cluster.
PLAIN = {(path, method): (address, body) for path, method, status, address, body, headers in CASES
         if status in (200, 204)}
PLAIN['/v1/sql/{name}', 'post'] = (SQL, WRITE)


class GatewayTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = support.Cluster(1, plugins=('kv.so', 'sql.so'))
        cls.addClassCleanup(cls.cluster.__exit__)
        cls.cluster.__enter__()
        cls.gateway = cls.start()
        cls.files = cls.cluster.folder
        for key in ('colour', 'old', 'older', 'some/a'):
            cls.gateway.ask('PUT', f'/v1/kv/{key}', 'blue')
        cls.gateway.ask('POST', SQL, '{"sql": "create table t(n)"}')
        cls.gateway.ask('PUT', '/v1/kv/first', 'of its key', **KEY)
        cls.gateway.ask('POST', SQL, '{"sql": "create table first(n)"}', **KEY)

    @classmethod
    def start(cls, *arguments, endpoints=None):
        gateway = Gateway(endpoints or cls.cluster.endpoints, *arguments)
        cls.addClassCleanup(gateway.__exit__)
        return gateway.__enter__()

    def file(self, name, text):
        path = os.path.join(self.files, name)
        write_secret(path, text)
        return path

    # --- the description

    def test_every_documented_response_occurs(self):
        with open(DESCRIPTION, encoding='utf-8') as file:
            paths = yaml.safe_load(file)['paths']
        described = {(path, method, int(status)) for path, methods in paths.items()
                     for method, how in methods.items() if method != 'parameters'
                     and not path.startswith('/v1/services/')  # see ../typed/test_tools.py
                     for status in how['responses']}
        tried = {case[:3] for case in CASES}
        for path, method, status, address, body, headers in CASES:
            self.check(self.gateway, status, method, address, body, headers)
        guarded = self.start('--tokens', self.file('described', TOKENS))
        away = self.start('--timeout', 150, endpoints='127.0.0.1:1')  # nobody listens there
        for (path, method), (address, body) in PLAIN.items():
            if path in ('/openapi.yaml', '/health'):
                continue
            may_not = WRITER if '/sql/' in path or '/query/' in path else READER
            if method == 'get' or '/query/' in path:  # for reads, use another service's token
                address_403 = address.replace('/query/kv', '/query/sql')
                address_403 += '?service=sql' if method == 'get' else ''
                self.check(guarded, 403, method, address_403, body, WRITER)
            else:
                self.check(guarded, 403, method, address, body, may_not)
            self.check(guarded, 401, method, address, body, UNKNOWN_TOKEN)
            self.check(away, 503, method, address, body, {})
            tried |= {(path, method, status) for status in (401, 403, 503)}
        self.check(away, 503, 'get', '/health', None, {})
        tried.add(('/health', 'get', 503))
        self.check_unknown(tried)
        self.assertEqual(described, tried)

    def check_unknown(self, tried):
        """A paused server has received the command and does not reply."""
        hasty = self.start('--timeout', 300)
        self.check(hasty, 200, 'get', '/v1/kv/colour', None, {})
        self.cluster.servers[1].pause()
        try:
            for (path, method), (address, body) in PLAIN.items():
                if method != 'get' and '/query/' not in path:
                    self.check(hasty, 504, method, address, body, {})
                    tried.add((path, method, 504))
        finally:
            self.cluster.servers[1].go_on()

    def check(self, gateway, status, method, address, body, headers):
        answer = gateway.ask(method.upper(), address, body, **headers)
        self.assertEqual(answer.status, status, f'{method} {address} {headers}: {answer}')
        if status >= 400:
            self.assertEqual(answer.json()['status'], status)
            self.assertTrue(answer.json()['detail'])
        if status == 422:
            self.assertEqual(answer.json()['outcome'], 'unknown')
            self.assertIn('may have run', answer.json()['detail'])

    def test_the_description_is_served(self):
        with open(DESCRIPTION, 'rb') as file:
            self.assertEqual(self.gateway.ask('GET', '/openapi.yaml').body, file.read())

    def test_the_pages_first_commands(self):
        page = os.path.join(os.path.dirname(DESCRIPTION), 'http.md')
        with open(page, encoding='utf-8') as file:
            commands = re.search(r'```sh\n(.*?)```', file.read(), re.S).group(1)
        commands = '\n'.join(line for line in commands.splitlines() if line.startswith('curl'))
        done = subprocess.run(['bash', '-ec', commands.replace('7080', str(self.gateway.port))],
                              capture_output=True, text=True, timeout=20, check=True)
        self.assertRegex(done.stdout, r'^blue\d+$')

    # --- values

    def test_reads_accept_staleness_bounds(self):
        written = self.gateway.ask('PUT', '/v1/kv/price', '5').headers['ETag'].strip('"')
        for address in (f'/v1/kv/price?min_index={written}', '/v1/kv/price?max_age_ms=60000',
                        '/v1/kv/price?min_index=999999999'):
            self.assertEqual(self.gateway.ask('GET', address).body, b'5')

    def test_bytes_and_numbers_arrive_whole(self):
        value = bytes(range(256))
        address = '/v1/kv/%00%FF%2F'
        self.assertEqual(self.gateway.ask('PUT', address, value).status, 204)
        self.assertEqual(self.gateway.ask('GET', address).body, value)
        shown = self.gateway.ask('GET', address, **JSON).json()
        self.assertEqual(shown['value_encoding'], 'base64')
        large = 2 ** 53 + 1
        self.assertEqual(self.gateway.ask('POST', f'/v1/kv/large/incr?by={large}').body,
                         str(large).encode())
        rows = self.gateway.ask('POST', SQL, json.dumps([
            {'sql': 'create table w(n, b)'},
            {'sql': 'insert into w values (?, ?)', 'args': [large, {'base64': '/wA='}]},
            {'sql': 'select * from w'}])).json()[2]['rows']
        self.assertEqual(rows, [[large, {'base64': '/wA='}]])
        self.gateway.ask('POST', SQL, '[{"sql": "delete from w"}, {"sql": "select none"}]')
        left = self.gateway.ask('POST', SQL, '{"sql": "select count(*) from w"}').json()['rows']
        self.assertEqual(left, [[1]], 'one request is one transaction')

    def test_a_request_with_a_key_counts_once(self):
        other = self.start()
        once = {'Idempotency-Key': '"8e03978e-40d5-43e8-bc93-6894a57f9324"'}
        answers = [gateway.ask('POST', '/v1/kv/once/incr', **once).body
                   for gateway in (self.gateway, other, self.gateway)]
        self.assertEqual(answers, [b'1'] * 3)
        insert = '{"sql": "insert into t values (strftime(\'%f\', \'now\'))"}'
        rows = {gateway.ask('POST', SQL, insert, **once).body for gateway in (self.gateway, other)}
        self.assertEqual(len(rows), 1, rows)
        self.assertEqual(json.loads(rows.pop())['changes'], 1)
        path = self.file('owners', TOKENS + 'second-0123456789 second write\n')
        guarded = self.start('--tokens', path)
        second = {'Authorization': 'Bearer second-0123456789'}
        for who, number in ((WRITER, b'2'), (second, b'3'), (WRITER, b'2')):
            self.assertEqual(guarded.ask('POST', '/v1/kv/once/incr', **once, **who).body, number)

    def test_a_version_is_a_condition(self):
        tag = self.gateway.ask('PUT', '/v1/kv/tagged', 'a').headers['ETag']
        self.assertEqual(self.gateway.ask('PUT', '/v1/kv/tagged', 'b', If_Match=tag).status, 204)
        self.assertEqual(self.gateway.ask('PUT', '/v1/kv/tagged', 'c', If_Match=tag).status, 412)
        self.assertEqual(self.gateway.ask('GET', '/v1/kv/tagged').body, b'b')

    # --- streams

    def test_a_stream_resumes_after_an_interruption(self):
        put = self.gateway.ask
        put('PUT', '/v1/kv/s/a', '1')
        with self.gateway.stream('/v1/kv/s/?watch=1') as events:
            before, place = events.until('current')
            self.assertEqual(before, [('put', 's/a', '1')])
            put('PUT', '/v1/kv/s/b', '2')
            self.assertEqual(events.next()[1]['value'], '2')
        put('PUT', '/v1/kv/s/b', '3')
        put('DELETE', '/v1/kv/s/a')
        with self.start().stream('/v1/kv/s/?watch=1', Last_Event_ID=place) as events:
            self.assertEqual([events.next()[:2] for _ in range(3)][2][0], 'delete')
            self.cluster.servers[1].kill()
            self.cluster.servers[1].start()
            support.wait_until(lambda: put('PUT', '/v1/kv/s/c', '4').status == 204,
                               'the server', 15)
            event, data, _ = events.next()
            self.assertEqual((event, data['key'], data['value']), ('put', 's/c', '4'))

    def test_slow_readers_cost_little(self):
        value = b'y' * 500_000
        self.gateway.ask('PUT', '/v1/kv/slow/a', value)
        before = memory_of(self.gateway.process)
        readers = [self.gateway.stream('/v1/kv/slow/?watch=1') for _ in range(10)]
        for _ in range(20):
            self.assertEqual(self.gateway.ask('PUT', '/v1/kv/slow/a', value).status, 204)
        last = self.gateway.ask('PUT', '/v1/kv/slow/a', 'last').status
        self.assertEqual(last, 204)
        self.assertLess(memory_of(self.gateway.process) - before, 100 << 20)
        while readers[0].next()[1].get('value') != 'last':
            pass
        for reader in readers:
            reader.__exit__()

    # --- authentication

    def test_tokens_and_pages(self):
        path = self.file('tokens', TOKENS)
        guarded = self.start('--tokens', path)
        self.assertEqual(guarded.ask('PUT', '/v1/kv/a', 'b', **WRITER).status, 204)
        self.assertEqual(guarded.ask('PUT', '/v1/kv/a', 'b', **READER).status, 403)
        self.assertEqual(guarded.ask('POST', SQL, TEXT, **READER).status, 200)
        self.assertEqual(guarded.ask('POST', SQL, WRITE, **READER).status, 403)
        self.file('tokens', 'damaged')
        guarded.process.send_signal(signal.SIGHUP)
        self.assertEqual(guarded.ask('GET', '/v1/kv/a', **READER).status, 200)
        self.file('tokens', TOKENS.replace('reader-', 'newest-'))
        guarded.process.send_signal(signal.SIGHUP)
        support.wait_until(lambda: guarded.ask('GET', '/v1/kv/a', **READER).status == 401,
                           'new tokens', 15)
        for headers, status in (({'Origin': 'http://evil.example'}, 403),
                                ({'Sec-Fetch-Site': 'cross-site'}, 403),
                                ({'Host': 'evil.example'}, 421)):
            self.assertEqual(self.gateway.ask('PUT', '/v1/kv/a', 'b', **headers).status, status)

    def test_a_wrong_start_says_what_to_do(self):
        for arguments, sentence in ((('--listen', '0.0.0.0:0'), '--tokens'),
                                    (('--listen', 'here'), 'ADDRESS:PORT'),
                                    (('--certificate', 'a'), '--certificate-key'),
                                    (('--tokens', '/nowhere'), '/nowhere')):
            done = subprocess.run([GATEWAY, '-e', self.cluster.endpoints, *arguments], timeout=20,
                                  capture_output=True, text=True, check=False)
            self.assertEqual(done.returncode, 2, done.stderr)
            self.assertIn(sentence, done.stderr)

    def certify(self, name: str, *options: str) -> tuple[str, str]:
        """Returns the paths of a new key and of its certificate."""
        key, certificate = (os.path.join(self.files, name + ending) for ending in ('.key', '.pem'))
        subprocess.run(['openssl', 'req', '-x509', *options, '-keyout', key, '-out', certificate,
                        '-subj', '/CN=localhost', '-addext', 'subjectAltName=DNS:localhost'],
                       check=True, capture_output=True)
        return key, certificate

    def test_unusable_tls_and_token_files_are_named(self) -> None:
        key, certificate = self.certify('good', *P256, '-nodes')
        rare = self.certify('rare', '-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:secp256k1',
                            '-nodes')
        with open(certificate, encoding='ascii') as file:
            whole = file.read()
        tokens, missing = self.file('good', TOKENS), os.path.join(self.files, 'missing')
        for reason, *files in (
                ('is not the key of', self.certify('ed', '-newkey', 'ed25519', '-nodes')[0],
                 certificate, tokens),
                ('is not the key of', self.certify('other', *P256, '-nodes')[0], certificate,
                 tokens),
                ('passphrase', *self.certify('locked', *P256, '-passout', 'pass:word'), tokens),
                ('no TLS handshake', *rare, tokens),
                ('cut.pem is not', key, self.file('cut.pem', whole + whole[:200]), tokens),
                ('empty.key has no', self.file('empty.key', ''), certificate, tokens),
                ('missing: No such file', key, missing, tokens),
                ('Is a directory', key, certificate, self.files)):
            with self.subTest(reason):
                done = subprocess.run(
                    [GATEWAY, '-e', self.cluster.endpoints, '--listen', '127.0.0.1:0',
                     '--certificate-key', files[0], '--certificate', files[1],
                     '--tokens', files[2]], timeout=20, stdin=subprocess.DEVNULL,
                    start_new_session=True, capture_output=True, text=True, check=False)
                self.assertEqual(done.returncode, 2, done.stderr)
                self.assertIn(reason, done.stderr)

    def test_a_reload_with_a_key_of_another_algorithm_keeps_the_certificate(self) -> None:
        key, certificate = self.certify('kept', *P256, '-nodes')
        gateway = self.start('--certificate', certificate, '--certificate-key', key)
        trusts = ssl.create_default_context(cafile=certificate)
        os.replace(self.certify('next', '-newkey', 'ed25519', '-nodes')[0], key)
        gateway.process.send_signal(signal.SIGHUP)

        def has_warning() -> bool:
            with contextlib.closing(http.client.HTTPSConnection(
                    'localhost', gateway.port, timeout=15, context=trusts)) as client:
                client.request('GET', '/health')
                return b'warning' in client.getresponse().read()

        support.wait_until(has_warning, 'the refusal of the key')

    def test_tls(self):
        key, certificate = self.certify('tls', *P256, '-nodes')
        gateway = self.start('--certificate', certificate, '--certificate-key', key,
                             '--tokens', self.file('tls-tokens', TOKENS))
        trusts = ssl.create_default_context(cafile=certificate)
        client = http.client.HTTPSConnection('localhost', gateway.port, timeout=15, context=trusts)
        for _ in range(2):
            client.request('GET', '/v1/kv/colour', headers=READER)
            self.assertEqual(client.getresponse().read(), b'blue')
        client.close()
        os.chmod(key, 0o644)
        self.file('tls-tokens', TOKENS.replace('reader-', 'newest-'))
        gateway.process.send_signal(signal.SIGHUP)

        def has_warning():
            client.request('GET', '/health')
            return b'warning' in client.getresponse().read()

        self.addCleanup(client.close)
        support.wait_until(has_warning, 'the refusal of a key that others may read')
        client.request('GET', '/v1/kv/colour', headers=READER)
        self.assertEqual(client.getresponse().status, 401)

    # --- misbehaving clients

    def test_misbehaving_clients_do_not_block_others(self):
        halves = []
        for _ in range(500):
            halves.append(self.gateway.connect())
            halves[-1].sendall(b'GET /v1/kv/colour HTTP/1.1\r\nHost: loc')
        endless = self.gateway.connect()
        endless.sendall(b'PUT /v1/kv/a HTTP/1.1\r\nHost: localhost\r\n'
                        b'Transfer-Encoding: chunked\r\n\r\n')
        endless.settimeout(15)
        chunk = b'100000\r\n' + b'z' * (1 << 20) + b'\r\n'
        try:
            for _ in range(12):  # kBodyBytesMax
                endless.sendall(chunk)
        except OSError:  # the gateway has refused the request and stopped reading
            pass
        self.assertEqual(self.gateway.ask('GET', '/v1/kv/colour').body, b'blue')
        with self.gateway.connect() as wordy:
            wordy.sendall(b'GET / HTTP/1.1\r\nX: ' + b'x' * 20_000)  # kHeaderBytesMax
            self.assertIn(b' 431 ', wordy.recv(1000))
        with self.gateway.connect() as odd:
            odd.sendall(b'hello\r\n\r\n')
            self.assertIn(b' 400 ', odd.recv(1000))
        for each in [*halves, endless]:
            each.close()

    def test_sigterm_stops_the_gateway_despite_an_open_stream(self):
        gateway = self.start()
        with gateway.stream('/v1/kv/colour?watch=1') as events:
            events.until('current')
            gateway.process.send_signal(signal.SIGTERM)
            self.assertEqual(gateway.process.wait(15), 0)


if __name__ == '__main__':
    unittest.main()
