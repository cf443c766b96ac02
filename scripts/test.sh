#!/usr/bin/env bash
# test.sh: builds everything and runs every test. The last line is "N passed, N failed".
#
#   test.sh [--quick]     --quick: without the sanitizer stages
#
# Stages: packages; release build and all tests; address and undefined-behaviour sanitizers over
# what needs no processes of its own, and three known bugs that must be found there; thread
# sanitizer over the client runtime and the C API. A stage that cannot be built counts as one
# failure. Ends with 0 only if nothing failed.
set -uo pipefail
cd "$(dirname "$0")/.."

quick=0
for argument in "$@"; do
  case "$argument" in
    --quick) quick=1 ;;
    *) echo "usage: test.sh [--quick]" >&2; exit 2 ;;
  esac
done

jobs=$(nproc)
passed=0
failed=0
timings=()

# stage NAME COMMAND...: runs it with a heading and a time; gives its status.
stage() {
  local name=$1 begin=$SECONDS status=0
  shift
  echo "== $name"
  "$@" || status=$?
  timings+=("$(printf '%5d s  %s%s' $((SECONDS - begin)) "$name" \
    "$([ $status -eq 0 ] || echo '  FAILED')")")
  return $status
}

# count FILE STATUS: adds the numbers of a ctest JUnit report. A report that is missing or holds no
# test is a failure, and so is a run that failed without naming a test. Tests that did not run are
# not counted as passed.
count() {
  local head tests fails idle
  head=$(grep -m1 -A12 '<testsuite' "$1" 2>/dev/null | tr '\n\t' '  ')
  field() { sed -n "s/.* $1=\"\([0-9]*\)\".*/\1/p" <<<"$head"; }
  tests=$(field tests)
  fails=$(field failures)
  idle=$(field skipped)
  idle=$((${idle:-0}))
  if [ -z "$tests" ] || [ "$tests" -eq 0 ]; then
    echo "test.sh: no test ran ($1)" >&2
    failed=$((failed + 1))
    return
  fi
  [ "$idle" -eq 0 ] || echo "test.sh: $idle tests did not run ($1)" >&2
  [ "$2" -eq 0 ] || [ "${fails:-0}" -gt 0 ] || fails=1 tests=$((tests + 1))
  failed=$((failed + ${fails:-0}))
  passed=$((passed + tests - ${fails:-0} - idle))
}

# configure PRESET CMAKE_OPTION...: with three times as many sources in a compilation as usual, and
# g++ collects no garbage below 2 GiB. Both take more memory and less time. The sanitizers' presets
# use clang, which builds them in half the time.
configure() {
  local preset=$1 flags=${CXXFLAGS:-}
  shift
  if [[ $preset == release && $("${CXX:-c++}" --version) != *clang* ]]; then
    flags+=' --param=ggc-min-heapsize=2097152'
  fi
  cmake --preset "$preset" -DRAFTCS_WERROR=ON -DCMAKE_UNITY_BUILD_BATCH_SIZE=24 \
    -DCMAKE_CXX_FLAGS="$flags" "$@" >"build/$preset.configure.log" 2>&1 ||
    { cat "build/$preset.configure.log"; return 1; }
}

