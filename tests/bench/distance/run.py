#!/usr/bin/env python3
"""usage: scripts/bench.sh distance [raftcs] [etcd] SCENARIO...   as root. See README.md."""

import contextlib
import http.client
import itertools
import os
import socket
import statistics
import subprocess
import sys
import threading
import time

from systems import BIN, CLIENT, Etcd, Raftcs, address, end, now, spawn, until

NEAREST = {'client.reads': 'nearest'}


def show(c, what, result):
    print(f'{c.name:7}{what:58}{result}', flush=True)


def spread(values, digits=0):
    return ' '.join(f'{value:.{digits}f}' for value in sorted(values))


def measure(c, what, to=(1,), during=lambda: None, **values):
    load = c.begin(to, **values)
    load.ready()
    syncs, changes = c.disks[1].syncs, c.metrics(2)[c.CHANGES]
    during(), load.result()
    elections = c.metrics(2)[c.CHANGES] - changes
    show(
        c,
        what,
        f'{load}  {(c.disks[1].syncs - syncs) / max(len(load.calls), 1):.2f} syncs a call'
        + f'  {elections:.0f} new leaders' * bool(elections),
    )
    return load


def single(kind):
    "One call at a time. Only one of three costs is 80 ms, so the fastest try counts that cost."
    with kind(sync=0) as c:
        if kind is Raftcs:
            spawn(
                [BIN / 'raftcs-gateway', '-e', c.endpoints(), '--listen', '127.0.0.1:7080'],
                stdout=subprocess.DEVNULL,
                stderr=subprocess.DEVNULL,
            )

        def lone(to=(1,), **values):
            return c.load(to=to, count=4, pause=80, **values).ms(0)

        def gateway(method, body, keyed=False):
            link, begun = http.client.HTTPConnection('127.0.0.1', 7080), now()
            link.request(
                'POST',
                f'/v1/services/store/{method}',
                body,
                {'Idempotency-Key': str(begun)} if keyed else {},
            )
            assert link.getresponse().status == 200
            return 1000 * (now() - begun)

        def fastest(call):
            return lambda: min(time.sleep(0.08) or call() for _ in range(3))

        calls = {
            'command': lone,
            'read': lambda: lone(op='get'),
            'watch': lambda: lone(op='watch'),
            'read at a follower': lambda: lone(
                [2], op='get', **{'client.reads_from': f'{address(2)}:7001'}
            ),
            'connect and command': fastest(lambda: c.load(to=[1], op='connect').ms()),
            'the same through a follower': fastest(lambda: c.load(to=[2], op='connect').ms()),
            'command line, command': fastest(lambda: 1000 * c.cli(*c.PUT, to=[1]).seconds),
            'command line, read': fastest(lambda: 1000 * c.cli(*c.GET, to=[1]).seconds),
        }
        if kind is Raftcs:
            calls |= {
                'keyed command': lambda: lone(keyed=1),
                'read that uses the time': lambda: lone(op='timed_get'),
                'gateway, read': fastest(lambda: gateway('get', '[0]')),
                'gateway, command': fastest(lambda: gateway('put', '[0, "x"]')),
                'gateway, keyed command': fastest(lambda: gateway('put', '[0, "x"]', True)),
            }
        for what, call in calls.items():
            times = []
            for client, members, sync in (80, 0, 0), (0, 80, 0), (0, 0, 80):
                c.net.link(c.ids, rtt=members), c.net.link([CLIENT], rtt=client)
                for disk in c.disks.values():
                    disk.sync_seconds = sync / 1000
                times.append(call() / 80)
            show(c, what, '{:.1f} client trips + {:.1f} member trips + {:.1f} syncs'.format(*times))


def keys(kind):
    "A distant client of a secured cluster connects and sends one command."
    for size in 3, 5:
        with kind(size, keys=True) as c:
            for leader in 1, size:
                c.place(1), c.lead(leader)
                for rtt in 30, 80, 150:
                    c.place(1, client=rtt)
                    loads = [c.begin(op='connect') for _ in range(6)]
                    show(
                        c,
                        f'{size} members, {leader} leads, client at {rtt} ms',
                        spread(load.result().ms() for load in loads) + ' ms',
                    )


