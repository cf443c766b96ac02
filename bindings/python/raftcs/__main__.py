"""`python3 -m raftcs` shows which library the package uses, and whether it uses its C extension."""
from . import _extension, library_version
from ._library import api

if __name__ == "__main__":
    print(f"library: {library_version()}, from {api.library._name}")
    print(f"C extension: {_extension.status}")
