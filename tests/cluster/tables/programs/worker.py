"""Starts a plugin as a node starts a worker, and reads what the worker reports."""
import ctypes
import io
import os
import socket
import struct
import subprocess
import tempfile
from pathlib import Path
from typing import NamedTuple


class Hello(NamedTuple):
    version: str
    definition: str
    libraries: set[Path]  # each libraftcs in the process

    @property
    def loads_files(self) -> bool:
        return 'loads_files' in self.definition.splitlines()


def read_text(message: io.BytesIO) -> str:
    """A varint precedes it."""
    size = shift = 0
    while (byte := message.read(1)[0]) >= 128:
        size, shift = size | (byte - 128) << shift, shift + 7
    return message.read(size | byte << shift).decode()


def hello_of(plugin: Path, type_id: str, from_copy: bool = False, **environment: str) -> Hello:
    memory = ctypes.CDLL(None).memfd_create(b'copy', 0)  # some builds of Python lack the wrapper
    ours, theirs = socket.socketpair()
    with ours, theirs, tempfile.TemporaryFile() as page, open(memory, 'wb') as copy:
        plugin.chmod(0o755)
        os.write(copy.fileno(), plugin.read_bytes())
        page.truncate(4096)
        socket.send_fds(ours, [struct.pack('<I', len(type_id)) + type_id.encode()], [page.fileno()])
        inherited = {name: text for name, text in os.environ.items() if name != 'RAFTCS_LIBRARY'}
        with subprocess.Popen(
                ['sh', '-c', 'exec raftcs-plugin-host tables:4 "$0" $PPID 0 3<"$1" 4<&0 </dev/null',
                 plugin, f'/proc/{os.getpid()}/fd/{copy.fileno()}' if from_copy else plugin],
                stdin=theirs, env={**inherited, **environment}) as worker:
            try:
                theirs.close()
                with ours.makefile('rb') as link:
                    message = io.BytesIO(link.read(*struct.unpack('<I', link.read(4)))[4:])
                error, version, definition = (read_text(message) for _ in range(3))
                assert not error, error
                mapped = Path(f'/proc/{worker.pid}/maps').read_text().split()
                return Hello(version, definition, {Path(x) for x in mapped if 'libraftcs.so' in x})
            finally:
                worker.kill()
