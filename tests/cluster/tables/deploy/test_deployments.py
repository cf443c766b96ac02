"""The cluster's record of which code runs: majorities, copies, holds and the commands for them."""
import hashlib
import io
import json
import os
import shutil
import subprocess
import unittest
import urllib.error
import urllib.request
import zipfile
from pathlib import Path

from rig.table_cluster import BUILT, TableCluster, program, raftcs

from raftcs.msgpack import pack, unpack


def app(version, arguments='dry_run: bool = False, force: bool = False', field=''):
    return program(f'''
        @dataclass
        class Row:
            text: str
            {field}

        @raftcs.service('org.test.app')
        class Service:
            rows = raftcs.Table(int, Row)

            @raftcs.command
            def version(self, ctx: raftcs.Context) -> int:
                return {version}

            @raftcs.command
            def purge(self, ctx: raftcs.Context, {arguments}) -> bool:
                return force
    ''')


MOVED = app(2, 'force: bool = False, dry_run: bool = False')
BROKEN = program('oops(')


def digest(content):
    return hashlib.sha256(content).hexdigest()


class AppCluster(TableCluster):
    def begin(self, *files, **options):
        for node, content in enumerate(files, 1):
            self.install(node, 'app.run', content)
        self.found(tuple(range(1, len(files) + 1)), **options)
        self.caller = self.connect()
        self.call('version')

    def call(self, *words):
        return unpack(self.caller.submit('app', pack(list(words))).data)

    def listing(self, service='app'):
        return json.loads(self.must('-o', 'json', 'deployment', 'list', service).stdout)

    def await_states(self, *states):
        self.wait(f'the states {states}',
                  lambda: tuple(each['state'] for each in self.listing()['members']) == states)

    def await_fault(self, node, code):
        self.wait(code, lambda: (self.fault(node, 'app') or {}).get('code') == code)
        return self.fault(node, 'app')['text']

    def await_file(self, content, timeout_ms=60_000):
        path = Path(self.folder, 'wanted')
        path.write_bytes(content)
        return self.cli('deployment', 'wait', 'app', path, timeout_ms=timeout_ms)

    def restart(self, node):
        self.servers[node].stop()
        self.servers[node].start()

    def get(self, path):
        address = self.settings[0].split('=')[1]
        try:
            with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(
                    f'http://{address}{path}') as reply:
                return reply.status, reply.read().decode()
        except urllib.error.HTTPError as refusal:
            return refusal.code, refusal.read().decode()


class Case(unittest.TestCase):
    def assert_runs(self, cluster, content):
        done = cluster.await_file(content)
        self.assertEqual(done.returncode, 0, done.stderr)


