#!/usr/bin/env bash
# bench.sh: raftcs beside etcd and ZooKeeper, by turns; prints a table with ratios, draws plots.
#
#   scripts/bench.sh DIR [--rounds N] [--seconds S] [--plots FOLDER] [--without etcd,zookeeper]
#   scripts/bench.sh sql DIR [--rounds N] [--seconds S]     SQL, beside PostgreSQL and dqlite
#   scripts/bench.sh sql-ratios [--only CASE...]    SQL work against a similar baseline
#   scripts/bench.sh tables DIR [--rounds N] [--seconds S] [--rows N]    table services, beside kv
#   scripts/bench.sh transactions DIR [ROUNDS]    table services, beside stored procedures
#   scripts/bench.sh caller DIR [--only MEASURE...]     one call at a time; see its --help
#   scripts/bench.sh breadth DIR [--clients NAME...]    each call in each client; see its --help
#   scripts/bench.sh indexes DIR [--only MEASURE...]    indexes and live queries; see its --help
#   scripts/bench.sh spike DIR                    more calls than a service can run; see its --help
#   scripts/bench.sh loop DIR [--only CASE...]    the longest iteration of the event loop
#   scripts/bench.sh day DIR [--minutes 60] [--rate N] [--plot FILE]    a soak test of a shop
#   scripts/bench.sh distance [raftcs] [etcd] SCENARIO...    delay, loss and slow syncs; as root
#   scripts/bench.sh scan                         a scan in Python, beside sqlite3
#   scripts/bench.sh store [ROWS [KEY_PADDING_BYTES]]    the memory of tables, without a node
#   scripts/bench.sh components                   the codec and the apply loop, without a node
#   scripts/bench.sh embedded DIR [--rounds N] [--syncs]    beside Raft libraries; see its --help
#   scripts/bench.sh engine DIR [--only PART...]    a server and a store on RocksDB; see its --help
#
# DIR must be on a real disk. Takes some 20 minutes, or 15 for SQL; installs what it needs from
# Debian's packages.
set -euo pipefail
cd "$(dirname "$0")/.."

scripts/deps.sh run
if [ "${1-}" = store ]; then
  cmake --preset release -DRAFTCS_UNITY=ON -DRAFTCS_TESTS=ON >/dev/null
  cmake --build --preset release --target bench_table_memory
  exec build/release/tests/bench/bench_table_memory "${@:2}"
fi
if [ "${1-}" = components ]; then
  cmake --preset release -DRAFTCS_UNITY=ON -DRAFTCS_TESTS=ON >/dev/null
  cmake --build --preset release --target bench_components
  exec build/release/tests/bench/bench_components
fi
program=bench.py
targets=(raftcs-bench sql bench_tables)
packages=(python3-matplotlib etcd-server etcd-client golang-go golang-etcd-server-dev
          zookeeper libzookeeper-java libzookeeper-st-dev default-jre-headless)
if [ "${1-}" = sql ]; then
  shift
  program=sql.py
  packages=(postgresql postgresql-contrib golang-go golang-github-canonical-go-dqlite-dev
            libdqlite-dev)
elif [ "${1-}" = sql-ratios ]; then
  shift
  program=sql_ratios/run.py
  targets=(sql)
  packages=(python3)
elif [ "${1-}" = tables ]; then
  shift
  program=tables.py
  packages=(python3)
elif [ "${1-}" = transactions ]; then
  shift
  program=transactions
  packages=(libpq-dev postgresql tarantool python3 iproute2 strace)
elif [ "${1-}" = caller ]; then
  shift
  program=caller/run.py
  targets=(raftcs-gateway)
  packages=(libpq-dev postgresql python3-psycopg2 python3-msgpack)  # etcd.sh installs etcd
  if ! command -v npm >/dev/null || ! node bindings/node/build.js --check; then
    echo "bench.sh: caller needs Node.js 26 or later, with its headers and npm" >&2
    exit 1
  fi
elif [ "${1-}" = breadth ]; then
  shift
  program=breadth.py
  targets=(raftcs-gateway)
  packages=(python3-dev golang-go default-jdk-headless)  # it lists a client that it cannot build
elif [ "${1-}" = indexes ]; then
  shift
  program=indexes/run.py
  targets=(bench_indexes)
  packages=(python3)  # etcd.sh installs etcd, which only one measure needs
elif [ "${1-}" = spike ]; then
  shift
  program=spike/run.py
  targets=(bench_spike raftcs-gateway nemesis_shim)
  packages=(python3)
elif [ "${1-}" = loop ]; then
  shift
  program=event_loop.py
  targets=()
  packages=(python3)
elif [ "${1-}" = day ]; then
  shift
  program=day/run.py
  targets=()
  packages=(python3)
elif [ "${1-}" = distance ]; then
  shift
  program=distance/run.py
  targets=(raftcs-gateway)
  packages=(python3 iproute2 openssl etcd-server etcd-client golang-go golang-etcd-server-dev)
elif [ "${1-}" = scan ]; then
  shift
  program=table_scan.py
  packages=(python3)
elif [ "${1-}" = engine ]; then
  shift
  program=engine/run.py
  targets=(engine_timed bench_engine bench_engine_craft bench_engine_server)
  packages=(librocksdb-dev libraft-dev libuv1-dev redis-tools iproute2 python3)
elif [ "${1-}" = embedded ]; then
  shift
  program=embedded
  packages=(libraft-dev libuv1-dev golang-go golang-etcd-server-dev python3-pysyncobj strace
            golang-github-hashicorp-raft-dev golang-github-hashicorp-raft-boltdb-dev)
fi
dpkg -s "${packages[@]}" >/dev/null 2>&1 ||
  DEBIAN_FRONTEND=noninteractive apt-get install -y -q --no-install-recommends "${packages[@]}"
if [ $program = embedded ]; then
  if [ -z "${RAFTCS_BUILD-}" ]; then
    cmake --preset release -DRAFTCS_UNITY=ON -DRAFTCS_TESTS=ON >/dev/null
    cmake --build --preset release --target raftcs raftcs_python
  fi
  exec tests/bench/embedded/embedded.sh "$@"
fi
if [[ ! $program =~ ^(caller/run|engine/run|breadth).py$ || -z ${RAFTCS_BUILD_DIR-} ]]; then
  cmake --preset release -DRAFTCS_UNITY=ON -DRAFTCS_TESTS=ON >/dev/null
  cmake --build --preset release --target raftcs raftcs-server raftcs-plugin-host kv raftcs-cli \
    raftcs_python "${targets[@]}"
fi
[ $program != transactions ] || exec tests/bench/transactions/transactions.sh "$@"
PYTHONPATH=$PWD/tests exec /usr/bin/python3 "tests/bench/$program" "$@"
