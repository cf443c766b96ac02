"""Deployments during incidents. The recipes run as the manual has them, with local hosts."""
import os
import re
import shlex
import subprocess
import unittest
from pathlib import Path

from rig.table_cluster import ROOT, program
from test_deployments import BROKEN, AppCluster, Case, app, digest

PAGE = (ROOT / 'docs/extend/deployments.md').read_text()
# The test carries out what a recipe asks of a host.
HOSTS = 'ssh() { echo "@ $*"; read -r _; }; scp() { echo "@ ${3%%:*} copy ${3#*:}"; read -r _; }\n'


def bank(version, more=''):
    return program(f"""
        IMAGE = int(os.environ.get('IMAGE', {version}))

        @raftcs.service('org.test.app', timeout_ms=30_000)
        class Service:
            runs = raftcs.Table(str, int)
            {more}

            @raftcs.command
            def version(self, ctx: raftcs.Context) -> int:
                return self.peek()

            @raftcs.query
            def peek(self) -> int:
                return {version} if IMAGE == {version} else -1

            @raftcs.command
            def start(self, ctx: raftcs.Context) -> None:
                ctx.after(1, 'tick')

            def on_timer(self, ctx, name):
                self.runs[f'{version} {{IMAGE}}'] = 1
                ctx.after(50, 'tick')

            @raftcs.query
            def seen(self) -> list[str]:
                return list(self.runs)
    """)


