// element_names.hpp: refuses code that reorders the named elements of a tuple.
//
// A record that is a key or an item of a set is stored as a tuple, by position. If two of its
// fields had the same type and changed places, each would read the other's value. So the schema
// remembers the names. They are in its doc string, which release 0.5 accepts and ignores.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "tables/definition.hpp"

namespace raftcs::tables {

// Returns the names to store: those of `code`, and the `stored` ones of all other tuples.
// Requires: the tables are bound.
Result<std::string> bind_element_names(std::string_view stored, const std::vector<Table>& code);

}  // namespace raftcs::tables
