#!/usr/bin/env bash
# common.sh: sourced by the other scripts. They configure alike, so they reuse each other's objects.
# shellcheck disable=SC1091,SC2034

# Survives a new clone. The files depend on the system's libraries, so each system has a directory.
cache=${XDG_CACHE_HOME:-~/.cache}/raftcs/$(. /etc/os-release 2>/dev/null || true
  echo "${ID:-linux}-${VERSION_ID:-rolling}-$(uname -m)")
earlier_release=64bdd57
earlier_build=$cache/release-$earlier_release

# configure PRESET DIRECTORY CMAKE_OPTION...: large unity batches and less garbage collection in g++
# trade memory for time. Warnings are errors only with the compilers that CI uses.
configure() {
  local preset=$1 directory=$2 flags=${CXXFLAGS:-} compiler werror=OFF
  shift 2
  compiler=$("${CXX:-c++}" --version) || return
  if [[ $preset == release && $compiler != *clang* ]]; then
    flags+=' --param=ggc-min-heapsize=2097152'
  fi
  if [[ $compiler == *'(Debian 12.2.'* && $(uname -m) == x86_64 &&
        $(clang++ -dumpversion 2>/dev/null || echo 14.) == 14.* ]]; then
    werror=ON
  fi
  mkdir -p "$directory"
  cmake --preset "$preset" -B "$directory" -DRAFTCS_WERROR=$werror -DRAFTCS_UNITY=ON \
    -DCMAKE_UNITY_BUILD_BATCH_SIZE=24 -DCMAKE_CXX_FLAGS="$flags" "$@" \
    >"$directory/configure.log" 2>&1 || { cat "$directory/configure.log" >&2; return 1; }
  sed -n 's/^-- raftcs: /  /p' "$directory/configure.log"
}

# compile DIRECTORY NINJA_ARGUMENT...: ccache skips the preprocessor, and compilers get huge pages.
compile() {
  CCACHE_DEPEND=1 GLIBC_TUNABLES=glibc.malloc.hugetlb=1:glibc.malloc.top_pad=16777216 \
    NINJA_STATUS='[%f/%t, %es] ' ninja -j "${RAFTCS_JOBS:-$(nproc)}" -C "$@"
}
