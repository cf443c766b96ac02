#!/usr/bin/env python3
"""Programs built on a release run unchanged, and nothing that scripts rely on has been removed.
Each folder next to this file is a release; README.md describes its contents."""
import glob
import json
import os
import shutil
import subprocess
import sys
import tempfile
import unittest

import interface
from rig import support

HERE = os.path.dirname(os.path.abspath(__file__))
RELEASES = sorted(os.path.dirname(x) for x in glob.glob(os.path.join(HERE, '*', 'program.c')))
INTERFACES = sorted(glob.glob(os.path.join(HERE, '*', 'interface.json')))


class Released(unittest.TestCase):
    def setUp(self):
        self.assertTrue(RELEASES, 'there is no release')
        self.folder = self.enterContext(tempfile.TemporaryDirectory(prefix='raftcs-test-'))

    def run_program(self, *command, **environment):
        data = tempfile.mkdtemp(dir=self.folder)
        command = [x.replace('DIRECTORY', data) for x in command]
        result = subprocess.run(command, capture_output=True, text=True, timeout=240, check=False,
                                env={**os.environ, **environment})
        self.assertEqual((result.returncode, result.stdout), (0, 'done\n'), result.stderr)

    def test_programs_in_c_with_their_plugins(self):
        for release in RELEASES:
            built = os.path.join(support.BUILD, 'released', os.path.basename(release))
            with self.subTest(release=release):
                self.run_program(os.path.join(built, 'program'), 'DIRECTORY',
                                 os.path.join(built, 'plugins', 'text.so'))

    def test_programs_in_python(self):
        plugins = support.plugins_only(os.path.join(self.folder, 'plugins'), interface.PLUGINS)
        package = os.path.join(HERE, '../../..', 'bindings', 'python')
        for release in RELEASES:
            with self.subTest(release=release):
                self.run_program(sys.executable, os.path.join(release, 'program.py'), 'DIRECTORY',
                                 plugins, PYTHONPATH=package)

    def test_nothing_that_scripts_use_is_gone(self):
        present = json.loads(interface.text_of(interface.record()))
        self.assertTrue(INTERFACES, 'no interface is recorded')
        for path in INTERFACES:
            with open(path, encoding='utf-8') as f:
                recorded = json.load(f)
            with self.subTest(path):
                self.assertEqual(list(interface.losses(recorded, present)), [])

    def test_a_removed_part_of_the_interface_is_detected(self):
        with open(INTERFACES[0], encoding='utf-8') as f:
            text = f.read()
        for whole, less in (('"--stale": false', '"--stal": false'), ('"leader_address"', '"leader_a"'),
                            ('"KEY", "[VALUE]"', '"KEY", "VALUE"'), ('"exit": 4', '"exit": 1'),
                            ('"raftcs.kv.Kv.incr"', '"raftcs.kv.Kv.inc"'),
                            ('["service", 1, false]', '["name", 1, false]'),
                            (r'report\\|renew', 'report'),
                            ('10..600000', '20..600000'), ('raftcs_client_ack@', 'raftcs_ack@')):
            self.assertIn(whole, text)
            found = list(interface.losses(json.loads(text), json.loads(text.replace(whole, less))))
            self.assertTrue(found, whole)
        self.assertEqual(list(interface.losses(json.loads(text), json.loads(text))), [])


if __name__ == '__main__':
    unittest.main(verbosity=2)
