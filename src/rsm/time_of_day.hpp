// time_of_day.hpp: the time of day as the log defines it, for RAFTCS_SM_TIME_OF_DAY.
//
// It advances with cluster time. Leaders log the difference, because cluster time stands still in
// an outage. If the difference shrinks, the time of day stands still until it has caught up.
#pragma once

#include <algorithm>
#include <cstdint>

#include "base/time.hpp"

namespace raftcs::rsm {

constexpr uint32_t kLevelTimeOfDay = 12;

struct TimeOfDay {
  int64_t epoch_ms = 0;  // Unix time minus cluster time
  int64_t floor_ms = 0;  // the time that services may have seen before the last adjustment

  int64_t unix_ms(LogTime at) const { return std::max(floor_ms, epoch_ms + at.ns / kNsPerMs); }
  // Sums of valid numbers cannot overflow.
  bool is_valid() const {
    constexpr int64_t kMaxMs = int64_t{1} << 60;
    return epoch_ms > -kMaxMs && epoch_ms < kMaxMs && floor_ms >= 0 && floor_ms < 2 * kMaxMs;
  }
  bool operator==(const TimeOfDay&) const = default;
};

}  // namespace raftcs::rsm
