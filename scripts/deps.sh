#!/usr/bin/env bash
# deps.sh: installs what building, running or testing needs, from Debian's own packages.
#
#   deps.sh [run|test|full]    run: build and use; test (the default): also for test.sh;
#                              full: also for test.sh --full and lint.sh, with some npm packages
#
# Debian's Node.js is too old, so `full` expects Node.js 26 and npm on PATH.
#
# Quick when all is there: it asks the package database only. Needs root or sudo otherwise.
# Without apt it lists the packages and succeeds; CMake then reports any that are missing.
set -euo pipefail
. "$(dirname "$0")/common.sh"

run_packages=(
  libc6-dev ninja-build pkg-config make ccache
  libzmq3-dev libmsgpack-cxx-dev libboost-dev libsqlite3-dev libmpfr-dev libssl-dev libedit-dev
  libspdlog-dev libfmt-dev libjemalloc-dev libcli11-dev libtomlplusplus-dev nlohmann-json3-dev
  python3 libpython3-dev dpkg-dev file
)
test_packages=(clang-22 libgtest-dev libcmocka-dev librapidcheck-dev binutils)
full_packages=(
  libclang-rt-22-dev llvm-22  # the sanitizers, and function names in their reports
  python3-pip iproute2 iptables nftables
  systemd-container adduser  # the Debian packages are installed in a container
  doxygen  # the C reference
  librocksdb-dev liblmdb-dev  # services with a storage engine of their own
  redis-tools  # the clients of the example server on RocksDB
  meson  # a project that links the installed library
  git  # the library and the bindings are installed from a repository
  perl e2fsprogs tzdata  # an HTTP client, disks that fail, Django's time zone
  clang-format-22 clang-tidy-22 flake8 mypy shellcheck valgrind gdb strace
  python3-zmq python3-msgpack  # the state machine in Python
  python3-yaml python3-jsonschema curl openssl  # the gateway's description, its page and TLS
  librust-serde-dev librust-serde-derive-dev  # the feature "serde" of the Rust binding
  librust-env-logger-dev  # a logger inside a Rust service
  python3-sqlalchemy python3-alembic python3-django python3-pytest  # run on the SQL driver
  python3-pydantic  # its models as rows of a table
  python3-cachetools python3-freezegun  # in a service, and in its tests
  python3-gunicorn python3-gevent python3-uvicorn  # web servers that use the client
  maven junit4 libsurefire-java  # the Java project of raftcs new, built offline
  libmaven-compiler-plugin-java libmaven-resources-plugin-java libmaven-jar-plugin-java
  libmaven-assembly-plugin-java libcommons-lang3-java
)

# PROGRAM:PACKAGE. Many have these programs from elsewhere, so only missing ones are installed.
tools=(go:golang-go cargo:cargo javac:default-jdk-headless chromium:chromium)
for tool in "${tools[@]}"; do
  command -v "${tool%%:*}" >/dev/null || full_packages+=("${tool#*:}")
done

tier=${1:-test}
case "$tier" in
  run) wanted=("${run_packages[@]}") ;;
  test) wanted=("${run_packages[@]}" "${test_packages[@]}") ;;
  full) wanted=("${run_packages[@]}" "${test_packages[@]}" "${full_packages[@]}") ;;
  *) echo "usage: deps.sh [run|test|full]" >&2; exit 2 ;;
esac

if ! command -v apt-get >/dev/null || ! command -v dpkg-query >/dev/null; then
  [ "$tier" != full ] || wanted+=(prometheus nginx 'nodejs (26 or later)' npm)
  echo "deps: apt is not available. Install your system's equivalents of these Debian packages:"
  echo "${wanted[*]}"
  exit 0
fi

as_root=()
[ "$(id -u)" -eq 0 ] || as_root=(sudo)

# with_lists COMMAND...: if it fails, updates the package lists, which may be absent or old.
with_lists() {
  "$@" >/dev/null 2>&1 || { "${as_root[@]}" apt-get update -q && "$@"; }
}

# unpack PACKAGE DIRECTORY: puts that directory of the package in the cache, where tests find it.
# Installing Prometheus or nginx would start a daemon that listens on all interfaces.
unpack() (
  target=$cache/${2##*/}
  echo "deps: unpacking $1 into $target"
  mkdir -p "$target"
  work=$(mktemp -d "$cache/unpack.XXXXXX")
  trap 'rm -rf "$work"' EXIT
  cd "$work"
  with_lists apt-get download -q "$1"
  dpkg-deb --extract ./*.deb .
  mv "$2"/* "$target"
)

missing=()
for package in "${wanted[@]}"; do
  state=$(dpkg-query -W -f '${db:Status-Status}' "$package" 2>/dev/null || true)
  [ "$state" = installed ] || missing+=("$package")
done
if [ ${#missing[@]} -gt 0 ]; then
  if [ "$(id -u)" -ne 0 ] && ! command -v sudo >/dev/null; then
    echo "deps: missing: ${missing[*]}" >&2
    echo "deps: run this as root, or install them with apt-get" >&2
    exit 1
  fi
  echo "deps: installing ${missing[*]}"
  with_lists "${as_root[@]}" env DEBIAN_FRONTEND=noninteractive \
    apt-get install -y -q --no-install-recommends "${missing[@]}"
fi
if [ "$tier" = full ]; then
  for program in prometheus promtool; do  # one package in Debian 12, two in Debian 13
    PATH=$PATH:$cache/bin command -v $program >/dev/null || unpack $program usr/bin
  done
  PATH=$PATH:/usr/sbin:$cache/sbin command -v nginx >/dev/null || unpack nginx usr/sbin
  if ! command -v npm >/dev/null || ! node "$(dirname "$0")/../bindings/node/build.js" --check; then
    echo "deps: the full tests need Node.js 26 or later on PATH, with its headers and npm." >&2
    echo "deps: Debian's is too old; install it from nodejs.org or conda-forge" >&2
    exit 1
  fi
  # TypeScript, esbuild, and the libraries that a test uses in a service.
  libraries=$(dirname "$0")/../tests/cluster/tables/node/libraries
  if ! cmp -s "$libraries/package-lock.json" "$cache/npm/installed.json"; then
    echo "deps: installing npm packages into $cache/npm"
    mkdir -p "$cache/npm"
    cp "$libraries"/package{,-lock}.json "$cache/npm"
    (cd "$cache/npm" && npm ci --ignore-scripts --no-audit --no-fund)
    cp "$libraries/package-lock.json" "$cache/npm/installed.json"
  fi
fi
echo "deps: all ${#wanted[@]} packages are installed"
