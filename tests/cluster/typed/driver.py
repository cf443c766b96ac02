"""The Python driver that languages.py describes."""
import os
import signal
import sys
import threading

import raftcs
from probe import Probe
from raftcs.msgpack import unpack
from seats import Seats


def say(line: str) -> None:
    os.write(1, f'{line}\n'.encode())


def run_node(settings: dict[str, str]) -> None:
    with raftcs.Server(settings, [Seats, Probe]) as node:
        @node.on_leader
        def lead(term: int, cancelled: threading.Event) -> None:
            say(f'leads {term}')
            cancelled.wait()
            say(f'follows {term}')

        say('ready language=python')
        if 'server.join' in settings:
            node.join()
            say(node.client().service(Seats).owner('A1') + ' owns A1 here')
        signal.pause()


def run_client(settings: dict[str, str], seat: str) -> None:
    with raftcs.Client(settings) as client:
        seats = client.service(Seats)
        seats.hold(seat, 'bob', 1)
        name, expired = unpack(next(client.server_requests()).data)
        say(f'{expired} {name}')
        for _ in range(2):
            seats.hold.options(name=seat)(seat, 'ann', 3_600_000)
        seats.confirm(seat)
        try:
            seats.hold(seat, 'bob', 1)
        except raftcs.Refused as refusal:
            say(f'{refusal.code} {refusal}')
        say(seats.owner(seat))


def run_overflow(settings: dict[str, str]) -> None:
    with raftcs.Client(settings) as client:
        try:
            client.service(Probe).square(1e200)
        except raftcs.errors.Malformed as error:
            say(f'applied={int(error.outcome == raftcs.APPLIED)} {error}')


if __name__ == '__main__':
    given = dict(word.split('=', 1) for word in sys.argv[1:] if '=' in word)
    if sys.argv[1] == 'node':
        run_node(given)
    elif sys.argv[1] == 'overflow':
        run_overflow(given)
    else:
        run_client(given, sys.argv[2])
