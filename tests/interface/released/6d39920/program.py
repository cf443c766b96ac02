#!/usr/bin/env python3
"""What Python programs of users may do with the package raftcs.

    program.py DIRECTORY PLUGINS

makes a cluster of one in the (empty) directory, with the plugins kv, queue and counter, and uses it
through the blocking and the asyncio client. Ends with 0 when all was as the package promises.
"""
import asyncio
import os
import sys
import time

import raftcs
from raftcs import errors, kv, msgpack, queue

LONG = 60.0


def raises(kind, call, *arguments, **keywords):
    try:
        call(*arguments, **keywords)
    except kind as error:
        return error
    raise AssertionError(f'{call} did not raise {kind}')


def tables(directory):
    assert raftcs.library_version() and raftcs.has('server') and not raftcs.has('x')
    rows = {row.name: row for row in raftcs.settings()}
    row = rows['client.request.timeout_ms']
    assert (row.type, row.default, row.unit) == ('duration_ms', '30000', 'ms') and row.range
    assert row.text and isinstance(row, raftcs.Setting)
    path = os.path.join(directory, 'settings.toml')
    with open(path, 'w', encoding='utf-8') as f:
        f.write('[client.request]\ntimeout_ms = 1234\n')
    config = raftcs.Config({'client.endpoints': ['tcp://127.0.0.1:1', 'tcp://127.0.0.1:2']},
                           file=path)
    config['client.name'] = 'released'
    assert config.get('client.request.timeout_ms') == '1234' and config['client.name'] == 'released'
    assert config['client.endpoints'] == 'tcp://127.0.0.1:1,tcp://127.0.0.1:2'
    wrong = raises(errors.UnknownOption, config.set, 'client.endpoint', 'x')
    assert isinstance(wrong, errors.CallerError) and 'client.endpoints' in str(wrong)
    assert (wrong.name, wrong.outcome) == ('UNKNOWN_OPTION', raftcs.NOT_APPLIED)
    assert not wrong.retriable and not wrong.safe_to_retry and not wrong.fatal
    assert errors.make(errors.Busy.default_status, outcome=raftcs.NOT_APPLIED).safe_to_retry
    late = errors.make(errors.TimedOut.default_status, 'late', raftcs.UNKNOWN)
    assert isinstance(late, raftcs.OutcomeUnknown) and isinstance(late, errors.TimedOut)
    assert errors.family(errors.TimedOut.default_status) is errors.ReachError
    assert errors.BY_STATUS[errors.Busy.default_status] is errors.Busy
    for family in (errors.LocalError, errors.ConsensusError, errors.DataError, errors.MachineError):
        assert issubclass(family, raftcs.RaftcsError)
    assert msgpack.unpack(msgpack.pack([1, b'x', 'y', None, True, {'a': -5}])) == \
        [1, b'x', 'y', None, True, {'a': -5}]


def blocking(settings, address):
    with raftcs.Client(settings).wait_connected(LONG) as client:
        assert client.info().state == raftcs.CONNECTED and client.info().leader == 1
        assert len(client.info().session_id) == 16 and client.info().trouble == 0
        assert raftcs.CONNECTING_NEW in [event.state for event in client.states()]
        reply = client.submit('counter', msgpack.pack(['add', 5]), timeout=LONG)
        assert msgpack.unpack(reply.data) == [5, 5] and reply.app_code == 0
        assert reply.index > 0 and reply.op_id > 0 and isinstance(reply, raftcs.Reply)
        pending = client.start_submit('counter', msgpack.pack(['add', 1]))
        assert pending.wait().outcome == raftcs.APPLIED and pending.done()
        assert msgpack.unpack(pending.result().data) == [6, 6]
        pending.cancel()
        answer = client.query('counter', msgpack.pack(['get']), timeout=LONG, stale=True)
        assert msgpack.unpack(answer.data) == [6, 6]
        missing = raises(errors.NotFound, client.submit, 'nobody', b'')
        assert missing.outcome == raftcs.NOT_APPLIED
        status = client.admin('status', {}, endpoint=address, timeout=LONG)
        assert status['role'] == 'leader' and client.admin('members')[0]['id'] == 1
        use_kv(client)
        client.reopen()  # harmless
        token = client.export_session()
        client.close(keep_session=True)
    second = raftcs.Client(settings, session=token).wait_connected(timeout=LONG)
    third = raftcs.Client(settings, session=token).wait_connected(LONG)
    raises(errors.SessionTaken, lambda: next(second.server_requests(timeout=LONG)))
    assert msgpack.unpack(third.submit('counter', msgpack.pack(['add', 0])).data) == [6, 6]
    second.close()
    third.close(timeout=LONG)
    raises(errors.Closed, third.submit, 'counter', b'')
    with raftcs.Client(settings, open=False) as administrator:
        assert administrator.info().state in (0, raftcs.DISCONNECTED)
        assert administrator.admin('sessions') == []


