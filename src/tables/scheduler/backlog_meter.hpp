// backlog_meter.hpp: notices when queries keep waiting for a free worker.
//
// No I/O, clock or thread.
#pragma once

#include <algorithm>

#include "base/time.hpp"

namespace raftcs::tables {

// A query that takes longer is slow, and a shorter wait needs no further worker.
constexpr DurationNs kQuickQueryNs = 2 * kNsPerMs;

class BacklogMeter {
 public:
  // Call after each step. Delay accumulates during a backlog, and otherwise drains more slowly.
  void observe(bool has_backlog, Mono now) {
    if (now > counts_from_)
      delay_ns_ += now - std::max(counts_from_, observed_at_);
    else if (delay_ns_ > 0)
      delay_ns_ -= std::min(delay_ns_, (now - observed_at_) / kDrainDivisor);
    delay_ns_ = std::min(delay_ns_, 2 * kLastingNs);
    observed_at_ = now;
    counts_from_ = has_backlog ? std::min(counts_from_, now + kQuickQueryNs) : Mono::never();
  }
  bool is_lasting() const { return delay_ns_ >= kLastingNs; }

 private:
  static constexpr DurationNs kLastingNs = 100 * kNsPerMs;
  static constexpr int kDrainDivisor = 10;

  DurationNs delay_ns_ = 0;
  Mono observed_at_;
  Mono counts_from_ = Mono::never();
};

}  // namespace raftcs::tables
