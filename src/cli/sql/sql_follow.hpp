// sql_follow.hpp: `raftcs sql follow` prints row changes as they are committed.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "cli/context.hpp"

namespace tools {

struct SqlFollowOptions {
  std::vector<std::string> tables;  // empty means all tables
  std::optional<uint64_t> from;     // start after this version
  uint64_t count = 0;
  double seconds = 0;
};

int follow_tables(const Context& context, const std::string& service,
                  const SqlFollowOptions& options);

}  // namespace tools
