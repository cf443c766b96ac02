// pin_limit.hpp: decides when the old states that readers have pinned take too much memory.
//
// It watches one limit of a member. No I/O, clock or thread.
#pragma once

#include <cstdint>

#include "base/time.hpp"

namespace raftcs::server {

struct MemoryRoom {
  uint64_t free_bytes = 0;
  uint64_t limit_bytes = 0;  // 0: unknown

  // Covers what the node allocates between two reviews, and what the kernel needs for it.
  uint64_t reserve_bytes() const;
};

// How soon to measure again, so that the node cannot allocate this much in between.
DurationNs review_interval_ns(uint64_t spare_bytes);

class PinLimit {
 public:
  struct Verdict {
    bool warns = false;
    bool ends_oldest = false;
    DurationNs review_in_ns = 0;
  };

  // `kept_bytes` would be free without the readers that may be ended.
  Verdict review(MemoryRoom room, uint64_t kept_bytes);

 private:
  // The memory of an ended reader is reused before it returns to the system. So the next reader
  // ends only if the free memory falls further.
  uint64_t ends_below_bytes_ = UINT64_MAX;
  bool warns_ = false;
};

}  // namespace raftcs::server
