"""Adds libraftcs to the Python package where none is installed, and the optional C extension.

pyproject.toml has the metadata."""
import ctypes
import os
import runpy
import subprocess
import sys
from typing import Any

from setuptools import Distribution, setup

LIBRARY = 'libraftcs.so.0'
BINDING = runpy.run_path('bindings/python/setup.py')
BuildExtension: Any = BINDING['BuildExtension']


def is_library_installed() -> bool:
    if os.environ.get('RAFTCS_LIBRARY') or os.path.exists(f'{sys.prefix}/lib/{LIBRARY}'):
        return True
    try:
        ctypes.CDLL(LIBRARY)
    except OSError:
        return False
    return True


class NativeDistribution(Distribution):
    def has_ext_modules(self) -> bool:
        return True


class BuildLibrary(BuildExtension):
    def run(self) -> None:
        subprocess.run(['bash', 'packaging/build-library.sh', f'{self.build_lib}/raftcs/native'],
                       check=True)
        super().run()


options = BINDING['extension_options']('bindings/python/extension')
if is_library_installed() or BINDING['IS_EDITABLE']:
    setup(**options)
else:
    setup(distclass=NativeDistribution, **options | {'cmdclass': {'build_ext': BuildLibrary}})
