#!/usr/bin/env bash
# test.sh: builds raftcs and tests it. The last line is "N passed, N failed, N skipped".
set -uo pipefail
cd "$(dirname "$0")/.." || exit
. scripts/common.sh

default_stages=(deps build test)
full_stages=(full-deps full-build earlier-build full-test)
sanitizer_stages=(asan-build asan-test)
all_stages=("${default_stages[@]}" "${full_stages[@]}" "${sanitizer_stages[@]}")
release_stages=(release-test asan-all tsan-build tsan-test tsan-capi-test)  # for release-check.sh

usage() {
  cat <<EOF
usage: test.sh [--full | --quick | --rest | --stage NAME[,NAME...]] [-- CTEST_ARGUMENT...]
  (default)  needs only C++ and Python: ${default_stages[*]}
  --quick    also: ${full_stages[*]}
  --full     also: ${sanitizer_stages[*]}
  --rest     what --full adds to the default; the summary includes the last default run
  --stage    only these stages, such as: --stage full-build,full-test -- -R process_page
EOF
}

stages=("${default_stages[@]}")
reported_stages=()
while [ $# -gt 0 ]; do
  case $1 in
    --quick) stages=("${default_stages[@]}" "${full_stages[@]}") ;;
    --full) stages=("${all_stages[@]}") ;;
    --rest)
      stages=("${full_stages[@]}" "${sanitizer_stages[@]}")
      reported_stages=("${default_stages[@]}") ;;
    --stage) IFS=, read -ra stages <<<"${2:-none}"; shift ;;
    --help) usage; exit 0 ;;
    --) shift; break ;;
    *) usage >&2; exit 2 ;;
  esac
  shift
done
ctest_arguments=("$@")
for stage in "${stages[@]}"; do
  [[ " ${all_stages[*]} ${release_stages[*]} " == *" $stage "* ]] || { usage >&2; exit 2; }
done

jobs=${RAFTCS_JOBS:-$(nproc)}
suites=$((2 * jobs))  # at once: tests of processes often wait, but more of them miss deadlines
reports=$PWD/build/reports
export PATH=$PATH:$cache/bin RAFTCS_TEST_CACHE=$cache
# Short stacks of allocations, and memory that is used again after 64 MiB, save a sixth of the time.
export ASAN_OPTIONS=malloc_context_size=6:quarantine_size_mb=64:${ASAN_OPTIONS:-}
export ASAN_OPTIONS=detect_leaks=1:abort_on_error=1:$ASAN_OPTIONS
export UBSAN_OPTIONS=halt_on_error=1:print_stacktrace=1:${UBSAN_OPTIONS:-}
export TSAN_OPTIONS=halt_on_error=1:second_deadlock_stack=1:suppressions=$PWD/tests/support/tsan.supp:ignore_noninstrumented_modules=1:${TSAN_OPTIONS:-}

# Each is a target and a ctest label. The rest can be run by hand:
# cmake --build --preset asan && ctest --test-dir build/asan.
asan_suites=(
  unit_{base,raft,rsm,table_store,tables,storage,sys,server,client,checkpoints}
  paper scenario
  replay_{{client,server,peer}_frame,config_entry,core_step,ops,segment,session_table,snapshot_file}
  replay_table_{declaration,value,tool,reply} replay_directory
)
asan_release_suites=(unit_{isolated,plugin,sql} tables_c tables_c_sanitized)

# These repeat paths that shorter tests cover, for minutes under ASan. The default tier runs them,
# and so does asan-all.
asan_long_tests=(
  FailedTransfersAreRetriedWithBackoff TheMaximumNumberOfSessionsCanCloseAtOnce
  EveryCrashOfEachWorkload RandomLogsAgree SurvivesAPowerCutAfter WhatMayFollowHasIntersecting
  OneFlippedByteIsNeverSilent AreFetchedWhileCommandsContinue ABackupIsConsistentWhile
  SnapshotCompactRecycle KeepsDrainingCausesFewElections OneThatIsHoursAway RandomHistoriesMatch
  DoesNotMoveLeadershipToAndFro AnAbandonedBackupExpires SurvivesAPowerCutAtAnyMoment
  SlowTransfers SafeUnderFaultsAndLiveAfterHealing AllShortSequencesAreRecoveredExactly
  NoCommandOvertakesARejectedOne TheSameFileEverywhereBecomesActive TheLeaderHandsOverOnceAnd
  AllShortLogsAgree AWellBehavedSessionGetsThrough EveryDamagedByteIsFoundWhereOpening
  NoSessionIsLostWhileTheCluster TheQueueStaysShortHoweverSlow AMemberWhosePluginWasCompared
  CostOfSubmitAndResponse
)

any_of() { local IFS='|'; echo "($*)"; }

