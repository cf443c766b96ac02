// peer_limits.hpp: the size of the frames with log entries that a member accepts.
#pragma once

#include <algorithm>

#include "wire/codec.hpp"

namespace raftcs::wire {

// No setting lowers this below the default. An entry may hold a reply or a transaction of 16 MiB,
// and a member that refused it could never get past it.
inline Limits peer_limits(Limits limits) {
  limits.frame_bytes_max = std::max(limits.frame_bytes_max, Limits().frame_bytes_max);
  return limits;
}

}  // namespace raftcs::wire
