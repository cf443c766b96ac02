"""Follows the manual's procedures on a cluster with keys, at 75 % of its quota, under load.

The commands come from the pages. Only addresses, paths and times are replaced. No call of a client
or a gateway may fail, and they restart only where a page says so. This is the stage `procedures`
of scripts/release-check.sh, and needs the latest release in RAFTCS_EARLIER_BUILD.
"""
import contextlib
import json
import os
import re
import shlex
import shutil
import subprocess
import sys
import time
import unittest
from pathlib import Path

from load import ROW_BYTES, Load
from machines import (
    MOVED,
    NEW,
    QUOTA_BYTES,
    RESTORED,
    SCRATCH,
    SERVICES,
    Machines,
    append_key,
    remove_key,
)
from manual import Section
from rig.table_cluster import raftcs, support
from rig.gateway import Gateway

PERCENTS = {'bank': 67, 'shop': 8}  # so only the shop fits twice
ROLES = {'node1': 'peer', 'node2': 'peer', 'node3': 'peer', 'alice': 'read,write,admin',
         'shop': 'read,write:kv', 'app': 'read,write', 'gateway': 'read,write'}
SECURITY_OPTIONS = '--set security.key=FILE --set security.allow=FILE'


class Procedures(unittest.TestCase):
    def setUp(self):
        self.site = self.enterContext(Machines())
        self.programs = self.enterContext(contextlib.ExitStack())
        self.addCleanup(self.show_logs)
        self.loads = {}
        self.is_complete = False

    def show_logs(self):
        for node, server in () if self.is_complete else self.site.servers.items():
            print(f'--- node {node}', *server.text().splitlines()[-15:], sep='\n', file=sys.stderr)

    def follow(self, *procedures):
        for procedure in procedures:
            begin = time.monotonic()
            procedure()
            self.check()
            quota = self.ask('table quota')
            slowest_s = max(load.take_slowest_s() for load in self.loads.values())
            print(f'{procedure.__name__}: {time.monotonic() - begin:.0f} s,',
                  f'slowest call {slowest_s:.1f} s,',
                  f'{quota["used_bytes"] / quota["quota_bytes"]:.0%} of the quota', file=sys.stderr)
        self.is_complete = True

    def check(self):
        for load in self.loads.values():
            load.check()

    def ask(self, command):
        return json.loads(self.site.shell(f'raftcs -o json {command}'))

    def total(self, machine, service):
        return int(self.site.shell(f'raftcs -e {self.site.client[machine]} invoke {service} total'))

    def make_keys(self):
        """Returns the commands that give a client its keys."""
        add, use = Section('security', '1 Add a client').blocks
        for name, roles in ROLES.items():
            self.site.shell(add.replace('read,write:kv', roles).replace('shop', name))
        self.site.shell('cat node[123].pub > servers.pub')
        return use.replace('shop', 'alice')

    def start_programs(self, key='app', stage='done'):
        """Starts or restarts the gateway and the clients. Without a key, they have none."""
        self.programs.close()
        settings = {'client.endpoints': self.site.endpoints(), 'client.request.timeout_ms': 90_000}
        options = ['--timeout', 90_000]
        if key:
            settings |= {'security.key': f'{key}.key', 'security.server_keys': 'servers.pub',
                         'security.stage': stage}
            options += ['--key', 'gateway.key', '--server-key', 'servers.pub', '--stage', stage]
        gateway = self.programs.enter_context(Gateway(self.site.endpoints(), *options))
        for name in SERVICES:
            client = self.programs.enter_context(raftcs.Client(settings))
            self.loads[name] = Load(name, client, gateway)
            self.programs.callback(self.loads[name].stop)

    def fill(self):
        self.site.wait('the services', lambda: set(SERVICES) <= set(
            self.site.shell('raftcs service list').split()))
        for name, percent in PERCENTS.items():
            rows = QUOTA_BYTES // 100 // (ROW_BYTES + 18)
            self.site.shell(f'raftcs invoke {name} fill {rows * percent // 4} {ROW_BYTES}\n' * 4)
        quota = self.ask('table quota')
        self.assertEqual((quota['enforced'], quota['quota_bytes']), (True, QUOTA_BYTES))
        self.assertAlmostEqual(quota['used_bytes'] / QUOTA_BYTES, 0.75, delta=0.01)

    def restart_members(self, change):
        caught_up = Section('restart-and-upgrade', 'Restart a cluster node by node').quote(
            'raftcs status --caught-up')
        leader = self.ask('leader show')['leader']
        for node in sorted(self.site.in_cluster, key=lambda node: node == leader):
            self.site.shell(caught_up)
            self.assertEqual(self.site.servers[node].stop(), 0)
            change(node)
            self.site.start(node)
        self.site.shell(caught_up)


