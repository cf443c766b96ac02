"""Health reports each fault, and following the advice of `raftcs explain` ends it."""
import json
import re
import resource
import shutil
import unittest
from pathlib import Path
from typing import Any, Dict

from rig.table_cluster import program, raftcs, support
from cluster.tables.deploy.test_deployments import AppCluster, app
from cluster.tables.limits.test_memory import MIB, blobs_cluster
from test_observed import Observed

MORE_MEMORY = 'systemctl restart raftcs-server  # with a higher memory limit'
DETERMINISTIC = program('''
    @raftcs.service('org.test.plain')
    class Service:
        def __init__(self) -> None:
            self.text = ''

        @raftcs.command
        def keep(self, ctx: raftcs.Context, text: str) -> None:
            self.text = text

        @raftcs.command
        def hoard(self, ctx: raftcs.Context, size: int) -> None:
            globals()['BALLAST'] = b'x' * size

        @raftcs.query
        def abort(self) -> None:
            os.abort()
''')


def explain(cluster: Any) -> Dict[str, Any]:
    return dict(json.loads(cluster.cli('-o', 'json', 'explain', timeout_ms=3000).stdout))


def await_advice(cluster: Any, command: str, member: int, fact: str) -> str:
    """Returns the whole explanation."""
    found: Dict[str, Any] = {}

    def is_given() -> bool:
        found.update(explain(cluster))
        return (found['command'].startswith(command) and found['where'] == f'member {member}'
                and fact in ' '.join(found['facts']))

    try:
        support.wait_until(is_given, command)
    except AssertionError as error:
        raise AssertionError(f'{error}; the advice was {found}') from None
    return str(found)


def await_health(cluster: Any) -> None:
    support.wait_until(lambda: cluster.cli('status', '--check').returncode == 0, 'good health')


class Code(unittest.TestCase):
    def test_failing_calls_warn_until_the_code_is_corrected(self) -> None:
        with AppCluster(1) as cluster:
            cluster.begin(app(1))
            cluster.install(1, 'app.run', app('1 // 0'))
            self.assertEqual(cluster.await_file(app('1 // 0')).returncode, 0)
            for _ in range(20):
                self.assertRaises(raftcs.errors.PluginFailed, cluster.call, 'version')
            await_advice(cluster, 'install CORRECTED_FILE', 1, "command 'version' of service 'app'")
            self.assertEqual(cluster.status(1)['health_level'], 1)
            cluster.must('status', '--converged')  # a rolling restart waits for this
            cluster.install(1, 'app.run', app(2))
            await_health(cluster)
            self.assertEqual(cluster.call('version'), 2)

    def test_a_member_with_other_code_gets_the_active_file(self) -> None:
        with AppCluster(3) as cluster:
            cluster.begin(app(1), app(1), app(1))
            cluster.await_states('active', 'active', 'active')
            cluster.install(3, 'app.run', app(2))
            await_advice(cluster, 'install ACTIVE_FILE', 3, 'until a majority has changed')
            cluster.install(3, 'app.run', app(1))
            await_health(cluster)


