"""Tasks on real nodes: the tools, the quota, health, failovers, deployments and stored data.

With --make FILE it writes a sample: an export, and a node with half of its history in a snapshot
and half in the log.
"""
import json
import sys
import tarfile
import time
import unittest
from pathlib import Path
from typing import Any, Optional

from rig.table_cluster import ROOT, TableCluster, program, raftcs, support

SAMPLES = ROOT / 'tests/interface/released/tables'
HOUR_MS = 3_600_000
BEAT_MS = 200
BASE = '''
    from datetime import timedelta

    @raftcs.service('org.test.agenda', timeout_ms=60_000)
    class Service:
        events = raftcs.Table(tuple[str, int], int)
        settings = raftcs.Table(str, str)

        @raftcs.command
        def plan(self, ctx: raftcs.Context, task: str, name: str, delay_ms: int = 0,
                 size: int = 0) -> None:
            ctx.schedule(timedelta(milliseconds=delay_ms), getattr(self, task), name, bytes(size),
                         name=name)

        @raftcs.command
        def set_mode(self, ctx: raftcs.Context, mode: str) -> None:
            self.settings['mode'] = mode

        @raftcs.task
        def note(self, ctx: raftcs.Context, text: str, padding: bytes = b'') -> None:
            self.events[text, ctx.index] = ctx.now_ms

        @raftcs.query
        def times(self, text: str) -> list[int]:
            return [now_ms for _, now_ms in self.events.scan(prefix=text)]

        @raftcs.query
        def clock(self, ctx: raftcs.Context, reads: bool) -> int:
            return ctx.now_ms if reads else 0
'''
NEWER = '''
        @raftcs.task
        def newer(self, ctx: raftcs.Context, text: str, padding: bytes) -> None:
            self.note(ctx, text)

        def on_session_start(self, ctx: raftcs.Context) -> None:
            self.note(ctx, ctx.capabilities.get('zone', 'no zone'))
'''
BROKEN = '''
        @raftcs.command
        def flood(self, ctx: raftcs.Context, count: int) -> None:
            for _ in range(count):
                ctx.schedule(timedelta(0), self.broken)
            ctx.schedule(timedelta(milliseconds=2), self.note, 'passed')

        @raftcs.task(every=timedelta(hours=1))
        def broken(self, ctx: raftcs.Context) -> None:
            import time
            time.sleep(0.1)
            raise ValueError('it always fails')
'''
HOURLY = '''
        @raftcs.task(every=timedelta(hours=1))
        def hourly(self, ctx: raftcs.Context) -> None:
            self.note(ctx, 'hourly')
'''
BEAT = f'''
        @raftcs.task(every=timedelta(milliseconds={BEAT_MS}))
        def beat(self, ctx: raftcs.Context) -> None:
            self.note(ctx, 'beat')
            assert self.settings.get('mode') != 'fail'
            if self.settings.get('mode') == 'refuse':
                raise raftcs.Refused(7, 'not now')
'''


class Agenda(TableCluster):
    def begin(self, *parts: str) -> Any:
        for node in self.client:
            self.install(node, 'agenda.run', program(BASE + ''.join(parts)))
        self.found(tuple(self.client))
        self.wait('the service', lambda: self.cli('timer', 'list', 'agenda').returncode == 0)
        self.agenda = self.connect(**{'client.session_timeout_ms': 60_000}).service('agenda')
        return self.agenda

    def deploy(self, *parts: str) -> None:
        for node in self.client:
            self.install(node, 'agenda.run', program(BASE + ''.join(parts)))
        self.must('deployment', 'wait', 'agenda', self.folder_of(1) / 'agenda.run', '--active',
                  timeout_ms=90_000)
        self.agenda.set_mode('')  # the new code's periodic tasks are set before its first command

    def unpack(self, sample: str) -> None:
        with tarfile.open(SAMPLES / sample) as tar:
            tar.extractall(self.folder)

    def timers(self, service: str = 'agenda') -> dict[str, Any]:
        listed = json.loads(self.must('-o', 'json', 'timer', 'list', service).stdout)
        return {each['name']: each for each in listed['timers']}

    def await_fault(self, code: Optional[str], service: str = 'agenda') -> None:
        self.wait(f'the fault {code}', lambda: (self.fault(1, service) or {}).get('code') == code)