class SecuredCluster(Procedures):
    def test_no_call_fails(self):
        self.assertTrue(support.EARLIER_BUILD, support.NO_EARLIER_BUILD)
        use_keys = self.make_keys()
        for node in (1, 2, 3):
            self.site.give_key(node, f'node{node}')
            self.site.releases[node] = support.EARLIER_BUILD
        self.site.bootstrap()
        self.site.shell(use_keys)
        self.fill()
        self.start_programs()
        self.counters = self.site.load(2)  # so the log never stands still during the restarts
        self.addCleanup(self.counters.end)
        self.follow(self.upgrade, self.start_archiver, self.rotate_server_keys, self.drain,
                    self.finish_counters, self.add_and_remove_a_member, self.replace_a_disk,
                    self.replace_a_machine, self.back_up_and_restore,
                    self.restore_beside_the_live_service, self.restore_in_place,
                    self.move_a_member, self.rotate_a_client_key, self.move_a_service)

    def finish_counters(self):
        self.counters.finish(self.site)

    # --- restart-and-upgrade.md -------------------------------------------------------------------

    def upgrade(self):
        self.site.shell('raftcs table quota warn')  # as in a cluster that began with release 0.5
        self.site.shell(Section('backup', 'Take a backup').blocks[0])
        self.restart_members(self.site.releases.pop)
        raise_level = Section('restart-and-upgrade', 'Cluster feature level').quote(
            'raftcs level raise')
        self.site.shell(raise_level + ' --yes')
        self.site.shell(Section('table-quota', 'Check a quota before you set it').blocks[0])
        self.assertTrue(self.ask('table quota')['shared'])

    def drain(self):
        section = Section('restart-and-upgrade', 'Drain a node')
        leader = self.ask('leader show')['leader']
        address = self.site.client[leader]
        self.site.shell(section.quote('raftcs -e ADDRESS drain').replace('ADDRESS', address))
        self.check()
        self.assertNotEqual(self.ask('leader show')['leader'], leader)
        self.site.shell(f'raftcs -e {address} ' + section.quote('drain --off'))

    # --- security.md ------------------------------------------------------------------------------

    def rotate_server_keys(self):
        section = Section('security', "Rotate a server's key")
        announce, replace = section.blocks
        for node in (1, 2, 3):
            self.site.shell(announce.replace('node1', f'node{node}'))
            self.site.reload()
            self.site.shell(replace.replace('node1', f'node{node}'))
            self.site.reload(node)
            self.site.shell(section.quote('raftcs status --caught-up'))
            remove_key(f'node{node}', 'allow', 'servers.pub')
            self.site.reload()
            self.check()
        self.restart_members(lambda node: None)  # no connection from before is left

    def rotate_a_client_key(self):
        self.site.shell('raftcs keygen app-new')
        append_key('app-new', 'app', 'read,write')
        self.site.reload()
        first = self.loads['shop'].service.order.options(name='across the rotation')()
        self.loads['shop'].other_orders += 1
        self.check()
        self.start_programs('app-new')
        remove_key('app', 'allow')
        self.site.reload()
        self.assertEqual(self.loads['shop'].service.order.options(name='across the rotation')(),
                         first)

    # --- members.md -------------------------------------------------------------------------------

    def prepare_member_4(self):
        self.site.shell(Section('members', 'Add a member').quote('raftcs keygen node4'))
        append_key('node4', 'node4', 'peer')
        self.site.reload()
        self.site.shell('cat node4.pub >> servers.pub')
        self.site.give_key(4, 'node4')

    def add_and_remove_a_member(self):
        self.prepare_member_4()
        self.site.shell(Section('members', 'Add a member').blocks[0], machine=4)
        self.site.in_cluster.add(4)
        self.site.let_lead(4)
        self.check()
        remove = Section('members', 'Remove a member').quote('raftcs member remove ID')
        self.site.shell(remove.replace('ID', '4') + ' --dry-run')
        self.site.shell(remove.replace('ID', '4'))
        self.site.in_cluster.remove(4)
        self.site.servers[4].stop()
        remove_key('node4', 'allow', 'servers.pub')
        self.site.reload()
        self.site.shell('rm -r node4.key node4.pub ' + self.site.data(4))

    def replace_a_disk(self):
        section = Section('members', 'Replace a dead machine or a lost disk')
        self.site.let_lead(3)
        self.site.servers[3].kill()
        shutil.rmtree(self.site.data(3))
        self.site.start(3)
        self.site.shell('raftcs ' + section.quote('member replace 3 3'))
        self.site.let_lead(3)

    def replace_a_machine(self):
        section = Section('members', 'Replace a dead machine or a lost disk')
        self.site.servers[3].kill()
        self.site.in_cluster.remove(3)
        self.prepare_member_4()
        self.site.shell(Section('members', 'Add a member').blocks[0].splitlines(True)[0], machine=4)
        self.site.shell('raftcs ' + section.quote('member replace 3 4 10.0.0.4:7101 10.0.0.4:7001'))
        self.site.in_cluster.add(4)
        self.site.let_lead(4)

    def move_a_member(self):
        site = self.site
        site.shell('raftcs status --caught-up')
        site.servers[2].stop()
        site.options[2][:8] = site.place(2, MOVED)
        site.client[2] = site.client[MOVED]
        site.start(2)
        site.let_lead(2)

    # --- backup.md and move-a-service.md ----------------------------------------------------------

    def start_archiver(self):
        command = self.site.localize(Section('backup', 'Continuous archiving').blocks[0], None)
        self.archiver = self.enterContext(
            subprocess.Popen([*support.WITH_US, *shlex.split(command)], stdout=subprocess.DEVNULL))
        self.addCleanup(self.archiver.terminate)
        self.site.wait('its first backup', lambda: list(Path('raftcs.d').glob('backup-*')))

    def back_up_and_restore(self):
        for line in Section('backup', 'Scheduled backups').blocks[0].splitlines()[1:]:
            self.site.shell(line.split(maxsplit=6)[6].replace('\\%', '%'))
        orders = self.loads['bank'].acknowledged()
        self.site.shell(Section('backup', 'Take a backup').blocks[0])
        restore = Section('backup', 'Restore').blocks[0]
        self.site.shell(restore.replace('node.key', 'node1.key'), machine=RESTORED)
        self.assertGreaterEqual(self.total(RESTORED, 'bank'), orders)
        self.site.servers[RESTORED].stop()

    def export_from_the_past(self, name):
        """Returns the number of orders in that export."""
        with self.loads[name].paused():
            orders = self.loads[name].acknowledged()
            time.sleep(2)  # the page's time has whole seconds
            moment = time.strftime('%Y-%m-%d %H:%M:%S', time.gmtime())
            time.sleep(1)
        self.check()
        index = max(node['commit'] for node in self.ask('status')['nodes'])
        self.site.wait('the archive',
                       lambda: self.ask('backup verify raftcs.d')['last_index'] >= index)
        section = Section('move-a-service', 'Restore one service to a point in time')
        section.quote(SECURITY_OPTIONS)
        self.site.give_key(SCRATCH, 'node1')
        script = re.sub(r"'\d{4}-.*?'", f"'{moment}'", section.blocks[0]).replace('bank', name)
        self.site.shell(script, machine=SCRATCH)
        self.site.servers[SCRATCH].stop()
        shutil.rmtree('scratch')
        return orders

    def restore_beside_the_live_service(self):
        orders = self.export_from_the_past('shop')
        load, switch = (block.replace('bank', 'shop') for block in
                        Section('move-a-service', 'If the service fits twice').blocks)
        self.site.shell(load)
        self.check()
        with self.loads['shop'].paused():  # the page says that its calls fail meanwhile
            self.site.shell(switch)
            self.loads['shop'].restored_to(orders)
        self.check()
        self.site.shell('raftcs service drop shop-old --yes')

    def restore_in_place(self):
        orders = self.export_from_the_past('bank')
        with self.assertRaisesRegex(AssertionError, 'nothing was imported'):
            self.site.shell(Section('move-a-service', 'If the service fits twice').blocks[0])
        self.check()
        with self.loads['bank'].paused():  # the page says that its calls fail meanwhile
            self.site.shell(Section('move-a-service', 'If the service fits only once').blocks[0])
            self.loads['bank'].restored_to(orders)

    def move_a_service(self):
        self.site.options[NEW] = self.site.place(NEW, NEW)
        self.site.give_key(NEW, 'node1')
        self.site.start(NEW)
        self.assertEqual(self.total(NEW, 'bank'), 0)
        bank = self.loads.pop('bank')
        bank.stop()
        self.site.shell(Section('move-a-service', 'Move a service').blocks[0])
        self.assertEqual(self.total(NEW, 'bank'), bank.acknowledged())
        self.assertIsNone(self.archiver.poll())


class ClusterWithoutKeys(Procedures):
    def test_no_call_fails(self):
        self.site.bootstrap()
        self.fill()
        self.start_programs(key=None)
        self.follow(self.secure)

    def restart_at(self, *stage):
        self.restart_members(lambda node: self.site.give_key(node, f'node{node}', *stage))

    def secure(self):
        section = Section('security', '3 Secure a running cluster')
        use_keys = self.make_keys()
        self.restart_at('--set', section.quote('security.stage=prepare'))
        os.environ['RAFTCS_STAGE'] = 'prepare'
        self.site.shell(use_keys)
        self.check()
        self.start_programs(stage='prepare')
        self.check()
        with self.loads['bank'].paused(writers_only=True), \
                self.loads['shop'].paused(writers_only=True):
            self.restart_at('--set', section.quote('security.stage=switch'))
        self.check()
        self.restart_at()
        self.check()
        del os.environ['RAFTCS_STAGE']
        self.start_programs()


if __name__ == '__main__':
    unittest.main()
