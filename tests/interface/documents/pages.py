"""pages.py: the blocks of the pages, and where they are run: a folder and a cluster of one."""
import os
import re
import subprocess
import tempfile
import unittest

from rig import cluster

HERE = os.path.dirname(os.path.abspath(__file__))
ROOT = os.path.abspath(os.path.join(HERE, '../../..'))
BUILD = os.environ.get('RAFTCS_BUILD_DIR', os.path.join(ROOT, 'build/release'))
CC = os.environ.get('CC', 'cc')
CXX = os.environ.get('CXX', 'c++')
os.environ['RAFTCS_SERVER_BIN'] = os.path.join(BUILD, 'bin/raftcs-server')
os.environ.setdefault('RAFTCS_PLUGINS_DIR', os.path.join(BUILD, 'plugins-out'))


def blocks(page, heading, language):
    """The fenced blocks of a language below a heading, in order."""
    with open(os.path.join(ROOT, page), encoding='utf-8') as file:
        text = file.read()
    parts = re.split(r'^(#+ .*)$', text, flags=re.M)
    for title, body in zip(parts[1::2], parts[2::2]):
        if title.lstrip('# ').strip() == heading:
            found = re.findall(r'^```' + language + r'\n(.*?)^```', body, flags=re.S | re.M)
            if found:
                return found
    raise AssertionError(f'{page} has no {language} block below "{heading}"')


def run(command, **options):
    """Runs it; what it printed. A failure shows everything."""
    result = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                            errors='surrogateescape', timeout=60, **options)
    if result.returncode != 0:
        raise AssertionError(f'{command} ended with {result.returncode}:\n{result.stdout}')
    return result.stdout


def tool(name):
    return os.path.join(BUILD, 'bin', name)


class Page(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory(prefix='raftcs-documents-')
        self.addCleanup(folder.cleanup)
        self.folder = folder.name

    def write(self, name, text):
        path = os.path.join(self.folder, name)
        os.makedirs(os.path.dirname(path), exist_ok=True)
        with open(path, 'w', encoding='utf-8') as file:
            file.write(text)
        return path

    def start(self, plugins=None):
        """A cluster of one; its HOST:PORT."""
        if plugins:
            old = os.environ['RAFTCS_PLUGINS_DIR']
            os.environ['RAFTCS_PLUGINS_DIR'] = plugins
            self.addCleanup(os.environ.__setitem__, 'RAFTCS_PLUGINS_DIR', old)
        one = cluster.Cluster(1)
        self.addCleanup(one.__exit__)
        one.__enter__()
        self.cluster = one
        return one.endpoints.removeprefix('tcp://')

    def environment(self):
        return {**os.environ, 'LD_LIBRARY_PATH': BUILD,
                'PYTHONPATH': os.path.join(ROOT, 'bindings/python'),
                'RAFTCS_LIBRARY': os.path.join(BUILD, 'libraftcs.so')}