def await_runs(agenda: Any, text: str, count: int = 1) -> int:
    support.wait_until(lambda: len(agenda.times(text)) >= count, f'{count} runs of {text}')
    return len(agenda.times(text))


def make(path: str) -> None:
    with Agenda(1, ['log.segment_bytes=65536']) as cluster:
        agenda = cluster.begin(NEWER, HOURLY)
        await_runs(agenda, 'hourly')
        for place, delay_ms in ('snapshot', 10_000), ('log', 20_000):
            agenda.plan('newer', f'waiting in {place}', delay_ms)
        cluster.deploy(HOURLY)
        for place in 'snapshot', 'log':
            cluster.wait('the task', lambda: cluster.timers()[f'waiting in {place}']['waiting'])
            cluster.connect(**{'client.capabilities': f'zone={place}',
                               'client.session_timeout_ms': 600_000}).service('agenda').plan(
                'note', f'later in {place}', HOUR_MS)
            if place == 'snapshot':
                cluster.must('snapshot')
        cluster.must('timer', 'pause', 'agenda')
        agenda.plan('note', 'due')
        cluster.must('service', 'export', 'agenda', Path(cluster.folder, 'export'))
        cluster.servers[1].kill()
        with tarfile.open(path, 'w:xz') as tar:
            for name in 'node-1', 'export':
                tar.add(Path(cluster.folder, name), name)


