// cpu_limit.hpp: how many cores the operating system lets this process use.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

namespace raftcs::sys {

constexpr uint64_t kNoCpuQuota = UINT64_MAX;

// The lowest CPU quota of the process's cgroups and their ancestors, in whole cores, rounded down.
// `root` is prepended to every path. Returns nullopt if the process lacks the resources to read a
// file.
std::optional<uint64_t> cgroup_quota_cores(const std::string& root = {});

// The lower of that quota and the cores in the calling thread's affinity, which new threads
// inherit. Returns at least 1, and 1 if either cannot be determined.
uint64_t usable_cores(const std::string& root = {});

}  // namespace raftcs::sys
