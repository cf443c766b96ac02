#!/usr/bin/env bash
# test-platforms.sh: the checks behind the platform table in docs/operate/installation.md.
#
#   test-platforms.sh [CHECK...]     by default all, which takes over an hour; CI runs none of them
#
#   build      package.sh, with current GCC, CMake and Boost; the next three checks use its output
#   packages   the packages and the container's command lines, in a minimal root with glibc 2.28;
#              and the gateway's tests on the tarball
#   aarch64    a cross build under qemu, in one cluster with x86-64 nodes
#   musl       compiles every source of the product, without linking
#   git        pip and npm install from a git URL where no library is installed
#   runtimes   the bindings' tests with the newest Python, Node.js, JDK, Go and Rust, and Python 3.9
#   rollout    the manifest under the StatefulSet controllers of Kubernetes 1.32 and 1.34
#   trixie     the README's commands on Debian 13
#
# Needs root on Debian 12 for x86-64, `deps.sh full`, micromamba, debootstrap, qemu-user and
# GCC 16 as aarch64-linux-gnu-g++. Works in RAFTCS_BUILD (default: build/package).
set -uo pipefail
cd "$(dirname "$0")/.." || exit
. scripts/common.sh
work=$(realpath -m "${RAFTCS_BUILD:-build/package}")
export PYTHONDONTWRITEBYTECODE=1 RAFTCS_PLATFORMS_DIR=$work

install_interpreters() {
  conda_environment "$work/runtimes" python pip pyzmq nodejs=26 openjdk \
    django sqlalchemy pytest
}

# run_isolated FILE: in namespaces of its own, so ports are free and no process outlives the test.
run_isolated() {
  # shellcheck disable=SC2016
  unshare --net --pid --fork --mount-proc \
    sh -ec 'ip link set lo up; /usr/bin/python3 "$0" -v' "tests/interface/platforms/$1"
}

check_build() { scripts/package.sh "$work"; }

check_packages() {
  install_interpreters
  run_isolated test_packages.py
  test_packaged_gateway
}

# The packages have another Boost and OpenSSL than the builds that the other tests run.
test_packaged_gateway() {
  local unpacked=$work/unpacked test
  rm -rf "$unpacked"
  mkdir "$unpacked"
  tar -xf "$work"/dist/*-linux-x86_64.tar.gz -C "$unpacked" --strip-components=1
  ln -s lib/raftcs/plugins "$unpacked/plugins-out"
  for test in tests/cluster/process/test_gateway*.py; do
    RAFTCS_BUILD_DIR=$unpacked PYTHONPATH=$PWD/tests /usr/bin/python3 "$test" -v
  done
}

make_aarch64_root() {
  local package link
  bookworm_apt "$work/aarch64/apt" arm64 install --yes --download-only --no-install-recommends \
    lib{c6,zmq3,spdlog,tomlplusplus,edit}-dev
  for package in "$work"/aarch64/apt/archives/*.deb; do dpkg-deb --extract "$package" "$1"; done
  find "$1" -type l -lname '/*' | while read -r link; do
    ln -sfnr "$1$(readlink "$link")" "$link"
  done
  ln -s /usr/include/{boost,msgpack,msgpack.hpp,nlohmann,CLI} "$1/usr/include"
}

check_aarch64() {
  local root=$work/aarch64/root
  [ -e "$root/usr/include/CLI" ] || make_aarch64_root "$root"
  PKG_CONFIG_SYSROOT_DIR=$root PKG_CONFIG_LIBDIR=$root/usr/lib/aarch64-linux-gnu/pkgconfig \
    CC=aarch64-linux-gnu-gcc CXX=aarch64-linux-gnu-g++ \
    configure release "$work/aarch64/build" -DCMAKE_BUILD_TYPE=None -DCMAKE_SYSROOT="$root" \
    -DCMAKE_SYSTEM_NAME=Linux -DCMAKE_SYSTEM_PROCESSOR=aarch64 -DRAFTCS_{TESTS,INSTALL,JAVAC}=OFF
  compile "$work/aarch64/build" -k 0 raftcs-server kv
  run_isolated test_aarch64.py
}

check_musl() {
  conda_environment "$work/zig" zig=0.15
  python3 tests/interface/platforms/compile_for_musl.py
}

check_git() { /usr/bin/python3 tests/interface/platforms/test_git_install.py -v; }

# test_bindings PYTHON_PREFIX LANGUAGES: without optimisation, which halves the build time.
test_bindings() {
  configure release "$work/bindings" -DCMAKE_BUILD_TYPE=None -DPython3_EXECUTABLE="$1/bin/python3" &&
    compile "$work/bindings" -k 0 {plugins,tests/bindings,tests/cluster/typed}/all \
      raftcs-{server,cli,gateway,plugin-host,plugin-check,bench,sim} \
      raftcs_{static,described,python} &&
    ctest --test-dir "$work/bindings" --output-on-failure -j 3 -R "^(bindings\.|typed_.*)($2)"
}

check_runtimes() {
  local status=0
  install_interpreters
  conda_environment "$work/compilers" go-nocgo rust
  conda_environment "$work/python3.9" python=3.9
  export PATH=$work/runtimes/bin:$work/compilers/bin:$PATH CGO_ENABLED=1 CC=cc
  unset GOROOT JAVA_HOME
  python3 --version; node --version; javac -version; go version; rustc --version
  test_bindings "$work/runtimes" 'python|node|java|go|rust' || status=1
  test_bindings "$work/python3.9" python || status=1
  # The extension must also run on an older Python than that of its headers.
  cc -O1 -shared -fPIC -I"$(python3 -c 'import sysconfig; print(sysconfig.get_path("include"))')" \
    -o "$work/_rows.abi3.so.0" bindings/python/extension/*.c
  RAFTCS_BUILD_DIR=$work/bindings PYTHONPATH=$PWD/tests \
    /usr/bin/python3 tests/cluster/tables/python/test_python_extension.py \
    "$work/_rows.abi3.so.0" && return $status
}

check_rollout() {
  local version
  configure release build/release
  compile build/release raftcs-{server,cli,plugin-host} kv
  for version in 1.32 1.34; do
    conda_environment "$work/kubernetes-$version" "kubernetes-server=$version" etcd
    PATH=$work/kubernetes-$version/bin:$PATH RAFTCS_BUILD_DIR=$PWD/build/release \
      PYTHONPATH=$PWD/tests /usr/bin/python3 tests/interface/platforms/test_rollout.py -v
  done
}

check_trixie() { scripts/test-bare.sh trixie; }

[ $# -gt 0 ] || set -- build packages aarch64 musl git runtimes rollout trixie
for check; do
  declare -F "check_$check" >/dev/null ||
    { echo "test-platforms.sh: unknown check '$check'; see the top of this script" >&2; exit 2; }
done
failed=()
for check; do
  echo "== $check"
  (set -e; "check_$check")  # not in a condition, which would disable set -e
  status=$?
  [ $status -eq 0 ] || failed+=("$check")
done
echo "failed checks: ${failed[*]:-none}"
[ ${#failed[@]} -eq 0 ]
