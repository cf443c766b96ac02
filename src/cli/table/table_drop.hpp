// table_drop.hpp: `raftcs table drop`, which deletes a table or a field that the code lacks.
#pragma once

#include "cli/context.hpp"

namespace tools {

void add_table_drop_command(CLI::App& table, Context& context);

}  // namespace tools
