// tool_import.hpp: turns the rows of `raftcs table import` into the writes of a transaction.
//
// The same transaction records how many rows of that import are done. So an import that is
// repeated after an interruption writes no row twice. No I/O, clock or thread.
#pragma once

#include <string_view>

#include "tables/admin/tool_calls.hpp"

namespace raftcs::tables {

// Runs a tool's command. `applied` must include every earlier transaction.
CallResult run_tool_command(const store::Tree& applied, std::string_view payload,
                            const Limits& limits);
// Refuses what an import of these rows would refuse, and writes nothing. The reply is the number of
// their keys that the tables lack.
CallResult check_rows(const store::Tree& applied, In* rows, const Limits& limits);

}  // namespace raftcs::tables