def tools(kind, rtt=300):
    "The command line and a learner are far from five members with keys. The fifth leads."
    if kind is not Raftcs:
        return
    with kind(5, keys=True) as c:
        c.lead(5), c.place(1), c.net.link([CLIENT, c.spare], rtt=rtt)
        c.start(c.spare)
        add = 'member', 'add', c.spare, f'{address(c.spare)}:7101', f'{address(c.spare)}:7001'
        for words in c.PUT, ('status', '--check'), ('explain',), add, (*c.BACKUP, c.dir / 'backup'):
            done = c.cli(*words, to=[4] if words == c.PUT else None)
            show(
                c, words[0], f'{done.seconds:.1f} s, exit {done.returncode}: {done.stdout[:200]!r}'
            )
        show(c, 'the learner is ready', bool(until(lambda: c.ready(c.spare), 30)))


def steady(kind):
    "Independent callers beside the leader. The limit is a round trip, and a sync for commands."
    with kind() as c:
        for rtt in 2, 30, 80:
            c.place(rtt)
            c.load(to=[1], rate=50, seconds=2)  # the leader notices the new distance
            for op in 'put', 'get':
                for rate in 50, 200, 1000:
                    measure(
                        c,
                        f'{rtt} ms, {op}, {rate} a second',
                        op=op,
                        rate=rate,
                        sessions=8,
                        seconds=4,
                    )
        c.place(30, beside=2)
        measure(c, '30 ms, beside a follower, get, 50 a second', [2], op='get', rate=50, **NEAREST)
        measure(c, '30 ms, beside a follower, put, 50 a second', [2], rate=50)


def ceiling(kind):
    with kind() as c:
        for rtt in 30, 80:
            c.place(rtt)
            for window in 16, 64, 1024:
                measure(
                    c,
                    f'{rtt} ms, {window} in flight; limit {window * 1000 // (rtt + 2)}/s',
                    window=window,
                    sessions=8,
                    seconds=4,
                )


def services(kind):
    "The threads of one program share a client, and call two services."
    if kind is not Raftcs:
        return
    with kind() as c:
        for rtt, rate in (2, 600), (30, 100):
            c.place(rtt)
            for what, values in (
                ('one service', {}),
                ('two, a client each', dict(second=50, apart=1)),
                ('two, one client', dict(second=50)),
            ):
                measure(c, f'{rtt} ms, {rate} a second, {what}', rate=rate, **values)
                measure(c, f'{rtt} ms, 64 in flight, {what}', window=64, seconds=2, **values)


def unequal(kind):
    def both(what):
        for op in 'put', 'get':
            measure(c, f'{what}, {op}', op=op, rate=50, sessions=4, seconds=6)

    with kind() as c:
        c.place(80), c.net.link([1], [2], rtt=10), both('followers at 10 and 80 ms')
        c.place(30), c.net.link(c.ids, c.ids, loss=0.01), both('30 ms, 1 % loss')
        c.net.link(c.ids, loss=0, jitter=10), c.net.link([CLIENT], jitter=0), both('30 to 50 ms')
        c.net.link(c.ids, jitter=0), c.place(10)
        for who, i in ('follower', 2), ('leader', 1):

            def stall():
                time.sleep(1), setattr(c.disks[i], 'stalled_until', now() + 3)

            measure(
                c, f'10 ms, the disk of a {who} stalls for 3 s', rate=50, during=stall, timeout=5000
            )
            c.lead(1)
            c.disks[i].sync_seconds = 0.1
            measure(c, f'10 ms, a {who} syncs in 100 ms', rate=50, seconds=8)
            c.disks[i].sync_seconds = 0.002
    with kind(5) as c:
        (
            c.place(80),
            c.net.link([1], [2], rtt=2),
            c.net.link([1], [3, 4], rtt=30),
            both('followers at 2, 30, 30 and 80 ms'),
        )
    with kind(sync=10) as c:
        c.place(2), both('2 ms, all sync in 10 ms')


