// throttle.hpp: delays commands that arrive faster than state files are checkpointed.
//
// While one layer of dirty pages is saved and merged, the next grows, as does the backlog kept in
// memory and in snapshots. If they grow too fast, each checkpoint takes longer than the last. So
// each unit of work delays new commands, longer as dirty pages and backlog grow. Sessions that
// seldom write are exempt (sessions/requests.cpp).
#pragma once

#include <algorithm>
#include <cstdint>

#include "base/time.hpp"

namespace raftcs::server {

// For the time in which a save is under way.
class Throttle {
 public:
  // `due_bytes`: of changed pages, from which on a save is due.
  explicit Throttle(uint64_t due_bytes = 1) : due_bytes_(due_bytes) {}

  // The service has worked so long. Nobody waits up to twice `due_bytes`.
  void worked(DurationNs took_ns, uint64_t changed_bytes, Mono now) {
    const double excess = static_cast<double>(changed_bytes) / static_cast<double>(due_bytes_) - 2;
    if (excess > 0) wait(kSlope * excess * static_cast<double>(took_ns), now);
  }
  // It was given so many bytes of commands. Nobody waits while free_bytes() are kept. At twice
  // that, as much again may come in a second; at three times, a quarter of it.
  void given(uint64_t bytes, uint64_t kept_bytes, Mono now) {
    const auto free = static_cast<double>(free_bytes());
    const double excess = static_cast<double>(kept_bytes) / free - 1;
    if (excess > 0) wait(excess * excess * static_cast<double>(bytes) / free * kNsPerSecond, now);
  }
  // Likewise, where a follower keeps them. One whose saves hang must not stop the cluster, so a
  // sixteenth of free_bytes() may always come in a second.
  void given_to_follower(uint64_t bytes, uint64_t kept_bytes, Mono now) {
    given(bytes, std::min(kept_bytes, kFollowerFreesMax * free_bytes()), now);
  }
  uint64_t free_bytes() const { return std::max<uint64_t>(due_bytes_ / 4, 1); }
  void saved() { until_ = Mono(); }
  Mono until() const { return until_; }

 private:
  static constexpr double kSlope = 4;  // times the work, for each `due_bytes` more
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
