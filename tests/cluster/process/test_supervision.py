#!/usr/bin/env python3
"""Plugin processes are supervised without what containers often lack: pidfds, a writable temporary
directory, and a PID 1 that reaps."""
import os
import pathlib
import signal
import subprocess
import sys
import unittest

from rig import support
from test_containment import SERVICE, Case, install, python_cluster

# Makes one system call fail in the program that it executes. The numbers are the same on x86-64 and
# aarch64.
WITHOUT_CALL = '''
import ctypes, errno, os, struct, sys
LOAD, JUMP_IF, RETURN, ERRNO, ALLOW = 0x20, 0x15, 0x06, 0x50000, 0x7fff0000
NO_NEW_PRIVS, SET_SECCOMP, FILTER = 38, 22, 2
steps = [(LOAD, 0, 0, 0), (JUMP_IF, 0, 1, int(sys.argv[1])),
         (RETURN, 0, 0, ERRNO | errno.EPERM), (RETURN, 0, 0, ALLOW)]
code = ctypes.create_string_buffer(b''.join(struct.pack('HBBI', *step) for step in steps))
prctl, word = ctypes.CDLL(None).prctl, ctypes.c_ulong
assert prctl(NO_NEW_PRIVS, word(1), word(0), word(0), word(0)) == 0
assert prctl(SET_SECCOMP, word(FILTER), struct.pack('HP', len(steps), ctypes.addressof(code))) == 0
os.execvp(sys.argv[2], sys.argv[2:])
'''
PIDFD_CALLS = {'pidfd_open': '434', 'pidfd_send_signal': '424'}
NO_REAPER = 'import subprocess, sys; sys.exit(subprocess.call(sys.argv[1:]))'
OWN_PIDS = ['unshare', '--pid', '--fork', '--kill-child', '--mount-proc']
HAS_NAMESPACES = subprocess.run([*OWN_PIDS, 'true'], capture_output=True,
                                check=False).returncode == 0


def states() -> dict[int, tuple[str, int]]:
    """The state and the parent of every process."""
    found = {}
    for path in pathlib.Path('/proc').glob('[0-9]*/stat'):
        try:
            state, parent = path.read_bytes().rsplit(b')', 1)[1].split()[:2]
        except (OSError, IndexError):
            continue
        found[int(path.parent.name)] = (state.decode(), int(parent))
    return found


def descendants(root: int) -> dict[int, str]:
    found, everything = {root: ''}, states()
    while more := {pid: state for pid, (state, parent) in everything.items()
                   if parent in found and pid not in found}:
        found.update(more)
    del found[root]
    return found


def wrapped_cluster(*wrapper: str) -> support.Cluster:
    """Its programs are scripts that start the real ones, with no descriptor but the socket."""
    cluster = python_cluster(1)
    for name in ('tally', 'rows'):
        install(cluster, f'{name}.py', SERVICE.replace('CLASS', name.title()))
        install(cluster, f'{name}.run',
                f'#!/bin/sh\nexec 3<&- 5<&- 6<&-\nsleep 200 &\n'
                f'{cluster.plugins}/{name}.py "$@"\n')
    server = cluster.servers[1]
    server.arguments = [*support.WITH_US, *wrapper, *server.arguments[len(support.WITH_US):]]
    return cluster