def plain_tcp(c, source, target, megabytes):
    with c.net.at(target):
        listener = socket.create_server((address(target), 0))
    with c.net.at(source):
        sender = socket.create_connection(listener.getsockname())
    begun, receiver = now(), listener.accept()[0]
    with sender:
        spawn(['head', '-c', megabytes * 10**6, '/dev/zero'], stdout=sender)
    while receiver.recv(1 << 20):
        pass
    return now() - begun


def bulk(kind, megabytes=50, rtt=80, mbit=100):
    def share(what, seconds):
        show(
            c,
            what,
            f'{seconds:.1f} s, {megabytes / seconds:.1f} MB/s, '
            f'{megabytes * 8 / seconds / mbit:.0%} of the link',
        )

    def command(*words):
        done = c.cli(*words, to=[1])
        share(' '.join(map(str, words[:-1])), done.seconds) if done.returncode == 0 else show(
            c, words[0], done.stdout
        )

    with kind() as c:
        c.load(op='fill', count=megabytes, seconds=60)
        if kind is Raftcs:
            c.cli('snapshot', to=[1])
        c.place(2), c.net.link([CLIENT, c.spare], rtt=rtt, mbit=mbit)
        share('plain TCP', plain_tcp(c, 1, CLIENT, megabytes))
        command(*c.BACKUP, c.dir / 'backup')
        load, goal = c.begin([1], host=1, rate=50, seconds=8), c.applied(1)
        c.add_learner()
        begun = now()
        until(lambda: c.applied(c.spare) >= goal, 120, 0.25)
        (
            share('a new member catches up', now() - begun),
            show(c, 'commands meanwhile', load.result()),
        )
        if kind is not Raftcs:
            return
        c.cli('member', 'remove', c.spare, '--yes'), end([c.servers[c.spare]])
        (
            command('service', 'export', 'store', c.dir / 'store.export'),
            command('service', 'import', 'copy', c.dir / 'store.export'),
        )
        (
            command('table', 'export', 'store', c.dir / 'rows.jsonl'),
            command('table', 'import', 'second', c.dir / 'rows.jsonl'),
        )


def faults(kind, rtt=10):
    "Seconds until each of six callers first succeeds, and until the last call fails."
    with kind() as c:
        c.place(rtt, client=rtt)
        net, others = c.net, c.ids[1:]
        for what, fault, seconds in [
            *[('the leader vanishes', lambda: net.link([1], loss=1), 14)] * 3,
            ('a follower vanishes', lambda: net.link([2], loss=1), 14),
            ('members cannot send to the leader', lambda: net.one_way(others, [1], loss=1), 8),
            ('the leader cannot send to members', lambda: net.one_way([1], others, loss=1), 8),
            ('the leader cannot send to clients', lambda: net.one_way([1], [CLIENT], loss=1), 14),
            ("a NAT forgets the clients' connections", lambda: net.forget(CLIENT), 14),
            ('a NAT forgets all connections', lambda: [net.forget(i) for i in c.ids], 16),
        ]:
            loads = [c.begin(rate=10, timeout=1000, seconds=seconds + 1) for _ in range(6)]
            for load in loads:
                load.ready()
            time.sleep(1), fault()
            since = now() + 0.02
            elected = until(lambda: any(c.metrics(i)[c.LEADS] for i in others) and now() - since, 4)
            first = [load.result().first_success(since) for load in loads]
            last = max(
                (
                    start + took - since
                    for load in loads
                    for start, took, status in load.calls
                    if status != 'ok'
                ),
                default=0,
            )
            show(
                c,
                what,
                f'first {spread(first, 1)}  last failure {last:.1f}  '
                f'{sum(load.failed for load in loads)} failed'
                + f'  elected {elected:.1f}' * bool(elected),
            )
            if what == 'a follower vanishes':
                show(
                    c,
                    '  new clients meanwhile',
                    spread(c.load(op='connect').ms() for _ in range(9)) + ' ms',
                )
            net.link(net.hosts, loss=0), time.sleep(2), c.lead(1)


