"""python_page.py: deploys and calls the service of the page on table services in Python."""
import os
import sys
import unittest
from unittest import mock

from pages import Page, blocks, run

PAGE = 'docs/extend/tables-python.md'


class PythonPage(Page):
    def test_a_repeated_call_adds_one_job(self) -> None:
        service, call, watch = (blocks(PAGE, heading, 'python')[0] for heading in (
            'Table services in Python', 'Call it', 'Live queries'))
        self.enterContext(mock.patch.dict(os.environ, self.environment()))
        self.write('jobs.py', service)
        os.chmod(self.write('plugins/jobs.run', service), 0o755)
        os.environ['RAFTCS_ENDPOINTS'] = self.start(f'{self.folder}/plugins')
        client = self.write('client.py', call + watch + '    break\n')
        for _ in range(2):
            self.assertEqual(run([sys.executable, '-B', client]), "['backup']\n")


if __name__ == '__main__':
    unittest.main()
