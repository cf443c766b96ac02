// throttle.hpp: delays commands that arrive faster than state files are checkpointed.
//
// While one layer of dirty pages is saved and merged, the next grows, as does the backlog kept in
// memory and in snapshots. If they grow too fast, each checkpoint takes longer than the last. So
// each unit of work delays new commands, longer as dirty pages and backlog grow. Sessions that
// seldom write are exempt (requests/command_intake.cpp).
#pragma once

#include <algorithm>
#include <cstdint>

#include "base/time.hpp"

namespace raftcs::server {

// The throttle applies only while a checkpoint is in progress.
class Throttle {
 public:
  // `due_bytes` is the size of the changed pages at which a checkpoint is due.
  explicit Throttle(uint64_t due_bytes = 1) : due_bytes_(due_bytes) {}

  // Accounts for `took_ns` of execution. There is no delay until `changed_bytes` exceeds twice
  // `due_bytes`.
  void worked(DurationNs took_ns, uint64_t changed_bytes, Mono now) {
    const double excess = static_cast<double>(changed_bytes) / static_cast<double>(due_bytes_) - 2;
    if (excess > 0) wait(kSlope * excess * static_cast<double>(took_ns), now);
  }
  // Accounts for `bytes` of new commands. There is no delay while the backlog, `kept_bytes`, is at
  // most free_bytes(). At twice that size, free_bytes() are admitted per second; at three times, a
  // quarter as much.
  void given(uint64_t bytes, uint64_t kept_bytes, Mono now) {
    const auto free = static_cast<double>(free_bytes());
    const double excess = static_cast<double>(kept_bytes) / free - 1;
    if (excess > 0) wait(excess * excess * static_cast<double>(bytes) / free * kNsPerSecond, now);
  }
  // Like given(), for a follower's backlog. A follower whose checkpoints hang must not stop the
  // cluster, so a sixteenth of free_bytes() per second is always admitted.
  void given_to_follower(uint64_t bytes, uint64_t kept_bytes, Mono now) {
    given(bytes, std::min(kept_bytes, kFollowerFreesMax * free_bytes()), now);
  }
  uint64_t free_bytes() const { return std::max<uint64_t>(due_bytes_ / 4, 1); }
  void saved() { until_ = Mono(); }
  Mono until() const { return until_; }

 private:
  static constexpr double kSlope = 4;  // delay per unit of work, for each excess `due_bytes`
  static constexpr DurationNs kMaxNs = 5 * kNsPerSecond;
  static constexpr uint64_t kFollowerFreesMax = 5;

  void wait(double time_ns, Mono now) {
    const auto more_ns = static_cast<DurationNs>(std::min<double>(time_ns, kMaxNs));
    until_ = std::min(std::max(until_, now) + more_ns, now + kMaxNs);
  }

  uint64_t due_bytes_;
  Mono until_;
};

}  // namespace raftcs::server
