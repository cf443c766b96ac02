"""test_project.py LANGUAGE: the commands in the README of a project from `raftcs new` work.

Where there is a file LANGUAGE/project.sh, the shell reads it first, in the project's directory. It
stands in for installing the binding, and finds the trees in RAFTCS_SOURCE_DIR and RAFTCS_BUILD_DIR.
"""
import os
import re
import signal
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

from table_cluster import BUILD, HERE, ROOT

LANGUAGE = sys.argv.pop(1)


class Project(unittest.TestCase):
    def test_readme(self):
        with tempfile.TemporaryDirectory() as folder:
            project = Path(folder, 'seat-map')
            subprocess.run(['raftcs', 'new', project, '--language', LANGUAGE], check=True)
            commands = re.findall(r'^    (\S.*)', (project / 'README.md').read_text(), re.M)
            dev = next(i for i, each in enumerate(commands) if each.startswith('raftcs dev'))
            self.assertTrue(0 < dev < len(commands) - 1, commands)
            setup = HERE / LANGUAGE / 'project.sh'
            script = [f'. "{setup}"'] if setup.exists() else []
            script += [f'{{ {each}; }} >&2 || exit' for each in commands[:dev]]
            environment = {**os.environ, 'RAFTCS_SOURCE_DIR': str(ROOT),
                           'LD_LIBRARY_PATH': str(BUILD)}
            with subprocess.Popen(['bash', '-ec', '\n'.join([*script, f'exec {commands[dev]}'])],
                                  cwd=project, env=environment, stdout=subprocess.PIPE,
                                  text=True) as cluster:
                try:
                    found = (re.search(r'RAFTCS_ENDPOINTS=(\S+)', line) for line in cluster.stdout)
                    environment['RAFTCS_ENDPOINTS'] = next(filter(None, found))[1]
                    for command in commands[dev + 1:]:
                        subprocess.run(command, shell=True, env=environment, check=True)
                    owner = subprocess.run(['raftcs', 'invoke', 'seat-map', 'owner', 'A1'],
                                           env=environment, text=True, stdout=subprocess.PIPE)
                    self.assertIn('ann', owner.stdout)
                finally:
                    cluster.send_signal(signal.SIGINT)


if __name__ == '__main__':
    unittest.main()
