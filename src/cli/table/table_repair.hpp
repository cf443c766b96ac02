// table_repair.hpp: `raftcs table set` and `delete` (docs/operate/tables.md).
#pragma once

#include "cli/context.hpp"

namespace tools {

void add_table_repair_commands(CLI::App& table, Context& context);

}  // namespace tools
