#!/usr/bin/env bash
# volume.sh: tests real servers with default settings at scale: 200,000 log entries, 10,000
# sessions, 100,000 jobs, a million commands in one session, and 1.2 GiB of values. Members go down
# and restart, singly and together. Then it verifies all data, and prints times and memory.
# It also tests state files that exceed their memory budget.
#
# Takes some 20 minutes and 10 GiB where temporary files go (TMPDIR). --short uses 300 MiB of data.
set -euo pipefail
cd "$(dirname "$0")/.."

scripts/deps.sh test
cmake --preset release >/dev/null
cmake --build --preset release
export RAFTCS_BUILD_DIR="$PWD/build/release" PYTHONDONTWRITEBYTECODE=1 PYTHONPATH="$PWD/tests"
python3 tests/cluster/process/volume_files.py
[ "${1:-}" != --short ] || exec tests/cluster/process/volume.py
exec tests/cluster/process/volume.py --long
