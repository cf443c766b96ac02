"""Builds the optional C extension. pyproject.toml has the metadata."""
import glob
import os
import sys
from typing import Any

from setuptools import Extension, setup
from setuptools.command.build_ext import build_ext

# An editable installation uses the build directories of the source tree.
IS_EDITABLE = bool({'editable_wheel', 'develop'} & set(sys.argv))


class BuildExtension(build_ext):
    def get_ext_filename(self, fullname: str) -> str:
        """A project's build.py names this file, and may refuse a package with a file *.so."""
        return os.path.join(*fullname.split('.')) + '.abi3.so.0'


def extension_options(folder: str) -> dict[str, Any]:
    """The arguments of setup(). Without a compiler or Python's headers, the build only warns."""
    if os.environ.get('RAFTCS_PYTHON_EXTENSION') == '0':
        return {}
    if IS_EDITABLE or sys.implementation.name != 'cpython' or 't' in sys.abiflags:
        return {}
    extension = Extension(
        'raftcs._rows', sorted(glob.glob(os.path.join(folder, '*.c'))),
        depends=[os.path.join(folder, 'codec.h')], optional=True, py_limited_api=True,
        # Debug information would hold pip's temporary folder, so each zipapp would differ.
        # Debian's Python compiles with the system's GCC 12, which knows C23 only as c2x.
        extra_compile_args=['-std=c2x', '-fvisibility=hidden', '-g0'])
    return {'ext_modules': [extension], 'cmdclass': {'build_ext': BuildExtension},
            'options': {'bdist_wheel': {'py_limited_api': 'cp39'}}}


if __name__ == '__main__':
    setup(**extension_options('extension'))
