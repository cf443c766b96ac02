#!/usr/bin/env bash
# bench-bindings.sh: compares each binding's commands per second with raftcs-bench, in a table.
#
#   scripts/bench-bindings.sh DIR [--rounds N] [--seconds S] [--only python,go,...]
#
# DIR must be on a real disk. Takes some five minutes. Touches only what it starts, and DIR.
set -euo pipefail
cd "$(dirname "$0")/.."

cmake --preset release -DRAFTCS_UNITY=ON -DRAFTCS_BENCH=ON >/dev/null
cmake --build --preset release --target raftcs raftcs-server raftcs-bench kv >/dev/null
PYTHONPATH=$PWD/tests exec python3 -B tests/bench/bindings.py "$@"
