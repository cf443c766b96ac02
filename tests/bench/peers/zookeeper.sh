#!/bin/bash
# Starts an N-server ZooKeeper ensemble on loopback with default durability
# (forceSync yes), runs named workloads against it with zkload.c, prints
# one line per run, and stops the servers it started (by pid).
#
# usage: zookeeper.sh [-n NODES] [-d WORKDIR] [-r REPEATS] [-s SECONDS] WORKLOAD...
#   -n 1|3|5   ensemble size (default 3)
#   -d DIR     data and logs (default ./zk-work; must be on a real disk)
#   -r N       repeats of the whole list, a fresh ensemble each (default 3)
#   -s S       measured seconds per run (default 6)
# workloads:
#   warm                unreported load, to warm the JVMs
#   lat                 1 session, 1 outstanding set (latency)
#   set:S[:W[:TARGET]]  S sessions, W outstanding each (default 1)
#   setprocs:P[:W]      P client processes with one session and W outstanding sets each
#   get:...             reads answered by the server connected to (may be stale)
#   syncget:...         sync + read
#   connect:N:P[:TARGET] N sessions, P being created at once
#   failover[:S]        S (64) sessions; kill -9 of the leader; fresh ensemble each
#   standard            a list of these
# TARGET: leader (default) | all | spread (one server each, in turn).
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
n=3 work=$PWD/zk-work reps=3 secs=6
while getopts n:d:r:s: o; do case $o in
  n) n=$OPTARG;; d) work=$OPTARG;; r) reps=$OPTARG;; s) secs=$OPTARG;; *) exit 2;; esac; done
shift $((OPTIND - 1))
[ $# -gt 0 ] || { sed -n 2,21p "$0"; exit 2; }
mkdir -p "$work"; work=$(cd "$work" && pwd)
base=${PORT:-21810}
label=${LABEL:-zookeeper}

if ! dpkg -s libzookeeper-java libzookeeper-st-dev >/dev/null 2>&1 || ! command -v java >/dev/null; then
  DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends \
    zookeeper libzookeeper-java libzookeeper-st-dev default-jre-headless >"$work/apt.log" 2>&1
fi
loader=$work/zkload
if [ ! -x "$loader" ] || [ "$here/zkload.c" -nt "$loader" ]; then
  ${CC:-gcc} -O2 -Wall -o "$loader" "$here/zkload.c" -lzookeeper_st -lm
fi
jar=$(dpkg -L libzookeeper-java | sed -n '/\/zookeeper\.jar$/p')
java_dir=${jar%/*}

pids=() hosts='' leader=0
stop() {
  local p t
  for p in "${pids[@]}"; do kill -9 "$p" 2>/dev/null || true; done
  for p in "${pids[@]}"; do for ((t = 0; t < 100; t++)); do kill -0 "$p" 2>/dev/null || break; sleep 0.05; done; done
  pids=()
}
trap stop EXIT
mode() { # mode of server i, empty when it does not answer
  { exec 9<>"/dev/tcp/127.0.0.1/$((base + $1))"; } 2>/dev/null || return 0
  printf srvr >&9; timeout 2 cat <&9 | sed -n 's/^Mode: //p'; exec 9>&-
}
start() {
  local i t servers='' m
  stop
  rm -rf "$work"/node*; hosts=
  for ((i = 0; i < n; i++)); do
    hosts+=${hosts:+,}127.0.0.1:$((base + i))
    [ "$n" -gt 1 ] && servers+="server.$((i + 1))=127.0.0.1:$((base + 100 + i)):$((base + 200 + i))"$'\n'
  done
  for ((i = 0; i < n; i++)); do
    mkdir -p "$work/node$i/data"
    echo $((i + 1)) >"$work/node$i/data/myid"
    cat >"$work/node$i/zoo.cfg" <<CFG
tickTime=2000
initLimit=10
syncLimit=5
maxClientCnxns=0
admin.enableServer=false
dataDir=$work/node$i/data
clientPort=$((base + i))
clientPortAddress=127.0.0.1
$servers
CFG
    cat >"$work/node$i/log4j.properties" <<CFG
log4j.rootLogger=WARN, F
log4j.appender.F=org.apache.log4j.FileAppender
log4j.appender.F.File=$work/zk$i.log
log4j.appender.F.layout=org.apache.log4j.PatternLayout
log4j.appender.F.layout.ConversionPattern=%d %p %c: %m%n
CFG
    java -Xmx1g -cp "$work/node$i:$jar:$java_dir/slf4j-log4j12.jar:$java_dir/log4j-1.2.jar" \
      org.apache.zookeeper.server.quorum.QuorumPeerMain "$work/node$i/zoo.cfg" >"$work/zk$i.out" 2>&1 &
    pids+=($!)
    disown
  done
  for ((t = 0; t < 150; t++)); do
    local up=0; leader=-1
    for ((i = 0; i < n; i++)); do
      m=$(mode $i 2>/dev/null) || true; [ -n "$m" ] && up=$((up + 1))
      case $m in leader|standalone) leader=$i;; esac
    done
    [ $up = "$n" ] && [ $leader -ge 0 ] && return 0
    sleep 0.2
  done
  echo "ensemble did not start, see $work/zk*.out" >&2; exit 1
}
load() { local IFS=,; timeout 300 "$loader" -l "$label" -h "$hosts" -L "$leader" -P "${pids[*]}" "$@"; }
one() {
  local w c o t
  IFS=: read -r w c o t <<<"$1"
  case $w in
    warm) load -w set -S 16 -W 64 -t 8 >/dev/null;;
    lat) load -w set -S 1 -W 1 -t "$secs";;
    set|get|syncget) load -w "$w" -S "${c:-64}" -W "${o:-1}" -T "${t:-leader}" -t "$secs";;
    setprocs)  # the long warm-up lets all processes start before any of them counts
      load -w set -S 1 -W 1 -u 0 -t 1 >/dev/null  # creates the znodes
      (for _ in $(seq "$c"); do load -w set -e -S 1 -W "${o:-1}" -u 5 -t "$secs" & done; wait) |
        awk -v label="$label" -v processes="$c" -f "$here/total.awk";;
    connect) load -w connect -S "${c:-1000}" -W "${o:-1}" -T "${t:-leader}" -t "$secs";;
    failover) start; sleep 2; load -w failover -S "${c:-64}" -t 16; stop; fresh=1;;
    *) echo "unknown workload $1" >&2; exit 2;;
  esac
}
list=()
for w in "$@"; do case $w in
  standard) list+=(warm lat set:8 set:64 set:256 set:1000 set:1:64 set:1:1000 set:16:64 set:64:1:spread set:16:64:spread
                   get:1 get:64 get:256 get:16:64 get:64:1:spread syncget:64 syncget:256 connect:500:1 connect:1000:64);;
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