class Hosts(AppCluster):
    def boot(self, node, image):
        self.servers[node] = self.server(node)
        self.servers[node].arguments[:0] = ['env', f'IMAGE={image}']
        self.servers[node].start()

    def act(self, node, words, content, version):
        if words[0] == 'copy':
            self.install(node, Path(words[1]).name, content, in_place=True)
        elif words[0] == 'mv':
            os.rename(*(self.folder_of(node) / Path(each).name for each in words[1:]))
        if words[1] in ('stop', 'compose'):
            self.servers[node].stop()
        if words[1] == 'compose':
            self.install(node, 'app.run', content)
        if words[1] in ('start', 'compose'):
            self.boot(node, version)

    def follow(self, heading, content, version=0):
        recipe = re.search(f'## {heading}\n.*?```sh\n(.*?)```', PAGE, re.S)[1]
        recipe = recipe.replace('raftcs deployment', 'raftcs --timeout 60000 deployment')
        self.install(0, 'active.run', (self.folder_of(1) / 'app.run').read_bytes())
        self.install(0, 'app.run', content)
        with subprocess.Popen(
                ['bash', '-ec', HOSTS + recipe.replace('bank', 'app')], cwd=self.folder_of(0),
                env={**os.environ, 'HOSTS': '1 2 3', 'RAFTCS_ENDPOINTS': self.endpoints()},
                stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as shell:
            for line in shell.stdout:
                if line.startswith('@ '):
                    _, node, *words = shlex.split(line)
                    self.act(int(node), words, content, version)
                    print(file=shell.stdin, flush=True)
        assert shell.returncode == 0, recipe

    def wait_says(self, content, *more):
        self.install(0, 'app.run', content)
        done = self.cli('deployment', 'wait', 'app', self.folder_of(0) / 'app.run', *more,
                        timeout_ms=1000)
        return f'{done.returncode} {done.stderr}'


class Recipes(Case):
    def test_a_deployment_a_rollback_and_a_hotfix(self):
        cluster = self.enterContext(Hosts(3))
        cluster.begin(*3 * [app(1)])
        for version in 2, 1:
            cluster.follow('Deploy', app(version))
            self.assertEqual(cluster.call('version'), version)
        cluster.install(1, 'app.run', app(3))
        cluster.await_states('pending', 'active', 'active')
        self.assertRegex(cluster.must('deployment', 'list', 'app').stdout,
                         f'(?s)changed its file.*next: {digest(app(3))[:12]} becomes active when')
        for option in (), ('--active',):
            self.assertRegex(cluster.wait_says(app(3), *option), '^1 .*is not active.*a majority')
        cluster.servers[3].stop()
        cluster.install(2, 'app.run', app(3))
        cluster.follow('Deploy a hotfix while a member is down', app(3))
        self.assertEqual(cluster.call('version'), 3)
        cluster.await_states('active', 'active', 'unreachable')
        self.assertRegex(cluster.wait_says(app(3)), '^1 .*is active, but.*3 is unreachable')
        self.assertRegex(cluster.wait_says(app(1), '--active'), '^1 .*is not active')
        cluster.install(cluster.leader(), 'app.run', BROKEN)
        cluster.await_fault(cluster.leader(), 'deployment_refused')
        self.assertRegex(cluster.wait_says(BROKEN, '--active'), '^1 .*refused')

    def test_old_code_never_runs_after_a_restart_with_a_new_file(self):
        cluster = self.enterContext(Hosts(3))
        cluster.begin(*3 * [bank(1)])
        self.assert_runs(cluster, bank(1))
        cluster.call('start')
        service = cluster.caller.service('app')
        cluster.wait('the timer', service.seen)
        for heading, version, index in (
                ('Stop harmful code at once', 2, "first = raftcs.Index(runs, '$row')"),
                ('Roll out a container image', 3, "more = raftcs.Table(int, int); "
                                                  "second = raftcs.Index(more, '$row')")):
            cluster.follow(heading, bank(version, index), version)
            cluster.wait('its timer', lambda each=version: f'{each} {each}' in service.seen())
        self.assertEqual(service.seen(), ['1 1', '2 2', '3 3'])

        cluster.act(1, ['docker', 'compose'], bank(4), 4)  # a canary
        cluster.await_fault(1, 'code_inactive')
        self.assertEqual(cluster.connect(1).service('app').peek(), 4)
        near = cluster.connect(**{'client.reads': 'nearest', 'client.endpoints': cluster.client[1]})
        self.assertEqual({near.service('app').peek() for _ in range(20)}, {3})
        cluster.cli('leader', 'transfer', 1)
        self.assertEqual((service.peek(), service.version()), (3, 3))


class Faults(Case):
    def test_replacing_the_machines_rolls_back(self):
        cluster = self.enterContext(AppCluster(2))
        cluster.begin(app(1))
        cluster.install(1, 'app.run', app(2))
        self.assert_runs(cluster, app(2))
        cluster.install(2, 'app.run', app(1))
        cluster.add_voter(2)
        cluster.await_states('active', 'superseded')
        cluster.must('member', 'remove', 1)
        cluster.in_cluster = {2}
        self.assert_runs(cluster, app(1))
        self.assertEqual(cluster.connect().service('app').version(), 1)

    def test_an_image_with_two_services_builds_its_index_before_either_switches(self):
        def other(version):
            return app(version).replace(b'test.app', b'test.other')

        fill = '''
            @raftcs.command
            def fill(self, ctx: raftcs.Context) -> None:
                self.runs['a'] = self.runs['b'] = ctx.index'''
        cluster = self.enterContext(AppCluster(3))
        for node in 1, 2, 3:
            cluster.install(node, 'other.run', other(1))
        cluster.begin(*3 * [bank(1, fill)])
        self.assert_runs(cluster, bank(1, fill))
        # A member's first recorded file is no vote, so the old one must be recorded first.
        cluster.wait('the other service',
                     lambda: cluster.cli('deployment', 'list', 'other').returncode == 0)
        cluster.wait('its files', lambda: all(
            each['had_active'] for each in cluster.listing('other')['members']))
        cluster.call('fill')
        for node in 1, 2:
            cluster.servers[node].stop()
            cluster.install(node, 'other.run', other(2))
            cluster.install(node, 'app.run', bank(2, "u = raftcs.Index(runs, '$row', unique=True)"))
            cluster.servers[node].start()
        cluster.await_states('refused', 'refused', 'active')
        cluster.wait('the other service', lambda: cluster.caller.service('other').version() == 2)
        cluster.call('fill')

    def test_a_hotfix_becomes_active_on_a_leader_that_lacks_the_code_of_another_service(self):
        def other(version):
            return app(version).replace(b'test.app', b'test.other')

        def await_other(*states):
            cluster.wait(f'the states {states}', lambda: states == tuple(
                each['state'] for each in cluster.listing('other')['members']))

        cluster = self.enterContext(AppCluster(3))
        for node in 1, 2, 3:
            cluster.install(node, 'other.run', other(1))
        cluster.begin(*3 * [app(1)])
        self.assert_runs(cluster, app(1))
        cluster.wait('the other service',
                     lambda: cluster.cli('deployment', 'list', 'other').returncode == 0)
        cluster.wait('its files', lambda: all(
            each['had_active'] for each in cluster.listing('other')['members']))
        for node in 2, 3:
            cluster.install(node, 'app.run', app(2))
        cluster.await_states('superseded', 'active', 'active')
        for node in 1, 3:
            cluster.install(node, 'other.run', other(2))
        await_other('active', 'superseded', 'active')

        cluster.servers[2].stop()
        cluster.servers[3].kill()
        cluster.install(2, 'app.run', app(3))
        cluster.servers[2].start()
        cluster.await_states('superseded', 'active', 'unreachable')
        self.assertEqual(cluster.call('version'), 3)

    def test_a_failover_keeps_the_hotfix_of_an_unprotected_service(self):
        old, new = (app(version) + b'HERE = __file__\n' for version in (1, 2))
        cluster = self.enterContext(AppCluster(3))
        cluster.begin(*3 * [old])
        self.assert_runs(cluster, old)
        cluster.wait('the record', lambda: all(
            each['recorded'] == digest(old) for each in cluster.listing()['members']))
        forgotten = cluster.leader()
        for node in {1, 2, 3} - {forgotten}:
            cluster.install(node, 'app.run', new)
        cluster.await_states(*('superseded' if node == forgotten else 'active'
                               for node in (1, 2, 3)))
        cluster.servers[cluster.leader()].kill()
        self.assertEqual(cluster.call('version'), 2)

    def test_a_failover_keeps_such_a_hotfix_if_it_was_held(self):
        def code(version, task):
            return program(f'''
                HERE = __file__

                @raftcs.service('org.test.app')
                class Service:
                    rows = raftcs.Table(int, int)

                    @raftcs.command
                    def version(self, ctx: raftcs.Context) -> int:
                        return {version}

                    @raftcs.task(every=__import__('datetime').timedelta(days=30))
                    def {task}(self, ctx: raftcs.Context) -> None:
                        pass
            ''')

        old, new = code(1, 'bill'), code(2, 'charge')
        cluster = self.enterContext(AppCluster(3))
        cluster.begin(*3 * [old])
        cluster.wait('the record', lambda: all(
            each['recorded'] == digest(old) for each in cluster.listing()['members']))
        forgotten = cluster.leader() % 3 + 1
        for node in {1, 2, 3} - {forgotten}:
            cluster.install(node, 'app.run', new)
        cluster.await_states(*('active' if node == forgotten else 'held' for node in (1, 2, 3)))
        cluster.must('deployment', 'accept', 'app',
                     cluster.listing()['members'][forgotten % 3]['declarations'])
        cluster.await_states(*('superseded' if node == forgotten else 'active'
                               for node in (1, 2, 3)))
        cluster.servers[cluster.leader()].kill()
        self.assertEqual(cluster.call('version'), 2)

    def test_health_names_different_files(self):
        cluster = self.enterContext(AppCluster(3))
        cluster.begin(*3 * [app(1)], witness=3)
        self.assert_runs(cluster, app(1))
        for node in 1, 2:
            cluster.install(node, 'app.run', app(node + 1))
        cluster.await_states('pending', 'pending')
        self.assertRegex(cluster.await_fault(2, 'deployment_pending'),
                         f'member 1 has {digest(app(2))[:12]}.*protect_deployments = false')
        self.assertEqual(cluster.call('version'), 1)
        self.assertTrue(cluster.listing()['protected'])
        first, second = (app(version) + b'HERE = __file__\n' for version in (4, 5))
        for node in 1, 2:
            cluster.install(node, 'app.run', first)
        self.assert_runs(cluster, first)
        cluster.install(2, 'app.run', second)
        self.assertIn(digest(second)[:12], cluster.await_fault(1, 'files_differ'))

    def test_superseded_code_in_a_backup_or_an_export(self):
        cluster = self.enterContext(AppCluster(3))
        cluster.begin(app(1))
        cluster.install(1, 'app.run', app(2))
        self.assert_runs(cluster, app(2))
        backup, export = Path(cluster.folder, 'backup'), Path(cluster.folder, 'export')
        cluster.must('backup', backup)
        cluster.must('service', 'export', 'app', export)
        cluster.install(1, 'app.run', app(1))
        self.assert_runs(cluster, app(1))
        cluster.must('service', 'import', 'copy', export)
        self.assertIsNone(cluster.fault(1, 'copy'))

        cluster.install(2, 'app.run', app(1))
        cluster.servers[2] = cluster.server(2, '--restore', backup).start()
        cluster.in_cluster = {2}
        cluster.await_fault(2, 'timers_paused')
        cluster.must('timer', 'resume', 'app')
        self.assertIn(f'accept app {digest(app(1))[:12]}', cluster.await_fault(2, 'code_revived'))
        cluster.must('deployment', 'accept', 'app', digest(app(1)))
        cluster.wait('the end of the warning', lambda: cluster.fault(2, 'app') is None)
        cluster.must('service', 'drop', 'app', '--yes')
        cluster.must('service', 'import', 'app', export)
        cluster.await_fault(2, 'code_revived')

        cluster.must('service', 'drop', 'app', '--yes')
        cluster.install(3, 'app.run', app(2))
        cluster.add_voter(3)
        self.assertIn('has superseded', cluster.cli('service', 'import', 'app', export).stderr)

    def test_a_session_that_opens_during_a_rollback_gets_its_start_hook(self):
        hooked = app(2).replace(b'\nraftcs.serve', b"""
    @raftcs.command
    def starts(self, ctx: raftcs.Context) -> str:
        return self.rows[ctx.session].text

    def on_session_start(self, ctx):
        self.rows.setdefault(ctx.session, Row('')).text += 'once'
\nraftcs.serve""")
        cluster = self.enterContext(AppCluster(1))
        cluster.begin(hooked)
        cluster.install(1, 'app.run', app(1))
        self.assert_runs(cluster, app(1))
        late = cluster.connect()
        self.assertEqual(late.service('app').version(), 1)
        cluster.must('snapshot')
        cluster.restart(1)
        cluster.install(1, 'app.run', hooked)
        self.assert_runs(cluster, hooked)
        self.assertEqual(cluster.call('starts'), 'once')
        cluster.caller = late
        self.assertEqual(cluster.call('starts'), 'once')


if __name__ == '__main__':
    unittest.main()