# Configures again to find the tools of full-deps, and continues after errors, so that a broken
# binding fails only its own tests.
build_full() {
  local target
  configure_release || return
  compile build/release -k 0 all && return
  for target in $(ninja -C build/release -t targets all |
    grep -oE '^[a-z]+_(go|java|node|rust)(_cases)?:' | tr -d :); do
    compile build/release "$target" >/dev/null ||
      echo "the $(cut -d_ -f2 <<<"$target") binding does not build ($target)" \
        >>"$reports/$stage.failures"
  done
  return 1
}

# This tree also has the known bugs of tests/model/mutants, which only mutants_smoke switches on.
build_asan() {
  configure asan build/asan -DRAFTCS_TOOLS=ON -DRAFTCS_MUTANTS=ON &&
    compile build/asan -k 0 "${asan_suites[@]}" "$@"
}

build_tsan() {
  configure tsan build/tsan -DRAFTCS_TOOLS=OFF &&
    compile build/tsan -k 0 unit_net capi_{client,server,direct_read}_test kv
}

# build_ahead STAGE COMMAND...: if that stage follows, builds at idle priority, in the time that the
# tests leave. Errors are not shown here: the stage runs the build again and reports them.
build_ahead() {
  [[ " ${stages[*]} ${RAFTCS_LATER_STAGES:-} " == *" $stage "*"$1 "* ]] || return 0
  { chrt --idle --pid 0 "$BASHPID" && "${@:2}"; } >/dev/null 2>&1 &
}

# needs STAGE: fails if that build has failed in this run, since old binaries would be tested.
needs() {
  [[ " ${reported_stages[*]} " == *" $1 "* ]] || return 0
  grep -qs '^0 ' "$reports/$1.status" && return
  echo "not run, because the stage '$1' did not succeed" | tee "$reports/$stage.failures"
  return 1
}

# run_tests PRESET CTEST_ARGUMENT...: keeps whole outputs, in which the summary finds skipped cases.
run_tests() {
  local path=$PATH
  if [ -n "$test_python" ]; then  # for the programs that begin with "env python3"
    mkdir -p build/python && ln -sf "$test_python" build/python/python3 && path=$PWD/build/python:$PATH
  fi
  PATH=$path ctest --test-dir "build/$1" --output-on-failure --no-tests=error --timeout 600 \
    --test-output-size-passed 10000000 --test-output-size-failed 10000000 \
    --output-junit "$reports/$stage.xml" "${@:2}" "${ctest_arguments[@]}"
}

run_stage() {
  case $stage in
    deps) scripts/deps.sh test ;;
    build) configure_release && compile build/release -k 0 default_tier ;;
    test)
      needs build && build_ahead earlier-build scripts/build-earlier.sh &&
        run_tests release -j $suites -LE '^full$' ;;
    full-deps) scripts/deps.sh full ;;
    full-build) build_full ;;
    earlier-build)  # without git history, its tests report the skip
      wait; scripts/build-earlier.sh || [ $? -eq 77 ] ;;
    full-test)
      [ ! -d "$cache/release-$earlier_release" ] ||
        export RAFTCS_EARLIER_BUILD=${RAFTCS_EARLIER_BUILD:-$cache/release-$earlier_release}
      needs build && build_ahead asan-build build_asan &&
        run_tests release -j $suites -L '^full$' -LE '^release$' ;;
    release-test) run_tests release -j $((jobs + 1)) -L '^release$' ;;
    asan-build) wait; build_asan ;;
    asan-test)
      needs asan-build &&
        run_tests asan -j "$jobs" -E "$(any_of "${asan_long_tests[@]}")" \
          -L "^$(any_of "${asan_suites[@]}" mutants_smoke)$" ;;
    asan-all)
      build_asan "${asan_release_suites[@]}" &&
        run_tests asan -j "$jobs" -L "^$(any_of "${asan_suites[@]}" "${asan_release_suites[@]}")$" ;;
    tsan-build) build_tsan ;;
    tsan-test) needs tsan-build && run_tests tsan -j $((jobs + 1)) -L '^unit_net$' ;;
    tsan-capi-test) needs tsan-build && run_tests tsan -R '^capi_(client|server|direct_read)_test$' ;;
  esac
}

mkdir -p "$reports"
for stage in "${stages[@]}"; do rm -f "$reports/$stage".*; done
for stage in "${stages[@]}"; do
  echo "== $stage"
  begin=$SECONDS
  run_stage
  echo "$? $((SECONDS - begin))" >"$reports/$stage.status"
  echo "== $stage took $((SECONDS - begin)) s"
  reported_stages+=("$stage")
done
wait  # for a build whose stage is in the next run
exec python3 tests/lint/runner/summary.py "$reports" "${reported_stages[@]}"
