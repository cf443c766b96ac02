# shellcheck shell=bash
# Stands in for an installation: raftcs.pc names the binding in the source tree.
cases=$RAFTCS_BUILD_DIR/tests/bindings/cases
{ echo "godir=$RAFTCS_SOURCE_DIR/bindings/go"; cat "$cases/pkgconfig/raftcs.pc"; } > raftcs.pc
export PKG_CONFIG_PATH=$PWD GOCACHE=$cases/go GOPROXY=off
