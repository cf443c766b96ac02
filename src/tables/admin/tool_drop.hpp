// tool_drop.hpp: turns `raftcs table drop` into the writes of a transaction.
//
// The transaction marks a table or a field as dropped, which frees its names at once, and starts a
// sweep (sweep.hpp). Its space or slot is never used again, so nothing reads the data that the
// sweep has yet to reach. No I/O, clock or thread.
#pragma once

#include <string_view>

#include "tables/admin/tool_calls.hpp"

namespace raftcs::tables {

struct DropConditions {
  const Definition* code = nullptr;  // the active code, if this member has it
  Limits limits{};
};

// The call is [drop, table, path of a field or nil, is a dry run], and the reply is the number of
// the table's rows. `applied` must include every earlier transaction, and the code's schema.
CallResult run_drop(const store::Tree& applied, std::string_view tool_call,
                    const DropConditions& conditions);

}  // namespace raftcs::tables
