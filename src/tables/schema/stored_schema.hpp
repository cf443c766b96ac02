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

}  // namespace raftcs::tables
