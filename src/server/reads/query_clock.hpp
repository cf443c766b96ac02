// query_clock.hpp: keeps the time that linearizable queries of table services see current.
//
// A query's `now_ms` is the time of the last applied entry. Only a committed time is the same on
// all members and survives a failover. So if the log is idle, the leader commits an empty entry
// before it takes a read index. While queries keep coming, it logs one ahead and none waits.
// Queries that ignore the time cause no entry (tables/worker/time_use.hpp).
//
// Threads: none.
#pragma once

#include "server/sessions/proposals.hpp"

namespace raftcs::server {

class QueryClock {
 public:
  QueryClock(const NodeState& node, Proposals& proposals) : node_(node), proposals_(proposals) {}

  // Call this before the iteration's proposals leave. `is_read`: such queries wait for a round.
  void step(bool is_read);
  bool holds_round() const { return held_until_ != Mono::never(); }
  Mono next() const { return held_until_; }

 private:
  const NodeState& node_;
  Proposals& proposals_;
  Index awaited_;  // the round waits until this entry is committed, or until `held_until_`
  Mono held_until_ = Mono::never();
};

}  // namespace raftcs::server
