# shellcheck shell=bash
# Stands in for an installation, and makes Maven use Debian's packages instead of the network.
export RAFTCS_JAR=$RAFTCS_BUILD_DIR/raftcs.jar
export JAVA_TOOL_OPTIONS='-XX:+UseSerialGC -XX:TieredStopAtLevel=1'
mkdir .mvn
echo '--offline --batch-mode -Dmaven.repo.local=/usr/share/maven-repo' > .mvn/maven.config
