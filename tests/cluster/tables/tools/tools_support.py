"""What the tests of the tools share: the plugin of tools_service.c, and a node that runs it."""
import os
import subprocess
import tempfile
from pathlib import Path

from rig.table_cluster import TABLES, ROOT, TableCluster

SAMPLE = ('{"when":"2026-01-31T08:30:00.250000000Z","day":"2024-02-29","span":-1500000000,'
          '"id":"0b1e6c52-7a2f-4c1d-9e33-5f0a8d2c4b71","price":"12.50","state":"sold",'
          '"extra":{"a":[1.50,123456789012345678901234567890,1E3,-0,null,"é\\n"],"b":{}},'
          '"ratio":0.1,"hash":{"base64":"AP8BAg=="},"tags":["a","é"],"pair":["x",null],'
          '"by_day":{"2026-01-31":2},"note":null}')


def shop(*defines: str) -> bytes:
    return compiled('tools/tools_service.c', *defines)


def compiled(source: str, *defines: str) -> bytes:
    with tempfile.TemporaryDirectory() as folder:
        plugin = Path(folder, 'shop.so')
        subprocess.run([os.environ.get('CC', 'cc'), '-shared', '-fPIC', f'-I{ROOT}/include',
                        *(f'-D{each}' for each in defines), '-o', plugin,
                        TABLES / source], check=True)
        return plugin.read_bytes()


def start_shop(cluster: TableCluster, *options: object) -> None:
    cluster.install(1, 'shop.so', shop())
    cluster.found((1,))
    cluster.wait('the shop', lambda: cluster.cli(*options, 'invoke', 'shop', 'set', '["a",1]')
                 .returncode == 0)
