// part_size.hpp: the size of the next part of a transfer that has one part in flight.
//
// Heartbeats queue behind a part on the same connection, so a part must cross the link well within
// the election timeout.
#pragma once

#include <algorithm>
#include <cstdint>

#include "base/time.hpp"

namespace raftcs {

// Also the size of the first part. Smaller parts would not help where the disk or latency is slow.
constexpr uint64_t kSmallestPartBytes = 64 << 10;

// The previous part had `bytes`, and its round trip took `took_ns`. Of that, `latency_ns` is due to
// the distance, during which the link is free for heartbeats.
inline uint64_t next_part_bytes(uint64_t bytes, DurationNs took_ns, DurationNs latency_ns,
                                DurationNs election_ns) {
  const DurationNs goal_ns = std::max(election_ns / 2, latency_ns + election_ns / 4);
  const double factor =
      static_cast<double>(goal_ns) / static_cast<double>(std::max<DurationNs>(took_ns, 1));
  return std::max(kSmallestPartBytes,
                  static_cast<uint64_t>(static_cast<double>(bytes) * std::min(factor, 2.0)));
}

}  // namespace raftcs
