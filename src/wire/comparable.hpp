// comparable.hpp: a canonical encoding of commands, independent of the client language.
#pragma once

#include <optional>
#include <string>

#include "base/bytes.hpp"

namespace raftcs::wire {

// A command that is a MessagePack array, in its canonical form: its first value, the name, as
// text, all other texts as bytes, and of numbers and lengths one form each. Programs of all
// releases come to the same. Nothing: it is no such array, and is compared byte by byte.
std::optional<std::string> comparable(const Bytes& command);

}  // namespace raftcs::wire