class OneMember(Case):
    def test_a_moved_argument_is_held_across_a_restart_until_it_is_accepted(self):
        with AppCluster(1) as cluster:
            cluster.begin(app(1))
            cluster.install(1, 'app.run', MOVED)
            self.assertIn("'force' moves from position 2 to 1", cluster.await_file(MOVED).stderr)
            self.assertRegex(cluster.must('plugin', 'list').stdout, 'app.run .* held')
            cluster.restart(1)
            self.assertFalse(cluster.call('purge', True))
            self.assertIn(f'deployment accept app {digest(MOVED)[:12]}',
                          cluster.await_fault(1, 'deployment_held'))
            self.assertIn('no reachable voter',
                          cluster.cli('deployment', 'accept', 'app', '0' * 8).stderr)
            cluster.must('deployment', 'accept', 'app', digest(MOVED))
            self.assertTrue(cluster.call('purge', True))
            cluster.must('status', '--check')

    def test_without_holds_the_log_and_the_check_report_a_moved_argument(self):
        with AppCluster(1, ['plugins.hold_deployments=false']) as cluster:
            cluster.begin(app(1))
            cluster.install(1, 'app.run', MOVED)
            self.assertIn('warning: command purge', cluster.await_file(MOVED).stdout)
            cluster.servers[1].says("'force' moves")
            cluster.install(2, 'app.run', app(1))
            check = subprocess.run(['raftcs-plugin-check', cluster.folder_of(1) / 'app.run',
                                    '--against', cluster.folder_of(2) / 'app.run'],
                                   capture_output=True, text=True, check=False)
            self.assertEqual(check.returncode, 1)
            self.assertRegex(check.stdout, "FAIL.*'force' moves")

    def test_the_check_reports_the_end_of_the_protection(self):
        with AppCluster(1) as cluster:
            for name, content in (('a', app(1)), ('b', app(1) + b'__file__\n'), ('c', MOVED)):
                cluster.install(1, f'{name}.run', content)
            for old, new, text in (('a', 'b', 'makes the service unprotected'),
                                   ('b', 'c', 'FAIL.*accept SERVICE decl-')):
                check = subprocess.run(
                    ['raftcs-plugin-check', f'./{new}.run', '--against', f'./{old}.run'],
                    cwd=cluster.folder_of(1), capture_output=True, text=True, check=False)
                self.assertRegex(check.stdout, text)

    def test_files_that_code_may_read_by_a_computed_path_are_named(self):
        with AppCluster(1) as cluster:
            cluster.begin(app(1))
            self.assertNotIn('not protected', cluster.must('deployment', 'list', 'app').stdout)
            rate = cluster.folder_of(1) / 'rate'
            rate.write_text('2')
            code = app(f'int(open("{rate}").read())')
            cluster.install(1, 'app.run', code)
            self.assertIn('not protected on member 1: rate\n', cluster.await_file(code).stderr)

    def test_an_idempotency_key_follows_moved_arguments(self):
        with AppCluster(1, ['plugins.hold_deployments=false']) as cluster:
            def purge(key, force):
                return cluster.connect().service('app').purge.options(name=key)(
                    force=force, dry_run=not force)

            cluster.begin(app(1))
            for number, content in enumerate((MOVED, app(3))):
                self.assertTrue(purge(f'key{number}', True))
                cluster.install(1, 'app.run', content)
                self.assert_runs(cluster, content)
                self.assertTrue(purge(f'key{number}', False))  # the bytes of the first attempt
                for key in ('key0', f'key{number}'):
                    self.assertTrue(purge(key, True))
            self.assertRaises(raftcs.errors.Misuse, purge, 'key0', False)

    def test_an_imported_idempotency_key_follows_moved_arguments(self):
        with AppCluster(1, ['plugins.hold_deployments=false']) as cluster:
            cluster.begin(app(1))
            cluster.connect().service('app').purge.options(name='key')(force=True, dry_run=False)
            cluster.install(1, 'app.run', MOVED)
            self.assert_runs(cluster, MOVED)
            cluster.must('service', 'export', 'app', f'{cluster.folder}/export')
            cluster.must('service', 'import', 'copy', f'{cluster.folder}/export')
            purge = cluster.connect().service('copy').purge.options(name='key')
            self.assertRaises(raftcs.errors.Misuse, purge, force=True, dry_run=True)
            self.assertTrue(purge(force=False, dry_run=True))  # the bytes of the first attempt
            self.assertTrue(purge(force=True, dry_run=False))

    def test_an_end_hook_waits_for_the_end_of_a_rollback(self):
        hooked = app(2).replace(b'\nraftcs.serve', b"""
    @raftcs.command
    def me(self, ctx: raftcs.Context) -> int:
        return ctx.session

    @raftcs.command
    def ended(self, ctx: raftcs.Context) -> list[int]:
        return list(self.rows)

    def on_session_end(self, ctx):
        self.rows[ctx.session] = Row('ended')
\nraftcs.serve""")
        with AppCluster(1) as cluster:
            cluster.begin(hooked)
            early = cluster.connect()
            session = early.service('app').me()
            cluster.install(1, 'app.run', app(1))
            self.assertIn('end hook is missing', cluster.await_file(app(1)).stdout)
            early.close()
            cluster.must('invoke', 'app', 'version')  # a session that the hook's code never saw
            cluster.restart(1)
            cluster.connect().service('app').version()  # its start hook follows both ends
            cluster.install(1, 'app.run', hooked)
            self.assert_runs(cluster, hooked)
            cluster.wait('the hook', lambda: cluster.call('ended'))
            self.assertEqual(cluster.call('ended'), [session])

    def test_a_backup_beside_the_file_never_runs(self):
        with AppCluster(1) as cluster:
            cluster.begin(app(1))
            cluster.install(1, 'app.old.run', app(1))
            self.assertIn('app.run and app.old.run', cluster.await_fault(1, 'duplicate_plugin'))
            for version in 2, 3:
                cluster.install(1, 'app.run', app(version))
                self.assert_runs(cluster, app(version))
                cluster.restart(1)
                self.assertEqual(cluster.call('version'), version)
                cluster.await_fault(1, 'duplicate_plugin')
            cluster.install(1, 'app.run', BROKEN)
            cluster.restart(1)
            self.assertEqual(cluster.call('version'), 3)
            self.assertIn('SyntaxError', cluster.await_file(BROKEN).stderr)
            (cluster.folder_of(1) / 'app.run').unlink()
            (cluster.folder_of(1) / 'app.old.run').chmod(0o750)
            cluster.restart(1)
            self.assertIn('touch it', cluster.await_fault(1, 'deployment_refused'))
            self.assertEqual(cluster.call('version'), 3)
            (cluster.folder_of(1) / 'app.old.run').touch()
            self.assert_runs(cluster, app(1))

    def test_an_archive_that_needs_a_file_beside_it_is_unprotected_but_ignores_a_backup(self):
        def archive(version):
            packed = io.BytesIO()
            with zipfile.ZipFile(packed, 'w') as members:
                members.writestr(zipfile.ZipInfo('__main__.py'),
                                 b'open(__loader__.archive[:-7] + "kv.so")\n' + app(version))
            return b'#!/usr/bin/env python3\n' + packed.getvalue()

        with AppCluster(1) as cluster:
            cluster.begin(archive(1))
            self.assertFalse(cluster.listing()['protected'])
            cluster.install(1, 'app.old.run', app(1))
            cluster.install(1, 'app.run', archive(2))
            self.assert_runs(cluster, archive(2))
            cluster.restart(1)
            self.assertEqual(cluster.call('version'), 2)

    def test_a_drop_holds_every_version_that_ran_with_the_field(self):
        first, second, third = (app(1, field=f'level: int = {n}') for n in (1, 2, 3))
        with AppCluster(1) as cluster:
            def deploy(content):
                cluster.install(1, 'app.run', content)
                return cluster.await_file(content).stderr

            cluster.begin(first)
            self.assertEqual(deploy(second) + deploy(app(2)), '')
            cluster.must('table', 'drop', 'app', 'rows', '--field', 'level', '--yes')
            self.assertRegex(deploy(second), 'held.*dropped')
            self.assertEqual(deploy(third), '')
            self.assertRegex(deploy(first), 'held.*dropped')

    def test_a_new_file_that_hangs_blocks_neither_the_plugin_list_nor_a_stop(self):
        with AppCluster(1, ['plugins.timeout_ms=600000']) as cluster:
            cluster.begin(app(1))
            cluster.install(1, 'app.run', program('time.sleep(999)'))
            cluster.await_states('loading')
            self.assertRegex(cluster.must('plugin', 'list').stdout, 'app.run .* replaced')
            self.assertEqual(cluster.call('version'), 1)
            self.assertEqual(cluster.servers[1].stop(), 0)

    def test_a_restore_follows_the_file_that_deployments_came_from(self):
        unprotected = b'HERE = __file__\n'
        for backed_up, name, old, new in (
                (app(1), 'app_old.run', app(1), MOVED), (app(1), 'app.old.run', app(1), MOVED),
                (app(3), 'app.old.run', app(1), app(2)), (app(2), 'app.old.run', app(2), app(2)),
                (app(3) + unprotected, 'app.old.run', app(1) + unprotected, app(2) + unprotected),
                (app(2), 'app.old.run', app(1), BROKEN)):
            with AppCluster(2) as cluster:
                cluster.begin(backed_up)
                backup = Path(cluster.folder, 'backup')
                cluster.must('backup', backup)
                cluster.install(2, name, old)
                cluster.install(2, 'app.run', new)
                cluster.servers[2] = cluster.server(2, '--restore', backup).start()
                cluster.in_cluster = {2}
                cluster.caller = cluster.connect()
                if new == BROKEN:
                    self.assertRaises(raftcs.errors.PluginFailed, cluster.call, 'version')
                    continue
                self.assertEqual(cluster.call('version'), 2)
                self.assertIn(f'app.run and {name}', cluster.await_fault(2, 'duplicate_plugin'))

    def test_a_corrupt_copy_is_not_run_and_a_dropped_service_leaves_none(self):
        with AppCluster(1) as cluster:
            cluster.begin(app(1))
            cluster.servers[1].stop()
            copy, = Path(cluster.data(1)).glob('deployed-*')
            copy.write_bytes(copy.read_bytes().replace(b'return 1', b'return 7'))
            cluster.install(1, 'app.run', BROKEN)
            cluster.servers[1].start()
            with self.assertRaisesRegex(raftcs.errors.PluginFailed, 'is corrupt'):
                cluster.call('version')
            cluster.install(1, 'app.run', app(1))
            cluster.wait('a new copy', lambda: copy.read_bytes().endswith(app(1)))
            cluster.must('service', 'drop', 'app', '--yes')
            cluster.wait('its removal', lambda: not copy.exists())

    def test_a_file_of_equal_size_and_time_and_a_linked_directory_are_followed(self):
        with AppCluster(1) as cluster:
            current = cluster.folder_of(1)
            current.rename(current.with_name('one'))
            current.symlink_to('one')
            cluster.begin(app(1))
            before = (current / 'app.run').stat()
            with open(current / 'app.run', 'r+b') as file:
                file.write(app(2))
            os.utime(current / 'app.run', ns=(before.st_atime_ns, before.st_mtime_ns))
            self.assert_runs(cluster, app(2))
            cluster.install(2, 'renamed.run', app(3))
            current.with_name('next').symlink_to(cluster.folder_of(2))
            current.with_name('next').rename(current)
            self.assert_runs(cluster, app(3))
            shutil.rmtree(current.with_name('one'))
            self.assertRegex(cluster.must('plugin', 'list').stdout, 'renamed.run .* loaded')
            cluster.must('status', '--check')

    def test_a_cluster_that_starts_without_its_service_is_not_healthy(self):
        with AppCluster(2) as cluster:
            cluster.settings = [f'server.http_listen={cluster.client[2].removeprefix("tcp://")}']
            cluster.install(1, 'app.run', app(1).replace(b'\n', b'\r\n'))
            cluster.install(1, 'dependency.so', (BUILT / 'tables_no_threads.so').read_bytes())
            cluster.found()
            self.assertRegex(cluster.cli('status', '--check').stdout, 'WARNING.*app.run.*CR LF')
            cluster.wait('readiness', lambda: cluster.get('/readyz')[0] == 200)
            self.assertEqual(cluster.get('/startupz')[0], 503)
            cluster.install(1, 'app.run', app(1))
            cluster.wait('the probe', lambda: cluster.get('/startupz')[0] == 200)
            cluster.must('service', 'create', 'app', 'org.test.app')
            self.assert_runs(cluster, app(1))
            cluster.must('status', '--check')
            cluster.install(1, 'app.run', app(2, field='required: int'))
            cluster.wait('the metric', lambda: f'running="{digest(app(1))}",state="refused"}} 1'
                         in cluster.get('/metrics')[1])
            self.assertRegex(cluster.must('plugin', 'list').stdout, 'app.run .* refused')
            self.assertEqual(cluster.get('/startupz')[0], 200)


