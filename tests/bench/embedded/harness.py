"""What the Python nodes share: keys, values, the meter and the commands that run.py describes."""
import os
import sys
import traceback
from array import array
from collections.abc import Callable, Iterator, Mapping
from time import monotonic as now

ID, PORT, KEYS = int(sys.argv[1]), int(sys.argv[2]), int(sys.argv[4])
DIRECTORY, SNAPSHOTS = sys.argv[3], sys.argv[5]
FILLER = b'v' * 248


def address(offset: int) -> str:
    return f'127.0.0.1:{PORT + offset}'


def key_of(number: int) -> str:
    return 'key%09d' % (number * 7919 % KEYS)


def value_of(number: int) -> bytes:
    return number.to_bytes(8, 'little') + FILLER


def unwritten(first: int, count: int) -> Iterator[tuple[str, bytes]]:
    return (('key%09d' % index, value_of(0)) for index in range(first, first + count))


def check(items: Mapping[str, bytes], puts: int) -> str:
    total = wrong = 0
    initial = value_of(0)
    for key, value in items.items():
        if value != initial:
            number = int.from_bytes(value[:8], 'little')
            total += number
            wrong += value[8:] != FILLER or key != key_of(number)
    return f'keys={len(items)} puts={puts} sum={total} wrong={wrong}'


class Load:
    def __init__(self, first: int) -> None:
        self.next, self.running, self.failed, self.pause = first, True, 0, 0.0
        self.latencies = array('f')
        self.begin = self.last = now()

    def done(self, started: float) -> None:
        at = now()
        self.latencies.append(at - started)
        if at - self.last > self.pause:
            self.pause = at - self.last
        self.last = at

    def fail(self, why: object) -> None:
        print(why, file=sys.stderr)
        self.failed += 1
        self.running = False

    def report(self) -> str:
        count, times = len(self.latencies), sorted(self.latencies) or [0]
        return (f'ops={count} failed={self.failed} seconds={self.last - self.begin} '
                f'p50={1e6 * times[count // 2]} p99={1e6 * times[count * 99 // 100]} '
                f'pause={1e6 * self.pause}')


def time_reads(milliseconds: int, read: Callable[[str], bytes]) -> str:
    ops, failed, begin = 0, 0, now()
    while now() - begin < milliseconds / 1000:
        for number in range(ops, ops + 100):
            failed += len(read(key_of(number))) != 256
        ops += 100
    return f'ops={ops} failed={failed} seconds={now() - begin}'


def serve(node: object) -> None:
    """Answers each command with the node's method of that name."""
    for line in sys.stdin:
        verb, *numbers = line.split()
        try:
            answer = getattr(node, verb)(*map(int, numbers))
        except Exception:
            traceback.print_exc()
            answer = 'failed=1'
        print(answer or 'failed=0', flush=True)
    os._exit(0)