class WithoutPidfds(Case):
    def test_children_die_with_the_node(self) -> None:
        for name, number in PIDFD_CALLS.items():
            with (self.subTest(name),
                  wrapped_cluster(sys.executable, '-c', WITHOUT_CALL, number) as cluster):
                for service in ('tally', 'rows'):
                    self.assertEqual(cluster.must('invoke', service, 'add', 1), '1\n')
                children = descendants(cluster.servers[1].process.pid)
                self.assertGreaterEqual(len(children), 9)
                cluster.servers[1].kill()
                self.wait_for_exits(list(children))

    def wait_for_exits(self, pids: list[int]) -> None:
        support.wait_until(lambda: all(states().get(pid, 'Z')[0] == 'Z' for pid in pids),
                           'the exit of all descendants', 15)

    def test_a_concurrent_query_is_repeated_when_its_process_dies(self) -> None:
        cluster = support.Cluster(1)
        server = cluster.servers[1]
        server.arguments = [sys.executable, '-c', WITHOUT_CALL, PIDFD_CALLS['pidfd_open'],
                            *server.arguments]
        with cluster:
            cluster.add_service('queries', 'org.test.queries', 'queries.so')
            cluster.must('call', 'queries', 'more')
            [process] = support.processes_of(server.process.pid)

            def naps(pid: int) -> int:
                """The query sleeps in a loop."""
                threads = pathlib.Path(f'/proc/{pid}/task').glob('*/status')
                words = [path.read_bytes().split() for path in threads]
                return sum(int(w[w.index(b'voluntary_ctxt_switches:') + 1]) for w in words)
            before = naps(process)
            self.start(cluster, 'call', 'queries', '--query', 'hang')
            support.wait_until(lambda: naps(process) > before + 80, 'the query')
            os.kill(process, signal.SIGKILL)
            support.wait_until(lambda: any(pid != process and naps(pid) > before + 200
                                           for pid in support.processes_of(server.process.pid)),
                               'the query to run in a new process', 20)


@unittest.skipUnless(HAS_NAMESPACES, 'namespaces need root')
class Namespaces(Case):
    def expect_no_zombie(self, root: int) -> None:
        try:
            support.wait_until(lambda: 'Z' not in descendants(root).values(), 'no zombie', 10)
        except AssertionError as error:
            left = [pathlib.Path(f'/proc/{pid}/stat').read_text().split()[:6]
                    for pid, state in descendants(root).items() if state == 'Z']
            self.fail(f'{error}; pid, name, state, parent, group and session: {left}')

    def check_no_zombies(self, init: list[str], is_pid_1: bool) -> None:
        with wrapped_cluster(*OWN_PIDS, *init) as cluster:
            server = cluster.servers[1]
            try:
                for service in ('tally', 'rows'):
                    self.assertEqual(cluster.must('invoke', service, 'add', 1), '1\n')
                [node] = support.processes_of(server.process.pid)
                if not is_pid_1:
                    node = min(support.processes_of(node))
                for child in support.processes_of(node):
                    os.kill(child, signal.SIGKILL)
                for service in ('tally', 'rows'):
                    self.assertEqual(cluster.must('invoke', service, 'add', 1), '2\n')
                self.assertEqual(cluster.must('invoke', 'rows', 'get'), '2\n')
                self.assertIn('was killed by signal 9', server.text())
                self.expect_no_zombie(server.process.pid)
            finally:
                server.kill()  # unshare passes no signal on

    def test_no_zombie_under_a_pid_1_that_does_not_reap(self) -> None:
        self.check_no_zombies([sys.executable, '-c', NO_REAPER], False)

    def test_the_server_as_pid_1_reaps_orphans(self) -> None:
        self.check_no_zombies(['sh', '-c', 'sleep 0.5 & exec "$@"', 'sh'], True)

    def test_a_long_sql_command_needs_no_temporary_directory(self) -> None:
        cluster = support.Cluster(1, ('plugins.timeout_ms=1500',), plugins=('sql.so',))
        script = '''mount --rbind "$0" "$0" && mount -t tmpfs -o ro none /dev/shm &&
            mount --rbind /tmp /tmp && mount -o remount,bind,ro /tmp && TMPDIR=/tmp exec "$@"'''
        server = cluster.servers[1]
        server.arguments = ['unshare', '--mount', 'sh', '-c', script, cluster.folder,
                            *server.arguments]
        with cluster:
            cluster.must('sql', 'create table t(n)')
            cluster.must('sql', 'pragma raftcs_max_steps = 2000000000')
            [process] = support.processes_of(server.process.pid)
            long = self.start(cluster, 'sql', 'insert into t with recursive r(i) as (select 1 '
                              'union all select i + 1 from r) select max(i) from r')
            with self.assertRaises(subprocess.TimeoutExpired):
                long.wait(3)
            self.assertEqual(support.processes_of(server.process.pid), [process])
            server.kill()


if __name__ == '__main__':
    unittest.main(verbosity=2)
