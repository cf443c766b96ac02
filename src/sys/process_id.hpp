// process_id.hpp: the process id without a system call: every C API function checks it, and on some
// virtual machines that call takes a microsecond.
#pragma once

#include <sys/types.h>

namespace raftcs::sys {

pid_t process_id();  // getpid(); correct in a forked child too, however it was forked

}  // namespace raftcs::sys
