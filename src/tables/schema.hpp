// schema.hpp: the stored schema of a service, and how one version of its code fits it.
//
// The schema only grows: tables, fields, names of fields, defaults and the values of enumerations
// are added, and nothing else changes.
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

// Sets the flags of a type whose slots are set, and whose parts and fields have theirs.
void summarize(Type* type);

}  // namespace raftcs::tables
