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

}  // namespace raftcs::sys
