#!/usr/bin/env bash
# check.sh: builds and runs the unit tests of one folder of src/, and nothing else.
#
#   check.sh FOLDER [FILTER]     check.sh raft            all of tests/unit/raft
#                                check.sh raft EL_12      those with EL_12 in their name
#                                check.sh raft 'Quorum.*' a pattern of GoogleTest
#
# Works in build/release, which it configures when that is not there yet. RAFTCS_PRESET names
# another preset, such as debug or asan. Edited sources are compiled outside their unity batches.
set -euo pipefail
cd "$(dirname "$0")/.."
. scripts/common.sh

folder=${1:-}
folder=${folder#src/}
folder=${folder%/}
filter=${2:-*}
if [[ $# -lt 1 || $# -gt 2 || ! -d tests/unit/$folder || -z $folder || $folder == */* ]]; then
  echo "usage: check.sh FOLDER [FILTER], with one of these folders of tests/unit:" >&2
  (cd tests/unit && printf '  %s\n' */ | tr -d /) >&2
  exit 2
fi
case $filter in
  *[*:?-]*) ;;
  *) filter="*$filter*" ;;
esac

preset=${RAFTCS_PRESET:-release}
program=unit_$folder
if [ ! -f "build/$preset/build.ninja" ]; then
  if [ "$preset" = release ]; then configure_release; else cmake --preset "$preset"; fi >/dev/null
fi
separate_edited "build/$preset"
compile "build/$preset" "$program"
program=build/$preset/tests/$program
if ! grep -q '^  ' <<<"$("$program" --gtest_list_tests --gtest_filter="$filter")"; then
  echo "check.sh: no test has a name like '$filter'" >&2
  exit 1
fi
exec "$program" --gtest_brief=1 --gtest_filter="$filter"
