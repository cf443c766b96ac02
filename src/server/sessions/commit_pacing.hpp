// commit_pacing.hpp: decides how many entries are in flight between distant members.
//
// Syncs are serialized, so group commit waits for the previous entry. Round trips are not, and
// waiting for one only adds latency. A read round takes the way of a commit without its syncs, so
// the leader times one now and then. If the network takes most of a commit, entries follow each
// other at the distance of one sync.
//
// A busy processor looks like a slow network. So only the fastest recent samples count.
//
// Threads: none.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <optional>
#include <utility>

#include "base/time.hpp"

namespace raftcs::server {

class CommitPacing {
 public:
  static constexpr size_t kEntriesMax = 48;  // in flight; a commit may be slower than the fastest

  // The time between two entries. None: syncs dominate a commit, and group commit decides.
  std::optional<DurationNs> interval_ns() const { return interval_ns_; }

  void committed(DurationNs took_ns) { commit_ns_ = std::min(commit_ns_, took_ns); }

  bool wants_round(Mono now) const { return commit_ns_ != kNone && now >= measure_at_; }
  // Requires: no entry leaves together with the round, or its answer would wait for a sync.
  void round_begins(uint64_t token, Mono now) {
    token_ = token;
    began_ = now;
    measure_at_ = Mono::never();
  }
  void round_ready(uint64_t token, Mono now) {
    if (token != token_) return;
    const DurationNs trip_ns = now - began_;
    if (samples_ == 0) trips_ns_.fill(trip_ns);
    trips_ns_[samples_++ % trips_ns_.size()] = trip_ns;
    const DurationNs commit_ns = std::exchange(commit_ns_, kNone);
    interval_ns_ = interval_for(std::ranges::min(trips_ns_), commit_ns);
    const bool is_changing = !interval_ns_ && interval_for(trip_ns, commit_ns);
    measure_at_ = began_ + (is_changing ? kNsPerSecond / 10 : kNsPerSecond);
  }

 private:
  static constexpr DurationNs kNone = INT64_MAX;
  static constexpr DurationNs kEntryCostNs = kNsPerMs;  // even without a sync
  static constexpr int64_t kEntriesPerCommitMax = 32;

  static std::optional<DurationNs> interval_for(DurationNs trip_ns, DurationNs commit_ns) {
    const DurationNs sync_ns = std::max(commit_ns - trip_ns, kEntryCostNs);
    if (commit_ns < 3 * sync_ns) return std::nullopt;
    return std::max(sync_ns, commit_ns / kEntriesPerCommitMax);
  }

  std::optional<DurationNs> interval_ns_;
  DurationNs commit_ns_ = kNone;  // the fastest since the last round
  std::array<DurationNs, 8> trips_ns_{};
  size_t samples_ = 0;
  uint64_t token_ = 0;
  Mono began_;
  Mono measure_at_;  // never: a round is in flight, and only a lost leadership can fail it
};

}  // namespace raftcs::server
