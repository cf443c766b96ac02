// similar_tables.hpp: whether the types of two bound tables suggest that rows move between them.
#pragma once

#include "tables/types/definition.hpp"

namespace raftcs::tables {

// Whether `whole`, or a part of it, has each field that the code knows of a record in `row`.
bool can_take_record(const Type& whole, const Type& row);
bool have_same_rows(const Table& a, const Table& b);  // as the code declares them
// Whether both store a field of one name that the code lacks.
bool share_an_unknown_field(const Table& a, const Table& b);

}  // namespace raftcs::tables
