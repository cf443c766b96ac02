// stored_schema.hpp: reads and writes the text of a schema (docs/internals/storage-format.md).
//
// Dropped tables and fields stay in it, because rows are stored by the places of the others.
// A schema with those, or with a renamed table, is *extended*. Release 0.5 would misread it, so it
// begins with a line that 0.5 refuses and quotes.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "tables/types/definition.hpp"

namespace raftcs::tables {

// The tables have their spaces, and tuples have the names of their elements.
Result<std::vector<Table>> read_schema(std::string_view text);
// Unless the text equals `before`, it must fit into a transaction of `transaction_bytes`.
Result<std::string> write_schema(const std::vector<Table>& tables, std::string_view before,
                                 uint64_t transaction_bytes);

bool is_extended_schema(std::string_view text);
// A follower must choose the same code as a leader of release 0.9 that keeps a low feature level.
Status check_schema_level(std::string_view before, std::string_view after, uint32_t cluster_level);

}  // namespace raftcs::tables
