"""submit_lines.py: submits each line of stdin as a command, and prints the replies in order.

    RAFTCS_ENDPOINTS=127.0.0.1:7001 python3 submit_lines.py SERVICE < FILE

There is no retry logic here: after a leader change the session resends the commands in flight, and
the cluster applies each of them once.
"""
import collections
import sys

import raftcs

IN_FLIGHT_MAX = 64


def print_reply(pending: raftcs.Pending) -> None:
    reply = pending.result()
    if reply.app_code != 0:
        sys.exit(f"the service refused a line with code {reply.app_code}")
    print(reply.data.decode(), flush=True)


def main(service: str) -> None:
    in_flight: collections.deque[raftcs.Pending] = collections.deque()
    with raftcs.Client() as client:
        for line in sys.stdin.buffer:
            in_flight.append(client.start_submit(service, line, timeout=60))
            if len(in_flight) == IN_FLIGHT_MAX:
                print_reply(in_flight.popleft())
        for pending in in_flight:
            print_reply(pending)


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    main(sys.argv[1])
