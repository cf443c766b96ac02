#!/usr/bin/env bash
# deps.sh: installs what building, running or testing needs, from Debian 12's own packages.
#
#   deps.sh [run|test]    run: build and use; test (the default): also the tests' packages
#
# Quick when all is there: it asks the package database only. Needs root or sudo otherwise.
set -euo pipefail

run_packages=(
  g++ cmake ninja-build pkg-config make
  libzmq3-dev libmsgpack-cxx-dev libboost-dev libsqlite3-dev libssl-dev
  libspdlog-dev libfmt-dev libjemalloc-dev libcli11-dev libtomlplusplus-dev nlohmann-json3-dev
  python3 dpkg-dev file
)
test_packages=(
  ccache clang libgtest-dev libcmocka-dev librapidcheck-dev
  libclang-rt-14-dev python3-pip binutils iproute2 iptables nftables
  systemd-container adduser  # the Debian packages are installed in a container
  git  # the library and the bindings are installed from a repository
  perl e2fsprogs tzdata  # an HTTP client, disks that fail, Django's time zone
  clang-format clang-tidy flake8 mypy shellcheck valgrind
  python3-zmq python3-msgpack  # the state machine in Python
  python3-yaml curl openssl  # the gateway's description, its page and TLS
  python3-sqlalchemy python3-django python3-pytest  # run on the SQL driver for Python
)

# The bindings' tests need these programs, which many have from elsewhere: a package only for who
# has none. Without them the tests of that language are left out. npm is not among them, as Debian's
# takes minutes to install: the test of the Node.js package runs where it is there.
language_tools=(node:nodejs node:libnode-dev go:golang-go cargo:cargo
                javac:openjdk-17-jdk-headless)
for tool in "${language_tools[@]}"; do
  command -v "${tool%%:*}" >/dev/null || test_packages+=("${tool#*:}")
done

case "${1:-test}" in
  run) wanted=("${run_packages[@]}") ;;
  test) wanted=("${run_packages[@]}" "${test_packages[@]}") ;;
  *) echo "usage: deps.sh [run|test]" >&2; exit 2 ;;
esac

missing=()
for package in "${wanted[@]}"; do
  state=$(dpkg-query -W -f '${db:Status-Status}' "$package" 2>/dev/null || true)
  [ "$state" = installed ] || missing+=("$package")
done
if [ ${#missing[@]} -eq 0 ]; then
  echo "deps: all ${#wanted[@]} packages are installed"
  exit 0
fi

as_root=()
if [ "$(id -u)" -ne 0 ]; then
  if ! command -v sudo >/dev/null; then
    echo "deps: missing: ${missing[*]}" >&2
    echo "deps: run this as root, or install them with apt-get" >&2
    exit 1
  fi
  as_root=(sudo)
fi
echo "deps: installing ${missing[*]}"
install=("${as_root[@]}" env DEBIAN_FRONTEND=noninteractive
         apt-get install -y -q --no-install-recommends "${missing[@]}")
if ! "${install[@]}" >/dev/null 2>&1; then  # the package lists may be absent or old
  "${as_root[@]}" apt-get update -q
  "${install[@]}"
fi
echo "deps: done"
