// call_limit.hpp: how many large calls a transfer keeps in flight. No I/O or clock.
// The library and the command line share it.
//
// More calls fill a long link. On a thin link or a busy server they only queue, ahead of
// keep-alives and towards their timeout. So the limit follows the time that replies take.
#pragma once

#include <algorithm>
#include <cstdint>

namespace raftcs::detail {

class CallLimit {
 public:
  CallLimit(int64_t calls_max, int64_t timeout_ms)
      : calls_max_(calls_max), timeout_ms_(timeout_ms) {}

  int64_t calls() const { return calls_; }

  // `in_flight` counts the calls at the start of the answered one, including itself.
  void answered(int64_t in_flight, int64_t took_ms) {
    constexpr int64_t kGoalMsMax = 2'500;  // well below the timeout of a session
    const int64_t safe_ms = std::min(timeout_ms_ / 4, kGoalMsMax);
    took_ms = std::max<int64_t>(took_ms, 1);
    // A lone call that is slower shows that the route may have become longer.
    shortest_ms_ = in_flight == 1 ? took_ms : std::min(shortest_ms_, took_ms);
    const int64_t fitting = in_flight * std::min(3 * shortest_ms_, safe_ms) / took_ms;
    // Between lone calls the link is idle, and TCP then loses packets in each burst.
    const int64_t fewest = took_ms / in_flight <= safe_ms ? 2 : 1;
    calls_ = std::min({std::max(fitting, fewest), calls_ + 2, calls_max_});
  }
  void restart() { calls_ = 1; }

 private:
  const int64_t calls_max_, timeout_ms_;
  int64_t calls_ = 1, shortest_ms_ = INT64_MAX;
};

}  // namespace raftcs::detail
