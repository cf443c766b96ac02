#!/usr/bin/env bash
# sql-suites.sh: runs Django's and CPython's own tests on SQLite and on raftcs, and compares the
# outcomes with tests/cluster/sqlsuites/differences.txt. Not part of CI.
#
#   sql-suites.sh [django|cpython [TEST...]]    default: both suites, whole
#
# Needs Debian 12 and a build in RAFTCS_BUILD_DIR (default: build/release). The suites come from
# Debian's source packages, and stay in the cache together with the logs.
set -euo pipefail
# shellcheck source=scripts/common.sh
. "$(dirname "$0")/common.sh"
root=$(cd "$(dirname "$0")/.." && pwd)
build=${RAFTCS_BUILD_DIR:-$root/build/release}
work=$cache/sql-suites

# unpack SUITE PACKAGE TAR_ARGUMENT...
unpack() {
  [ ! -d "$work/$1" ] || return 0
  bookworm_apt "$work/apt" amd64 source --download-only --tar-only "$2"
  mkdir -p "$work/$1.new"
  tar -xf "$work/apt/$2"_*.orig.tar.gz -C "$work/$1.new" "${@:3}"
  mv "$work/$1.new" "$work/$1"
}

unpack django python-django --strip-components=1
# libpython3.11-testsuite lacks test_sqlite3.
unpack cpython python3.11 --strip-components=2 --wildcards \
  '*/Lib/test/'{__init__.py,support,test_sqlite3}

export RAFTCS_SERVER_BIN=$build/bin/raftcs-server RAFTCS_PLUGINS_DIR=$build/plugins-out
export RAFTCS_LIBRARY=$build/libraftcs.so
export PYTHONPATH=$root/bindings/python:$root/tests:$root/tests/cluster/sqlsuites
export PYTHONPYCACHEPREFIX=$work/bytecode
exec /usr/bin/python3 "$root/tests/cluster/sqlsuites/compare.py" "$work" "$@"