class OneNode(unittest.TestCase):
    def setUp(self) -> None:
        self.cluster = self.enterContext(Agenda(1))

    def test_tasks_are_listed_paused_cancelled_exported_and_within_the_quota(self) -> None:
        cluster = self.cluster
        agenda = cluster.begin(HOURLY)
        await_runs(agenda, 'hourly')
        cluster.must('timer', 'pause', 'agenda')
        cluster.must('table', 'quota', '1MiB')
        agenda.plan('note', 'cancelled', size=600_000)
        with self.assertRaises(raftcs.errors.PluginFailed) as caught:
            agenda.plan('note', 'kept', size=600_000)
        self.assertEqual(caught.exception.app_code, raftcs.Refused.OVER_QUOTA)
        self.assertRegex(cluster.must('timer', 'list', 'agenda').stdout,
                         r'\$every:hourly +hourly +cluster.*\ncancelled +note +cluster')
        cluster.must('timer', 'cancel', 'agenda', 'cancelled')
        agenda.plan('note', 'kept', size=600_000)
        self.assertIn('periodic', cluster.cli('timer', 'cancel', 'agenda', '$every:hourly').stderr)

        cluster.must('table', 'quota', 'off')
        export = Path(cluster.folder, 'export')
        cluster.must('service', 'export', 'agenda', export)
        cluster.must('service', 'import', 'moved', export, timeout_ms=90_000)
        for name in 'agenda', 'moved':
            service = cluster.connect().service(name)
            self.assertEqual(service.times('kept'), [])
            cluster.must('timer', 'resume', name)
            self.assertEqual(await_runs(service, 'kept'), 1)
            self.assertEqual((service.times('cancelled'), len(service.times('hourly'))), ([], 1))
            self.assertEqual(list(cluster.timers(name)), ['$every:hourly'])

    def test_a_rollback_lets_tasks_wait_and_keeps_the_schedule_of_periodic_ones(self) -> None:
        cluster = self.cluster
        agenda = cluster.begin(NEWER, HOURLY)
        await_runs(agenda, 'hourly')
        cluster.must('timer', 'pause', 'agenda')
        for task, name in ('newer', 'a'), ('newer', 'b'), ('note', 'c'):
            agenda.plan(task, name)
        cluster.deploy()
        cluster.must('timer', 'resume', 'agenda')
        await_runs(agenda, 'c')
        cluster.await_fault('task_waiting')
        self.assertIn("task 'newer' is due", cluster.cli('status', '--check').stdout)
        self.assertIn('waits for code', cluster.must('timer', 'list', 'agenda').stdout)
        cluster.must('timer', 'cancel', 'agenda', 'a')
        self.assertEqual(list(cluster.timers()), ['$every:hourly', 'b'])
        cluster.deploy(NEWER, HOURLY)
        agenda.plan('note', 'last')
        self.assertEqual([await_runs(agenda, text) for text in ('b', 'last', 'hourly')], [1, 1, 1])
        self.assertEqual(agenda.times('a'), [])
        cluster.await_fault(None)

    def test_a_failing_task_is_passed_listed_and_cancelled(self) -> None:
        def timer(*arguments: str) -> Any:
            return json.loads(cluster.must('-o', 'json', 'timer', *arguments).stdout)

        def listed(task: str, limit: int) -> tuple[list[str], bool]:
            reply = timer('list', 'agenda', '--task', task, '--limit', str(limit))
            return [each['task'] for each in reply['timers']], reply['more']

        cluster = self.cluster
        agenda = cluster.begin(BROKEN)
        agenda.plan('note', 'kept', HOUR_MS)
        agenda.plan('note', '', HOUR_MS)
        agenda.flood(2100)  # more than a page
        await_runs(agenda, 'passed')
        self.assertEqual(listed('broken', 3), (['broken'] * 3, True))
        self.assertEqual(listed('note', 2), (['note'] * 2, False))
        self.assertIn("none of task 'typo'",
                      cluster.must('timer', 'list', 'agenda', '--task', 'typo').stderr)
        for wrong in [], ['--task', ''], ['kept', '--task', 'broken']:
            self.assertEqual(cluster.cli('timer', 'cancel', 'agenda', *wrong).returncode, 2)
        self.assertEqual(timer('cancel', 'agenda', ''), {'cancelled': ''})
        for count in 2100, 0:
            self.assertEqual(timer('cancel', 'agenda', '--task', 'broken'),
                             {'task': 'broken', 'count': count})
        self.assertEqual(list(cluster.timers()), ['$every:broken', 'kept'])
        self.assertRegex(cluster.servers[1].text(), 'timer_cancel.*"task":"broken"')
        cluster.await_fault('timer_failing')
        cluster.must('timer', 'pause', 'agenda')
        cluster.deploy()  # without the failing task
        cluster.wait('the end of its timer', lambda: list(cluster.timers()) == ['kept'])

    def test_a_periodic_task_outlasts_a_pause_a_failure_and_a_refusal(self) -> None:
        cluster = self.cluster
        agenda = cluster.begin(BEAT)
        await_runs(agenda, 'beat')
        cluster.must('timer', 'pause', 'agenda')
        runs = agenda.times('beat')
        support.wait_until(lambda: agenda.clock(True) > runs[-1] + 5 * BEAT_MS, 'missed runs')
        self.assertEqual(agenda.times('beat'), runs)
        cluster.must('timer', 'resume', 'agenda')
        await_runs(agenda, 'beat', len(runs) + 3)
        agenda.set_mode('fail')
        cluster.await_fault('timer_failing')
        agenda.set_mode('refuse')
        cluster.wait('a refusal', lambda: 'refused with code 7' in cluster.servers[1].text())
        agenda.set_mode('')
        await_runs(agenda, 'beat', len(agenda.times('beat')) + 2)
        cluster.await_fault(None)
        # A late run can be close to the next one, but no period has two.
        runs = agenda.times('beat')
        self.assertGreater(min(third - first for first, third in zip(runs, runs[2:])), BEAT_MS)

    def test_tasks_run_on_data_from_below_feature_level_9(self) -> None:
        cluster = self.cluster
        cluster.unpack('imported/level-8.tar.xz')
        cluster.install(1, 'agenda.run', program(BASE.replace('@raftcs.task', '')))
        cluster.found()
        cluster.wait('the service', lambda: cluster.cli(
            'service', 'create', 'plans', 'org.test.agenda').returncode == 0)
        agenda = cluster.connect().service('plans')
        agenda.set_mode('')
        cluster.install(1, 'agenda.run', program(BASE + HOURLY))
        await_runs(agenda, 'hourly')
        advice = 'the feature level is 12, and every member supports 13'
        self.assertIn(advice, cluster.cli('status').stderr)
        self.assertIn(advice, cluster.cli('explain').stdout)
        cluster.must('level', 'raise', '--yes')
        self.assertNotIn('feature level', cluster.cli('status').stderr)

    def test_the_first_format_is_read(self) -> None:
        cluster = self.cluster
        cluster.unpack('tasks/level-9.tar.xz')
        agenda = cluster.begin(NEWER, HOURLY)
        for zone in 'snapshot', 'log':
            self.assertEqual(await_runs(agenda, zone), 1)
        cluster.must('service', 'import', 'moved', Path(cluster.folder, 'export'),
                     timeout_ms=90_000)
        for name in 'agenda', 'moved':
            cluster.must('timer', 'resume', name)
            service = cluster.connect().service(name)
            for text in 'due', 'waiting in snapshot', 'waiting in log', 'hourly':
                self.assertEqual(await_runs(service, text), 1)
            self.assertEqual([(key, each['task']) for key, each in cluster.timers(name).items()],
                             [('$every:hourly', 'hourly'), ('later in log', 'note'),
                              ('later in snapshot', 'note')])