# build PRESET [PATTERN]: everything, or the targets whose name matches.
build() {
  local targets=(all)
  if [ $# -gt 1 ]; then
    mapfile -t targets < <(ninja -C "build/$1" -t targets all | sed -n 's/^\([^/:]*\): phony$/\1/p' |
      grep -E "$2" | sort -u)
  fi
  # With these, ccache runs no preprocessor of its own, and compilers get huge pages.
  CCACHE_DEPEND=1 GLIBC_TUNABLES=glibc.malloc.hugetlb=1:glibc.malloc.top_pad=16777216 \
    cmake --build --preset "$1" -j "$jobs" --target "${targets[@]}"
}

# tell_failures FILE: how the failed tests of a report ended, once more. Their output is thousands of
# lines further up, and who keeps only a part of a run would not have it.
tell_failures() {
  python3 - "$1" <<'EOF'
import sys
from xml.etree import ElementTree
failed = [t for t in ElementTree.parse(sys.argv[1]).iter('testcase') if t.get('status') == 'fail']
for test in failed[:5]:
    print('-- the end of', test.get('name'))
    for line in (test.findtext('system-out') or '').splitlines()[-50:]:
        print(line[:300])
EOF
}

# run_tests REPORT PRESET CTEST_ARGUMENT...
run_tests() {
  local report=$PWD/build/$1.tests.xml preset=$2 status=0
  shift 2
  rm -f "$report"
  ctest --test-dir "build/$preset" --output-on-failure --no-tests=error --timeout 600 \
    --output-junit "$report" "$@" || status=$?
  [ $status -eq 0 ] || tell_failures "$report"
  count "$report" $status
  return $status
}

# No processes of their own, and quick enough to build twice. What else there is can be run by
# hand: cmake --build --preset asan && ctest --test-dir build/asan. This tree has the known bugs of
# tests/mutants in it, switched off but where three of them must be found.
checked='unit_(base|raft|rsm|storage|sys)|paper|scenario|mutants_smoke'
checked+='|replay_((client|server|peer)_frame|config_entry|core_step|ops|segment|session_table'
checked+='|snapshot_file)'

build_release() {
  configure release -DRAFTCS_TESTS=ON -DRAFTCS_UNITY=ON -DRAFTCS_TESTS_BY_CLANG=ON && build release
}

build_asan() {
  configure asan -DRAFTCS_TOOLS=OFF -DRAFTCS_MUTANTS=ON && build asan "^($checked)$"
}

build_tsan() {
  configure tsan -DRAFTCS_TOOLS=OFF && build tsan "^(unit_net|capi_(client|server)_test|kv)$"
}

# Builds the sanitizers' trees at idle priority, in the processor time that the tests leave. Errors
# are not shown here: each tree's own stage runs the build again and reports them.
build_ahead() {
  { chrt --idle --pid 0 "$BASHPID" && build_asan && build_tsan; } >/dev/null 2>&1 &
}

mkdir -p build
stage "packages" scripts/deps.sh test || failed=$((failed + 1))

if stage "release: build" build_release; then
  [ $quick -eq 1 ] || build_ahead
  # One more than there are cores: tests of processes mostly wait.
  stage "release: all tests" run_tests release release -j $((jobs + 1))
else
  failed=$((failed + 1))
fi

if [ $quick -eq 0 ]; then
  # Short stacks of allocations, and memory that is used again after 64 MiB, save a sixth of the time.
  export ASAN_OPTIONS=malloc_context_size=6:quarantine_size_mb=64:${ASAN_OPTIONS:-}
  export ASAN_OPTIONS=detect_leaks=1:abort_on_error=1:$ASAN_OPTIONS
  export UBSAN_OPTIONS=halt_on_error=1:print_stacktrace=1:${UBSAN_OPTIONS:-}
  export TSAN_OPTIONS=halt_on_error=1:second_deadlock_stack=1:suppressions=$PWD/tests/support/tsan.supp:ignore_noninstrumented_modules=1:${TSAN_OPTIONS:-}
  stage "sanitizers: the rest of the build" wait
  if stage "address sanitizer: build" build_asan; then
    stage "address sanitizer: tests" run_tests asan asan -j "$jobs" -L "^($checked)$"
  else
    failed=$((failed + 1))
  fi
  if stage "thread sanitizer: build" build_tsan; then
    stage "thread sanitizer: tests" run_tests tsan tsan -j $((jobs + 1)) -L '^unit_net$'
    stage "thread sanitizer: C API" run_tests tsan-capi tsan -R '^capi_(client|server)_test$'
  else
    failed=$((failed + 1))
  fi
fi

echo "== times"
printf '%s\n' "${timings[@]}"
echo "$passed passed, $failed failed"
[ $failed -eq 0 ]
