// pickle.hpp: converts MessagePack to Python's pickle format, for RAFTCS_FETCH_PICKLE.
//
// Python's standard library decodes a pickle in C, and has no decoder for MessagePack. Only opcodes
// that build plain data are written, so loading the result never imports or calls anything.
#pragma once

#include <string>
#include <string_view>

namespace raftcs::tables {

// Appends a pickle of one list. Requires: `values` are canonical values, one after the other.
void append_pickle(std::string_view values, std::string* out);

}  // namespace raftcs::tables
