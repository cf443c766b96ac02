/* old_library.c: reports the version of a libraftcs that the bindings must refuse. */
#include "raftcs.h"

uint32_t raftcs_version(void) { return 9 << 16; }
