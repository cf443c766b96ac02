"""gateway.py: raftcs-gateway as a process, and requests to it."""
import http.client
import json
import os
import signal
import socket
import subprocess

from rig import support

GATEWAY = os.path.join(support.BUILD, 'bin', 'raftcs-gateway')


def write_secret(path, text):
    """Writes a file that the gateway accepts as its tokens."""
    with open(path, 'w', encoding='utf-8') as file:
        os.fchmod(file.fileno(), 0o600)
        file.write(text)


class Gateway:
    """A context manager; `port` is where it listens."""

    def __init__(self, endpoints, *arguments, port=0):
        self.command = [*support.WITH_US, GATEWAY, '-e', endpoints, '--listen', f'127.0.0.1:{port}',
                        *(str(each) for each in arguments)]

    def __enter__(self):
        self.process = subprocess.Popen(self.command, stdout=subprocess.PIPE, text=True)
        line = self.process.stdout.readline()
        if not line.startswith('ready listen='):
            self.process.wait()
            raise AssertionError(f'the gateway did not start: {line}')
        self.port = int(line.rsplit(':', 1)[1])
        return self

    def __exit__(self, *_):
        if self.process.poll() is None:
            self.process.send_signal(signal.SIGTERM)
            self.process.wait(20)
        self.process.stdout.close()

    def connect(self, timeout=15):
        return socket.create_connection(('127.0.0.1', self.port), timeout)

    def ask(self, method, path, body=None, **headers):
        """Sends a request and returns its Answer. The keyword a_b sets the header a-b."""
        connection = http.client.HTTPConnection('127.0.0.1', self.port, timeout=15)
        try:
            connection.request(method, path, body,
                               {name.replace('_', '-'): value for name, value in headers.items()})
            return Answer(connection.getresponse())
        finally:
            connection.close()

    def stream(self, path, **headers):
        return Events(self, path, headers)


class Answer:
    def __init__(self, response):
        self.status = response.status
        self.headers = response.headers
        self.body = response.read()

    def json(self):
        return json.loads(self.body)

    def __repr__(self):
        return f'{self.status} {self.body[:300]}'


class Events:
    """Server-sent events, one after the other; a context manager."""

    def __init__(self, gateway, path, headers):
        self.socket = gateway.connect()
        lines = [f'GET {path} HTTP/1.1', 'Host: localhost',
                 *(f'{name.replace("_", "-")}: {value}' for name, value in headers.items())]
        self.socket.sendall('\r\n'.join(lines + ['', '']).encode())
        self.file = self.socket.makefile('rb')
        self.status = int(self.file.readline().split()[1])
        while self.file.readline().strip():
            pass

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.file.close()
        self.socket.close()

    def next(self):
        """Returns (event, data, id) of the next event that has data."""
        fields = {}
        while True:
            line = self.file.readline().decode()
            if not line:
                raise AssertionError('the stream has ended')
            if line == '\n' and 'data' in fields:
                return fields['event'], json.loads(fields['data']), fields.get('id')
            name, _, value = line.rstrip('\n').partition(': ')
            fields[name] = value

    def until(self, event):
        """Returns the events before the given one, and the id of that one."""
        before = []
        while True:
            found, data, place = self.next()
            if found == event:
                return before, place
            before.append((found, data.get('key'), data.get('value')))


def memory_of(process):
    """Returns the current memory use of the process, in bytes."""
    with open(f'/proc/{process.pid}/statm', encoding='ascii') as file:
        return int(file.read().split()[1]) * os.sysconf('SC_PAGE_SIZE')
