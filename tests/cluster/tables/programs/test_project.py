"""test_project.py LANGUAGE: the commands in the README of a project from `raftcs new` work.

Where there is a file LANGUAGE/project.sh, the shell reads it first, in the project's directory. It
stands in for installing the binding, and finds the trees in RAFTCS_SOURCE_DIR and RAFTCS_BUILD_DIR.
"""
import os
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import unittest
import zipfile
from pathlib import Path

from cluster.tables.programs.grown import GROW, REBUILD
from cluster.tables.programs.worker import hello_of
from rig.table_cluster import BUILD, TABLES, ROOT, TableCluster, raftcs, support

LANGUAGE = sys.argv.pop(1)
TYPE = 'org.example.seat-map'


class Project(unittest.TestCase):
    def test_readme(self):
        with tempfile.TemporaryDirectory() as folder:
            project = Path(folder, 'seat-map')
            subprocess.run(['raftcs', 'new', project, '--language', LANGUAGE], check=True)
            if LANGUAGE in GROW:
                GROW[LANGUAGE](project)
            commands = re.findall(r'^    (\S.*)', (project / 'README.md').read_text(), re.M)
            dev = next(i for i, each in enumerate(commands) if each.startswith('raftcs dev'))
            self.assertTrue(0 < dev < len(commands) - 1, commands)
            setup = TABLES / LANGUAGE / 'project.sh'
            prelude = [f'. "{setup}"'] if setup.exists() else []
            script = prelude + [f'{{ {each}; }} >&2 || exit' for each in commands[:dev]]
            environment = {**os.environ, 'RAFTCS_SOURCE_DIR': str(ROOT),
                           'LD_LIBRARY_PATH': str(BUILD)}
            with subprocess.Popen(['bash', '-ec', '\n'.join([*script, f'exec {commands[dev]}'])],
                                  cwd=project, env=environment, stdout=subprocess.PIPE,
                                  text=True) as cluster:
                try:
                    found = (re.search(r'RAFTCS_ENDPOINTS=(\S+)', line) for line in cluster.stdout)
                    environment['RAFTCS_ENDPOINTS'] = next(filter(None, found))[1]
                    # On a busy machine, loading the program can outlast the default timeout.
                    subprocess.run(['raftcs', '--timeout', '90000', 'service', 'describe',
                                    'seat-map'], env=environment, check=True)
                    for command in commands[dev + 1:]:
                        subprocess.run(command, shell=True, env=environment, check=True)
                    owner = subprocess.run(['raftcs', 'invoke', 'seat-map', 'owner', 'A1'],
                                           env=environment, text=True, stdout=subprocess.PIPE)
                    self.assertIn('ann', owner.stdout)
                finally:
                    cluster.send_signal(signal.SIGINT)
            if LANGUAGE in GROW:
                plugin = project / 'plugins/seat-map.run'
                self.check_rebuild(project, [*prelude, REBUILD[LANGUAGE]], environment)
                self.check_report(plugin)
                self.check_replacement(plugin, in_place=True)
                if LANGUAGE == 'python':  # the only runtime that reopens its file by name
                    self.check_replacement(plugin, in_place=False)

    def check_rebuild(self, project: Path, script: list[str], environment: dict[str, str]) -> None:
        """In another directory, at another time, and with another umask."""
        other = shutil.copytree(project, project.with_name('other'), copy_function=shutil.copy,
                                ignore=shutil.ignore_patterns('plugins', '.mvn', 'raftcs', '@*'))
        subprocess.run(['bash', '-ec', '\n'.join(script)], cwd=other, umask=0o002, check=True,
                       env={**environment, 'TZ': 'EAST-9'})
        subprocess.run(['diff', '-r', project / 'plugins', other / 'plugins'], check=True)

    def check_report(self, plugin: Path) -> None:
        hello = hello_of(plugin, TYPE)
        self.assertFalse(hello.loads_files)
        self.assertNotIn('warning', hello.definition)
        self.assertEqual(hello_of(plugin, TYPE, from_copy=True), hello)
        if LANGUAGE == 'java':
            jar, other = plugin.parents[1] / 'target/seat-map.jar', plugin.with_name('other.run')
            for path, loads_files in (('$0', False), (f'$0:{jar}', True), (jar, True)):
                other.write_bytes(f'#!/bin/sh\nexec java -cp "{path}:{BUILD}/raftcs.jar" '
                                  'org.example.SeatMapService "$@"\n'.encode() + jar.read_bytes())
                self.assertEqual(hello_of(other, TYPE).loads_files, loads_files, path)
            for name, loads_files in (('org/library/A', False), ('org/example/util/A', True)):
                shutil.copy(plugin, other)
                with zipfile.ZipFile(other, 'a') as archive:
                    archive.writestr(f'{name}.class', 'getCodeSource')
                self.assertEqual(hello_of(other, TYPE).loads_files, loads_files, name)

    def check_replacement(self, plugin: Path, in_place: bool) -> None:
        """The file alone is enough, and its code outlives the file."""
        with TableCluster(1) as cluster:
            Path(cluster.folder, 'node_modules').mkdir()
            Path(cluster.folder, 'node_modules/raftcs').symlink_to(ROOT)
            cluster.install(1, plugin.name, plugin.read_bytes())
            cluster.found()
            service = cluster.connect().service('seat-map')
            self.assertIsNone(service.owner('A1'))
            cluster.install(1, plugin.name, plugin.read_bytes()[:300], in_place)
            support.wait_until(lambda: cluster.fault(1, 'seat-map'), 'the refusal')
            self.assertEqual(service.owner('late'), 'etal')
            with self.assertRaises(raftcs.errors.PluginFailed):
                service.owner('exit')
            self.assertEqual(service.owner('late'), 'etal')
            cluster.servers[1].stop()
            cluster.servers[1].start()
            self.assertEqual(service.owner('late'), 'etal')


if __name__ == '__main__':
    unittest.main()