class Members(Case):
    def test_a_majority_activates_code_although_the_leader_was_forgotten(self):
        with AppCluster(3) as cluster:
            cluster.begin(*3 * [app(1)])
            self.assert_runs(cluster, app(1))
            forgotten = cluster.leader()
            first, second = {1, 2, 3} - {forgotten}
            new = app(2, field='stars: int = 0')
            cluster.install(first, 'app.run', new)
            cluster.await_states(*('pending' if node == first else 'active' for node in (1, 2, 3)))
            cluster.must('status', '--converged', timeout_ms=60_000)
            self.assertEqual(cluster.call('version'), 1)
            self.assertNotIn('stars', cluster.must('-o', 'json', 'table', 'list', 'app').stdout)

            cluster.install(second, 'app.run', new)
            fault = cluster.await_fault(forgotten, 'code_superseded')
            self.assertIn(digest(new)[:12], fault)
            self.assertIn('roll the cluster back to this code with', fault)
            self.assertEqual(cluster.call('version'), 2)
            self.assertIn('stars', cluster.must('-o', 'json', 'table', 'list', 'app').stdout)
            self.assertNotEqual(cluster.cli('status', '--check').returncode, 0)
            cluster.must('status', '--converged', timeout_ms=60_000)
            self.assertIn(f'member {forgotten} has {digest(app(1))[:12]}, which is superseded',
                          cluster.await_file(new, 3000).stderr)
            self.assertRegex(cluster.must('deployment', 'list', 'app').stdout,
                             f'{digest(new)[:12]}.*majority\n +adds table rows, field stars: int')

    def test_with_a_witness_superseded_code_fails_calls_until_it_is_accepted(self):
        with AppCluster(3) as cluster:
            cluster.begin(*3 * [app(1)], witness=3)
            self.assert_runs(cluster, app(1))
            cluster.servers[2].stop()
            cluster.install(1, 'app.run', app(2))
            cluster.await_states('pending', 'unreachable')
            self.assertEqual(cluster.call('version'), 1)
            self.assertIn('or you accept it', cluster.listing()['next'])
            cluster.must('deployment', 'accept', 'app', digest(app(2)))
            self.assertEqual(cluster.call('version'), 2)
            cluster.servers[2].start()
            cluster.await_states('active', 'superseded')
            cluster.wait('two copies', lambda: 'lost now: only member 1'
                         in cluster.cli('status').stderr)
            self.assertNotEqual(cluster.cli('status', '--converged', timeout_ms=2000).returncode, 0)
            cluster.servers[1].stop()
            with self.assertRaisesRegex(raftcs.errors.PluginFailed, 'superseded') as caught:
                cluster.call('version')
            self.assertEqual(caught.exception.outcome, raftcs.NOT_APPLIED)
            cluster.await_fault(2, 'plugin_unavailable')
            cluster.must('deployment', 'accept', 'app', digest(app(1))[:8])
            self.assertEqual(cluster.call('version'), 1)

    def test_a_new_member_does_not_follow_a_backup(self):
        for name, old, new, end in (('app.old.run', 1, 1, b''), ('app_old.run', 1, 2, b''),
                                    ('app.old.run', 0, 1, b'HERE = __file__\n')):
            with AppCluster(2) as cluster:
                cluster.begin(app(1) + end)
                cluster.install(2, name, app(old) + end)
                cluster.install(2, 'app.run', app(new) + end)
                cluster.start_joining(2)
                cluster.must('member', 'add', 2, cluster.peer[2], cluster.client[2])
                cluster.await_states('active', 'active' if new == 1 else 'pending')
                for node in 1, 2:
                    cluster.install(node, 'app.run', app(3) + end)
                self.assert_runs(cluster, app(3) + end)

    def test_a_leader_whose_file_hangs_gives_way(self):
        hangs = app(1).replace(b'import raftcs', b"""import raftcs, sys
while sys.argv[1].startswith('tables'):
    time.sleep(1)""")
        with AppCluster(2, ['plugins.timeout_ms=600000']) as cluster:
            cluster.begin(app(1), app(1))
            self.assert_runs(cluster, app(1))
            cluster.servers[2].stop()
            cluster.install(2, 'app.run', hangs)
            cluster.servers[2].start()
            cluster.wait('its turn', lambda: cluster.cli('leader', 'transfer', 2).returncode == 0)
            self.assertEqual(cluster.call('version'), 1)
            self.assertIn('still loading', cluster.await_fault(2, 'code_inactive'))

    def test_health_names_the_hazard_of_inactive_code_that_answers_queries(self):
        with AppCluster(3, ['plugins.hold_deployments=false']) as cluster:
            cluster.begin(app(1), app(1))
            self.assert_runs(cluster, app(1))
            cluster.install(3, 'app.run', MOVED)
            cluster.add_voter(3)
            self.assertIn("'force' moves", cluster.await_fault(3, 'code_inactive'))

    def test_a_forced_new_cluster_keeps_a_hold(self):
        with AppCluster(2) as cluster:
            cluster.begin(app(1), app(1))
            self.assert_runs(cluster, app(1))
            for node in 2, 1:
                cluster.servers[node].stop()
            cluster.install(1, 'app.run', MOVED)
            cluster.must('force-new-cluster', '--data', cluster.data(1), '--yes')
            cluster.found((1,))
            self.assertFalse(cluster.connect().service('app').purge(True))
            cluster.await_fault(1, 'deployment_held')

    def test_a_forced_new_cluster_runs_no_copy_of_unprotected_code(self):
        with AppCluster(2, ['plugins.protect_deployments=false']) as cluster:
            cluster.begin(app(1), app(1))
            self.assert_runs(cluster, app(1))
            for node in 2, 1:
                cluster.servers[node].stop()
            cluster.install(1, 'app.run', BROKEN)
            cluster.must('force-new-cluster', '--data', cluster.data(1), '--yes')
            cluster.found((1,))
            self.assertIn('SyntaxError', cluster.await_fault(1, 'plugin_unavailable'))

    def test_members_with_different_builds_can_opt_out(self):
        with AppCluster(3, ['plugins.protect_deployments=false']) as cluster:
            cluster.begin(app(1), app(1), app(2))
            cluster.await_states('active', 'active', 'active')
            self.assertFalse(cluster.listing()['protected'])

    def test_own_builds_are_unprotected_and_a_restart_without_code_is_not_converged(self):
        with AppCluster(2) as cluster:
            cluster.begin(app(1), app(2))
            cluster.await_states('active', 'active')
            self.assertIn('unprotected', cluster.must('deployment', 'list', 'app').stdout)
            for node in 1, 2, 1:
                cluster.wait('the transfer', lambda to=node: cluster.leader() == to or
                             cluster.cli('leader', 'transfer', to).returncode == 0)
                self.assertEqual(cluster.call('version'), node)
            cluster.install(2, 'app.run', BROKEN)
            cluster.await_fault(2, 'deployment_refused')
            self.assertFalse(cluster.code(2, 'app')['survives_restart'])
            self.assertNotEqual(cluster.cli('status', '--converged', timeout_ms=2000).returncode, 0)

    def test_calls_fail_with_the_reason_if_no_member_has_code(self):
        with AppCluster(3) as cluster:
            cluster.begin(*3 * [app(1)])
            for node in 1, 2, 3:
                cluster.servers[node].kill()
                cluster.install(node, 'app.run', BROKEN)
                for copy in Path(cluster.data(node)).glob('deployed-*'):
                    copy.unlink()
            for node in 1, 2, 3:
                cluster.servers[node].start()
            self.assertIn('SyntaxError', cluster.cli('invoke', 'app', 'version').stderr)
            with self.assertRaisesRegex(raftcs.errors.PluginFailed, 'SyntaxError'):
                cluster.call('version')


if __name__ == '__main__':
    unittest.main()
