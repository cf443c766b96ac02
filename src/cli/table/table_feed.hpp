// table_feed.hpp: `raftcs table feed`, `follow` and `copy` (docs/operate/change-feed.md).
#pragma once

#include "cli/context.hpp"

namespace tools {

void add_table_feed_commands(CLI::App& table, Context& context);

}  // namespace tools