def lease(kind):
    "Reads and changes of leader with and without a lease. The client is beside the leader."
    if kind is not Raftcs:
        return
    for rtt, duration in itertools.product((0, 80), ('off', '200ms')):
        with kind() as c:
            c.place(rtt), c.cli('leader', 'lease', duration)
            case = f'{rtt} ms, lease {duration}: '
            calls = {'count': 20, 'pause': 100} if rtt else {'count': 5000}
            reads = {'read': {}, 'stale read': {'stale': 1}}
            turns = [[c.load(to=[1], op='get', **calls, **more).ms() for more in reads.values()]
                     for _ in range(1 if rtt else 7)]
            for what, times in zip(reads, zip(*turns)):
                show(c, case + what, f'{statistics.median(times):.3f} ms')
            if rtt:
                timed = c.begin(to=[1], op='timed_get', **calls)
                other = c.load(to=[1], op='get', count=20, pause=130)
                show(c, case + 'read that uses the time; other reads',
                     f'{timed.result().ms():.1f}; {other.ms():.1f} ms')
            show(c, case + 'pause of commands at a transfer', spread(
                pause_ms(c, lambda: c.cli('leader', 'transfer')) for _ in range(5)) + ' ms')
            show(c, case + 'pause of commands at kill -9', spread(
                pause_ms(c, lambda: c.kill(c.leader())) for _ in range(5)) + ' ms')


def pause_ms(c, fault):
    "The longest time without a reply, for a client that is beside every member."
    c.net.link([CLIENT], rtt=0)
    load = c.begin(rate=500, seconds=3, timeout=5000)
    load.ready(), time.sleep(1), fault()
    ends = sorted(map(sum, load.result().good))
    for i in c.ids:
        if c.servers[i].poll() is not None:
            c.start(i)
    until(lambda: all(map(c.ready, c.ids)), 60), time.sleep(1)
    return 1000 * max(later - earlier for earlier, later in zip(ends, ends[1:]))


def behind_proxies(kind):
    "Each member has a TCP proxy. After `forget(port)`, connections stay open but carry nothing."
    forgotten_at = {7001: 0, 7101: 0}

    def background(work, *arguments):
        threading.Thread(target=work, args=arguments, daemon=True).start()

    def forward(source, target, port, opened):
        with contextlib.suppress(OSError):
            target.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while data := source.recv(65536):
                if opened > forgotten_at[port]:
                    target.sendall(data)
            if opened > forgotten_at[port]:
                target.shutdown(socket.SHUT_WR)

    def serve(listener, port):
        while True:
            with contextlib.suppress(OSError):
                ends = listener.accept()[0], socket.create_connection(('127.0.0.1', port))
                (
                    background(forward, *ends, port, now()),
                    background(forward, *ends[::-1], port, now()),
                )

    class Proxied(kind):
        def forget(self, port):
            forgotten_at[port] = now()

        def server(self, i):  # runs at host i, as do its threads
            for port in forgotten_at:
                background(serve, socket.create_server((address(i), port)), port)
            words = list(map(str, super().server(i)))
            return [
                word.replace(address(i), '127.0.0.1') if 'listen' in flag else word
                for flag, word in zip([''] + words, words)
            ]

    return Proxied()


def proxies(kind):
    with behind_proxies(kind) as c:
        c.place(2, client=2)
        for what, port, seconds in ('clients', 7001, 16), ('members', 7101, 20):
            load = c.begin(seconds=seconds, rate=5, timeout=1000)
            load.ready(), time.sleep(1), c.forget(port)
            since = now()
            show(
                c,
                f'proxies forget the connections of {what}',
                f'{load.result().first_success(since):.1f} s',
            )


SCENARIOS = {
    f.__name__: f
    for f in (single, keys, tools, steady, ceiling, services, unequal, bulk, faults, lease,
              proxies)
}
if __name__ == '__main__':
    chosen = [
        SCENARIOS[word] for word in sys.argv[1:] if word not in ('raftcs', 'etcd')
    ] or sys.exit(f'{__doc__}\n{" ".join(SCENARIOS)}')
    for scenario in chosen:
        for kind in [kind for kind in (Raftcs, Etcd) if kind.name in sys.argv] or (Raftcs, Etcd):
            print(f'# {scenario.__name__}, load average {os.getloadavg()[0]:.0f}', flush=True)
            scenario(kind)
