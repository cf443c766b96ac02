// recent_maximum.hpp: the longest of the durations of the last one to two minutes.
#pragma once

#include <algorithm>
#include <utility>

#include "base/time.hpp"

namespace raftcs::server {

class RecentMaximum {
 public:
  void add(DurationNs took_ns, Mono now) {
    if (now >= period_end_) {
      previous_ns_ = std::exchange(current_ns_, 0);
      period_end_ = now + kPeriodNs;
    }
    current_ns_ = std::max(current_ns_, took_ns);
  }
  DurationNs value_ns() const { return std::max(current_ns_, previous_ns_); }

 private:
  static constexpr DurationNs kPeriodNs = 60 * kNsPerSecond;  // so every scrape sees each duration

  Mono period_end_;
  DurationNs current_ns_ = 0, previous_ns_ = 0;
};

}  // namespace raftcs::server
