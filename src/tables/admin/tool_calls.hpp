// tool_calls.hpp: what the calls of `raftcs table` share (docs/internals/table-services.md).
//
// The node answers them from the stored schema, so they never reach the service's code.
#pragma once

#include <string_view>
#include <vector>

#include "table_store/tree.hpp"
#include "tables/types/batch.hpp"
#include "tables/types/definition.hpp"

namespace raftcs::tables {

// No MessagePack value begins with c1. So no method call does, and a tool's call has only one
// spelling that an access check must know.
constexpr std::string_view kToolMark = "\xc1raftcs.tables/1";
inline bool is_tool_call(std::string_view payload) { return payload.starts_with(kToolMark); }
std::string_view tool_verb(std::string_view tool_call);
std::string_view tool_arguments(std::string_view tool_call);  // the values after the verb
inline bool begins_export(std::string_view payload) {
  return is_tool_call(payload) && tool_verb(payload) == "export";
}

// As code would see them that declares every stored field. Nothing that was dropped is in them.
Result<std::vector<Table>> stored_tables(const store::Tree& tree);
Result<std::vector<Table>> stored_tables(std::string_view schema);
Result<const Table*> find_table(const std::vector<Table>& tables, std::string_view name);
uint64_t stored_row_count(const store::Tree& tree, const Table& table);

CallResult tool_count(uint64_t count, Bytes writes = {});  // a success whose reply is that number
Status malformed_tool_call();
// Its code is the negated status, and its reply is [number, text].
CallResult tool_refusal(const Status& why, uint64_t number = 0);

}  // namespace raftcs::tables