class Memory(unittest.TestCase):
    def test_a_node_warns_near_its_limit(self) -> None:
        with Observed(1, {}) as cluster:
            cluster.await_sessions()
            server = cluster.servers[1]

            def warns_under_a_tight_limit() -> bool:  # the limit follows the node's size
                status = Path(f'/proc/{server.process.pid}/status').read_text()
                limit = int(re.findall(r'VmSize:\s*(\d+)', status)[0]) * 1024 * 108 // 100
                resource.prlimit(server.process.pid, resource.RLIMIT_AS,
                                 (limit, resource.RLIM_INFINITY))
                metrics = cluster.metrics()
                return (metrics['raftcs_trouble{kind="low_memory"}'] == 1
                        and metrics['raftcs_memory_limit_bytes'] == limit)

            support.wait_until(warns_under_a_tight_limit, 'the warning')
            await_advice(cluster, MORE_MEMORY, 1, 'ulimit -v')
            server.kill()
            server.start()
            await_health(cluster)

    def test_full_tables_do_not_blame_the_plugin(self) -> None:
        with blobs_cluster() as cluster:
            cluster.found()
            server = cluster.servers[1]
            blobs = cluster.connect().service('blobs')
            for first in range(0, 80, 2):
                blobs.fill(first, 2, b'r' * (MIB - 1000))
            unlimited = server.arguments
            server.kill()
            server.arguments = ['prlimit', f'--fsize={70 * MIB}', *unlimited]
            server.start()
            self.assertNotIn('plugin', await_advice(cluster, MORE_MEMORY, 1, 'more memory'))
            server.kill()
            server.arguments = unlimited
            server.start()
            self.assertEqual(len(blobs.row(79)), MIB - 1000)

    def test_a_plugin_at_its_limit_gets_a_higher_one(self) -> None:
        with Observed(1, {'plain': DETERMINISTIC}, (),
                      [f'plugins.memory_bytes={64 * MIB}']) as cluster:
            cluster.connect().close()
            server = cluster.servers[1]
            with cluster.start_cli('invoke', 'plain', 'hoard', 200 * MIB) as call:
                await_advice(cluster, MORE_MEMORY, 1, 'Raise plugins.memory_bytes')
                call.kill()
            server.kill()
            server.arguments += ['--set', f'plugins.memory_bytes={1024 * MIB}']
            server.start()
            cluster.must('invoke', 'plain', 'keep', 'more')
            await_health(cluster)


class Disks(unittest.TestCase):
    def test_after_two_lost_disks_the_survivor_becomes_a_new_cluster(self) -> None:
        with AppCluster(3) as cluster:
            cluster.found((1, 2, 3))
            cluster.must('kv', 'put', 'a', 'kept')
            await_health(cluster)
            cluster.must('status', '--converged')
            for node in (1, 2):
                cluster.servers[node].kill()
                shutil.rmtree(cluster.data(node))
            cluster.servers[1].start()
            await_advice(cluster, 'systemctl start', 2, 'another disk')
            cluster.servers[2].start()
            advice = await_advice(cluster, 'raftcs force-new-cluster', 3, 'stop all members')
            self.assertNotIn('member replace', advice)
            for server in cluster.servers.values():
                server.kill()
            cluster.must('force-new-cluster', '--data', cluster.data(3), '--yes')
            cluster.servers[3] = cluster.server(3).start()
            for node in (1, 2):
                shutil.rmtree(cluster.data(node))
                cluster.servers[node] = cluster.server(node, '--join', cluster.client[3]).start()
                cluster.must('member', 'add', node, cluster.peer[node], cluster.client[node])
                cluster.must('member', 'promote', node, '--wait')
            self.assertIn('member promote', advice)
            await_health(cluster)
            cluster.servers[3].kill()
            self.assertEqual(cluster.must('kv', 'get', 'a').stdout, 'kept\n')


class DeterministicServices(unittest.TestCase):
    def test_the_metrics_show_their_size_also_after_a_restart(self) -> None:
        def has_sizes() -> bool:
            metrics = cluster.metrics()
            return all(metrics.get(f'raftcs_service_size_bytes{{service="{name}"}}', 0) > 50_000
                       for name in ('plain', 'kv'))

        with Observed(1, {'plain': DETERMINISTIC}) as cluster:
            cluster.connect().close()
            cluster.must('invoke', 'plain', 'keep', 'x' * 50_000)
            cluster.must('kv', 'put', 'a', 'x' * 50_000)
            cluster.must('snapshot')
            support.wait_until(has_sizes, 'the sizes')
            cluster.servers[1].kill()
            cluster.servers[1].start()
            support.wait_until(has_sizes, 'the restored sizes')

    def test_an_abort_is_reported_although_sigchld_was_ignored(self) -> None:
        cluster = Observed(1, {'plain': DETERMINISTIC}, ())
        cluster.servers[1].arguments[:0] = ['env', '--ignore-signal=CHLD']
        with cluster:
            cluster.connect().close()
            self.assertIn('killed by signal 6', cluster.cli('invoke', 'plain', 'abort').stderr)


if __name__ == '__main__':
    unittest.main()
