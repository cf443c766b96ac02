#!/usr/bin/env bash
# volume.sh: tests real servers with default settings at scale: 200,000 log entries, 10,000
# sessions, 100,000 jobs, a million commands in one session, and 1.2 GiB of values. Members go down
# and restart, singly and together. Then it verifies all data, and prints times and memory.
#
# Takes some 15 minutes and 10 GiB where temporary files go (TMPDIR).
set -euo pipefail
cd "$(dirname "$0")/.."

scripts/deps.sh test
cmake --preset release >/dev/null
cmake --build --preset release --target raftcs raftcs-server raftcs-cli kv queue
exec env RAFTCS_BUILD_DIR="$PWD/build/release" PYTHONDONTWRITEBYTECODE=1 \
  tests/process/volume.py --long
