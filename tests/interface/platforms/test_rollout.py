"""Rolls images out under the real StatefulSet controller, in a network namespace of its own.

etcd, kube-apiserver and kube-controller-manager come from PATH. This test is the kubelet: it runs
each pod's node with tests/rig/pods.py, and reports the manifest's probes without their delays.
"""
import http.client
import json
import secrets
import ssl
import subprocess
import sys
import unittest
from typing import Any, Callable

import yaml

from rig import namespaces, support
from rig.pods import SERVICE, SERVICE_PATH, SOURCE, STATEFUL_SET, Kubernetes

PODS = '/api/v1/namespaces/default/pods'
COLLECTIONS = {'Service': '/api/v1/namespaces/default/services',
               'PodDisruptionBudget': '/apis/policy/v1/namespaces/default/poddisruptionbudgets',
               'StatefulSet': '/apis/apps/v1/namespaces/default/statefulsets'}
SET = COLLECTIONS['StatefulSet'] + '/raftcs'
IMAGES = {'first': SERVICE, 'second': SERVICE.replace('.get(seat)', '.get(seat, "free")'),
          'broken': SERVICE.replace('import raftcs', 'import absent')}
TOKEN = secrets.token_hex()
LONG_AGO = '2020-01-01T00:00:00Z'  # so that minReadySeconds cannot be what stops a rollout


def api(method: str, path: str, body: Any = None, patch: str = 'merge-patch+json') -> Any:
    context = ssl.create_default_context(cafile=FOLDER / 'apiserver.crt')
    connection = http.client.HTTPSConnection('127.0.0.1', 6443, context=context, timeout=60)
    try:
        connection.request(method, path, body and json.dumps(body), {
            'Authorization': f'Bearer {TOKEN}', 'Content-Type': f'application/{patch}'})
        response = connection.getresponse()
        if response.status >= 300:
            raise OSError(f'{method} {path}: {response.read().decode()}')
        return json.load(response)
    finally:
        connection.close()


def is_api_up() -> bool:
    try:
        return bool(api('GET', COLLECTIONS['Service'] + '/kubernetes'))
    except OSError:
        return False


def apply(image: str, has_startup_probe: bool = True) -> None:
    for each in yaml.safe_load_all((SOURCE / 'packaging/kubernetes.yaml').read_text()):
        if each['kind'] == 'StatefulSet':
            container, = each['spec']['template']['spec']['containers']
            container['image'] = image
            if not has_startup_probe:
                del container['startupProbe']
        api('PATCH', COLLECTIONS[each['kind']] + '/raftcs?fieldManager=test&force=true', each,
            'apply-patch+yaml')


