"""The version of the header is that of the build, of each language's package and of its page.

Usage: versions.py ROOT
"""
import pathlib
import re
import sys

PLACES = {
    "CMakeLists.txt": r"project\(raftcs VERSION ([\d.]+)",
    "package.json": r'"version": "([\d.]+)"',
    "pyproject.toml": r'^version = "([\d.]+)"',
    "bindings/python/pyproject.toml": r'^version = "([\d.]+)"',
    "bindings/rust/Cargo.toml": r'^version = "([\d.]+)"',
    "bindings/go/README.md": r"raftcs@v([\d.]+\d)",
    "bindings/node/README.md": r"raftcs-([\d.]+)\.tgz",
}


def main() -> int:
    root = pathlib.Path(sys.argv[1])
    header = (root / "include/raftcs.h").read_text(encoding="utf-8")
    version = ".".join(re.findall(r"#define RAFTCS_VERSION_(?:MAJOR|MINOR|PATCH) (\d+)", header))
    bad = 0
    for name, pattern in PLACES.items():
        found = re.findall(pattern, (root / name).read_text(encoding="utf-8"), re.M)
        if set(found) != {version}:
            print(f"{name} has {found or 'no version'}, and include/raftcs.h {version}")
            bad += 1
    print(f"{version} in {len(PLACES)} places, {bad} differences")
    return 1 if bad else 0


sys.exit(main())
