"""mixed_load.py ENDPOINTS NAME: the client of test_mixed_release.py, for either release's library.

Counts in the kv key NAME, the service NAME and the SQL table NAME_rows, and checks every reply.
Prints the count after each round, until standard input closes.
"""
import contextlib
import select
import sys

import raftcs
from raftcs import kv, sql

ROUNDS_MAX = 50_000
PAUSE_S = 0.02
TIMEOUT_S = 60


def main(endpoints: str, name: str) -> None:
    table = name + '_rows'
    with raftcs.Client(endpoints) as client, contextlib.closing(
            sql.connect(endpoints, isolation_level=None, timeout=TIMEOUT_S)) as database:
        store = kv.Kv(client.wait_connected(TIMEOUT_S))
        for count in range(1, ROUNDS_MAX):
            replies = (store.incr(name), int(client.submit(name, b'1').data),
                       database.execute(f'insert into {table} values (randomblob(500))').lastrowid,
                       database.execute(f'select count(*) from {table}').fetchone()[0])
            assert set(replies) == {count}, f'round {count} of {name} returned {replies}'
            print(count, flush=True)
            if select.select([sys.stdin], [], [], PAUSE_S)[0]:
                return


if __name__ == '__main__':
    main(*sys.argv[1:])
