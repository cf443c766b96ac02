// table_quota.hpp: `raftcs table quota`, which shows and sets the memory quota of all tables.
#pragma once

#include "cli/context.hpp"

namespace tools {

std::string quota_size_text(const Json& value);  // of a number of bytes, or of null

void add_table_quota_command(CLI::App& table, Context& context);

}  // namespace tools
