// element_names.hpp: notices code that reorders the named elements of a tuple.
//
// A record that is a key or an item of a set is stored as a tuple, by position. If two of its
// fields had the same type and changed places, each would read the other's value. So the schema
// remembers the names. They are in its doc string, which the parser otherwise ignores.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "tables/types/definition.hpp"

namespace raftcs::tables {

// Both take the tables of a stored schema.
void read_element_names(std::string_view text, std::vector<Table>* tables);
std::string write_element_names(const std::vector<Table>& tables);

// Describes how `code` would misread this tuple. Empty if no name has moved.
std::string moved_elements(const Type& stored, const Type& code);
// Empty unless several names have changed, which could hide a move.
std::string renamed_elements(const Type& stored, const Type& code);

}  // namespace raftcs::tables
