#!/usr/bin/env python3
"""Wire compatibility with releases: their recorded frames are sent to the current server and the
current client, and both must answer as the release did.

What is random or depends on the time (proofs, ids, versions) is taken over from the present side.
"""
import glob
import os
import socket
import threading
import unittest

from rig import checkout  # noqa: F401  (selects the binding)
from rig import support, zmtp

import raftcs
from raftcs import kv, msgpack

HERE = os.path.dirname(os.path.abspath(__file__))
RELEASES = sorted(os.path.dirname(x) for x in glob.glob(os.path.join(HERE, '*/conversation.txt')))
(HELLO, CREATE, CONTINUE, KEEP_ALIVE, REQUEST, QUERY, PUSH_ACK, CLOSE, ADMIN,
 ASK_TOPOLOGY) = range(1, 11)
(WELCOME, CREATED, CONTINUED, REJECTED, CLOSED, ALIVE, RESPONSE, RESULT, ERROR, PUSH, TOPOLOGY,
 REPLY) = range(64, 76)
# The fields of a reply that are the same for every run of the request.
SAME = {WELCOME: (0, 1, 2, 4), CREATED: (0, 1, 3), CONTINUED: (0, 1, 2, 3), CLOSED: (0, 1),
        ALIVE: (0, 1), RESPONSE: (0, 1, 2), RESULT: (0, 1, 2, 3), PUSH: (0, 1), REPLY: (0, 1, 2)}
SESSION_TIMEOUT_AT = {CREATE: 3, CREATED: 3, CONTINUED: 2}


def read(release):
    """(who, type, fields) of each message, in their order."""
    messages = []
    with open(os.path.join(release, 'conversation.txt'), encoding='utf-8') as f:
        for line in f:
            who, frame = line.split()
            _, _, kind, items = msgpack.unpack(bytes.fromhex(frame))[:4]
            messages += [(who, kind, fields) for fields in items]
    return messages


def pack(kind, fields):
    return msgpack.pack([0x52435331, 1, kind, [fields]])


def shape(value):
    return [shape(x) for x in value] if isinstance(value, list) else type(value).__name__


class OldServer:
    """Replays the release's reply to each request, with the ids that the client has chosen."""

    def __init__(self, messages):
        self.listener = socket.create_server(('127.0.0.1', 0))
        self.address = f'tcp://127.0.0.1:{self.listener.getsockname()[1]}'
        self.acknowledged, self.asked = 0, []
        self.first, self.answers, self.pushes = {}, {}, []
        under_way = {}
        for who, kind, fields in messages:
            if who == 'server':
                self.first.setdefault(kind, fields)
            if kind in (REQUEST, QUERY):
                under_way[kind, fields[1]] = fields
            elif kind in (RESPONSE, RESULT):
                question = under_way[REQUEST if kind == RESPONSE else QUERY, fields[1]]
                self.answers[question[3 if kind == RESULT else 4]] = fields
            elif kind == PUSH:
                self.pushes.append(fields)
        self.thread = threading.Thread(target=self.serve, daemon=True)
        self.thread.start()

    def serve(self):
        connection = zmtp.Accepted(self.listener.accept()[0])
        try:
            while True:
                _, _, kind, items = msgpack.unpack(connection.receive_message())[:4]
                for fields in items:
                    self.asked.append(kind)
                    for answer, told in self.answer(kind, fields):
                        connection.send(pack(answer, told))
        except (ConnectionError, OSError):
            connection.close()

    def answer(self, kind, fields):
        if kind == HELLO:
            welcome = list(self.first[WELCOME])
            welcome[5], welcome[6] = [1, self.address], [[1, self.address, True]]
            yield WELCOME, welcome
        elif kind == CREATE:
            yield CREATED, fields[:2] + self.first[CREATED][2:]
        elif kind in (REQUEST, QUERY):
            payload = fields[4 if kind == REQUEST else 3]
            told = self.answers[payload]
            yield (RESPONSE if kind == REQUEST else RESULT), fields[:2] + told[2:]
            command = msgpack.unpack(payload)
            if command[0] == 'watch' or command[1:] == [b'a', b'2']:
                yield PUSH, self.pushes.pop(0)
        elif kind == PUSH_ACK:
            self.acknowledged = fields[1]
        elif kind == ADMIN:
            yield REPLY, fields[:1] + self.first[REPLY][1:]
        elif kind == KEEP_ALIVE:
            yield ALIVE, fields[:2] + self.first[ALIVE][2:]
        elif kind == CLOSE:
            yield CLOSED, fields + self.first[CLOSED][1:]
        elif kind == ASK_TOPOLOGY:
            yield TOPOLOGY, [[1, self.address], [[1, self.address, True]]]


