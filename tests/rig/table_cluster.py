"""Clusters for the tests of table services. Import this before raftcs: it selects the library."""
import sys
import textwrap
from pathlib import Path

from rig import embedded, support
from rig.checkout import BUILD, ROOT
from rig.members import Members

import raftcs

TABLES = ROOT / 'tests/cluster/tables'
BUILT = BUILD / 'tests/cluster/tables'


def program(source):
    """A plugin from the source of a class named Service."""
    return ('#!/usr/bin/env python3\nimport os, time\nfrom dataclasses import dataclass\n'
            f'import raftcs\n{textwrap.dedent(source)}\nraftcs.serve(Service)\n').encode()


def has_no_service_threads(pid):
    try:
        names = {each.read_text().strip() for each in Path(f'/proc/{pid}/task').glob('*/comm')}
    except (FileNotFoundError, ProcessLookupError):  # a thread has just exited
        return False
    return not names & {'rcs-commands', 'rcs-queries', 'rcs-load'}


class TableCluster(Members):
    """Default settings, and a plugins directory for each node."""

    def __init__(self, count, settings=()):
        super().__init__(count)
        self.settings = list(settings)
        self.embedded = {}  # node: the command line of a program that is that node
        self.clients = []

    def __exit__(self, failure=None, *_):
        for client in self.clients:
            client.close(keep_session=True)
        for node, server in self.servers.items() if failure else ():
            print(f'--- node {node}', *server.text().splitlines()[-15:], sep='\n', file=sys.stderr)
        super().__exit__()

    def folder_of(self, node):
        folder = Path(self.folder, f'plugins-{node}')
        if not folder.exists():
            support.plugins_only(folder)
        return folder

    def install(self, node, name, content, in_place=False):
        path = self.folder_of(node) / (name if in_place else 'incoming')
        path.write_bytes(content)
        path.chmod(0o755)
        path.rename(path.with_name(name))

    def server(self, node, *more):
        self.plugins = self.folder_of(node)
        server = super().server(node, *more)
        if node in self.embedded:
            server.arguments = embedded.command_line(self, node, self.embedded[node], more,
                                                     plugins=self.plugins)
        return server

    def connect(self, node=None, **settings):
        """With `node`, its queries stay there."""
        settings = {'client.endpoints': self.endpoints(), 'client.request.timeout_ms': 90_000,
                    **({'client.reads_from': self.client[node]} if node else {}), **settings}
        self.clients.append(raftcs.Client(settings))
        return self.clients[-1]

    def lead(self, node):
        def leads():
            if self.leader() == node:
                return True
            self.cli('leader', 'transfer', node)
            return False

        self.wait(f'node {node} leads', leads)

    def code(self, node, service):
        return next(each['code'] for each in self.status(node)['services']
                    if each['name'] == service)

    def fault(self, node, service):
        services = self.status(node).get('services', [])
        return next((each.get('fault') for each in services if each['name'] == service), None)
