// majority_clock.hpp: the time of day that most members have, carried on the monotonic clock.
#pragma once

#include <cstdint>
#include <optional>

#include "base/time.hpp"

namespace raftcs::server {

// Wall clocks that are closer than this agree. It is more than the delay of a frame.
constexpr int64_t kClockOffMs = 2000;

class MajorityClock {
 public:
  void set(int64_t wall_ms, Mono now) { epoch_ms_ = wall_ms - now.ns / kNsPerMs; }
  void forget() { epoch_ms_.reset(); }

  // A new leader cannot trust its own clock yet, so timers for a time of day wait for this one.
  void await(Mono until) { awaited_until_ = until; }
  Mono awaited_until() const { return awaited_until_; }
  bool is_awaited(Mono now) const { return !epoch_ms_ && now < awaited_until_; }

  std::optional<int64_t> wall_ms(Mono now) const {
    if (!epoch_ms_) return std::nullopt;
    return *epoch_ms_ + now.ns / kNsPerMs;
  }

  // A timer may run late but not early, so only a clock that is ahead is overruled.
  int64_t timer_wall_ms(int64_t own_wall_ms, Mono now) const {
    const int64_t majority_ms = wall_ms(now).value_or(own_wall_ms);
    return own_wall_ms - majority_ms >= kClockOffMs ? majority_ms : own_wall_ms;
  }

 private:
  std::optional<int64_t> epoch_ms_;  // the time of day at which the monotonic clock was 0
  Mono awaited_until_;
};

}  // namespace raftcs::server
