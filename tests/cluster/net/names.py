"""names.py: a small name server that can be slow, silent or change its answers.

Answers A and AAAA queries over UDP from `records`, which a test may change at any time. Unknown
names get NXDOMAIN. Answers have a TTL of 0, so they are not cached.
"""
import collections
import ipaddress
import select
import socket
import struct
import threading

TYPES = {1: 4, 28: 6}
NO_SUCH_NAME = 3


class Server:
    """Runs on a host until it is closed."""

    def __init__(self, host):
        self.records = {}     # {name: [address]}
        self.silent = set()   # names that get no answer; '*' is all
        self.delays = {}      # {name: seconds before the answer}
        self.asked = collections.Counter()
        self.sockets = []
        for family, address in ((socket.AF_INET, host.v4), (socket.AF_INET6, host.v6)):
            if address:
                s = host.socket(family, socket.SOCK_DGRAM)
                s.bind((address, 53))
                self.sockets.append(s)
        self.ended = threading.Event()
        self.thread = threading.Thread(target=self.run, daemon=True)
        self.thread.start()

    def close(self):
        self.ended.set()
        self.thread.join()
        for s in self.sockets:
            s.close()

    def run(self):
        while not self.ended.is_set():
            for s in select.select(self.sockets, [], [], 0.1)[0]:
                question, client = s.recvfrom(4096)
                name, kind, end = read_question(question)
                self.asked[name] += 1
                if name in self.silent or '*' in self.silent:
                    continue
                reply = self.answer(question[:2], question[12:end], name, kind)
                delay = self.delays.get(name, 0)
                if delay:
                    threading.Timer(delay, self.send, (s, reply, client)).start()
                else:
                    self.send(s, reply, client)

    @staticmethod
    def send(s, reply, client):
        try:
            s.sendto(reply, client)
        except OSError:
            pass  # closed, or the client's host is gone

    def answer(self, number, question, name, kind):
        known = self.records.get(name)
        found = [ipaddress.ip_address(a).packed for a in known or ()
                 if ipaddress.ip_address(a).version == TYPES.get(kind)]
        flags = 0x8580 | (NO_SUCH_NAME if known is None else 0)
        head = number + struct.pack('>HHHHH', flags, 1, len(found), 0, 0)
        return head + question + b''.join(
            struct.pack('>HHHIH', 0xc00c, kind, 1, 0, len(a)) + a for a in found)


def read_question(message):
    """The name asked for, the type, and where the question ends."""
    at, labels = 12, []
    while message[at]:
        labels.append(message[at + 1:at + 1 + message[at]].decode('ascii').lower())
        at += 1 + message[at]
    return '.'.join(labels), struct.unpack_from('>H', message, at + 1)[0], at + 5
