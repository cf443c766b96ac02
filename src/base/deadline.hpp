// deadline.hpp: when a call that waits in a queue is no longer worth starting.
//
// A queue that drops only expired calls starts each one just before its deadline, and so finishes
// none in time. Every queue therefore gives up earlier, if a call is_too_late() and the work
// of its queue does not fit.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string_view>

#include "base/time.hpp"

namespace raftcs {

// Covers a commit, the way to the client, and a busy machine.
constexpr DurationNs kReplyMarginNs = 250 * kNsPerMs;

// The part of that margin which a node cannot measure: the way from and to the client.
constexpr DurationNs kClientTripNs = 20 * kNsPerMs;

constexpr std::string_view kTooLateText =
    "the service is overloaded, so the call could not start in time and has not run. Retry later, "
    "send fewer calls, or allow more time";

struct Deadline {
  Mono since{};  // when the call entered this queue
  Mono at = Mono::never();

  // As in a request, 0 stands for no deadline.
  static Deadline after(uint64_t remaining_ms, Mono now) {
    if (remaining_ms == 0 || remaining_ms > UINT32_MAX) return {.since = now};
    return {.since = now, .at = now + static_cast<DurationNs>(remaining_ms) * kNsPerMs};
  }
  uint64_t remaining_ms(Mono now) const {
    return is_set() ? static_cast<uint64_t>(std::max<DurationNs>((at - now) / kNsPerMs, 1)) : 0;
  }
  bool is_set() const { return at != Mono::never(); }

  // `expected_ns` is how long the call will take once it leaves the queue. That is an estimate, so
  // the call always gets half of its time.
  bool is_too_late(Mono now, DurationNs expected_ns) const {
    return is_set() && at - now <= std::min(kReplyMarginNs + 2 * expected_ns, (at - since) / 2);
  }
  bool fits(Mono now, DurationNs work_ns) const {
    return now + work_ns + std::min(kClientTripNs, (at - since) / 10) < at;
  }
};

}  // namespace raftcs
