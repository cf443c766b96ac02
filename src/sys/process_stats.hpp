// process_stats.hpp: operating system statistics for this process.
#pragma once

#include <cstdint>

namespace raftcs::sys {

struct ProcessStats {  // 0: not known
  double cpu_seconds = 0;
  double start_time_seconds = 0;  // since 1970
  uint64_t resident_bytes = 0;
  uint64_t virtual_bytes = 0;
  uint64_t open_descriptors = 0;
  uint64_t descriptors_max = 0;
};

// Reads files of /proc.
ProcessStats process_stats();

}  // namespace raftcs::sys
