// index_fields.hpp: finds the fields that an index declares, and encodes the values of a lookup.
#pragma once

#include <string>
#include <string_view>

#include "tables/types/keys.hpp"

namespace raftcs::tables {

// Sets the types and the layout. That is only valid if the table is bound.
Status resolve_index(const Table& table, TableIndex* index);
// For all indexes. It also finds their tables.
Status resolve_indexes(Definition* code);
std::string text_of(const TableIndex& index);  // "unique jobs(state, due)"

// Appends to `prefix`. A value is an array of leading fields, which the key of a row may follow, or
// a scalar for the first field.
Result<KeyRange> index_range_of(const Table& table, const TableIndex& index,
                                const std::string& prefix, const raftcs_range_t& range);
// The entries with this value of all fields. The range is empty if one of them is absent.
Result<KeyRange> unique_range_of(const Table& table, const TableIndex& index,
                                 const std::string& prefix, std::string_view value);

}  // namespace raftcs::tables
