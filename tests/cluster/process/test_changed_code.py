#!/usr/bin/env python3
"""A deployment of changed code must not change acknowledged data without a report."""
import json
import os
import sys
import unittest
from pathlib import Path

from rig import checkout  # noqa: F401  (selects the binding)
from rig import support
from rig.members import Members

BANK = '''#!{python}
import signal, sys, uuid
import raftcs

@raftcs.service("org.test.bank")
class Bank:
    def __init__(self) -> None:
        self.balance = 70
        self.ticket = ""
        self.price = None

    @raftcs.command
    def charge(self, ctx: raftcs.Context) -> None:
        self.balance -= {fee}

    @raftcs.command
    def withdraw(self, ctx: raftcs.Context, amount: int{argument}) -> int:
        self.balance -= amount
        return self.balance

    @raftcs.command
    def schedule(self, ctx: raftcs.Context) -> None:
        ctx.after(1, "fee")

    def on_timer(self, ctx: raftcs.Context, name: str) -> None:
        self.balance -= {fee}

    @raftcs.command
    def issue(self, ctx: raftcs.Context) -> str:
        self.ticket = str(uuid.uuid4())
        return self.ticket

    @raftcs.command
    def spoil(self, ctx: raftcs.Context, is_on: bool) -> None:
        self.price = iter([]) if is_on else None

    @raftcs.query
    def read(self) -> str:
        return str(self.balance) + self.ticket

if "--embedded" in sys.argv:
    signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])
    with raftcs.Server(dict(each.split("=", 1) for each in sys.argv[2:]), [Bank]):
        print("ready embedded=true", flush=True)
        signal.sigwait([signal.SIGTERM])
else:
    raftcs.serve(Bank)
'''


class Banks(Members):
    """Nodes with the bank as a plugin, or embedded."""

    def __init__(self, count: int, embedded: bool) -> None:
        super().__init__(count)
        self.settings = ['server.auto_services=false']
        self.embedded = embedded
        self.program = Path(self.plugins, 'bank.run')
        self.deploy()

    def deploy(self, fee: int = 1, argument: str = '') -> None:
        new = self.program.with_suffix('.new')
        new.write_text(BANK.format(python=sys.executable, fee=fee, argument=argument), 'utf-8')
        new.chmod(0o755)
        new.rename(self.program)

    def server(self, node: int, *more: str) -> support.Server:
        server = super().server(node, *more)
        if self.embedded:
            own = {'id': node, 'data': self.data(node), 'client_listen': self.client[node],
                   'peer_listen': self.peer[node], **dict(zip(more[::2], more[1::2]))}
            server.arguments = [*support.WITH_US, str(self.program), '--embedded', *self.settings,
                                *(f'server.{key.lstrip("-")}={text}' for key, text in own.items())]
        return server

    def begin(self, *nodes: int) -> None:
        self.found(nodes)
        self.leader()
        self.wait('the highest level', lambda: self.cli('level', 'raise', '--yes').returncode == 0)
        self.must('service', 'create', 'bank', 'org.test.bank')

    def invoke(self, *words: object) -> object:
        return json.loads(self.must('invoke', 'bank', *words, timeout_ms=60000).stdout or 'null')

    def restore(self, node: int, backup: str) -> None:
        for server in self.servers.values():
            server.stop()
        self.servers[node] = self.server(node, '--restore', backup).start()
        self.in_cluster = {node}


class Plugin(unittest.TestCase):
    embedded = False

    def start(self, *nodes: int) -> Banks:
        banks = self.enterContext(Banks(4, self.embedded))
        banks.begin(*nodes)
        return banks

    def test_a_clean_stop_leaves_nothing_to_replay(self) -> None:
        banks = self.start(1)
        banks.invoke('charge')
        banks.invoke('charge')
        banks.invoke('schedule')
        banks.wait('the timer', lambda: banks.invoke('read') == '67')
        self.assertEqual(banks.servers[1].stop(), 0)
        banks.deploy(fee=5)
        banks.servers[1].start()
        self.assertEqual(banks.invoke('read'), '67')
        self.assertEqual(banks.status(1)['health'], 'ok')

    def test_a_snapshot_and_a_backup_leave_nothing_to_replay(self) -> None:
        banks = self.start(1)
        backup = os.path.join(banks.folder, 'backup')
        banks.invoke('withdraw', 10)
        self.assertEqual(banks.must('backup', backup).stderr, '')
        banks.invoke('withdraw', 20)
        self.assertNotIn('warning', banks.must('snapshot').stderr)
        banks.servers[1].kill()
        banks.deploy(argument=', reason: str')
        banks.servers[1].start()
        self.assertEqual(banks.invoke('read'), '40')
        self.assertEqual(banks.status(1)['health'], 'ok')
        banks.restore(2, backup)
        self.assertEqual(banks.invoke('read'), '60')

    def test_a_replay_under_changed_code_is_reported(self) -> None:
        banks = self.start(1)
        server = banks.servers[1]

        def restart(fee: int) -> object:
            banks.deploy(fee)
            server.start()
            return banks.invoke('read')

        banks.invoke('charge')
        server.kill()
        self.assertEqual(restart(fee=5), '65')
        self.assertRegex(banks.status(1)['health'], "service 'bank' replays .* changed code")
        self.assertNotEqual(banks.cli('status', '--check').returncode, 0)
        server.stop()
        self.assertEqual(restart(fee=1), '69')
        self.assertEqual(banks.status(1)['health'], 'ok')

        banks.invoke('charge')
        server.kill()
        self.assertEqual(restart(fee=5), '60')
        self.assertIn('changed code', banks.status(1)['health'])
        banks.must('snapshot')
        self.assertEqual(banks.status(1)['health'], 'ok')

    def test_the_leader_and_the_backup_keep_a_random_reply(self) -> None:
        banks = self.start(1, 2, 3)
        backup = os.path.join(banks.folder, 'backup')
        leader = banks.leader()
        ticket = banks.invoke('issue')
        banks.must('backup', backup)
        banks.servers[leader].stop()
        banks.servers[leader].start()
        banks.wait('the first leader to lead again',
                   lambda: banks.cli('leader', 'transfer', leader).returncode == 0)
        self.assertEqual(banks.invoke('read'), f'70{ticket}')
        banks.restore(4, backup)
        self.assertEqual(banks.invoke('read'), f'70{ticket}')

    def test_a_state_that_cannot_be_saved_is_a_fault(self) -> None:
        banks = self.start(1)
        banks.invoke('spoil', 'true')
        self.assertRegex(banks.cli('snapshot').stderr, "keeps commands to replay|'price'")
        self.assertIn("'price'", banks.status(1)['health'])
        self.assertNotEqual(banks.cli('status', '--check').returncode, 0)
        banks.invoke('spoil', 'false')
        self.assertNotIn('warning', banks.must('snapshot').stderr)
        self.assertEqual(banks.status(1)['health'], 'ok')


class Embedded(Plugin):
    embedded = True


if __name__ == '__main__':
    unittest.main(verbosity=2)
