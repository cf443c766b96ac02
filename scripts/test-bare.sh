#!/usr/bin/env bash
# test-bare.sh: runs the README's two commands on a fresh clone of HEAD in a minimal Debian root.
#
#   test-bare.sh [--full] [--root DIR] [--share-caches] [SUITE] [-- COMMAND...]
#
#   SUITE            the Debian release: bookworm (the default) or trixie
#   --full           runs test.sh --full instead of test.sh
#   --root DIR       keeps the root in DIR and reuses it: packages and build trees stay, and the
#                    clone is reset to HEAD
#   --share-caches   mounts this user's ccache and raftcs cache in the root
#   COMMAND          runs in the clone instead of the README's commands
#
# Debian has no GCC 16, CMake 4.4 or Node.js 26, so the root gets this host's /opt and the programs in
# /usr/local, where they must be installed. Needs root and debootstrap.
# The mirror is RAFTCS_MIRROR, or the one that apt uses on this host.
set -euo pipefail
source=$(cd "$(dirname "$0")/.." && pwd)
# shellcheck source=scripts/common.sh
. "$source/scripts/common.sh"

fail() { echo "test-bare.sh: $*" >&2; exit 2; }

suite=bookworm root='' full='' caches=''
while [ $# -gt 0 ]; do
  case $1 in
    --full) full=--full ;;
    --root) root=$(realpath -m "${2:?--root needs a directory}"); shift ;;
    --share-caches) caches=${XDG_CACHE_HOME:-$HOME/.cache} ;;
    --) shift; break ;;
    -*) fail "usage: [--full] [--root DIR] [--share-caches] [SUITE] [-- COMMAND...]" ;;
    *) suite=$1 ;;
  esac
  shift
done
[ $# -gt 0 ] || set -- sh -c "scripts/run.sh && scripts/test.sh $full"
[ "$(id -u)" -eq 0 ] || fail "mounting needs root; run this with sudo"
command -v debootstrap >/dev/null || fail "debootstrap is missing; install it with apt-get"

if [ -z "$root" ]; then
  root=$(mktemp -d "${TMPDIR:-/var/tmp}/raftcs-bare.XXXXXX")
  trap 'rm -rf --one-file-system "$root"' EXIT
fi

# Every mount is in a private namespace, so none is left behind after a failure.
bootstrap() {
  local mirror
  mirror=$(debian_mirror) || exit 2
  echo "test-bare.sh: installing Debian $suite in $root"
  install -d -m 755 "$root"
  unshare --mount debootstrap --variant=minbase "$suite" "$root" "$mirror" | sed '/^I: /d'
  # LLVM 22 is among the security updates, which an installed system has and debootstrap omits.
  apt-get indextargets --format "deb \$(REPO_URI) $suite-security main" 'Label: Debian-Security' |
    sed -n 1p >>"$root/etc/apt/sources.list"
  # The root shares the host's network, so its packages must not start daemons.
  printf '#!/bin/sh\nexit 101\n' >"$root/usr/sbin/policy-rc.d"
  chmod +x "$root/usr/sbin/policy-rc.d"
  echo force-unsafe-io >"$root/etc/dpkg/dpkg.cfg.d/no-fsync"
  touch "$root/.raftcs-$suite"
}

# enter ROOT CACHES COMMAND...: uses pivot_root, since tests cannot create namespaces in a chroot.
enter() {
  local name
  mount --bind "$1" "$1"
  cd "$1"
  for name in dev proc sys; do mount --rbind /$name $name; done
  for name in ${2:+ccache raftcs}; do
    mkdir -p "$2/$name" "root/.cache/$name"
    mount --bind "$2/$name" "root/.cache/$name"
  done
  for name in opt usr/local/{bin,include,lib/node_modules}; do
    [ ! -d "/$name" ] || mount --bind --mkdir -o ro "/$name" "$name"
  done
  dirname "$(realpath "$(g++ -print-file-name=libstdc++.so.6)")" >etc/ld.so.conf.d/00-gcc.conf
  chroot . ldconfig
  pivot_root . mnt
  cd /src/raftcs
  umount --lazy /mnt
  exec env -i HOME=/root PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin "${@:3}"
}

if [ ! -e "$root/.raftcs-$suite" ]; then
  [ -z "$(ls -A "$root" 2>/dev/null)" ] ||
    fail "$root is not a $suite root made by this script; choose a new or empty directory"
  bootstrap
fi
cp --remove-destination /etc/resolv.conf /etc/hosts "$root/etc"
clone=$root/src/raftcs
[ -d "$clone" ] || git init --quiet --initial-branch main "$clone"
git -C "$clone" fetch --quiet --update-shallow "$source" HEAD
git -C "$clone" reset --hard FETCH_HEAD
unshare --mount bash -ec "$(declare -f enter); enter \"\$@\"" test-bare.sh "$root" "$caches" "$@"
