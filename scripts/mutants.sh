#!/usr/bin/env bash
# mutants.sh: builds the tests with known bugs to switch in, and shows that each one is found.
#
#   scripts/mutants.sh [OPTION OF tests/model/mutants/run.py...]
#
# Takes minutes once it is built, and ends with a count of what was exercised and found.
set -euo pipefail
cd "$(dirname "$0")/.."
. scripts/common.sh
configure mutants build/mutants
compile build/mutants unit_{raft,rsm,storage,checkpoints,server,tables,table_store} \
  paper scenario raftcs-{explore,sim}
exec tests/model/mutants/run.py build/mutants "$@"
