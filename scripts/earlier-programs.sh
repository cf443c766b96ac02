#!/usr/bin/env bash
# earlier-programs.sh: runs the examples and service tests of the previous release, from git
# history, with the headers, library and bindings of this checkout.
#
#   earlier-programs.sh [LANGUAGE...]     by default: c cpp python node go java rust
#
# Exactly the tests in tests/interface/released/outdated_tests.txt must fail. Needs the release
# build, or the one in RAFTCS_BUILD_DIR. The logs are in build/earlier-programs.
# shellcheck disable=SC2317  # functions are called by name
set -uo pipefail
cd "$(dirname "$0")/.." || exit
. scripts/common.sh

root=$PWD
build=$(realpath -s "${RAFTCS_BUILD_DIR:-build/release}")
work=$root/build/earlier-programs
tree=$work/source
examples=$tree/examples
export RAFTCS_BUILD_DIR=$build RAFTCS_LIBRARY=$build/libraftcs.so LD_LIBRARY_PATH=$build \
  PATH=$build/bin:$PATH PKG_CONFIG_PATH=$build/tests/bindings/cases/pkgconfig \
  PYTHONPATH=$root/bindings/python:$tree/tests PYTHONPYCACHEPREFIX=$work/pycache GOPROXY=off \
  GOFLAGS='-mod=mod -buildvcs=false' CARGO_TARGET_DIR=$work/rust CARGO_PROFILE_DEV_DEBUG=false \
  CLASSPATH=$work/raftcs.jar:$tree/classes RAFTCS_IDIOMS=$tree/tests/cluster/tables/idioms.txt
unset RAFTCS_ENDPOINTS
flags=(-O0 -fPIC -pthread -I"$root/include" -I"$root/bindings/cpp" -L"$build" -lraftcs)
passed=0 failed=0

# Reads the output of unittest, node:test, Go, GoogleTest and the release's own small runners.
failed_tests() {
  sed -nE -e 's/^(FAIL|ERROR): (\w+) \(.*/\2/p' -e 's/^ *not ok [0-9]+ - //p' \
    -e 's/^ *--- FAIL: (\S+).*/\1/p' -e 's/^\[  FAILED  \] (\S+\.[^ ,]+).*/\1/p' \
    -e 's/^FAILED ([^(].*)/\1/p' -e 's/^(\.\/)?(.*): the check has failed$/\2/p' \
    -e '/^Exception in thread "main"/p' "$1" | sort -u
}

