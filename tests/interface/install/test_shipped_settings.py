"""The values in the files that users run or copy: service definitions, templates and examples."""
import re
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[3]


def number(path, pattern):
    found = re.search(pattern, (ROOT / path).read_text(), re.M)
    assert found, f'{path} has no {pattern}'
    return int(found[1])


class Settings(unittest.TestCase):
    def test_a_node_is_not_killed_while_it_stops(self):
        snapshot_s = number('docs/operate/restart-and-upgrade.md', r'(\d+) seconds on a snapshot')
        plugin_ms = number('docs/operate/settings.md', r'^\| `plugins.timeout_ms` .*? `(\d+)`')
        for name, pattern in (('raftcs-server.service', r'^TimeoutStopSec=(\d+)$'),
                              ('compose.yaml', r'^  stop_grace_period: (\d+)s$'),
                              ('kubernetes.yaml', r'terminationGracePeriodSeconds: (\d+)$')):
            with self.subTest(name):
                self.assertGreater(number(f'packaging/{name}', pattern),
                                   snapshot_s + plugin_ms / 1000)

    def test_go_projects_get_a_loop_variable_for_each_iteration(self):
        modules = [*ROOT.glob('examples/**/go.mod'), *ROOT.glob('src/**/go.mod.in')]
        self.assertGreaterEqual(len(modules), 2)
        for path in modules:
            with self.subTest(path):
                self.assertGreaterEqual(number(path, r'^go 1\.(\d+)'), 22)


if __name__ == '__main__':
    unittest.main()
