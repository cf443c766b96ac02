// memory_limit.hpp: how much memory the operating system lets this process use.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace raftcs::sys {

constexpr uint64_t kNoMemoryLimit = UINT64_MAX;

// The lowest limit of the process's cgroups, of version 1 or 2, and of their ancestors. `root` is
// prepended to every path. Returns nullopt if the process lacks the resources to read a file.
std::optional<uint64_t> cgroup_memory_limit_bytes(const std::string& root = {});

// What all mappings leave of RLIMIT_AS. Returns nullopt if it cannot be determined at the moment.
std::optional<uint64_t> free_address_space_bytes();

// The limit for data in memory files with this name: the lowest of the machine's memory, the cgroup
// limit, RLIMIT_DATA, RLIMIT_FSIZE, and what other mappings leave of RLIMIT_AS. Returns nullopt if
// it cannot be determined at the moment.
std::optional<uint64_t> memory_limit_bytes(std::string_view memfd_name);

struct MemoryUsage {
  uint64_t used_bytes = 0;
  uint64_t limit_bytes = kNoMemoryLimit;
  const char* source = "";       // what sets the limit, for messages
  bool counts_children = false;  // the memory of child processes is part of `used_bytes`
  bool is_cgroup = false;        // at whose limit the kernel may kill all processes together

  uint64_t free_bytes() const { return used_bytes < limit_bytes ? limit_bytes - used_bytes : 0; }
  double share() const {
    return static_cast<double>(used_bytes) / static_cast<double>(limit_bytes);
  }
};

// The fullest of the machine, the process's cgroups, RLIMIT_AS and RLIMIT_DATA. The first two
// include other processes, but not the page cache. `root` is prepended to every path. Returns
// nullopt if it cannot be determined at the moment.
std::optional<MemoryUsage> memory_usage(const std::string& root = {});

// Of the machine and the process's cgroups, the one with the fewest free bytes. Only these count
// the pages of memory files. Otherwise as memory_usage().
std::optional<MemoryUsage> resident_usage(const std::string& root = {});

}  // namespace raftcs::sys
