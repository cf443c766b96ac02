#!/usr/bin/env python3
"""raftcs-gateway ignores empty lines before a request, as RFC 9112, section 2.2 asks."""
import re
import socket
import unittest

from rig import support
from rig.gateway import Gateway

PUT = b'PUT /v1/kv/a HTTP/1.1\r\nHost: localhost\r\nContent-Length: 2\r\n\r\n\r\n'
GET = b'GET /v1/kv/a HTTP/1.1\r\nHost: localhost\r\n\r\n'


class EmptyLines(unittest.TestCase):
    def test_empty_lines_before_between_and_after_requests_are_ignored(self):
        with support.Cluster(1) as cluster, Gateway(cluster.endpoints) as gateway:
            for empty in (b'\r\n', b'\n', b'\r\n' * 2000):
                with gateway.connect(60) as connection, connection.makefile('rb') as responses:
                    connection.sendall(empty + PUT + empty + GET + empty)
                    connection.shutdown(socket.SHUT_WR)
                    said = responses.read()
                self.assertEqual(re.findall(rb'HTTP/1.1 (\d+)', said), [b'204', b'200'], said)
                self.assertTrue(said.endswith(b'\r\n\r\n\r\n'), 'the body is an empty line')


if __name__ == '__main__':
    unittest.main()
