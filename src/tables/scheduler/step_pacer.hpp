// step_pacer.hpp: shares an evaluator's time between calls and the steps of builds and sweeps.
//
// No call runs from the start of a step until it is applied. So while calls arrive, a step is
// followed by a pause of five times that length.
#pragma once

#include <algorithm>

#include "base/time.hpp"

namespace raftcs::tables {

class StepPacer {
 public:
  void calls_ran(Mono now) { busy_until_ = now + kPauseMaxNs; }
  void step_proposed(Mono now, bool is_urgent) {
    proposed_at_ = now;
    pause_factor_ = is_urgent ? 0 : kPauseFactor;
  }
  // Returns whether a step has ended. Waiting calls must then start before the next one.
  bool drained(Mono now) {
    if (proposed_at_ == Mono::never()) return false;
    pause_until_ = now + std::clamp(pause_factor_ * (now - proposed_at_), kNsPerMs, kPauseMaxNs);
    proposed_at_ = Mono::never();
    return true;
  }
  Mono next_step_at() const { return std::min(pause_until_, busy_until_); }

 private:
  static constexpr DurationNs kPauseMaxNs = kNsPerSecond;
  static constexpr int64_t kPauseFactor = 5;

  int64_t pause_factor_ = kPauseFactor;
  Mono proposed_at_ = Mono::never();
  Mono pause_until_, busy_until_;
};

}  // namespace raftcs::tables
