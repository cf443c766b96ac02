"""submit_lines.py: calls the command add(line) for each line of stdin, and prints the results.

    RAFTCS_ENDPOINTS=127.0.0.1:7001 python3 submit_lines.py SERVICE < FILE

There is no retry logic here: after a leader change the session resends the commands in flight, and
the cluster applies each of them once.
"""
import collections
import sys

import raftcs
from raftcs.msgpack import pack, unpack

IN_FLIGHT_MAX = 64


def print_reply(pending: raftcs.Pending) -> None:
    reply = pending.result()
    if reply.app_code != 0:
        sys.exit(f"the service refused a line with code {reply.app_code}")
    print(unpack(reply.data), flush=True)


def main(service: str) -> None:
    in_flight: collections.deque[raftcs.Pending] = collections.deque()
    with raftcs.Client() as client:
        for line in sys.stdin.buffer:
            call = pack(["add", line.decode(errors="replace")])
            in_flight.append(client.start_submit(service, call, timeout=60))
            if len(in_flight) == IN_FLIGHT_MAX:
                print_reply(in_flight.popleft())
        for pending in in_flight:
            print_reply(pending)


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    main(sys.argv[1])
