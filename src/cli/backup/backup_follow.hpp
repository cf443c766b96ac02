// backup_follow.hpp: `raftcs backup --follow`: backups and log archive for point-in-time recovery.
#pragma once

#include <cstdint>
#include <string>

#include "cli/context.hpp"

namespace tools {

struct FollowOptions {
  std::string directory;
  uint32_t keep_days = 0;  // 0: everything
};

// Until it is interrupted.
int follow_log(const Context& context, const FollowOptions& options);

}  // namespace tools
