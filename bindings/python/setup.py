"""Builds the optional C extension. pyproject.toml has the metadata."""
import glob
import os
import sys
from typing import Any

from setuptools import Extension, setup

# An editable installation uses the build directories of the source tree.
IS_EDITABLE = bool({'editable_wheel', 'develop'} & set(sys.argv))


def extension_options(folder: str) -> dict[str, Any]:
    """The arguments of setup(). Without a compiler or Python's headers, the build only warns."""
    if os.environ.get('RAFTCS_PYTHON_EXTENSION') == '0':
        return {}
    if IS_EDITABLE or sys.implementation.name != 'cpython' or 't' in sys.abiflags:
        return {}
    extension = Extension(
        'raftcs._rows', sorted(glob.glob(os.path.join(folder, '*.c'))),
        depends=[os.path.join(folder, 'codec.h')], optional=True, py_limited_api=True,
        extra_compile_args=['-std=c11', '-fvisibility=hidden'])
    return {'ext_modules': [extension], 'options': {'bdist_wheel': {'py_limited_api': 'cp39'}}}


if __name__ == '__main__':
    setup(**extension_options('extension'))
