"""Ports of 127.0.0.1 for tests, of which several run at once.

A port that was free a moment ago is not enough: another test's server may have been given the same
port and not be listening yet, or be restarting. So each process reserves blocks of ports with a
socket name that the kernel frees when the process exits. The blocks lie below the ephemeral port
range and above the ports of scripts/run.sh."""
import itertools
import os
import socket

FIRST, LAST, BLOCK = 12000, 32000, 50
_blocks = []  # sockets that hold the names


def _take_block():
    count = (LAST - FIRST) // BLOCK
    for i in range(count):
        number = (os.getpid() * 7 + i) % count
        name = socket.socket(socket.AF_UNIX)
        try:
            name.bind(f'\0raftcs-test-ports-{number}')
        except OSError:
            name.close()
            continue
        _blocks.append(name)
        return range(FIRST + number * BLOCK, FIRST + (number + 1) * BLOCK)
    raise AssertionError('other tests have taken all ports')


def _is_free(port):
    with socket.socket() as s:
        try:
            s.bind(('127.0.0.1', port))
        except OSError:
            return False
    return True


_ports = filter(_is_free, itertools.chain.from_iterable(iter(_take_block, None)))


def free_ports(count):
    """Ports that no other test gets, and that were not given before."""
    return list(itertools.islice(_ports, count))
