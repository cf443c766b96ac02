# shellcheck shell=bash
# Stands in for an installation: a prefix with the binding's sources, and a raftcs.pc that names it.
prefix=$PWD/../prefix
mkdir -p "$prefix/share/raftcs"
ln -s "$RAFTCS_SOURCE_DIR/bindings/rust" "$prefix/share/raftcs/rust"
{
  echo "prefix=$prefix"
  cat "$RAFTCS_BUILD_DIR/tests/bindings/cases/pkgconfig/raftcs.pc"
} >"$prefix/raftcs.pc"
export PKG_CONFIG_PATH=$prefix CARGO_NET_OFFLINE=true CARGO_PROFILE_DEV_DEBUG=0 CARGO_INCREMENTAL=0
