// activity.hpp: live activity counters of a service's store.
//
// It holds only numbers, because another process may map the same memory
// (isolated/shared_activity.hpp).
#pragma once

#include <atomic>
#include <cstdint>

namespace raftcs::files {

struct Activity {
  using Number = std::atomic<uint64_t>;
  static_assert(Number::is_always_lock_free);

  Number hits{0};    // page reads served from memory
  Number misses{0};  // page reads served from a file
  Number merges{0};  // checkpoints that were merged
  // The size of the merge in progress, and how much of it is written.
  Number merge_bytes{0}, merged_bytes{0};
  Number heartbeats{0};  // reports that a long command is making progress

  // Continues the totals of `before`. Requires: this object is not in use yet.
  void continue_totals_from(const Activity& before) {
    hits = before.hits.load();
    misses = before.misses.load();
    merges = before.merges.load();
    heartbeats = before.heartbeats.load();
  }
};

}  // namespace raftcs::files
