// tool_indexes.hpp: the calls of tools that list, scan, drop and retry indexes.
#pragma once

#include "table_store/old_tree.hpp"
#include "tables/admin/tool_calls.hpp"
#include "tables/rows/index_catalog.hpp"

namespace raftcs::tables {

// `tables` is the result of stored_tables().
void list_indexes(const store::Tree& tree, const std::vector<Table>& tables, Out* out);

struct ReadableIndex {
  const Table* table = nullptr;
  TableIndex index{};
  std::string prefix{};
};
Result<ReadableIndex> find_ready_index(const store::OldTree& tree, const std::vector<Table>& tables,
                                       std::string_view name);

// [drop_index, name, is a dry run] or [retry_indexes]. The reply is the number of those indexes.
bool is_index_command(std::string_view verb);
CallResult run_index_command(const store::Tree& applied, std::string_view tool_call);

// Whether the index covers this table of a stored schema, and that or one of its fields is dropped.
bool covers_dropped_data(const IndexLayout& layout, const Table& table);

}  // namespace raftcs::tables
