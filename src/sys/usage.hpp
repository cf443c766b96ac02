// usage.hpp: the memory of this process's descendants, and the disk space of a file.
#pragma once

#include <cstdint>
#include <string>

namespace raftcs::sys {

struct ChildUsage {
  uint64_t processes = 0;
  // Without shared memory, which holds the tables that this process maps too.
  uint64_t resident_bytes = 0;
};

ChildUsage child_usage();  // reads /proc; zeros without it

// Of a file, or of a directory with its contents, where hard links count once. 0 if it is gone.
uint64_t allocated_bytes(const std::string& path);

}  // namespace raftcs::sys
