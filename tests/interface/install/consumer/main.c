/* main.c: the smallest program that links raftcs. */
#include <raftcs.h>

int main(void) { return raftcs_version() >> 24 != RAFTCS_VERSION_MAJOR || raftcs_version() == 0; }
