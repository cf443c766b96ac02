#!/usr/bin/env bash
# package.sh: makes a tarball, a wheel, an npm package and a jar that need only glibc 2.28 and libgcc_s.
#
#   package.sh [DIRECTORY]     works in DIRECTORY (default: build/package); the packages go to its dist/
#
# Runs on Debian for x86-64. Needs micromamba, dpkg-dev, a JDK, and Python 3.11 and Node.js with
# their headers.
# The compiler and header libraries come from conda-forge. libzmq, libsodium, SQLite, jemalloc and
# libedit come from Debian 12, so SQL computes the same results as in a build on that system, and
# the shell finds the host's terminal descriptions.
set -euo pipefail
if [[ $# -gt 1 || ${1:-} == -* ]]; then
  echo "usage: package.sh [DIRECTORY]" >&2
  exit 2
fi
work=$(realpath -m "${1:-$(dirname "$0")/../build/package}")
cd "$(dirname "$0")/.."
. scripts/common.sh
toolchain=$work/toolchain
static=$work/static

for tool in dpkg-source python3 javac node npm; do
  command -v $tool >/dev/null ||
    { echo "package.sh: $tool is not installed; run scripts/deps.sh full" >&2; exit 1; }
done
node bindings/node/build.js --check

conda_environment "$toolchain" "${package_toolchain[@]}" cmake=4 ninja pkg-config patchelf
export PATH=$toolchain/bin:$PATH CC=x86_64-conda-linux-gnu-gcc CXX=x86_64-conda-linux-gnu-g++
export CFLAGS='-O2 -DNDEBUG -ffunction-sections -fdata-sections'
export CXXFLAGS="$CFLAGS --param=ggc-min-heapsize=2097152 -ffile-prefix-map=$PWD=. \
  -ffile-prefix-map=$work=."
# libgcc_s stays shared: an exception from a plugin must be thrown and caught by the same unwinder.
export LDFLAGS='-static-libstdc++ -Wl,--gc-sections,--as-needed'

# describe NAME VERSION LINKER_FLAG...: a .pc file that selects static or header-only linking.
describe() {
  printf '%s\n' "Name: $1" "Description: $1" "Version: $2" "Cflags: -I$static/include" \
    "Libs: -L$static/lib ${*:3}" >"$static/lib/pkgconfig/$1.pc"
}

# Distributions link libzmq with Kerberos, PGM and NORM, none of which raftcs uses.
build_static_libraries() {
  local debian=$work/debian package
  bookworm_apt "$debian" amd64 download lib{sodium,sqlite3,jemalloc,edit,bsd,ncurses}-dev \
    libtinfo6  # it has the licence of ncurses
  for package in "$debian"/*.deb; do dpkg-deb --extract "$package" "$debian"; done
  bookworm_apt "$debian" amd64 source --download-only zeromq3
  [ -d "$debian/zeromq" ] || dpkg-source --no-check -x "$debian"/zeromq3_*.dsc "$debian/zeromq"
  mkdir -p "$static/lib/pkgconfig"
  cp -a "$debian/usr/include" "$debian/zeromq/include" "$static"
  cp -a "$debian"/usr/lib/*/lib{sodium,sqlite3,jemalloc_pic,edit,bsd,tinfo}.a "$static/lib"
  describe libsodium 1.0.18 -lsodium
  describe jemalloc 5.3.0 -ljemalloc_pic -ldl -lpthread
  describe spdlog 1.10.0
  cmake -S "$debian/zeromq" -B "$work/zeromq" -G Ninja -Wno-dev --log-level=WARNING \
    -DCMAKE_POLICY_VERSION_MINIMUM=3.5 -DCMAKE_PREFIX_PATH="$static" -DCMAKE_BUILD_TYPE=None \
    -DCMAKE_UNITY_BUILD=ON -DCMAKE_UNITY_BUILD_BATCH_SIZE=16 -DWITH_LIBSODIUM=ON \
    -D{BUILD_{SHARED,TESTS},ENABLE_{DRAFTS,WS,CPACK},WITH_{DOCS,LIBBSD}}=OFF
  grep -q '^#define ZMQ_USE_LIBSODIUM' "$work/zeromq/platform.hpp" ||
    { echo "package.sh: libzmq did not find libsodium in $static" >&2; exit 1; }
  compile "$work/zeromq" -k 0 libzmq-static
  cp "$work/zeromq/lib/libzmq.a" "$static/lib"
  describe libzmq 4.3.4 -lzmq -lsodium -lrt
  describe libedit 3.1 -ledit -ltinfo -lbsd
}
[ -e "$static/lib/pkgconfig/libedit.pc" ] || build_static_libraries

# This compiler does not search /usr/include, where Debian keeps Python's configuration header.
python=$(/usr/bin/python3 -c 'import sys; print("python%d.%d" % sys.version_info[:2])')
cp -aT "/usr/include/$python" "$work/python"
cp "/usr/include/x86_64-linux-gnu/$python/pyconfig.h" "$work/python"

# No libraftcs.a: it would link only with this compiler's libstdc++. std::format converts 16-bit
# floats with functions that an old libgcc_s lacks, so they come from the static libgcc.
cmake -B "$work/build" -G Ninja -DCMAKE_BUILD_TYPE=None \
  -DCMAKE_PREFIX_PATH="$static;$toolchain" -DCMAKE_INSTALL_PREFIX="$work/prefix" \
  -DCMAKE_INSTALL_LIBDIR=lib -DCMAKE_DISABLE_PRECOMPILE_HEADERS=ON \
  -DCMAKE_CXX_STANDARD_LIBRARIES=-lgcc \
  -DRAFTCS_PYTHON_INCLUDE="$work/python" -DRAFTCS_{TESTS,STATIC,SIMULATOR,JAVAC}=OFF
compile "$work/build" -k 0 sql all
rm -rf "$work/prefix" "$work/dist"
cmake --install "$work/build" --strip >/dev/null
python3 -B packaging/bundle.py "$work"
ls -lh "$work/dist"
