#!/bin/bash
# Starts an N-node etcd cluster on loopback with default durable settings,
# runs named workloads against it with etcdload.go, prints one line per
# run, and stops the servers it started (by pid).
#
# usage: etcd.sh [-n NODES] [-d WORKDIR] [-r REPEATS] [-s SECONDS] WORKLOAD...
#   -n 1|3|5   cluster size (default 3)
#   -d DIR     data and logs (default ./etcd-work; must be on a real disk)
#   -r N       repeats of the whole list, a fresh cluster each (default 3)
#   -s S       measured seconds per run (default 8)
# workloads:
#   lat                 1 connection, 1 outstanding put (latency)
#   put:C[:W[:TARGET]]  C connections, W outstanding each (default 1)
#   get:C[:W[:TARGET]]  linearizable reads;  sget:...  serializable reads
#   putprocs:P[:W]      P client processes with one connection and W outstanding puts each
#   connect             new client + dial + one read, sequentially
#   watch               from sending a put to its watcher, on a second connection
#   failover[:C[:T]]    C clients (64) with per-attempt timeout T (1s) and all
#                       endpoints; kill -9 of the leader; fresh cluster each
#   standard            a list of these
# TARGET: leader (default) | all | spread.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
n=3 work=$PWD/etcd-work reps=3 secs=8
while getopts n:d:r:s: o; do case $o in
  n) n=$OPTARG;; d) work=$OPTARG;; r) reps=$OPTARG;; s) secs=$OPTARG;; *) exit 2;; esac; done
shift $((OPTIND - 1))
[ $# -gt 0 ] || { sed -n 2,21p "$0"; exit 2; }
mkdir -p "$work"; work=$(cd "$work" && pwd)
base=${PORT:-23790}
label=${LABEL:-etcd}

if ! command -v etcd >/dev/null || ! command -v go >/dev/null || ! dpkg -s golang-etcd-server-dev >/dev/null 2>&1; then
  DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends \
    etcd-server etcd-client golang-go golang-etcd-server-dev >"$work/apt.log" 2>&1
fi
load=$work/etcdload
if [ ! -x "$load" ] || [ "$here/etcdload.go" -nt "$load" ]; then
  src=$(dpkg -L golang-etcd-server-dev | sed -n '/\/src\/go.etcd.io\/etcd$/p')
  GO111MODULE=off GOFLAGS='' GOPATH=${src%/src/*} GOCACHE=$work/gocache \
    go build -o "$load" "$here/etcdload.go"
fi

pids=() eps=
stop() {
  local p t
  for p in "${pids[@]}"; do kill -9 "$p" 2>/dev/null || true; done
  for p in "${pids[@]}"; do for ((t = 0; t < 100; t++)); do kill -0 "$p" 2>/dev/null || break; sleep 0.05; done; done
  pids=()
}
trap stop EXIT
start() {
  local i initial=''
  stop
  rm -rf "$work"/node*; pids=() eps=
  for ((i = 0; i < n; i++)); do
    initial+=${initial:+,}n$i=http://127.0.0.1:$((base + 2 * i + 1))
    eps+=${eps:+,}127.0.0.1:$((base + 2 * i))
  done
  for ((i = 0; i < n; i++)); do
    etcd --name n$i --data-dir "$work/node$i" --logger zap --log-level warn \
      --listen-client-urls http://127.0.0.1:$((base + 2 * i)) --advertise-client-urls http://127.0.0.1:$((base + 2 * i)) \
      --listen-peer-urls http://127.0.0.1:$((base + 2 * i + 1)) --initial-advertise-peer-urls http://127.0.0.1:$((base + 2 * i + 1)) \
      --initial-cluster "$initial" --initial-cluster-state new --quota-backend-bytes $((8 << 30)) \
      >>"$work/n$i.log" 2>&1 &
    pids+=($!)
    disown
  done
  local t
  for ((t = 0; t < 100; t++)); do
    if ETCDCTL_API=3 etcdctl --endpoints "$eps" endpoint health >/dev/null 2>&1; then return 0; fi
    sleep 0.2
  done
  echo "cluster did not become healthy, see $work/n*.log" >&2; exit 1
}
load() { local IFS=,; "$load" -label "$label" -endpoints "$eps" -pids "${pids[*]}" "$@"; }
one() {
  local w c o t
  IFS=: read -r w c o t <<<"$1"
  case $w in
    lat) load -workload put -conns 1 -win 1 -secs "$secs";;
    put|get|sget) load -workload "$w" -conns "${c:-64}" -win "${o:-1}" -target "${t:-leader}" -secs "$secs";;
    putprocs)  # the long warm-up lets all processes start before any of them counts
      (for _ in $(seq "$c"); do load -workload put -conns 1 -win "${o:-1}" -warm 5 -secs "$secs" & done; wait) |
        awk -v label="$label" -v processes="$c" -f "$here/total.awk";;
    connect|watch) load -workload "$w" -secs "$secs";;
    failover) start; sleep 2; load -workload failover -conns "${c:-64}" -attempt "${o:-1s}" -secs 16; stop; fresh=1;;
    *) echo "unknown workload $1" >&2; exit 2;;
  esac
}
list=()
for w in "$@"; do case $w in
  standard) list+=(lat put:8 put:64 put:256 put:1000 put:1:64 put:1:1000 put:16:64 put:64:1:all get:64 get:256 get:64:1:all sget:64 sget:256 sget:64:1:all connect);;
  *) list+=("$w");; esac; done
for ((r = 0; r < reps; r++)); do
  fresh=1
  for w in "${list[@]}"; do
    if [ $fresh = 1 ] && [ "${w%%:*}" != failover ]; then start; fresh=0; sleep 1; fi
    one "$w"
  done
  stop
done
rm -rf "$work"/node*