class Rollout(unittest.TestCase):
    def start(self, *command: str) -> None:
        with (FOLDER / f'log-{command[0]}').open('w') as log:
            process = subprocess.Popen(command, cwd=FOLDER, stdout=log, stderr=log)
        self.addCleanup(self.enterContext(process).kill)

    def setUp(self) -> None:
        self.k = Kubernetes(FOLDER)
        self.addCleanup(lambda: self.k.delete(*self.k.pods, crash=True))
        self.running: dict[int, str] = {}  # the uid of each pod
        self.created: list[tuple[int, str]] = []  # each pod's number and image
        namespaces.run('openssl', 'genrsa', '-out', FOLDER / 'key')
        (FOLDER / 'tokens').write_text(f'{TOKEN},test,test,system:masters\n')
        (FOLDER / 'config').write_text(json.dumps({
            'clusters': [{'name': 'test', 'cluster': {
                'server': 'https://127.0.0.1:6443', 'certificate-authority': 'apiserver.crt'}}],
            'users': [{'name': 'test', 'user': {'token': TOKEN}}],
            'contexts': [{'name': 'test', 'context': {'cluster': 'test', 'user': 'test'}}],
            'current-context': 'test'}))
        self.start('etcd')
        self.start('kube-apiserver', '--etcd-servers=http://127.0.0.1:2379', '--cert-dir=.',
                   '--bind-address=127.0.0.1', '--advertise-address=127.0.0.1',
                   '--endpoint-reconciler-type=none', '--token-auth-file=tokens',
                   '--service-account-key-file=key', '--service-account-signing-key-file=key',
                   '--service-account-issuer=test', '--disable-admission-plugins=ServiceAccount')
        support.wait_until(is_api_up, 'the API server', 180)
        self.start('kube-controller-manager', '--kubeconfig=config', '--controllers=statefulset',
                   '--leader-elect=false', '--secure-port=0')

    def run_pods(self) -> None:
        for pod in api('GET', PODS)['items']:
            name, uid = pod['metadata']['name'], pod['metadata']['uid']
            number, (container,) = int(name[-1]), pod['spec']['containers']
            if self.running.get(number) != uid:
                self.k.delete(*self.k.pods.keys() & {number})
                self.k.service, self.running[number] = IMAGES[container['image']], uid
                self.k.create(number)
                self.created.append((number, container['image']))
            if pod['status']['phase'] != 'Running' and all(
                    self.k.pods[number].probe(kind) == 200
                    for kind in ('startup', 'readiness') if f'{kind}Probe' in container):
                api('PATCH', f'{PODS}/{name}/status', {'status': {
                    'phase': 'Running', 'conditions': [
                        {'type': 'Ready', 'status': 'True', 'lastTransitionTime': LONG_AGO}]}})

    def run_until(self, condition: Callable[[], bool]) -> None:
        support.wait_until(lambda: self.run_pods() or condition(), 'the controller', 180)

    def await_status(self, **counts: int) -> None:
        wanted = {**counts, 'observedGeneration': api('GET', SET)['metadata']['generation']}
        self.run_until(lambda: wanted.items() <= api('GET', SET)['status'].items())

    def roll_out(self, image: str, has_startup_probe: bool = True) -> list[tuple[int, str]]:
        self.created = []
        apply(image, has_startup_probe)
        self.await_status(updatedReplicas=3, readyReplicas=3)
        self.raftcs('deployment', 'wait', 'seats', SERVICE_PATH)
        return self.created

    def raftcs(self, *arguments: str) -> str:
        return self.k.execute(1, ['raftcs', '--timeout', '90000', *arguments]).decode().strip()

    def check_stops_at_a_broken_image(self) -> None:
        self.created = []
        apply('broken')
        self.run_until(lambda: bool(self.created) and self.k.pods[3].probe('readiness') == 200)
        self.raftcs('invoke', 'seats', 'hold', 'A1', 'ann')
        for seconds in (1, 2, STATEFUL_SET['minReadySeconds']):  # the controller decides again
            api('PATCH', SET, {'spec': {'minReadySeconds': seconds}})
            self.await_status()
        self.assertEqual(self.created, [(3, 'broken')])
        self.assertEqual(self.k.pods[3].probe('startup'), 503)
        self.assertEqual(self.k.pods[3].probe('liveness'), 200)

    def test_rollouts(self) -> None:
        try:
            self.roll_out('first', has_startup_probe=False)  # the manifest of release 0.5
            self.assertEqual(self.roll_out('second'), [(n, 'second') for n in (3, 2, 1)])
            self.assertEqual(self.raftcs('invoke', 'seats', 'owner', 'A1'), '"free"')
            self.check_stops_at_a_broken_image()
            self.assertEqual(self.roll_out('second'), [(3, 'second')])
            self.roll_out('first')
            self.assertEqual(self.raftcs('invoke', 'seats', 'owner', 'A1'), '"ann"')
            self.assertNotIn('free', self.raftcs('invoke', 'seats', 'owner', 'A2'))
        except BaseException:
            for log in sorted(FOLDER.glob('log-*')):
                print(log.name, *log.read_text().splitlines()[-15:], sep='\n', file=sys.stderr)
            raise


if __name__ == '__main__':
    FOLDER = namespaces.enter()
    unittest.main()