# check NAME COMMAND...: stops a function at its first failure. A crash is never expected.
check() {
  local log=$work/$1.log expected status difference
  expected=$(sed -n "s/^$1 //p" "$root/tests/interface/released/outdated_tests.txt" | sort)
  (set -e; "${@:2}") >"$log" 2>&1 </dev/null
  status=$?
  if difference=$(diff <(grep . <<<"$expected") <(failed_tests "$log")) &&
      [ $status -eq $((${#expected} > 0)) ]; then
    passed=$((passed + 1))
    echo "passed $1${expected:+, except for $(wc -l <<<"$expected") outdated}"
  else
    failed=$((failed + 1))
    echo "FAILED $1, exit code $status: see $log"
    sed -n 's/^>/  fails:/p; s/^</  is listed as outdated, but did not fail:/p' <<<"$difference"
  fi
}

limited() { timeout --foreground 600 "$@"; }
compile_c() { "${CC:-cc}" "$@" "${flags[@]}"; }
compile_cpp() { "${CXX:-c++}" -std=c++20 "$@" "${flags[@]}"; }
run_cpp() { compile_cpp "$@"; limited ./a.out; }

# start_node PLUGIN...: runs until the end of the check.
start_node() {
  local plugins word
  plugins=$(mktemp -dp "$tree")
  install "$build/plugins-out/kv.so" "$@" "$plugins"
  exec 3< <(exec raftcs dev --nodes 1 --plugins "$plugins")
  node_pid=$!
  trap 'kill $node_pid; wait $node_pid || true' EXIT
  word=$(limited grep -om1 'RAFTCS_ENDPOINTS=\S*' <&3)
  export RAFTCS_ENDPOINTS=${word#*=}
}
invoke() { raftcs --timeout 60000 invoke "$@"; }

reserve_seat() {
  invoke seats hold A1 ann 600000
  invoke seats confirm A1
  invoke seats owner A1 | grep -x '"ann"'
}

# seats COMMAND...: installs the command as a plugin, and calls it.
seats() {
  printf '#!/usr/bin/env bash\nexec %s "$@"\n' "${*@Q}" >seats.run
  start_node seats.run
  reserve_seat
}

c_examples() {
  cd "$examples" || exit
  compile_c embedded_server.c tickets.c
  limited ./a.out data
  for name in tickets bank; do compile_c -shared -o $name.so $name.c; done
  raftcs-plugin-check --count 100 ./tickets.so
  start_node ./*.so
  compile_c poll_loop.c
  limited ./a.out "$RAFTCS_ENDPOINTS" <<<ann
  raftcs kv get ann | grep -x 1
  invoke bank open ann 1000
  invoke bank open bob
  sed "s|127.0.0.1:7001|$RAFTCS_ENDPOINTS|" bank_client.c | compile_c -x c -
  limited ./a.out | grep -w 750
}

test_c() {
  check c_examples c_examples
  printf '#include "%s"\n' c/*_test.cpp >all.cpp
  check c_tests run_cpp all.cpp -DIDIOMS_FILE='"idioms.txt"' -lgtest_main -lgtest
}

cpp_examples() {
  compile_cpp -shared -o seats.so "$examples/seats/seats.cpp"
  compile_cpp -shared -o word_count.so "$examples/word_count.cpp"
  start_node seats.so word_count.so
  reserve_seat
  limited python3 "$examples/python/submit_lines.py" wordcount <<<'one two' | grep -x 2
}

test_cpp() {
  check cpp_examples cpp_examples
  for file in {harness,proxy}_test.cpp; do check "$file" run_cpp "cpp/$file"; done
}

# Debian's pyzmq, msgpack and pydantic are for Debian's Python.
python_tally() {
  PATH=$build/bin:/usr/bin:$PATH start_node "$examples/python/tally.run"
  raftcs --timeout 60000 call tally word | grep -x 1
}

test_python() {
  check python_seats seats python3 "$examples/seats/seats.py"
  check python_tally python_tally
  check test_auction.py limited python3 -m unittest discover -s "$examples/auction"
  for file in test_python_{types,threads,rows,records,programs,source,pydantic,indexes,watches}.py
  do
    check "$file" limited /usr/bin/python3 "python/$file"
  done
}

test_node() {
  check node_seats seats node "$examples/seats/seats.js"
  for file in node/*.test.js; do
    PATH=$cache/npm/node_modules/.bin:$PATH \
      check "${file#*/}" limited node --expose-gc --test-reporter=tap "$file"
  done
}

go_seats() { cd "$examples/seats/go" || exit; go build -o seats ./plugin; seats "$PWD/seats"; }

go_tests() {
  local name code=0
  cd go || exit
  go test -c -vet=off -o tests
  # A panic ends the program, so an outdated test would hide those after it.
  for name in $(./tests -test.list .); do limited ./tests -test.run "^$name\$" || code=1; done
  return $code
}

test_go() { check go_seats go_seats; check go_tests go_tests; }

test_java() {
  local java=(java -XX:+UseSerialGC -XX:TieredStopAtLevel=1)
  check java_build javac -J-XX:TieredStopAtLevel=1 -encoding UTF-8 -d "$tree/classes" java/*.java \
    ../../bindings/java/Tests.java "$examples/seats/Seats.java"
  check java_seats seats "${java[@]}" Seats
  for file in java/*Test.java; do
    check "${file#*/}" limited "${java[@]}" "$(basename "$file" .java)"
  done
}

rust_seats() {
  cargo build --offline --manifest-path ../typed/rust/Cargo.toml
  seats env SERVE_SEATS=1 "$work/rust/debug/driver"
}

test_rust() {
  check rust_seats rust_seats
  # The runner stops at the first failure, so an outdated test would hide those after it.
  sed -i -e 's/^pub fn run(.*/& let mut code = 0;/' \
    -e 's/test()?;/if catch_unwind(|| test().unwrap()).is_err() { FAILURE }/' \
    -e 's/FAILURE/eprintln!("FAILED {name}"); code = 1;/' \
    -e 's/.*tests passed.*/if code != 0 { std::process::exit(code) }/' rust/runner.rs
  check rust_tests limited cargo run --offline --manifest-path rust/Cargo.toml
  check rust_serde limited cargo run --offline --manifest-path rust/serde/Cargo.toml \
    --config rust/debian-crates.toml
}

[ $# -gt 0 ] || set -- c cpp python node go java rust
for language; do
  case $language in
    node) node bindings/node/build.js || exit ;;
    java) bindings/java/build.sh "$work/raftcs.jar" || exit ;;
    c | cpp | python | go | rust) ;;
    *) sed -n '2,/^# one in /s/^# \?//p' scripts/earlier-programs.sh >&2; exit 2 ;;
  esac
done

if ! git cat-file -e "$earlier_release^{commit}" 2>/dev/null; then
  echo "${0##*/}: this checkout lacks commit $earlier_release; run git fetch --unshallow" >&2
  exit 77
fi
rm -rf "$tree"
mkdir -p "$tree"
git archive "$earlier_release" docs examples tests/{bindings,cluster,rig} |
  tar -xmC "$tree" || exit
ln -s "$root"/{bindings,include,package.json} "$tree"
cd "$tree/tests/cluster/tables" || exit
# The changelog's upgrade step for the session of a table method.
sed -i 's/\btx\.Session\b/tx.SessionID()/g' go/*.go
sed -i 's/\bctx\.session\b/&()/g' rust/*.rs "$tree/docs/extend/tables-rust.md"
for language; do "test_$language"; done
echo "earlier programs: $passed passed, $failed failed"
[ $failed -eq 0 ]
