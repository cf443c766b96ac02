// sql_follow.hpp: `raftcs sql follow`: changes of rows as others commit them.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "raftcs/context.hpp"

namespace tools {

struct SqlFollowOptions {
  std::vector<std::string> tables;  // none: all
  std::optional<uint64_t> from;     // the version behind which it begins
  uint64_t count = 0;
  double seconds = 0;
};

int follow_tables(const Context& context, const std::string& service,
                  const SqlFollowOptions& options);

}  // namespace tools
