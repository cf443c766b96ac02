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

// Takes the place of a digest in a call whose session several users share. Code with a session hook
// refuses the call. Like the names, the mark does not count for an idempotency key.
constexpr std::string_view kSharedSessionMark = "\xd8\x02shares_sessions!";

Bytes without_shared_session_mark(const Bytes& payload);

// The call by position. Returns nullopt unless the payload is a call with one of these marks.
std::optional<Bytes> without_argument_names(const Bytes& payload);

}  // namespace raftcs::wire
