#!/usr/bin/env python3
"""One slow query, stopped process, greedy plugin or killed backup does not harm the others."""
import os
import pathlib
import shutil
import signal
import subprocess
import sys
import unittest
from unittest import mock

from rig import support
from test_late_member import TALLY_ENVIRONMENT

SERVICE = f'''#!{sys.executable}
import os, time
from dataclasses import dataclass
import raftcs

@dataclass
class Row:
    amount: int

class Common:
    @raftcs.query
    def slow(self, path: str, seconds: float) -> int:
        open(path, 'w').close()
        time.sleep(seconds)
        return 1

    @raftcs.query
    def greedy(self) -> int:
        held = b'x' * (200 << 20)
        time.sleep(60)
        return len(held)

    @raftcs.query
    def mapped(self) -> int:
        import mmap
        return len(mmap.mmap(-1, 1 << 30, mmap.MAP_PRIVATE))

@raftcs.service('org.example.tally')
class Tally(Common):
    def __init__(self) -> None:
        self.total: int = 0

    @raftcs.command
    def add(self, ctx: raftcs.Context, amount: int) -> int:
        self.total += amount
        return self.total

    @raftcs.query
    def get(self) -> int:
        return self.total

@raftcs.service('org.example.rows', timeout_ms=20_000)
class Rows(Common):
    rows = raftcs.Table(int, Row)

    @raftcs.command
    def add(self, ctx: raftcs.Context, amount: int) -> int:
        self.rows[len(self.rows)] = Row(amount)
        return sum(row.amount for row in self.rows.values())

    @raftcs.query
    def get(self) -> int:
        return sum(row.amount for row in self.rows.values())

raftcs.serve(CLASS)
'''
# The plugin protocol without a binding; it only says hello, and answers every call with success.
JAVA = '''
import java.net.UnixDomainSocketAddress;
import java.io.*;
import java.nio.channels.*;
public class Plain {
  static byte[] garbage;
  static void send(DataOutputStream out, String message) throws IOException {
    out.writeInt(message.length());
    out.writeBytes(message);
  }
  public static void main(String[] args) throws IOException {
    var socket = SocketChannel.open(UnixDomainSocketAddress.of(args[0].substring(6) + "-stream"));
    var in = new DataInputStream(Channels.newInputStream(socket));
    var out = new DataOutputStream(Channels.newOutputStream(socket));
    send(out, "\\225\\245hello\\1\\245plain\\2411\\221\\221\\256org.test.plain");
    for (;;) {
      in.readNBytes(in.readInt());
      for (int i = 0; i < 2000; ++i) garbage = new byte[100_000];
      send(out, "\\221\\244done");
    }
  }
}
'''


def install(cluster: support.Cluster, name: str, text: str) -> None:
    path = pathlib.Path(cluster.plugins, name)
    path.write_text(text, encoding='utf-8')
    path.chmod(0o755)


def python_cluster(count: int, *names: str, settings: tuple[str, ...] = ()) -> support.Cluster:
    """`tally` is a deterministic service, and `rows` a table service."""
    cluster = support.Cluster(count, settings)
    for name in names:
        install(cluster, f'{name}.run', SERVICE.replace('CLASS', name.title()))
    return cluster


class Case(unittest.TestCase):
    def setUp(self) -> None:
        self.enterContext(mock.patch.dict(os.environ, TALLY_ENVIRONMENT))

    def start(self, cluster: support.Cluster, *arguments: object) -> 'subprocess.Popen[str]':
        process: subprocess.Popen[str] = self.enterContext(cluster.start_cli(*arguments))
        self.addCleanup(process.kill)
        return process


class SlowQueries(Case):
    def start_slow(self, cluster: support.Cluster, seconds: float) -> 'subprocess.Popen[str]':
        return self.start(cluster, 'invoke', 'tally', 'slow', f'{cluster.folder}/runs', seconds)

    def wait_for_a_query(self, cluster: support.Cluster) -> None:
        support.wait_until(pathlib.Path(cluster.folder, 'runs').exists, 'the query')

    def test_an_endless_query_fails_alone_and_the_leader_stays(self) -> None:
        with python_cluster(3, 'tally') as cluster:
            cluster.must('invoke', 'tally', 'add', 1)
            leader = cluster.leader()
            slow = self.start_slow(cluster, 1000)
            self.wait_for_a_query(cluster)
            self.assertEqual(cluster.must('invoke', 'tally', 'add', 1), '2\n')
            self.assertIn('plugins.blocking_query_ms', slow.communicate()[1])
            self.assertEqual(cluster.leader(), leader)
            cluster.must('status', '--check')

    def test_a_query_that_blocks_nobody_may_finish(self) -> None:
        with python_cluster(1, 'tally', settings=('plugins.blocking_query_ms=100',)) as cluster:
            self.assertEqual(self.start_slow(cluster, 0.5).communicate(), ('1\n', ''))

    def test_only_the_slow_query_of_several_fails(self) -> None:
        with python_cluster(1, 'tally', settings=('plugins.blocking_query_ms=1000',)) as cluster:
            cluster.must('invoke', 'tally', 'add', 1)
            [process] = support.processes_of(cluster.servers[1].process.pid)
            os.kill(process, signal.SIGKILL)  # the queries gather during the restore
            slow = self.start_slow(cluster, 1000)
            others = [self.start(cluster, 'invoke', 'tally', 'get') for _ in range(3)]
            self.wait_for_a_query(cluster)
            others.append(self.start(cluster, 'invoke', 'tally', 'get'))
            self.assertEqual([each.communicate()[0] for each in others], ['1\n'] * 4)
            self.assertIn('plugins.blocking_query_ms', slow.communicate()[1])

    def test_a_command_passes_waiting_queries(self) -> None:
        with python_cluster(1, 'tally') as cluster:
            cluster.must('invoke', 'tally', 'add', 1)
            queries = [self.start_slow(cluster, 1) for _ in range(12)]
            support.wait_until(lambda: any(each.poll() is not None for each in queries), 'a reply')
            # ['add', 1] in MessagePack, because `invoke` begins with a query.
            cluster.must('call', 'tally', os.fsdecode(b'\x92\xa3add\x01'))
            self.assertIn(None, [each.poll() for each in queries])
            self.assertLessEqual({each.poll() for each in queries}, {None, 0})
            for each in queries:
                each.kill()


