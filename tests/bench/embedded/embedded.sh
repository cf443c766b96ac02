#!/usr/bin/env bash
# embedded.sh: builds the nodes of the embedded benchmark into DIR, and runs run.py.
#
# Start it through `scripts/bench.sh embedded`, which installs the peers and builds raftcs.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
[[ $# -ge 1 && $1 != -* ]] || exec /usr/bin/python3 -B "$here/run.py" --help
build=$(realpath -m "${RAFTCS_BUILD:-build/release}")
source=$(realpath -m "${RAFTCS_SOURCE:-.}")

fail() {
  echo "embedded.sh: $1" >&2
  exit 2
}
[ -e "$build/libraftcs.so" ] || fail "$build has no libraftcs.so; set RAFTCS_BUILD to a build"
mkdir -p "$1"
work=$(cd "$1" && pwd)
shift
[ "$(stat -f -c %T "$work")" != tmpfs ] ||
  fail "$work is in memory, where syncs cost nothing; choose a directory on a disk"

# make_node NAME FILE... -- COMMAND...: runs the command if it or the files have changed.
make_node() {
  local name=$1 files=() mark
  shift
  while [ "$1" != -- ]; do
    files+=("$1")
    shift
  done
  shift
  mark=$({ echo "$@"; cat "${files[@]}"; } | sha256sum)
  [[ -x $work/$name && $(cat "$work/$name.mark" 2>/dev/null) = "$mark" ]] && return
  echo "building $name" >&2
  "$@" -o "$work/$name"
  echo "$mark" >"$work/$name.mark"
}
is_chosen() { [[ -z ${SYSTEMS-} || $SYSTEMS = *"$1"* ]]; }
go_build() {
  GO111MODULE=off GOFLAGS='' CGO_ENABLED=0 GOPATH=/usr/share/gocode GOCACHE=$work/gocache \
    /usr/bin/go build "${@:3}" "$1" "$2"
}
# The paths stay out of the commands, so that another checkout reuses the programs.
link_raftcs() { "$@" -I"$source/include" -I"$source/bindings/cpp" -L"$build" -lraftcs; }

cd "$here"
read -ra cxx <<<"g++ -std=c++23 ${CXXFLAGS:--O2} -DNDEBUG -pthread"
if is_chosen c++; then
  make_node raftcs_node harness.hpp raftcs_node.cpp "$source"/include/{*.h*,*/*} \
    "$source"/bindings/cpp/*.hpp -- link_raftcs "${cxx[@]}" raftcs_node.cpp
fi
if is_chosen c-raft; then
  make_node craft_node harness.hpp craft_node.cpp -- "${cxx[@]}" craft_node.cpp -lraft -luv
fi
for peer in etcd hashicorp; do
  if is_chosen $peer; then
    make_node ${peer}_node harness.go ${peer}_node.go -- go_build harness.go ${peer}_node.go
  fi
done

PYTHONPATH=$source/bindings/python RAFTCS_LIBRARY=$build/libraftcs.so LD_LIBRARY_PATH=$build \
  PYTHONDONTWRITEBYTECODE=1 exec /usr/bin/python3 run.py "$work" "$@"
