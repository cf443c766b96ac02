#!/usr/bin/env bash
# release-check.sh: the checks that are too slow for CI. A release must pass them and .ci/run.
#
#   release-check.sh [STAGE...]     by default all, which takes many hours
#
#   slow        the tests with the label "release"
#   sanitizers  ASan and UBSan also on plugins, services in C and the longest unit tests
#   threads     TSan on the network layer and the C API
#   tidy        clang-tidy also on the files that CI has left out as unchanged
#   programs    the examples and service tests of the previous release, with the present bindings
#   procedures  the manual's procedures on a secured, nearly full cluster under load
#   memory      nearly full members survive in memory cgroups; needs root or systemd
#   mutants     shows that the tests find each known bug
#   soak        10,000 simulator seeds, new for each commit; an interrupted run continues
#   volume      large data with default settings
#   sql-suites  Django's and CPython's own SQL tests
#   packages    builds the self-contained packages, and runs them in a minimal root
#   platforms   other processors, C libraries, runtimes and systems; run "packages" first
#   bare        the README's commands in a minimal Debian 12
#
# Each stage builds what it needs. test-platforms.sh lists what the last three need installed.
set -uo pipefail
cd "$(dirname "$0")/.." || exit
. scripts/common.sh

all_stages=(slow sanitizers threads tidy programs procedures memory mutants soak volume
  sql-suites packages platforms bare)

build() { scripts/test.sh --stage full-deps,full-build; }

run_stage() {
  case $1 in
    slow) build && scripts/test.sh --stage release-test ;;
    sanitizers) build && scripts/test.sh --stage asan-all ;;
    threads) scripts/test.sh --stage full-deps,tsan-build,tsan-test,tsan-capi-test ;;
    tidy) scripts/deps.sh full && python3 -B tests/lint/lint.py cpp ;;
    programs) build && scripts/earlier-programs.sh ;;
    procedures)
      local latest
      build && latest=$(scripts/build-earlier.sh) &&
        RAFTCS_EARLIER_BUILD=$latest PYTHONPATH=$PWD/tests \
          python3 -B tests/cluster/tables/procedures/follow_manual.py ;;
    memory)
      # With cgroup v2, the test must be the only process in its cgroup.
      local scope=()
      if [ -e /sys/fs/cgroup/cgroup.controllers ] && [ -d /run/systemd/system ]; then
        scope=(systemd-run --quiet --scope -p Delegate=yes)
        [ "$EUID" -eq 0 ] || scope+=(--user)
      fi
      build && PYTHONPATH=$PWD/tests "${scope[@]}" python3 -B tests/cluster/tables/memory/survive_full.py &&
        PYTHONPATH=$PWD/tests "${scope[@]}" python3 -B tests/cluster/tables/memory/survive_bursts.py ;;
    mutants) scripts/deps.sh test && scripts/mutants.sh ;;
    soak)
      # The commit chooses the seeds, so a fix is not judged by the seeds that it was made for.
      # The number of seeds ends the run, not the time. The simulator is linked again, because
      # soak.sh refuses one that is older than any source, even a source that it does not use.
      local commit simulator=build/release/tests/sim/raftcs-sim
      commit=$(git rev-parse --short=8 HEAD) && rm -f $simulator && build &&
        scripts/soak.sh $simulator "build/soak-$commit" \
          --from $(((100002 + 0x$commit % 100000) * 10000)) --minutes 100000 --processes 2 ;;
    volume) build && scripts/volume.sh ;;
    sql-suites) build && scripts/sql-suites.sh ;;
    packages) scripts/deps.sh full && scripts/test-platforms.sh build packages ;;
    platforms) scripts/test-platforms.sh aarch64 musl git runtimes rollout trixie ;;
    bare) scripts/test-bare.sh ;;
  esac
}

[ $# -gt 0 ] || set -- "${all_stages[@]}"
for stage; do
  grep -qxFe "$stage" < <(printf '%s\n' "${all_stages[@]}") && continue
  sed -n '2,/^set /s/^# \?//p' scripts/release-check.sh >&2
  [ "$stage" = --help ] && exit 0
  exit 2
done

results=()
failed=0
for stage; do
  echo "== $stage"
  begin=$SECONDS result=passed
  run_stage "$stage" || { result=FAILED; failed=$((failed + 1)); }
  results+=("$(printf '%5d s  %s %s' $((SECONDS - begin)) "$stage" $result)")
done
printf '%s\n' '== release check' "${results[@]}" "stages: $(($# - failed)) passed, $failed failed"
[ $failed -eq 0 ]
