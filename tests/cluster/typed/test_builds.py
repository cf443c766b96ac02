"""A service whose next build changes a default and adds a field, deployed and rolled back."""
import json
import subprocess
import unittest
from pathlib import Path

from languages import LANGUAGES, TypedCluster

SOURCE = '''#!/usr/bin/env python3
from dataclasses import dataclass
from decimal import Decimal

import raftcs


@dataclass
class Account:
    balance: Decimal
    {fields}


@raftcs.service("org.test.bank")
class Bank:
    def __init__(self):
        self.accounts = dict()

    @raftcs.command
    def open(self, ctx, name: str, currency: str) -> None:
        self.accounts[name] = Account(Decimal("1.50"), currency)

    @raftcs.query
    def balances(self) -> list[str]:
        return [str(each.balance) + each.currency for each in self.accounts.values()]


raftcs.serve(Bank)
'''
OLD = 'currency: str = "EUR"'
NEW = 'currency: str = "USD"; fee: int = 3'


def write_build(path: Path, fields: str) -> Path:
    path.parent.mkdir(exist_ok=True)
    path.write_text(SOURCE.format(fields=fields))
    path.chmod(0o755)
    return path


class Builds(unittest.TestCase):
    def test_stored_values_survive_a_deployment_and_its_rollback(self) -> None:
        with TypedCluster(LANGUAGES['python'], embedded=False) as cluster:
            plugin = Path(cluster.plugins, 'bank.run')
            for other in plugin.parent.glob('*.run'):
                other.unlink()
            write_build(plugin, OLD)
            cluster.bootstrap((1,), 'org.test.bank')
            expected = []
            for name, next_build in (('ann', NEW), ('bob', OLD)):
                for currency in ('EUR', 'USD'):
                    cluster.must('invoke', 'bank', 'open', name + currency, currency)
                    expected.append('1.50' + currency)
                cluster.must('snapshot')
                cluster.servers[1].stop()
                write_build(plugin, next_build)
                cluster.servers[1].start()
                reply = cluster.must('invoke', 'bank', 'balances', timeout_ms=60000)
                self.assertEqual(json.loads(reply.stdout), expected)
            cluster.servers[1].stop()
            later = write_build(Path(cluster.folder, 'later', 'bank.run'), NEW)
            report = subprocess.run(
                ['raftcs-plugin-check', '--against', plugin, later, '--data', cluster.data(1)],
                text=True, capture_output=True, check=False)
            self.assertEqual(report.returncode, 0, report.stdout + report.stderr)


if __name__ == '__main__':
    unittest.main()
