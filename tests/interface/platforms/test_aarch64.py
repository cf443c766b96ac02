"""A cluster of one aarch64 node under qemu and two x86-64 nodes, which then swap their data."""
import subprocess
import unittest

from platform_case import WORK, PlatformCase, run

MEMBERS = ','.join(f'{i}=127.0.0.1:710{i}/127.0.0.1:700{i}' for i in (1, 2, 3))
PATIENT = 'raft.election_timeout_ms=5000'  # qemu may take seconds to translate new code
# Around the word size and the three stripes of the hardware CRC32C.
VALUES = {f'key{size}': ('0123456789abc' * size)[:size] for size in (1, 9, 767, 769, 70_001)}


def raftcs(*arguments: str) -> str:
    return run(WORK / 'prefix/bin/raftcs', '-e', '127.0.0.1:7001,127.0.0.1:7002,127.0.0.1:7003',
               '--timeout', '120000', *arguments)


class MixedCluster(PlatformCase):
    def start_node(self, node: int, is_arm: bool) -> subprocess.Popen[str]:
        command = [WORK / 'prefix/bin/raftcs-server', '--plugins', self.folder / 'plugins']
        if is_arm:
            build = WORK / 'aarch64/build'
            command = ['qemu-aarch64', '-L', WORK / 'aarch64/root', '-d', 'in_asm', '-D',
                       self.folder / 'executed', build / 'bin/raftcs-server',
                       '--plugins', build / 'plugins-out']
        return self.start(*command, f'--id={node}', f'--data={self.folder}/{node}',
                          f'--client-listen=127.0.0.1:700{node}', f'--cluster={MEMBERS}',
                          f'--peer-listen=127.0.0.1:710{node}', '--set', PATIENT)

    def test_replication_and_storage(self) -> None:
        run('install', '-Dt', self.folder / 'plugins', WORK / 'prefix/lib/raftcs/plugins/kv.so')
        for arm_node in (1, 2):
            nodes = [self.start_node(node, node == arm_node) for node in (1, 2, 3)]
            for leader in (3, arm_node):
                raftcs('status', '--converged')
                raftcs('leader', 'transfer', str(leader))
                for key, value in VALUES.items():
                    raftcs('kv', 'put', f'{leader}/{key}', value)
                if leader == 3:
                    raftcs('snapshot')
            for key, value in VALUES.items():
                self.assertEqual(raftcs('kv', 'get', f'1/{key}'), value)
            raftcs('status', '--converged')
            for node in nodes:
                self.stop(node)
        self.assertTrue('crc32cx' in (self.folder / 'executed').read_text(), 'no hardware CRC32C')


if __name__ == '__main__':
    unittest.main()
