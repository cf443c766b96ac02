// activity.hpp: live activity counters of a service's store.
//
// Only numbers, as another process may look at the same memory (isolated/shared_activity.hpp).
#pragma once

#include <atomic>
#include <cstdint>

namespace raftcs::files {

struct Activity {
  using Number = std::atomic<uint64_t>;
  static_assert(Number::is_always_lock_free);

  Number hits{0};    // pages that were in memory when they were read ...
  Number misses{0};  // ... and those that came from a file
  Number merges{0};  // states that were merged
  // Changed pages of the merge that is under way, in bytes, and those of them that are done.
  Number merge_bytes{0}, merged_bytes{0};
  Number heartbeats{0};  // reports that a long command is making progress

  // As if it had done what `before` did. Requires: nobody has begun to use it.
  void go_on_from(const Activity& before) {
    hits = before.hits.load();
    misses = before.misses.load();
    merges = before.merges.load();
    heartbeats = before.heartbeats.load();
  }
};

}  // namespace raftcs::files