def use_kv(client):
    store = kv.Kv(client, service='kv')
    assert store.put('a', 'one', timeout=LONG) > 0 and store.get('a') == b'one'
    assert store.cas('a', 'one', 'two') and not store.cas('a', 'one', None)
    assert store.incr('n') == 1 and store.incr('n', delta=4) == 5
    store.append('a', b'!')
    assert store.range('a', None, limit=1) == kv.Range([(b'a', b'two!')], True)
    assert store.get('nothing', stale=True) is None
    assert raises(kv.KvError, store.incr, 'a').code == kv.NOT_A_NUMBER
    store.watch('w', prefix=True)
    store.put('w1', 'x')
    assert store.delete('w1') and not store.delete('w1')
    seen = []
    for request in client.server_requests(timeout=LONG):
        change = kv.read_change(request)
        seen.append((change.event, change.key, change.value))
        client.ack(request.id)
        if change.event == 'del':
            break
    assert seen == [('put', b'w1', b'x'), ('del', b'w1', None)], seen
    store.unwatch('w', prefix=True)
    call = kv.put('raw', 'bytes')
    assert call.read(client.submit('kv', call.payload)) > 0


def use_queue(settings):
    with raftcs.Client(settings) as client:
        jobs = queue.Queue(client)
        jobs.create('mail', policy='least_loaded', visibility_ms=30000, attempts_max=3)
        first = jobs.put('mail', 'one', priority=3)
        jobs.put('mail', b'two', delay_ms=1)
        assert jobs.jobs('mail')[0]['job'] == first
        jobs.pause('mail')
        jobs.resume('mail')
        worker = queue.worker(settings, ['mail'], capacity=1, connect_timeout=LONG)
        assert worker.client.wait_connected() and len(jobs.workers()) == 1
        done = []

        def handle(job):
            if job.payload == b'two' and job.attempt == 1:
                raise ValueError('not yet')
            done.append((job.queue, job.payload))
        assert worker.work(handle, count=3, retry_ms=1) == 3
        assert sorted(done) == [('mail', b'one'), ('mail', b'two')]
        worker.client.close()
        assert jobs.stats('mail')['done'] == 2 and len(jobs.queues()) == 1
        assert jobs.purge('mail', dead=True) == 0 and jobs.requeue('mail') == 0
        jobs.remove('mail')
        raises(queue.QueueError, jobs.put, 'mail', 'x')


async def with_asyncio(settings):
    async with raftcs.AsyncClient(settings) as client:
        states = client.state_events()
        assert (await states.__anext__()).details is not None
        await client.wait_connected(timeout=LONG)
        store = kv.AsyncKv(client)
        await asyncio.gather(*(store.incr('many') for _ in range(50)))
        assert await store.get('many') == b'50'
        event = await client.start_submit('counter', msgpack.pack(['add', 0]))
        assert event.outcome == raftcs.APPLIED and event.error() is None
        assert (await client.query('counter', msgpack.pack(['get']), stale=False)).app_code == 0
        assert (await client.admin('status'))['leader'] == 1
        await store.watch('z')
        await store.put('z', '1')
        async for request in client.server_requests():
            if kv.read_change(request).value == b'1':
                break
        await states.aclose()
        assert len(client.export_session()) > 32


def main(directory, plugins):
    tables(directory)
    server = raftcs.Server({'server.id': 1, 'server.data': os.path.join(directory, 'data'),
                            'server.plugins': plugins,
                            'server.client_listen': 'tcp://127.0.0.1:0',
                            'server.peer_listen': 'tcp://127.0.0.1:0'})
    with server:
        assert server.wait_leader(timeout=LONG) == 1
        end = time.monotonic() + LONG
        while not server.info().leads and time.monotonic() < end:
            time.sleep(0.05)
        info = server.info()
        assert info.running and info.leads and info.health == 0 and info.term > 0, info
        assert info.peer_address and info.applied_index <= info.commit_index
        assert next(server.events(timeout=LONG)).kind > 0
        assert {row['name'] for row in server.admin('services')} == {'kv', 'queue', 'counter'}
        settings = {'client.endpoints': info.client_address, 'client.push.ack': 'manual'}
        blocking(settings, info.client_address)
        use_queue({'client.endpoints': info.client_address})
        asyncio.run(with_asyncio({'client.endpoints': info.client_address}))
    raises(errors.Closed, server.info)
    print('done')


if __name__ == '__main__':
    main(*sys.argv[1:])
