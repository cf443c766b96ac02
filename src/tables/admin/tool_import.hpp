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
// Refuses like check_rows. With the reply, a tool can compare the rows of different calls. It has
// an array for each row: the hash of its key, then the name of each unique index in which the row
// has a value, and the hash of that value. A hash is two numbers.
CallResult identify_rows(const store::Tree& applied, In* rows, const Limits& limits);

// The call is [advance, number, is a dry run]. Every later transaction gets a higher number.
// The number nil stands for the microseconds since 1970, to which a restore jumps.
CallResult run_advance(uint64_t head, std::string_view tool_call, Clocks now);

}  // namespace raftcs::tables
