// named_call.hpp: a call of a table service that has the names of its arguments.
//
// It is the call by position, with a mark and the array of the names after the method
// (docs/extend/calling-convention.md).
#pragma once

#include <optional>
#include <string_view>

#include "base/bytes.hpp"

namespace raftcs::wire {

// A MessagePack extension, which no argument can be.
constexpr std::string_view kArgumentNamesMark =
    "\xd7\x01"
    "argnames";
constexpr uint32_t kArgumentNamesElements = 2;  // the mark and the array

// The call by position. Returns nullopt for any other payload than a call with names.
std::optional<Bytes> without_argument_names(const Bytes& payload);

}  // namespace raftcs::wire