class Mixed(unittest.TestCase):
    def test_a_client_of_the_release_at_the_present_server(self):
        self.assertTrue(RELEASES, 'no release has a conversation')
        for release in RELEASES:
            with self.subTest(release), support.Cluster(1) as cluster:
                cluster.await_sessions()
                self.replay(read(release), cluster.client_ports[1])

    def replay(self, messages, port):
        dealer, waiting, session, answered = None, [], None, 0
        for who, kind, fields in messages:
            if kind in SESSION_TIMEOUT_AT:  # the recorded 1.5 s could pass on a loaded machine
                fields[SESSION_TIMEOUT_AT[kind]] = 120_000
            if who == 'client':
                if kind == HELLO:
                    if dealer:
                        dealer.close()
                    dealer, waiting = zmtp.Dealer(port, timeout=60), []
                    self.addCleanup(dealer.close)
                if kind == CONTINUE:
                    fields = [*fields[:2], session, *fields[3:]]
                dealer.send(pack(kind, fields))
                continue
            if kind == TOPOLOGY:  # comes when something changes
                continue
            while not any(each == kind for each, _ in waiting):
                _, _, found, items = msgpack.unpack(dealer.receive_message())[:4]
                self.assertNotIn(found, {REJECTED, ERROR, CLOSED} - {kind}, items)
                waiting += [(found, item) for item in items]
            at = next(i for i, (each, _) in enumerate(waiting) if each == kind)
            told = waiting.pop(at)[1]
            if kind == CREATED:
                session = told[2]
            self.assertEqual([told[i] for i in SAME[kind]], [fields[i] for i in SAME[kind]], kind)
            self.assertGreaterEqual(len(told), len(fields))
            if kind in (RESPONSE, PUSH):
                result = 2 if kind == PUSH else 3
                self.assertEqual(shape(msgpack.unpack(told[result] or b'\xc0')),
                                 shape(msgpack.unpack(fields[result] or b'\xc0')))
            answered += 1
        self.assertEqual([x for x in waiting if x[0] != TOPOLOGY], [])
        self.assertGreaterEqual(answered, 15)

    def test_the_present_client_at_a_server_of_the_release(self):
        for release in RELEASES:
            with self.subTest(release):
                server = OldServer(read(release))
                client = raftcs.Client({'client.endpoints': server.address,
                                        'client.session_timeout_ms': 1500}).wait_connected(60)
                store = kv.Kv(client)
                self.assertEqual((store.put('a', '1'), store.incr('n', 5), store.get('a')),
                                 (9, 5, b'1'))
                self.assertIsNone(store.get('nothing', stale=True))
                store.watch('a')
                self.assertEqual(store.put('a', '2'), 12)
                watched = client.server_requests(60)
                self.assertEqual([kv.read_change(next(watched)).value for _ in range(2)],
                                 [b'1', b'2'])
                self.assertEqual(list(client.server_requests(0)), [])  # acknowledges the last
                self.assertEqual(client.admin('members')[0]['id'], 1)
                support.wait_until(lambda: KEEP_ALIVE in server.asked and server.acknowledged == 2,
                                   'a keep-alive and the acknowledgement')
                client.close()
                server.thread.join(30)
                self.assertEqual(server.asked[-1], CLOSE)
                server.listener.close()


if __name__ == '__main__':
    unittest.main(verbosity=2)