class ThreeNodes(unittest.TestCase):
    def test_the_time_of_queries_and_the_rhythm_of_tasks(self) -> None:
        # A read waits half of the election timeout for a current time.
        with Agenda(3, ['raft.election_timeout_ms=3000']) as cluster:
            agenda = cluster.begin()
            self.check_a_query_that_seldom_reads_the_time(cluster)
            self.check_a_deployment_and_a_failover(cluster, agenda)

    def check_a_query_that_seldom_reads_the_time(self, cluster: Agenda) -> None:
        """Each member learns that the query ignores the time, and then has to correct that."""
        def is_idle() -> bool:
            status = client.admin('status', endpoint=leader)
            return bool(status['commit'] == status['last_index'])

        leader = cluster.client[cluster.leader()]
        for node in cluster.client:
            client = cluster.connect(node)
            agenda = client.service('agenda')
            for _ in range(2):
                agenda.clock(False)
            agenda.plan('note', f'on {node}')
            await_runs(agenda, f'on {node}')
            logged_ms, = agenda.times(f'on {node}')
            time.sleep(0.3)
            support.wait_until(is_idle, 'an idle log')  # a read does not wait for a slow sync
            self.assertGreater(agenda.clock(True), logged_ms + 200)

    def check_a_deployment_and_a_failover(self, cluster: Agenda, agenda: Any) -> None:
        cluster.deploy(HOURLY)
        await_runs(agenda, 'hourly')
        first_ms, = agenda.times('hourly')
        cluster.deploy(HOURLY, BEAT)
        agenda.plan('note', 'once', 500)
        cluster.servers[cluster.leader()].kill()
        await_runs(agenda, 'beat', len(agenda.times('beat')) + 2)
        self.assertEqual((await_runs(agenda, 'once'), agenda.times('hourly')), (1, [first_ms]))
        deadline_ms = agenda.clock(True) + cluster.timers()['$every:hourly']['due_in_ms']
        self.assertLessEqual(deadline_ms, first_ms + HOUR_MS)
        self.assertGreater(deadline_ms, first_ms + HOUR_MS * 0.9)


if __name__ == '__main__':
    make(sys.argv[2]) if sys.argv[1:2] == ['--make'] else unittest.main()
