"""Selects this checkout's Python binding and build, for this process and its children.

Import this before raftcs. Tests of an installed package or of an earlier release must not use it.
"""
import os
import sys
from pathlib import Path

from rig import support

ROOT = Path(__file__).resolve().parents[2]
BUILD = Path(support.BUILD)


def add_to_path(folder: Path) -> None:
    """Lets this process and its children import the modules of a folder outside tests/."""
    sys.path.insert(1, str(folder))
    os.environ['PYTHONPATH'] = f'{folder}:{os.environ["PYTHONPATH"]}'


def program_path() -> str:
    """`python3` is this interpreter. Its folder may have an old node or gcc, so it comes late."""
    folders = [str(BUILD / 'bin'), *os.get_exec_path()]
    others = [each for each in folders if not os.path.exists(f'{each}/python3')]
    return ':'.join(dict.fromkeys([*others, str(Path(sys.executable).parent), *folders]))


os.environ.update(PYTHONPATH=str(ROOT / 'tests'), RAFTCS_LIBRARY=str(BUILD / 'libraftcs.so'),
                  PATH=program_path())
os.environ.pop('RAFTCS_ENDPOINTS', None)
add_to_path(ROOT / 'bindings/python')
