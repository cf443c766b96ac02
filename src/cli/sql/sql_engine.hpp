// sql_engine.hpp: `raftcs sql upgrade-engine` moves the SQL services to another SQLite.
#pragma once

#include "cli/context.hpp"

namespace tools {

void add_upgrade_engine_command(CLI::App& sql, Context& context);

// Runs after `raftcs service upgrade`. Behaviour version 6 changes the last bit of some math
// results, and version 10 changes Django's arithmetic on durations.
void rebuild_math_indexes(const Context& context, const Json& upgrade);

}  // namespace tools
