// arguments.hpp: matches the arguments of a call with those that the running code declares.
#pragma once

#include "tables/definition.hpp"

namespace raftcs::tables {

// `in` has the `count` elements of a call that follow the method's name. Appends the canonical
// array of all declared arguments, with defaults for those that the caller has omitted.
Status read_arguments(const Method& method, In* in, size_t count, Out* out);

}  // namespace raftcs::tables