class StoppedProcesses(Case):
    def stop_children(self, server: support.Server) -> list[int]:
        children: list[int] = support.processes_of(server.process.pid)
        for child in children:
            os.kill(child, signal.SIGSTOP)
        return children

    def test_another_member_takes_over_a_deterministic_service(self) -> None:
        with python_cluster(3, 'tally') as cluster:
            cluster.must('invoke', 'tally', 'add', 1)
            leader = cluster.leader()
            self.assertEqual(cluster.must('invoke', 'tally', 'get'), '1\n')
            children = self.stop_children(cluster.servers[leader])
            read = self.start(cluster, 'invoke', 'tally', 'get')
            cluster.servers[leader].says('a signal has stopped its process', timeout=9)
            self.assertEqual(cluster.must('invoke', 'tally', 'add', 1), '2\n')
            self.assertIn(read.communicate()[0], ('1\n', '2\n'))
            self.assertNotEqual(cluster.leader(), leader)
            for child in children:
                os.kill(child, signal.SIGCONT)
            cluster.servers[leader].says('is healthy again')

    def test_the_workers_of_a_table_service_are_replaced(self) -> None:
        with python_cluster(1, 'rows') as cluster:
            cluster.must('invoke', 'rows', 'add', 1)
            cluster.must('invoke', 'rows', 'get')
            self.stop_children(cluster.servers[1])
            self.assertEqual(cluster.must('invoke', 'rows', 'get'), '1\n')
            self.assertEqual(cluster.must('invoke', 'rows', 'add', 1), '2\n')


class MemoryLimit(Case):
    def test_only_memory_in_use_counts(self) -> None:
        settings = ('plugins.memory_bytes=100MiB',)
        with python_cluster(1, 'tally', 'rows', settings=settings) as cluster:
            for name in ('tally', 'rows'):
                with self.subTest(name):
                    self.assertEqual(cluster.must('invoke', name, 'mapped'), f'{1 << 30}\n')
                    self.assertIn('ran out of memory', cluster.cli('invoke', name, 'greedy').stderr)
                    self.assertEqual(cluster.must('invoke', name, 'add', 1), '1\n')

    def test_queries_stay_concurrent(self) -> None:
        with support.Cluster(1, ('plugins.memory_bytes=256MiB',), plugins=('sql.so',)) as cluster:
            cluster.must('sql', 'create table t(n)')
            [process] = support.processes_of(cluster.servers[1].process.pid)

            def ticks() -> int:
                return int(pathlib.Path(f'/proc/{process}/stat').read_text('utf-8').split()[13])
            before = ticks()
            endless = self.start(cluster, 'sql', 'with recursive r(i) as (select 1 union all '
                                 'select i + 1 from r) select max(i) from r')
            support.wait_until(lambda: ticks() > before + 5, 'the query')
            cluster.must('sql', 'insert into t values (1)')
            self.assertIsNone(endless.poll())
            self.assertEqual(support.processes_of(cluster.servers[1].process.pid), [process])

    @unittest.skipUnless(shutil.which('javac'), 'needs a JDK')
    def test_java_runs_under_256_mib(self) -> None:
        cluster = support.Cluster(1, ('plugins.memory_bytes=256MiB',))
        source = pathlib.Path(cluster.folder, 'Plain.java')
        source.write_text(JAVA, encoding='ascii')
        subprocess.run(['javac', '-J-XX:TieredStopAtLevel=1', source], check=True)
        install(cluster, 'plain.run', f'#!/bin/sh\njava -cp {cluster.folder} Plain "$@"\n')
        with cluster:
            for _ in range(3):
                cluster.must('call', 'plain', 'x')
            self.assertNotIn('ran out of memory', cluster.servers[1].text())


class KilledBackup(Case):
    def test_merging_resumes_when_the_connection_closes(self) -> None:
        with support.Cluster(1, ('snapshot.entries=5',)) as cluster:
            cluster.add_service('journal', 'org.example.journal', 'journal.so')
            cluster.must('call', 'journal', 'x' * 100_000)
            for _ in range(8):  # more than a pipe takes
                cluster.must('kv', 'put', os.urandom(8).hex(), os.urandom(50_000).hex())

            def merges_after_a_write() -> int:
                cluster.must('call', 'journal', 'more')
                cluster.must('snapshot')
                return int(cluster.files_of('journal', 1).get('merges', 0))
            backup = self.start(cluster, 'backup', '-')
            assert backup.stdout is not None
            os.read(backup.stdout.fileno(), 1)
            held = [merges_after_a_write() for _ in range(8)][3:]
            self.assertEqual(len(set(held)), 1, held)
            backup.kill()
            support.wait_until(lambda: merges_after_a_write() > held[0], 'a merge', 30)


if __name__ == '__main__':
    unittest.main(verbosity=2)
