"""kv_state.py: writes sample state for behaviour versions 2 to 5 of kv, and checks that later
builds have all of it: locks, an election, expiring and ephemeral keys, watches with undelivered
changes, the change history (from version 3), the notice to a watcher that fell behind (from
version 4), and versions that are ahead of the log (from version 5).
"""
import itertools
import json

from rig import suite, support
from raftcs import kv, msgpack

MANY = 10500  # more than a session has room for
LOST_AFTER = 10000  # changes that are not acknowledged
MONTH_S = 30 * 24 * 3600


def client(cluster, session=None, **settings):
    settings = {name.replace('__', '.'): value for name, value in settings.items()}
    return suite.raftcs.Client({'client.endpoints': f'tcp://{cluster.endpoints}',
                                'client.session_timeout_ms': 600000, **settings},
                               session=session).wait_connected(suite.WAIT_S)


def leave(one):
    """Closes the client but keeps its session, and returns the session's token."""
    token = one.export_session().hex()
    one.close(keep_session=True)
    return token


def run(one, *command):
    reply = one.submit('kv', msgpack.pack(list(command)))
    assert reply.app_code == 0, (command, reply)
    return msgpack.unpack(reply.data) if reply.data else None


def version_of(cluster):
    services = json.loads(cluster.cli('-o', 'json', 'service', 'list').stdout)
    return next(s['version'] for s in services if s['name'] == 'kv')


def fill(cluster):
    """Writes and returns the state before the snapshot. Writes nothing for version 1."""
    state = {'version': version_of(cluster)}
    if state['version'] < 2:
        return None
    lines = ''.join(f'many/{i:05}\t{i}\n' for i in range(MANY))
    loaded = cluster.cli('kv', 'load', '--verify-none', stdin=lines, timeout_ms=60000)
    assert loaded.returncode == 0, loaded.stderr
    holder, waiter = client(cluster), client(cluster)
    store = kv.Kv(holder)
    store.put('goes/with-its-session', 'x', bound=True)
    store.put('goes/in-a-month', 'x', ttl=MONTH_S)
    state['fence'] = run(holder, 'lock', 'door')[0]
    run(waiter, 'lock', 'door')
    run(holder, 'campaign', 'boss', 'the holder')
    watcher = client(cluster, client__push__ack='manual')
    kv.Kv(watcher).watch('many/', prefix=True)
    if state['version'] >= 3:
        state['since'] = store.put('since', '1')
        store.put('since', '2')
        store.delete('since')
        late = client(cluster, client__push__ack='manual')
        first = kv.Kv(late).get_entry('many/00000')[1]
        kv.Kv(late).watch('many/', prefix=True, from_version=first)
        state['late'] = leave(late)
    if state['version'] >= 4:
        outrun = client(cluster, client__push__ack='manual')
        kv.Kv(outrun).watch('tide')
        told = cluster.cli('kv', 'count', 'tide', '--times', MANY, timeout_ms=60000)
        assert told.returncode == 0, told.stderr
        kv.Kv(outrun).delete('tide')
        state['outrun'] = leave(outrun)
    if state['version'] >= 5:
        reply = holder.query('kv', msgpack.pack(['version']))
        state['latest'] = msgpack.unpack(reply.data)[1]
        assert state['latest'] > reply.index + 1000, 'the commands did not share log entries'
    state.update(holder=leave(holder), waiter=leave(waiter), watcher=leave(watcher))
    return state


def fill_later(cluster):
    """Writes the state after the snapshot, which is only in the log."""
    one = client(cluster)
    kv.Kv(one).put('goes/soon', 'x', ttl=3)
    kv.Kv(one).put('many/00000', 'changed')
    one.close()


def keys():
    """Returns the keys that exist until the check closes their sessions."""
    return {**{f'many/{i:05}': str(i) for i in range(MANY)}, 'many/00000': 'changed',
            'goes/with-its-session': 'x', 'goes/in-a-month': 'x', 'boss': 'the holder'}


def changes(one, count):
    """Returns that many changes, as (key, value)."""
    seen = []
    for request in one.server_requests(suite.WAIT_S):
        change = kv.read_change(request)
        seen.append((change.key.decode(), change.value and change.value.decode()))
        if len(seen) == count:
            return seen
    raise AssertionError(f'only {len(seen)} changes of {count}: {seen[-3:]}')


def wait_for_the_short_one(cluster):
    support.wait_until(lambda: cluster.cli('kv', 'get', 'goes/soon').returncode == 1,
                       'a key whose time is over')


def check(test, cluster, state):
    """Checks the whole state. This closes the sessions and removes what is bound to them."""
    watcher = client(cluster, bytes.fromhex(state['watcher']))
    test.addCleanup(watcher.close)
    told = changes(watcher, MANY + 1)  # one key changed again after its delivery
    test.assertEqual(dict(told), {k: v for k, v in keys().items() if k.startswith('many/')})
    test.assertGreater(kv.Kv(watcher).put('many/later', 'x'), state.get('latest', 0))
    test.assertEqual(changes(watcher, 1), [('many/later', 'x')])

    holder = client(cluster, bytes.fromhex(state['holder']))
    waiter = client(cluster, bytes.fromhex(state['waiter']))
    test.addCleanup(waiter.close)
    held = msgpack.unpack(holder.query('kv', msgpack.pack(['holder', 'door'])).data)
    test.assertEqual((held[0], held[2]), (state['fence'], 1))
    test.assertEqual(run(holder, 'lock', 'door'), [state['fence']])
    test.assertEqual(run(waiter, 'lock', 'door'), [0])
    holder.close()
    turn = next(waiter.server_requests(suite.WAIT_S))
    test.assertEqual(msgpack.unpack(turn.data)[:2], ['locked', b'door'])
    test.assertGreater(run(waiter, 'lock', 'door')[0], state['fence'])
    left = cluster.cli('kv', 'dump').stdout.splitlines()
    test.assertEqual([line for line in left if line.startswith(('goes/', 'boss'))],
                     ['goes/in-a-month\tx'])

    if state['version'] < 3:
        return
    if state['version'] >= 4:  # nobody writes meanwhile
        outrun = client(cluster, bytes.fromhex(state['outrun']))
        test.addCleanup(outrun.close)
        last = [kv.read_change(request) for request in
                itertools.islice(outrun.server_requests(suite.WAIT_S), LOST_AFTER + 1)][-1]
        test.assertEqual((last.event, last.key), ('lost', b'tide'))
    late = client(cluster, bytes.fromhex(state['late']))
    test.addCleanup(late.close)
    test.assertEqual(changes(late, MANY + 2),
                     [(f'many/{i:05}', str(i)) for i in range(MANY)] +
                     [('many/00000', 'changed'), ('many/later', 'x')])
    kv.Kv(late).watch('since', from_version=state['since'])
    test.assertEqual(changes(late, 3), [('since', '1'), ('since', '2'), ('since', None)])
