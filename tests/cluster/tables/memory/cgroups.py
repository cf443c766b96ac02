"""Memory cgroups of version 1 or 2, which a test creates below its own and removes afterwards."""
import os
from contextlib import ExitStack
from pathlib import Path

from rig import support

MOUNT = Path('/sys/fs/cgroup')


class MemoryCgroup:
    def __init__(self, folder: Path, is_v2: bool) -> None:
        self.folder = folder
        self.is_v2 = is_v2

    def set_limit(self, limit_bytes: int) -> None:
        limit, swap = (('memory.max', 'memory.swap.max') if self.is_v2
                       else ('memory.limit_in_bytes', 'memory.memsw.limit_in_bytes'))
        (self.folder / limit).write_text(str(limit_bytes))
        if (self.folder / swap).exists():
            (self.folder / swap).write_text('0' if self.is_v2 else str(limit_bytes))

    def prefix(self) -> list[str]:
        """For a command line whose process is to start in this cgroup."""
        return ['sh', '-c', 'echo $$ > "$0" && exec "$@"', str(self.folder / 'cgroup.procs')]

    def numbers(self, name: str) -> dict[str, int]:
        lines = (self.folder / name).read_text().splitlines()
        return {key: int(value) for key, value in map(str.split, lines)}

    def used_bytes(self) -> int:
        """Without the page cache, which the kernel reclaims at the limit."""
        stat = self.numbers('memory.stat')
        return stat['anon' if self.is_v2 else 'rss'] + stat['shmem']

    def oom_kills(self) -> int:
        return self.numbers('memory.events' if self.is_v2 else 'memory.oom_control')['oom_kill']

    def remove(self) -> None:
        support.wait_until(lambda: not (self.folder / 'cgroup.procs').read_text(),
                           f'the exit of all processes in {self.folder}')
        self.folder.rmdir()


def own_cgroup() -> MemoryCgroup:
    lines = [line.split(':', 2) for line in Path('/proc/self/cgroup').read_text().splitlines()]
    for _, controllers, path in lines:
        if 'memory' in controllers.split(','):
            return MemoryCgroup(MOUNT / 'memory' / path.lstrip('/'), is_v2=False)
    path = next(path for number, _, path in lines if number == '0')
    return MemoryCgroup(MOUNT / path.lstrip('/'), is_v2=True)


def enable_memory_controller(own: Path, cleanups: ExitStack) -> None:
    """In version 2, a cgroup can limit its children only while it has no processes itself."""
    control = own / 'cgroup.subtree_control'
    if 'memory' in control.read_text().split():
        return
    leaf = own / f'raftcs-{os.getpid()}-test'
    leaf.mkdir()
    cleanups.callback(leaf.rmdir)
    (leaf / 'cgroup.procs').write_text(str(os.getpid()))
    cleanups.callback((own / 'cgroup.procs').write_text, str(os.getpid()))
    control.write_text('+memory')
    cleanups.callback(control.write_text, '-memory')


def create_cgroups(count: int, limit_bytes: int, cleanups: ExitStack) -> list[MemoryCgroup]:
    own = own_cgroup()
    groups = []
    try:
        if own.is_v2:
            enable_memory_controller(own.folder, cleanups)
        for number in range(1, count + 1):
            group = MemoryCgroup(own.folder / f'raftcs-{os.getpid()}-{number}', own.is_v2)
            group.folder.mkdir()
            cleanups.callback(group.remove)
            group.set_limit(limit_bytes)
            groups.append(group)
    except OSError as error:
        raise SystemExit(
            f'FAILED, NOTHING WAS TESTED: cannot create a memory cgroup below {own.folder}: '
            f'{error}. Run this test as root, or alone in a delegated cgroup: '
            'systemd-run --user --scope -p Delegate=yes COMMAND') from error
    return groups
