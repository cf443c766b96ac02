// process_tree.hpp: the state of a process and its descendants, from /proc.
#pragma once

#include <sys/types.h>

#include <cstdint>

namespace raftcs::sys {

struct ProcessTree {
  uint64_t memory_bytes = 0;  // private memory of its largest process, resident or swapped out
  bool is_stopped = false;    // any of its processes, by a signal; a debugger's stop does not count
  bool has_descendants = false;
  bool is_traced = false;  // a debugger is attached to any of its processes
};

// Empty if /proc is missing or belongs to another PID namespace.
ProcessTree inspect_process_tree(pid_t root);

}  // namespace raftcs::sys
