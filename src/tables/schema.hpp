// schema.hpp: the stored schema of a service, and rows as one version of its code sees them.
//
// The schema only grows: tables, fields, names of fields, defaults and the values of enumerations
// are added, and nothing else changes. A stored record is an array with one slot for each field,
// in the order of their addition. It ends early if it was written before the later fields existed.
#pragma once

#include <string>
#include <string_view>

#include "tables/definition.hpp"

namespace raftcs::tables {

// Matches the code's tables and fields with those of the schema, and notes their places in `code`.
// Returns the schema with the code's additions. An incompatibility names its table and field.
// A changed schema must fit into a transaction of `transaction_bytes`.
Result<std::string> bind(std::string_view schema, Definition* code,
                         uint64_t transaction_bytes = store::kValueBytesMax);

// These two require a bound type. `value` is canonical.
void from_stored(const Type& type, std::string_view stored, Out* out);
// Fields that the code does not know keep what they have in `replaced`, which may be empty.
void to_stored(const Type& type, std::string_view value, std::string_view replaced, Out* out);

}  // namespace raftcs::tables
