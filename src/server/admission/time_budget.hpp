// time_budget.hpp: admits the calls of one apply thread by the time that they would wait.
//
// A deterministic service must run whatever is logged, so its calls cannot be shed later. The wait
// is forecast from the time that the thread has recently spent on a call. Time on disks and
// networks does not count, because it does not grow with the number of calls.
//
// A value. Threads: none.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <map>

#include "base/deadline.hpp"
#include "base/strong_id.hpp"

namespace raftcs::server {

class TimeBudget {
 public:
  uint64_t commands = 0, queries = 0;  // in flight
  uint64_t calls() const { return commands + queries; }

  // The median ignores a single slow call or pause.
  void ran(uint64_t count, DurationNs took_ns) {
    if (count == 0) return;
    auto& [first, second, third] = samples_ns_;
    samples_ns_ = {second, third, took_ns / static_cast<DurationNs>(count)};
    call_ns_ = std::clamp(third, std::min(first, second), std::max(first, second));
  }

  DurationNs call_ns() const { return call_ns_; }
  DurationNs wait_ns() const { return static_cast<DurationNs>(calls()) * call_ns_; }
  bool is_nearly_idle(DurationNs target_ns) const { return wait_ns() <= target_ns / kSmallShares; }

  // A call needs twice its wait, or a tenth more if that is long. Sessions with little in flight
  // need less to spare, so that greedy ones cannot shut them out.
  bool admits(Deadline deadline, uint64_t own_calls, DurationNs target_ns) const {
    if (is_nearly_idle(target_ns) || target_ns == 0 || !deadline.is_set()) return true;
    const DurationNs ends_in_ns = wait_ns() + call_ns_;
    const DurationNs spare_ns = std::clamp(2 * target_ns, ends_in_ns / 10, ends_in_ns);
    const bool is_modest = static_cast<DurationNs>(own_calls) * call_ns_ < target_ns / kSmallShares;
    return deadline.at - deadline.since >= ends_in_ns + spare_ns / (is_modest ? kSmallShares : 1);
  }

 private:
  static constexpr int kSmallShares = 4;

  std::array<DurationNs, 3> samples_ns_{};
  DurationNs call_ns_ = 0;
};

struct TimeBudgets {
  TimeBudget shared;                           // of all inline services
  std::map<ServiceNum, TimeBudget> decoupled;  // pending calls point into this
};

}  // namespace raftcs::server
