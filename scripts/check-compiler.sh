#!/usr/bin/env bash
# check-compiler.sh: checks the syntax of changed sources with the compiler of package.sh.
#
#   check-compiler.sh BUILD_DIRECTORY [--base COMMIT] [--seconds 120] [FILE...]
#
# "Changed" means since the last release, because a fresh clone of main has no changes of its own.
# The build directory needs only to be configured. Exits with 77 if it could not check them all.
set -euo pipefail
# shellcheck source=scripts/common.sh
. "$(dirname "$0")/common.sh"

command -v micromamba >/dev/null ||
  { echo "the current compiler comes from conda-forge; add micromamba to PATH"; exit 77; }
[ "$(uname -m)" = x86_64 ] || { echo "the packages are built only for x86-64"; exit 77; }
conda_environment "$cache/current-compiler" "${package_toolchain[@]}"
exec python3 -B "$(dirname "$0")/../tests/lint/current_compiler.py" \
  --toolchain "$cache/current-compiler" --base "$earlier_release" "$@"
