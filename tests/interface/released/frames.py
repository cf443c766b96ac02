#!/usr/bin/env python3
"""Records the network frames of a release, so that later builds can be checked against them.

    frames.py record RELEASE     with RAFTCS_BUILD_DIR and RAFTCS_PYTHON of it

makes RELEASE/conversation.txt, all frames between a client and a server in their order (a hello begins a
connection), and RELEASE/peers.txt, frames between three nodes: a few of each kind. test_frames.py
speaks the one to the present build, as client and as server; tests/unit/wire decodes and encodes
all of them.
"""
import os
import sys
import time

from rig import support

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.environ.get('RAFTCS_PYTHON', os.path.join(HERE, '../../../bindings/python')))

FAST = ('raft.heartbeat_ms=40', 'raft.election_timeout_ms=400', 'session.timeout_min_ms=200')
LARGEST = 4000  # bytes of a frame between nodes; longer ones are not kept
OF_EACH = 3


def keep_all(link, frames):
    def passed(message):
        frames.append((message.direction, message.body))
        return False
    link.drop = passed


def conversation():
    """Runs a client that uses the features, loses its connection, and closes its session."""
    import raftcs
    from raftcs import kv
    frames = []
    cluster = support.Cluster(1, FAST, relays=True)
    cluster.servers[1].arguments += ['--client-advertise', cluster.addresses[1]]
    with cluster:
        cluster.leader()
        link = cluster.network.client[1]
        keep_all(link, frames)
        client = raftcs.Client({'client.endpoints': cluster.addresses[1], 'client.name': 'released',
                                'client.session_timeout_ms': 1500}).wait_connected(60)
        store = kv.Kv(client)
        store.put('a', '1')
        store.incr('n', 5)
        store.get('a')
        store.get('nothing', stale=True)
        store.watch('a')
        store.put('a', '2')
        watched = client.server_requests(60)
        print([kv.read_change(next(watched)).value for _ in range(2)], file=sys.stderr)
        client.admin('members')
        time.sleep(1.2)  # keep-alives
        cluster.network.close_all(link)
        store.put('a', '3')
        next(watched)
        list(client.server_requests(0))
        time.sleep(0.3)  # its acknowledgement
        client.close()
    return frames


def between_nodes():
    """Elections, entries, a snapshot and a change of leader."""
    frames = []
    settings = FAST + ('snapshot.entries=100', 'snapshot.trailing_entries=0')
    with support.Cluster(3, settings, relays=True) as cluster:
        for link in [*cluster.network.peer.values(), *cluster.network.strange.values()]:
            keep_all(link, frames)
        away = next(i for i in cluster.servers if i != cluster.leader())
        cluster.servers[away].stop()
        count = cluster.cli('kv', 'count', 'n', '--times', 400, '--window', 1)
        if count.returncode != 0:
            raise AssertionError(count.stderr)
        cluster.cli('snapshot')
        cluster.servers[away].start()
        cluster.converged()
        cluster.cli('leader', 'transfer', away)
        cluster.servers[cluster.leader()].kill()
        cluster.leader()
    return [body for _, body in frames]


def some_of_each(bodies):
    """A few frames of each type and each set of message kinds."""
    from raftcs import msgpack
    kept = {}
    for body in bodies:
        fields = msgpack.unpack(body)
        kinds = frozenset(m[0] for m in fields[8]) if fields[2] == 1 else fields[8][0]
        if fields[2] == 2:
            kinds = fields[8][1]
        has_entries = fields[2] == 1 and any(m[0] == 3 and m[-1] for m in fields[8])
        same = kept.setdefault((fields[2], kinds, has_entries), [])
        if len(same) < OF_EACH and len(body) < LARGEST:
            same.append(body)
    return [body for same in kept.values() for body in same]


def main(release):
    with open(os.path.join(release, 'conversation.txt'), 'w', encoding='utf-8') as f:
        for direction, body in conversation():
            f.write(f"{'client' if direction == 'up' else 'server'} {body.hex()}\n")
    with open(os.path.join(release, 'peers.txt'), 'w', encoding='utf-8') as f:
        f.writelines(f'peer {body.hex()}\n' for body in some_of_each(between_nodes()))


if __name__ == '__main__':
    os.environ.setdefault('RAFTCS_LIBRARY', os.path.join(support.BUILD, 'libraftcs.so'))
    if sys.argv[1:2] != ['record'] or len(sys.argv) != 3:
        sys.exit(__doc__)
    main(sys.argv[2])
