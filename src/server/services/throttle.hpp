// throttle.hpp: commands wait when they change state files faster than these are saved.
//
// While one layer of changed pages is saved and merged, the next one grows. If it grows faster,
// each layer is larger than the one before, and so are the space on the disk and the time of a
// restart. So from twice the size at which a layer is due, new commands wait after each piece of
// work, the longer the larger it is. No command waits for the whole save.
#pragma once

#include <algorithm>
#include <cstdint>

#include "base/time.hpp"

namespace raftcs::server {

class Throttle {
 public:
  // The service has worked so long, and its last save is not done.
  void worked(DurationNs took_ns, uint64_t changed_bytes, uint64_t due_bytes, Mono now) {
    const double excess = static_cast<double>(changed_bytes) / static_cast<double>(due_bytes) - 2;
    if (excess <= 0) return;
    const double wait_ns = std::min<double>(kSlope * excess * static_cast<double>(took_ns), kMaxNs);
    until_ = std::min(std::max(until_, now) + static_cast<DurationNs>(wait_ns), now + kMaxNs);
  }
  Mono until() const { return until_; }

 private:
  static constexpr double kSlope = 4;  // times the work, for each `due_bytes` more
  static constexpr DurationNs kMaxNs = kNsPerSecond;

  Mono until_;
};

}  // namespace raftcs::server
