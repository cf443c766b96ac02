// comparable.hpp: a canonical encoding of commands, independent of the client language.
#pragma once

#include <optional>
#include <string>

#include "base/bytes.hpp"

namespace raftcs::wire {

// Returns the canonical form of a command that is a MessagePack array: its first value, the name,
// as a string, all other strings as binary, and each number and length in one fixed form. All
// releases produce the same bytes. Returns nullopt for other commands, which are compared byte by
// byte.
std::optional<std::string> comparable(const Bytes& command);

// The same form, in which the contents of maps are canonical too, and sorted by their keys.
std::optional<std::string> comparable_with_sorted_maps(const Bytes& command);
// False if the command has no map, or is no array. The two forms are then equal.
bool has_map(const Bytes& command);

}  // namespace raftcs::wire
