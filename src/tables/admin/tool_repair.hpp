// tool_repair.hpp: the commands that change some fields of one row, or delete it.
#pragma once

#include <string_view>

#include "tables/admin/tool_calls.hpp"

namespace raftcs::tables {

inline bool is_repair_command(std::string_view verb) { return verb == "set" || verb == "delete"; }

struct Repair {
  CallResult result;        // its reply is the row from before
  bool is_dry_run = false;  // then the writes are only for checking the limits
};
// `set, table, key, dry run, fields` and `delete, table, key, dry run`.
Repair run_repair(const store::Tree& applied, std::string_view tool_call, const Limits& limits);

}  // namespace raftcs::tables
