#!/usr/bin/env bash
# build-earlier.sh: builds an earlier release from git history, for the mixed-release tests and for
# the recorders in tests/interface/released.
#
#   build-earlier.sh [COMMIT]     by default the previous release, which common.sh names
#   RAFTCS_EARLIER_BUILD=$(scripts/build-earlier.sh) PYTHONPATH=tests \
#     tests/cluster/process/test_mixed_release.py
#
# Prints the directory of the unoptimised, cached build. Exits with 77 if the checkout lacks the
# commit, as a shallow clone or a source archive does.
set -euo pipefail
cd "$(dirname "$0")/.."
. scripts/common.sh

build_release() (
  release=$1
  out=$cache/release-$release
  [ ! -d "$out" ] || exit 0
  if ! git cat-file -e "$release^{commit}" 2>/dev/null; then
    echo "build-earlier.sh: this checkout lacks commit $release; run git fetch --unshallow" >&2
    exit 77
  fi

  mkdir -p "$cache"
  work=$(mktemp -d "$out.XXXXXX")
  trap 'rm -rf "$work"' EXIT
  git archive --prefix=source/ "$release" | tar -xmC "$work"
  compiler=$(command -v clang++-22 || echo "${CXX:-c++}")  # clang is faster without optimisation
  flags=()
  [[ $compiler != *clang++-22 ]] || flags=("$(clang_gcc_option)")
  {
    cmake -S "$work/source" -B "$work/build" -G Ninja --log-level=WARNING -DCCACHE=OFF \
      -DCMAKE_CXX_COMPILER="$compiler" -DCMAKE_BUILD_TYPE=Debug -DCMAKE_CXX_FLAGS_DEBUG=-DNDEBUG \
      -DRAFTCS_TESTS=OFF -DRAFTCS_INSTALL=OFF -DCMAKE_UNITY_BUILD_BATCH_SIZE=24 \
      -DCMAKE_BUILD_RPATH_USE_ORIGIN=ON -DCMAKE_CXX_FLAGS="${flags[*]}"
    compile "$work/build" raftcs-server raftcs-plugin-host raftcs-cli kv sql queue counter
  } >&2

  mkdir "$work/out"
  cp -a "$work"/build/{bin,plugins-out,libraftcs.so*} "$work/source/bindings/python" \
    "$work/out"
  # Users' plugins, built with the headers of that release. Their folders differ by release.
  plugin=("$compiler" "${flags[@]}" -std=c++20 -shared -fPIC -fvisibility=hidden
    -I"$work/source/include")
  source_of() { find "$work/source/tests" -path "*/$1/*" -name "$2"; }
  "${plugin[@]}" -DSUM_VERSION=1 -o "$work/out/sum.so" "$(source_of plugin sum.cpp)"
  if [ -n "$(source_of tables bank.py)" ]; then
    "${plugin[@]}" -DBANK_VERSION=1 -o "$work/out/bank.so" "$(source_of tables bank.cpp)"
    sed '/# version 2$/d' "$(source_of tables bank.py)" >"$work/out/bank.py"
  fi
  mv -T "$work/out" "$out" || [ -d "$out" ]  # a concurrent run may have finished first
)

build_release "${1:-$earlier_release}"
echo "$cache/release-${1:-$earlier_release}"
