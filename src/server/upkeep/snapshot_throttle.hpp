// snapshot_throttle.hpp: delays applying while a snapshot is about to use up the memory.
//
// A snapshot keeps the old version of everything that changes before it is written, and it is never
// ended for memory. So the less memory is left, the fewer entries the apply thread gets. The others
// wait in the log (upkeep/apply_feed.hpp), and the event loop continues.
//
// It acts only while the snapshot thread has the snapshot. That thread needs nothing from the apply
// thread, so each delay ends, whatever else holds the memory.
//
// Threads: none.
#pragma once

#include <optional>

#include "server/memory/pin_limit.hpp"
#include "server/upkeep/stall_detector.hpp"

namespace raftcs::server {

class SnapshotThrottle {
 public:
  SnapshotThrottle(NodeState& node, StallDetector& stalls) : node_(node), stalls_(stalls) {}

  void step(bool is_writing);  // in each iteration, before the apply thread gets its jobs
  Mono next() const { return watch_ ? watch_->review_at : Mono::never(); }

 private:
  // One limit of the member, during one snapshot.
  class Limit {
   public:
    uint64_t spare_bytes(MemoryRoom room);  // what the snapshot may still take

   private:
    uint64_t most_free_bytes_ = 0;
  };
  struct Watch {
    Mono reviewed_at, review_at;
    Limit resident{}, address_space{};
    DurationNs delayed_ns = 0;
  };

  void review(Watch& watch);
  void set_warning(const Status& warning);

  NodeState& node_;
  StallDetector& stalls_;
  std::optional<Watch> watch_;  // while a snapshot is written
};

}  // namespace raftcs::server
