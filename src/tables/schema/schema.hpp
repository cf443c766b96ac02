// schema.hpp: the stored schema of a service, and how one version of its code fits it.
//
// Code adds tables, fields, names, defaults and the values of enumerations, and widens types. None
// of that changes a row. Only an admin removes anything (tool_drop.hpp).
#pragma once

#include <string>
#include <string_view>

#include "tables/types/definition.hpp"

namespace raftcs::tables {

// Matches the code's tables and fields with those of the schema, and notes their places in `code`.
// Returns the schema with the code's additions. An incompatibility names its table and field.
// A changed schema must fit into a transaction of `transaction_bytes`.
//
// Adds to `code->warnings`, and sets `code->hazards`. Storing the result accepts the hazards: the
// same code has none against it.
Result<std::string> bind(std::string_view schema, Definition* code,
                         uint64_t transaction_bytes = store::kValueBytesMax);

// Whether values that are stored as `from` can be declared as `to`, apart from their fields.
bool can_become(const Type& from, const Type& to);

// Sets what a record needs to know of all `stored` fields, also of those that it lacks.
void set_slots(const std::vector<Field>& stored, Type* record);
// Sets the flags of a type whose slots are set, and whose parts and fields have theirs.
void summarize(Type* type);

}  // namespace raftcs::tables
