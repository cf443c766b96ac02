// cgroups.hpp: finds the cgroups whose limits apply to this process.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace raftcs::sys {

struct Cgroup {
  std::string directory{};
  bool is_version_2 = false;
};

// The process's groups of version 1 or 2 for a controller such as "memory", and their visible
// ancestors. `root` is prepended to every path. Returns nullopt if the process lacks the resources
// to read a file.
std::optional<std::vector<Cgroup>> own_cgroups(std::string_view controller,
                                               const std::string& root);

}  // namespace raftcs::sys
