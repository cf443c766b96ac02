"""servers.py: a cluster of the server in examples/rocksdb, and a client of its protocol."""
import os
import socket
from typing import Optional, Sequence, Union

from rig import support
from rig.members import Members

Word = Union[str, bytes, int]
Reply = Union[None, int, bytes, str]  # a str is a status, or an error with its '-'


def encode(*requests: Sequence[Word]) -> bytes:
    parts = []
    for request in requests:
        words = [word if isinstance(word, bytes) else str(word).encode() for word in request]
        parts += [b'*%d\r\n' % len(words), *(b'$%d\r\n%b\r\n' % (len(w), w) for w in words)]
    return b''.join(parts)


class Connection:
    def __init__(self, port: int) -> None:
        self.socket = socket.create_connection(('127.0.0.1', port), timeout=90)
        self.input = self.socket.makefile('rb')

    def close(self) -> None:
        self.input.close()
        self.socket.close()

    def reply(self) -> Reply:
        line = self.input.readline()
        if not line.endswith(b'\r\n'):
            raise ConnectionError('the server has closed the connection')
        if line.startswith(b':'):
            return int(line[1:])
        if line.startswith(b'$'):
            return None if int(line[1:]) < 0 else self.input.read(int(line[1:]) + 2)[:-2]
        return line[:-2].decode().removeprefix('+')

    def pipeline(self, *requests: Sequence[Word]) -> list[Reply]:
        self.socket.sendall(encode(*requests))
        return [self.reply() for _ in requests]

    def call(self, *words: Word) -> Reply:
        return self.pipeline(words)[0]


class ServerCluster(Members):
    def __init__(self, count: int, command: Optional[list[str]] = None) -> None:
        super().__init__(count)
        self.command = command or [os.path.join(support.BUILD, 'plugins-engines/engine_server')]
        self.port = dict(enumerate(support.free_ports(count), 1))

    def server(self, node: int, *more: str) -> support.Server:
        """`more` is the option --cluster or --join, as for raftcs-server."""
        settings = [f'server.id={node}', f'server.data={self.data(node)}',
                    f'server.client_listen={self.client[node]}',
                    f'server.peer_listen={self.peer[node]}', *self.settings]
        if more:
            settings.append(f'server.{more[0].removeprefix("--")}={more[1]}')
        server = support.Server(os.path.join(self.folder, f'node-{node}.log'), [])
        server.arguments = [*support.WITH_US, *self.command, '127.0.0.1', str(self.port[node]),
                            *settings]
        return server
