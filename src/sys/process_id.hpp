// process_id.hpp: the process id without a system call: every C API function checks it, and on some
// virtual machines that call takes a microsecond.
#pragma once

#include <sys/types.h>

namespace raftcs::sys {

pid_t process_id();  // getpid(), in a forked child too, however that was made

}  // namespace raftcs::sys
