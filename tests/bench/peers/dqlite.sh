#!/bin/bash
# Starts three dqlite nodes on loopback with default settings, runs dqliteload.go against them, prints
# one line per run, and stops the nodes.
#
# usage: dqlite.sh [-d WORKDIR] [-s SECONDS] WORKLOAD...
#   the options and workloads of postgresql.sh, but all connections come from one process
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
work=$PWD/dqlite-work secs=8
while getopts d:s: o; do case $o in d) work=$OPTARG;; s) secs=$OPTARG;; *) exit 2;; esac; done
shift $((OPTIND - 1))
[ $# -gt 0 ] || { sed -n 2,7p "$0"; exit 2; }
base=${PORT:-25440}
rm -rf "$work"
mkdir -p "$work"
work=$(cd "$work" && pwd)
CGO_LDFLAGS_ALLOW='-Wl,-z,now' GO111MODULE=off GOFLAGS='' GOPATH=/usr/share/gocode \
  GOCACHE=${GOCACHE:-$work/gocache} go build -tags libsqlite3 -o "$work/dqliteload" "$here/dqliteload.go"
inputs=() all=()
stop() { local i; for i in "${inputs[@]}"; do exec {i}>&-; done; wait; }
trap stop EXIT
for i in 0 1 2; do
  address=127.0.0.1:$((base + i))
  mkdir "$work/node$i"
  mkfifo "$work/input$i"
  "$work/dqliteload" node "$work/node$i" "$address" "${all[@]}" <"$work/input$i" >"$work/node$i.log" 2>&1 &
  exec {input}>"$work/input$i"
  inputs+=("$input")
  all+=("$address")
  for ((t = 0; t < 300; t++)); do
    ! grep -q '^ready' "$work/node$i.log" || break
    sleep 0.1
  done
  [ "$t" -lt 300 ] || { echo "a node did not start, see $work/node$i.log" >&2; exit 1; }
done
(IFS=,; "$work/dqliteload" load "$secs" "${all[*]}" "$@")
