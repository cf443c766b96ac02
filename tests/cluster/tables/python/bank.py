#!/usr/bin/env python3
"""The bank of test_bank.py in Python. Lines that end with a version belong to that one alone."""
import os
import signal
import sys
import time
import uuid
from dataclasses import dataclass

import raftcs


@dataclass
class Account:
    cents: int
    owner: str  # version 1
    holder: str = raftcs.renamed('owner')  # version 2
    credits: int = 0  # version 2


@dataclass
class Transfer:
    tag: str
    id: str


@raftcs.service('org.test.bank')
class Bank:
    accounts = raftcs.Table(str, Account)
    history = raftcs.Table(tuple[str, int], Transfer)

    @raftcs.command
    def open(self, ctx: raftcs.Context, name: str, cents: int) -> None:
        self.accounts[name] = Account(cents, f'owner of {name}')

    @raftcs.command
    def transfer(self, ctx: raftcs.Context, source: str, target: str, cents: int, tag: str,
                 credits: int = 1,  # version 2
                 ) -> str:
        self.accounts[source].cents -= cents
        self.accounts[target].cents += cents
        self.accounts[target].credits += credits  # version 2
        if self.accounts[source].cents < 0:
            raise raftcs.Refused(1, 'no funds')
        self.history[source, ctx.index] = made = Transfer(tag, str(uuid.uuid4()))
        return made.id

    @raftcs.command
    def misbehave(self, ctx: raftcs.Context, how: str) -> None:
        self.accounts['counterfeit'] = Account(1000, '')
        if how == 'segfault':
            signal.raise_signal(signal.SIGSEGV)
        while how == 'loop':
            pass
        raise RuntimeError(how)

    @raftcs.command
    def remind(self, ctx: raftcs.Context, ms: int) -> None:
        ctx.after(ms, str(ctx.session))
        ctx.at(time.time(), 'cancelled')
        ctx.cancel('cancelled')

    def on_timer(self, ctx: raftcs.Context, name: str) -> None:
        ctx.push(int(name), 'total', self.total(ctx))

    @raftcs.query
    def total(self, ctx: raftcs.Context) -> int:
        return sum(account.cents for account in self.accounts.values())

    @raftcs.query
    def transfers(self, source: str) -> list[Transfer]:
        return [each for _, each in self.history.scan(prefix=source, reverse=True)]

    @raftcs.query
    def account(self, name: str) -> Account:
        return self.accounts[name]

    @raftcs.query
    def version(self) -> int:
        return 1  # version 1
        return 2  # version 2


if '=' not in sys.argv[1]:
    raftcs.serve(Bank)
else:
    signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])
    with raftcs.Server(dict(word.split('=', 1) for word in sys.argv[1:]), [Bank]):
        os.write(1, b'ready language=python\n')
        signal.sigwait([signal.SIGTERM])
