// key_usage.hpp: how much room the idempotency keys of a service take.
#pragma once

#include <cstdint>

#include "base/strong_id.hpp"

namespace raftcs::rsm {

// A service gets no further key once it holds this many times the room that is left. So the largest
// one is refused first, and small ones continue. Logs depend on this number.
constexpr uint64_t kKeyBytesPerFreeByte = 16;

struct KeyUsage {
  ServiceNum service{};
  uint64_t count = 0, bytes = 0;
  uint64_t keep_ms = 0;  // as an admin has set it; 0: the default
  uint64_t oldest_age_ms = 0;
  uint64_t bytes_per_second = 0;          // added in the last minutes
  uint64_t lasting_bytes_per_second = 0;  // the lowest rate of three periods of five minutes
};

}  // namespace raftcs::rsm
