#!/usr/bin/env bash
# build.sh: makes the jar of the Java binding, with its native part inside.
#
#   build.sh JAR [LIBRARY]
#
# With LIBRARY, a libraftcs.so, the jar also works where none is installed. Needs a JDK (17 or later;
# JAVA_HOME names it, else it is that of `javac`) and a C compiler. Downloads nothing. With
# RAFTCS_STRICT=1, as the tests have it, it takes no warning.
set -euo pipefail

if [ $# -lt 1 ]; then
  echo "usage: build.sh JAR [LIBRARY]" >&2
  exit 2
fi
here=$(cd "$(dirname "$0")" && pwd)
jdk=${JAVA_HOME:-$(dirname "$(dirname "$(readlink -f "$(command -v javac)")")")}
if [ ! -f "$jdk/include/jni.h" ]; then
  echo "build.sh: $jdk is not a JDK. On Debian: apt-get install default-jdk-headless" >&2
  exit 1
fi

java_flags=()
c_flags=(-Wall -Wextra)
if [ "${RAFTCS_STRICT:-0}" = 1 ]; then
  java_flags+=(-Xlint:all -Werror)
  c_flags+=(-Werror)
fi

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
classes=$work/classes
mkdir "$classes"
cp -r "$here/resources/." "$classes"

find "$here/src" -name '*.java' -print0 |
  xargs -0 "$jdk/bin/javac" "${java_flags[@]}" --release 17 -encoding UTF-8 -d "$classes"

architecture=$(uname -m)
[ "$architecture" != x86_64 ] || architecture=amd64  # as Java calls it
native=$classes/org/raftcs/internal/linux-$architecture
mkdir -p "$native"
# nodelete: a thread of an embedded node may run this code after the JVM has unloaded its classes.
"${CC:-cc}" -std=gnu23 -O2 "${c_flags[@]}" -fPIC -fvisibility=hidden -shared -s -Wl,-z,nodelete \
  -I"$jdk/include" -I"$jdk/include/linux" -I"$here/../../include" \
  "$here/native/raftcs_java.c" -o "$native/libraftcs_java.so" -pthread -ldl
if [ $# -gt 1 ]; then
  strip --strip-unneeded "$2" -o "$native/libraftcs.so"
fi

"$jdk/bin/jar" --create --file "$work/raftcs.jar" -C "$classes" .
mkdir -p "$(dirname "$1")"
mv "$work/raftcs.jar" "$1"  # in one step: a program that has the old one keeps it
