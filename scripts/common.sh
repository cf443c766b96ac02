#!/usr/bin/env bash
# common.sh: sourced by the other scripts. They configure alike, so they reuse each other's objects.
# shellcheck disable=SC1091,SC2034

# Survives a new clone. The files depend on the system's libraries, so each system has a directory.
cache=${XDG_CACHE_HOME:-~/.cache}/raftcs/$(. /etc/os-release 2>/dev/null || true
  echo "${ID:-linux}-${VERSION_ID:-rolling}-$(uname -m)")
earlier_release=6f246fdb  # 0.10, the only earlier release that this one runs with
# The compiler and the header libraries of the packages, from conda-forge.
package_toolchain=(gxx_linux-64=16 sysroot_linux-64=2.28 libboost-headers=1.91 spdlog=1.10 cli11
  msgpack-cxx nlohmann_json tomlplusplus openssl mpfr gmp)

# Prints the option with which clang reads the standard library of GCC, and not an older one.
clang_gcc_option() { echo "--gcc-install-dir=$(dirname "$(g++ -print-libgcc-file-name)")"; }

# configure PRESET DIRECTORY CMAKE_OPTION...: large unity batches and less garbage collection in g++
# trade memory for time. Warnings are errors only with the compilers and libraries that CI uses.
configure() {
  local preset=$1 directory=$2 flags=${CXXFLAGS:-} compiler werror=OFF
  shift 2
  compiler=$("${CXX:-c++}" --version) || return
  if [[ $preset =~ ^(release|mutants)$ && $compiler != *clang* ]]; then
    flags+=' --param=ggc-min-heapsize=2097152'
  elif [[ $preset =~ ^(asan|tsan|clang|fuzz)$ ]]; then
    flags+=" $(clang_gcc_option)"
  fi
  if [[ $("${CXX:-c++}" -dumpfullversion 2>/dev/null) == 16.2.* && $cache == */debian-12-x86_64 &&
        $(javac -version 2>/dev/null || echo javac 17.) == 'javac 17.'* ]]; then
    werror=ON
  fi
  mkdir -p "$directory"
  cmake --preset "$preset" -B "$directory" -DRAFTCS_WERROR=$werror -DRAFTCS_UNITY=ON \
    -DCMAKE_UNITY_BUILD_BATCH_SIZE=24 -DCMAKE_CXX_FLAGS="$flags" "$@" \
    >"$directory/configure.log" 2>&1 || { cat "$directory/configure.log" >&2; return 1; }
  sed -n 's/^-- raftcs: /  /p' "$directory/configure.log"
}

# deps.sh installs the tests' libraries for Debian's Python. The tests also start Python thousands of
# times, and one from a version manager can take twice as long to start.
test_python=${RAFTCS_TEST_PYTHON:-}
[[ -n $test_python || ! -f /etc/debian_version ]] || test_python=/usr/bin/python3

# configure_release: build/release, with the tests and all sources in their batches.
configure_release() {
  local has_clang=ON
  # Hundreds of test processes import the binding, and would each compile it for half a second.
  python3 -m compileall -qq bindings/python/raftcs
  command -v clang++-22 >/dev/null || has_clang=OFF
  configure release build/release -DRAFTCS_TESTS=ON -DRAFTCS_TESTS_BY_CLANG=$has_clang \
    -DRAFTCS_EDITED= ${test_python:+"-DPython3_EXECUTABLE=$test_python"}
}

# separate_edited DIRECTORY: compiles the sources with uncommitted changes outside their batches.
# Committed ones stay outside until the next test.sh, since each change of the list rebuilds a batch.
separate_edited() {
  local before edited
  before=$(sed -n 's/^RAFTCS_EDITED:[A-Z]*=//p' "$1/CMakeCache.txt")
  edited=$({ tr ';' '\n' <<<"$before"
    git diff --name-only HEAD -- '*.cpp' 2>/dev/null || true
    git ls-files --others --exclude-standard -- '*.cpp' 2>/dev/null || true
  } | sed '/^$/d' | sort -u | paste -sd ';')
  [ "$edited" = "$before" ] || cmake -B "$1" "-DRAFTCS_EDITED=$edited" >/dev/null
}

# compile_jobs: one for each processor, but the largest unity batches take 2 to 3 GiB each.
compile_jobs() {
  awk -v most="$(nproc)" '$1 == "MemAvailable:" { fit = int($2 / 2500000) }
    END { print (fit < 1 ? 1 : fit < most ? fit : most) }' /proc/meminfo
}

# compile DIRECTORY NINJA_ARGUMENT...: checkouts share their objects, and compilers get huge pages.
compile() {
  CCACHE_BASEDIR=$PWD CCACHE_NOHASHDIR=1 CCACHE_SLOPPINESS=locale \
    GLIBC_TUNABLES=glibc.malloc.hugetlb=1:glibc.malloc.top_pad=16777216 \
    NINJA_STATUS='[%f/%t, %es] ' ninja -j "${RAFTCS_JOBS:-$(compile_jobs)}" -C "$@"
}

# conda_environment DIRECTORY PACKAGE...: from conda-forge; reused while the list stays the same.
conda_environment() {
  [ "$(cat "$1/.requested" 2>/dev/null)" != "${*:2}" ] || return 0
  command -v micromamba >/dev/null ||
    { echo "${0##*/}: micromamba is needed to install ${*:2}; add it to PATH" >&2; return 1; }
  micromamba create --yes --quiet --override-channels --channel conda-forge --prefix "$@" &&
    echo "${*:2}" >"$1/.requested"
}

# debian_mirror: prints RAFTCS_MIRROR, or the mirror that apt uses on this host.
debian_mirror() {
  # shellcheck disable=SC2016
  echo "${RAFTCS_MIRROR:-$(apt-get indextargets --format '$(REPO_URI)' 'Label: Debian')}" |
    sed -n 1p | grep . ||
    { echo "${0##*/}: no Debian mirror; run apt-get update or set RAFTCS_MIRROR" >&2; return 1; }
}

# bookworm_apt DIRECTORY ARCHITECTURE ARGUMENT...: apt-get for Debian 12, with all its state and
# downloads in DIRECTORY. Needs no root and leaves the host's packages alone.
bookworm_apt() (
  mkdir -p "$1"/{lists,archives}/partial "$1/none"
  cd "$1" || exit
  options=(-qq -o APT::Architecture="$2" -o APT::Architectures="$2" -o Acquire::Languages=none
    -o APT::Sandbox::User="$(id -un)" -o Dir::Cache="$PWD" -o Dir::State="$PWD"
    -o Dir::State::status="$PWD/status" -o Dir::Etc::SourceList="$PWD/sources.list"
    -o Dir::Etc::SourceParts="$PWD/none")
  if [ ! -e updated ]; then
    mirror=$(debian_mirror) || exit
    printf '%s [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] %s bookworm main\n' \
      deb "$mirror" deb-src "$mirror" >sources.list
    touch status
    apt-get "${options[@]}" update --error-on=any && touch updated || exit
  fi
  apt-get "${options[@]}" "${@:3}"
)
