#!/usr/bin/env python3
"""raftcs-gateway and the details of HTTP: conditions, framing, retries and reconnecting streams."""
import concurrent.futures
import contextlib
import http.client
import unittest

from rig import support
from rig.gateway import Gateway, memory_of


class ProtocolTest(unittest.TestCase):
    def setUp(self) -> None:
        self.cluster = support.Cluster(1, plugins=('kv.so', 'sql.so'))
        self.addCleanup(self.cluster.__exit__)
        self.cluster.__enter__()
        self.gateway = Gateway(self.cluster.endpoints).__enter__()
        self.addCleanup(self.gateway.__exit__)
        self.ask = self.gateway.ask
        self.tag = self.ask('PUT', '/v1/kv/a', '1').headers['ETag']

    def assert_unchanged(self) -> None:
        self.assertEqual(self.ask('GET', '/v1/kv/a').headers['ETag'], self.tag)

    def exchange(self, requests: str) -> str:
        """Sends raw requests, and reads until the gateway closes the connection."""
        with self.gateway.connect() as connection, connection.makefile('rb') as responses:
            connection.sendall(requests.replace('\n', '\r\n').encode())
            return responses.read().decode().replace('\r\n', '\n')

    def test_conditions_that_cannot_be_evaluated_are_refused(self) -> None:
        for method, path, body, value in (('POST', '/v1/kv/a/incr', None, '"1"'),
                                          ('POST', '/v1/call/kv', b'\x92\xa3del\xa1a', '*'),
                                          ('POST', '/v1/sql/sql', '{"sql": "select 1"}', '*'),
                                          ('PUT', '/v1/kv/a', '2', ''),
                                          ('PUT', '/v1/kv/a', '2', '"1", "2'),
                                          ('DELETE', '/v1/kv/a', None, '')):
            for header in ('If-Match', 'If-None-Match'):
                with self.subTest(f'{method} {path} {header}: {value}'):
                    self.assertEqual(self.ask(method, path, body, **{header: value}).status, 400)
        answer = self.ask('PUT', '/v1/kv/a', '2', If_Match='*', Idempotency_Key='k')
        self.assertEqual(answer.status, 400)
        self.assert_unchanged()

    def test_conditional_reads(self) -> None:
        for value in (self.tag, f'"1", W/{self.tag}', '*'):
            answer = self.ask('GET', '/v1/kv/a', If_None_Match=value)
            self.assertEqual((answer.status, answer.headers['ETag']), (304, self.tag))
        self.assertEqual(self.ask('GET', '/v1/kv/a', If_None_Match='"1"').body, b'1')
        self.assertEqual(self.ask('GET', '/v1/kv/a', If_Match=self.tag).body, b'1')
        self.assertEqual(self.ask('HEAD', '/v1/kv/a', If_Match='W/' + self.tag).status, 412)
        self.assertEqual(self.ask('GET', '/v1/kv/none', If_Match='*').status, 404)
        self.assertEqual(self.ask('GET', '/v1/kv/', If_Match=self.tag).status, 412)

    def test_conditional_writes(self) -> None:
        for method in ('PUT', 'DELETE'):
            self.assertEqual(self.ask(method, '/v1/kv/none', If_Match='*').status, 412)
            for headers in ({'If-Match': '"0", "x"'}, {'If-Match': 'W/' + self.tag},
                            {'If-None-Match': self.tag},
                            {'If-Match': self.tag, 'If-None-Match': '*'}):
                self.assertEqual(self.ask(method, '/v1/kv/a', **headers).status, 412, headers)
        self.assertIn(' 412 ', self.exchange(
            f'DELETE /v1/kv/a HTTP/1.1\nHost: localhost\nIf-None-Match: {self.tag}\n'
            'If-None-Match: "1"\nConnection: close\n\n'))
        self.assert_unchanged()
        self.assertEqual(self.ask('DELETE', '/v1/kv/a', If_Match='*').status, 204)
        self.assertEqual(self.ask('DELETE', '/v1/kv/a', If_None_Match='*').status, 404)
        self.assertEqual(self.ask('PUT', '/v1/kv/a', '2', If_None_Match=self.tag).status, 204)
        self.assertEqual(self.ask('GET', '/v1/kv/a').body, b'2')

    def test_conditional_writes_are_atomic(self) -> None:
        def put(condition: str) -> int:
            return self.ask('PUT', '/v1/kv/a', '2', If_Match=condition).status

        with concurrent.futures.ThreadPoolExecutor(8) as pool:
            self.assertEqual(sorted(pool.map(put, [f'"1", {self.tag}'] * 8)), [204] + [412] * 7)
            self.assertEqual(list(pool.map(put, ['*'] * 8)), [204] * 8)

    def test_partial_encoded_and_ambiguous_requests_are_refused(self) -> None:
        plain, chunks = '\nContent-Length: 1\n\n2', '\n\n1\n2\n0\n\n'
        following = 'DELETE /v1/kv/a HTTP/1.1\nHost: localhost\nConnection: close\n\n'
        for rest, status in (('Content-Range: bytes 1-1/2' + plain, 400),
                             ('Content-Encoding: gzip' + plain, 415),
                             ('Host: localhost' + plain, 400),
                             ('Transfer-Encoding: gzip\n\n', 400),
                             ('Transfer-Encoding: gzip' + plain, 400),
                             ('Transfer-Encoding: chunked' + plain, 400),
                             ('Transfer-Encoding: gzip, chunked' + chunks, 501),
                             ('Transfer-Encoding: gzip\nTransfer-Encoding: chunked' + chunks, 501)):
            with self.subTest(rest):
                text = self.exchange(f'PUT /v1/kv/a HTTP/1.1\nHost: localhost\n{rest}{following}')
                self.assertEqual(int(text.split()[1]), status)
                self.assert_unchanged()
        self.ask('PUT', '/v1/kv/a', iter([b'in ', b'chunks']))
        self.assertEqual(self.ask('GET', '/v1/kv/a').body, b'in chunks')

    def test_http_1_0(self) -> None:
        text = self.exchange('PUT /v1/kv/a HTTP/1.0\nHost: localhost\nConnection: keep-alive\n'
                             'Expect: 100-continue\nContent-Length: 1\n\n2'
                             'GET /v1/kv/a HTTP/1.0\n\n')
        self.assertRegex(text, r'(?s)^HTTP/1.1 204 .*Connection: keep-alive\n\n'
                               r'HTTP/1.1 200 .*Connection: close\n\n2$')
        self.assertRegex(text, r'\nDate: \w{3}, \d\d \w{3} \d{4} \d\d:\d\d:\d\d GMT\n')

    def test_an_absolute_target_replaces_the_host_header(self) -> None:
        self.assertEqual(self.ask('GET', 'HTTP://localhost:1/v1/kv/a', Host='b.example').body, b'1')
        self.assertEqual(self.ask('GET', 'http://b.example/v1/kv/a', Host='localhost').status, 421)

    def test_a_stream_that_reconnects_during_its_listing_is_reset(self) -> None:
        self.ask('PUT', '/v1/kv/b', '2')
        with self.gateway.stream('/v1/kv/?watch=1') as events:
            _, data, last_id = events.next()
        self.assertEqual(data['key'], 'a')
        self.ask('DELETE', '/v1/kv/a')
        with self.gateway.stream('/v1/kv/?watch=1', Last_Event_ID=last_id or '') as events:
            self.assertEqual(events.until('current')[0], [('reset', None, None), ('put', 'b', '2')])

    def test_a_retry_during_an_outage_has_an_unknown_outcome(self) -> None:
        requests = (('/v1/kv/a/incr', None), ('/v1/sql/sql', '{"sql": "create table t(n)"}'))
        for path, body in requests:
            self.assertEqual(self.ask('POST', path, body, Idempotency_Key='k').status, 200)
        self.cluster.servers[1].pause()
        try:
            with Gateway(self.cluster.endpoints, '--timeout', 150) as other:
                for path, body in requests:
                    answer = other.ask('POST', path, body, Idempotency_Key='k')
                    self.assertEqual((answer.status, answer.json()['outcome']), (504, 'unknown'))
                    self.assertEqual(other.ask('POST', path, body).status, 503)
        finally:
            self.cluster.servers[1].go_on()

    def test_idle_connections_do_not_keep_their_last_response(self) -> None:
        value = b'x' * 1_000_000
        self.ask('PUT', '/v1/kv/a', value)
        limit_bytes = memory_of(self.gateway.process) + 40 * len(value)
        with contextlib.ExitStack() as idle:
            for method, body in (('GET', value), ('HEAD', b'')) * 60:
                client = http.client.HTTPConnection('127.0.0.1', self.gateway.port, timeout=15)
                idle.callback(client.close)
                client.request(method, '/v1/kv/a')
                self.assertEqual(client.getresponse().read(), body)
            for _ in range(60):
                idle.enter_context(self.gateway.stream('/v1/kv/a?watch=1')).until('current')
            support.wait_until(lambda: memory_of(self.gateway.process) < limit_bytes,
                               'memory to be freed', 15)


if __name__ == '__main__':
    unittest.main()
