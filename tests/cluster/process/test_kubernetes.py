#!/usr/bin/env python3
"""The life of a cluster under packaging/kubernetes.yaml, with the commands of its manual page."""
import json
import re
import shlex
import shutil
import sys
import time
import unittest

from rig import namespaces, support
from rig.pods import OBJECTS, PAGE, SERVICE, STATEFUL_SET, Kubernetes, dns_name

FIRST = STATEFUL_SET['ordinals']['start']
ALL = range(FIRST, FIRST + STATEFUL_SET['replicas'])


class Life(unittest.TestCase):
    def raftcs(self, *arguments: str, at: int = 1) -> str:
        return self.k.execute(at, ['raftcs', '--timeout', '90000', *arguments]).decode()

    def from_page(self, text: str, member: int = 4, stdin: bytes = b'') -> bytes:
        """Runs the page's `kubectl exec` that has this text; `member` takes the place of 4."""
        (pod, line), = (each for each in re.findall(
            r'^kubectl exec (?:-i )?raftcs-(\d) -- ([^<>\n]*)', PAGE, re.M) if text in each[1])
        command = shlex.split(re.sub(r'\b4\b', str(member), line))
        if command[0] == 'raftcs' and '--timeout' not in command:
            command += ['--timeout', '90000']
        return self.k.execute(int(pod), command, input=stdin)

    def check_serves(self) -> None:
        """Every pod is a ready voter with all data."""
        self.k.wait_for('readiness', 200, *self.k.pods)
        self.count += 1
        self.assertEqual(self.raftcs('kv', 'incr', 'count'), f'{self.count}\n')
        self.from_page('status --converged')
        members = json.loads(self.raftcs('-o', 'json', 'member', 'list'))
        self.assertEqual({(each['id'], each['role']) for each in members},
                         {(number, 'voter') for number in self.k.pods})

    def start_with_late_dns(self) -> None:
        self.k.create(1, publish=False)
        self.k.wait_for('startup', 200, 1)
        self.k.wait_for('liveness', 200, 1)
        support.wait_until(lambda: dns_name(2) in self.k.dns.missed, 'a failed lookup')
        self.assertEqual(self.k.pods[1].probe('readiness'), 503)
        # So the manifest must not wait for readiness, to start the others or to name them.
        self.assertEqual(STATEFUL_SET['podManagementPolicy'], 'Parallel')
        self.assertTrue(OBJECTS['Service']['publishNotReadyAddresses'])
        for number in ALL[1:]:
            self.k.create(number, publish=False)
        self.k.wait_for('liveness', 200, *ALL)
        self.k.wait_for('readiness', 503, *ALL)
        first = [pod.process for pod in self.k.pods.values()]
        self.k.publish(*ALL)
        self.k.wait_for('readiness', 200, *ALL)
        self.from_page('kv put')
        self.assertEqual([process.poll() for process in first], [None] * len(ALL))

    def rolling_update(self) -> None:
        for number in reversed(ALL):
            self.k.delete(number)
            self.k.create(number, publish=False)
            self.k.wait_for('liveness', 200, number)
            self.k.publish(number)
            self.k.wait_for('readiness', 200, number)

    def leaders_machine_dies(self) -> None:
        leader = json.loads(self.raftcs('-o', 'json', 'leader', 'show'))['leader']
        self.k.delete(leader, crash=True)
        self.k.create(leader, publish=False)
        self.raftcs('kv', 'put', 'during', 'the outage', at=leader % 3 + 1)
        self.k.publish(leader)

    def pods_exchange_addresses(self) -> None:
        """Each stale record leads to another member."""
        hosts = {n: int(pod.address.split('.')[-1]) for n, pod in self.k.pods.items()}
        self.k.delete(*ALL, crash=True)
        for number in ALL:
            self.k.create(number, hosts[number % 3 + 1], publish=False)
        self.k.wait_for('liveness', 200, *ALL)
        support.wait_until(lambda: all(
            self.k.execute(n, ['cat', '/proc/net/tcp', '/proc/net/tcp6']).count(b':1BBD 01 ')
            for n in ALL), 'connections to the wrong members')
        self.k.publish(*ALL)

    def replace_a_volume(self) -> None:
        self.k.delete(3)
        shutil.rmtree(self.k.volume(3))
        self.k.create(3)
        self.k.wait_for('liveness', 200, 3)
        self.assertEqual(self.k.pods[3].probe('readiness'), 503)
        self.from_page('member replace')

    def two_pods_start_without_their_volumes(self) -> None:
        self.k.delete(*ALL)
        for number in 1, 2:
            self.k.volume(number).rename(FOLDER / f'detached-{number}')
            self.k.create(number)
        for number in 1, 2:
            support.wait_until(lambda: 'waits for member 3' in self.k.pods[number].log.read_text(),
                               'the wait for the member with the data')
            self.assertEqual(self.k.pods[number].probe('readiness'), 503)
        self.k.delete(1, 2)
        for number in 1, 2:
            volume = self.k.volume(number)
            shutil.rmtree(volume)
            (FOLDER / f'detached-{number}').rename(volume)
        for number in ALL:
            self.k.create(number)

    def scale_up(self) -> None:
        self.k.create(4)
        self.k.wait_for('liveness', 200, 4)
        self.assertEqual(self.k.pods[4].probe('readiness'), 503)
        self.from_page('member add')
        self.from_page('member promote')

    def scale_down(self) -> None:
        self.from_page('member remove')
        self.k.delete(4)
        shutil.rmtree(self.k.volume(4))

    def restore(self) -> None:
        backup = self.from_page('backup -')
        self.raftcs('kv', 'put', 'colour', 'after the backup')
        self.from_page('dd of=', stdin=backup)
        self.k.delete(*ALL)
        self.k.changed_environment.update(START='restore', DATA='/data/restored')
        for number in ALL:
            self.k.create(number)
        self.k.wait_for('readiness', 200, 1)
        self.k.wait_for('liveness', 200, *ALL)
        for number in ALL[1:]:
            self.from_page('member add', number)
            self.from_page('member promote', number)

    def replace_image(self, service: str, *numbers: int) -> None:
        self.k.service = service
        for number in numbers:
            self.k.delete(number)
            self.k.create(number)
            self.k.wait_for('readiness', 200, number)

    def deploy_a_service(self) -> None:
        self.replace_image(SERVICE, *reversed(ALL))
        self.k.wait_for('startup', 200, *ALL)
        self.from_page('service create')
        self.from_page('deployment wait')
        self.from_page('invoke seats hold')

    def undo_a_broken_image(self) -> None:
        self.replace_image(SERVICE.replace('import raftcs', 'import absent'), 3)
        self.assertEqual(self.from_page('invoke seats owner'), b'"ann"\n')
        self.assertIn("No module named 'absent'", self.k.pods[3].log.read_text())
        self.assertEqual(self.k.pods[3].probe('startup'), 503)
        self.replace_image(SERVICE, 3)
        self.k.wait_for('startup', 200, 3)

    def test_life(self) -> None:
        self.k, self.count = Kubernetes(FOLDER), 0
        for step in (self.start_with_late_dns, self.rolling_update, self.leaders_machine_dies,
                     self.pods_exchange_addresses, self.replace_a_volume,
                     self.two_pods_start_without_their_volumes, self.scale_up,
                     self.scale_down, self.restore, self.deploy_a_service,
                     self.undo_a_broken_image):
            print(time.strftime('%T'), step.__name__, flush=True)
            try:
                step()
                self.check_serves()
            except BaseException:
                for log in sorted(FOLDER.glob('log-*')):
                    print(log.name, *log.read_text().splitlines()[-25:], sep='\n', file=sys.stderr)
                raise
        self.assertEqual(self.raftcs('kv', 'get', 'colour'), 'blue\n')


if __name__ == '__main__':
    FOLDER = namespaces.enter()
    unittest.main()
