#!/bin/bash
# Starts PostgreSQL on loopback: a primary and two standbys, of which one must have each commit on its
# disk; runs pgbench against it, prints one line per run, and stops the servers it started.
#
# usage: postgresql.sh [-d WORKDIR] [-s SECONDS] [-u] WORKLOAD...
#   -d DIR   data and logs (default ./postgresql-work; must be on a real disk)
#   -s S     measured seconds per run (default 8)
#   -u       pgbench and the standbys use Unix sockets. Default: TCP, as the other systems do
# workloads: sqlinsert:C, sqlselect:C, sqlupdate:C with C client processes of one connection each: a row
# into pgbench_history, a row of pgbench_accounts by its key, and pgbench's "simple update",
# which is both and an UPDATE.
set -euo pipefail
work=$PWD/postgresql-work secs=8 unix=no
while getopts d:s:u o; do
  case $o in d) work=$OPTARG;; s) secs=$OPTARG;; u) unix=yes;; *) exit 2;; esac
done
shift $((OPTIND - 1))
[ $# -gt 0 ] || { sed -n 2,11p "$0"; exit 2; }
bin=$(printf '%s\n' /usr/lib/postgresql/*/bin | sort -V | tail -1)
base=${PORT:-25430}
rm -rf "$work"
ulimit -n 8192  # a thousand connections
mkdir -p "$work"
work=$(cd "$work" && pwd)
host=127.0.0.1
[ $unix = no ] || host=$work
as=()
if [ "$(id -u)" -eq 0 ]; then  # its servers refuse to run as root
  as=(setpriv --reuid postgres --regid postgres --clear-groups env HOME="$work")
  chown postgres "$work"
fi

stop() {
  local i
  for i in 0 1 2; do
    [ ! -f "$work/node$i/postmaster.pid" ] ||
      "${as[@]}" "$bin/pg_ctl" -D "$work/node$i" -m immediate stop >/dev/null 2>&1 || true
  done
}
trap stop EXIT
start() {
  "${as[@]}" "$bin/pg_ctl" -D "$work/node$1" -l "$work/node$1.log" -w -t 60 \
    -o "-p $((base + $1)) -k $work -c listen_addresses=127.0.0.1" start >/dev/null
}

"${as[@]}" "$bin/initdb" -D "$work/node0" -A trust --no-sync >/dev/null
cat >>"$work/node0/postgresql.conf" <<C
max_connections = 1100
shared_buffers = 1GB
max_wal_size = 8GB
C
start 0
for i in 1 2; do
  "${as[@]}" "$bin/pg_basebackup" -h "$work" -p "$base" -D "$work/node$i" -R --checkpoint=fast
  echo "primary_conninfo = 'host=$host port=$base application_name=s$i'" >>"$work/node$i/postgresql.auto.conf"
  start $i
done
sql() { "${as[@]}" "$bin/psql" -qAt -h "$work" -p "$base" -c "$1" postgres; }
sql "alter system set synchronous_standby_names = 'ANY 1 (s1, s2)'"
sql 'select pg_reload_conf()' >/dev/null
for ((t = 0; t < 100; t++)); do
  [ "$(sql "select count(*) from pg_stat_replication where sync_state = 'quorum'")" != 2 ] || break
  sleep 0.1
done
[ "$t" -lt 100 ] || { echo "the standbys did not follow, see $work/*.log" >&2; exit 1; }
load() { "${as[@]}" "$bin/pgbench" -h "$host" -p "$base" "$@" postgres; }
load -i -q -s 1 >/dev/null 2>&1
cat >"$work/sqlinsert" <<C
\set aid random(1, 100000)
INSERT INTO pgbench_history (tid, bid, aid, delta, mtime) VALUES (1, 1, :aid, 5, CURRENT_TIMESTAMP);
C

for w in "$@"; do
  IFS=: read -r what connections _ <<<"$w"
  case $what in
    sqlinsert) kind=(-f "$work/sqlinsert");;
    sqlselect) kind=(-S);;
    sqlupdate) kind=(-N);;
    *) echo "unknown workload $w" >&2; exit 2;;
  esac
  rm -f "$work"/log.*
  clients=()
  for ((i = 0; i < connections; i++)); do
    load -n -M prepared -T $((secs + 3)) -l --log-prefix="$work/log" "${kind[@]}" >>"$work/pgbench.out" 2>&1 &
    clients+=($!)
  done
  for client in "${clients[@]}"; do
    wait "$client" || { echo "pgbench failed, see $work/pgbench.out" >&2; exit 1; }
  done
  # Only whole seconds in which all processes ran count. Log fields: 3 latency in us, 5 Unix time.
  from=$(head -qn 1 "$work"/log.* | awk '$5 > t {t = $5} END {print t}')
  to=$(tail -qn 1 "$work"/log.* | awk 'NR == 1 || $5 < t {t = $5} END {print t}')
  [ $((to - from)) -gt 1 ] || { echo "the clients hardly overlapped; raise -s" >&2; exit 1; }
  awk -v from="$from" -v to="$to" '$5 > from && $5 < to {print $3}' "$work"/log.* | sort -n |
    awk -v w="$w" -v secs=$((to - from - 1)) \
      '{v[NR] = $1} END {printf "postgresql %s ops/s=%.0f p50us=%d\n", w, NR / secs, v[int((NR + 1) / 2)]}'
done
