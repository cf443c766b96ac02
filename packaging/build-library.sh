#!/usr/bin/env bash
# build-library.sh PREFIX: builds only libraftcs, into PREFIX/lib. pip and npm run it when they install
# from the source and find no library. CMake's environment variables apply, such as CMAKE_PREFIX_PATH.
set -euo pipefail
source=$(cd "$(dirname "$0")/.." && pwd)
build=$(mktemp -d)
trap 'rm -rf "$build"' EXIT

if ! cmake -S "$source" -B "$build" -DCMAKE_BUILD_TYPE="${CMAKE_BUILD_TYPE:-Release}" \
  -DRAFTCS_UNITY_FILES=24 -DRAFTCS_{TESTS,TOOLS,PLUGINS,INSTALL,JAVAC}=OFF; then
  # Not an error: the library may be installed later, or on the machine that the package is for.
  echo "raftcs: cannot build libraftcs here (see above), so the package will not contain it." \
    "docs/operate/installation.md lists the dependencies." >&2
  exit 0
fi
cmake --build "$build" --target raftcs --parallel "${CMAKE_BUILD_PARALLEL_LEVEL:-$(nproc)}"
install -D --strip -t "$1/lib" "$build"/libraftcs.so.?
