// query_clock.hpp: keeps the time that linearizable queries of table services see current.
//
// A query's `now_ms` is the time of the last applied entry. Only a committed time is the same on
// all members and survives a failover. So if the log is idle, the leader commits an empty entry
// during the query's read round, and the query waits for both. While queries keep coming, it logs
// one ahead and none waits. Queries that ignore the time cause no entry
// (tables/worker/time_use.hpp).
//
// Threads: none.
#pragma once

#include "server/reads/time_wait.hpp"
#include "server/sessions/proposals.hpp"

namespace raftcs::server {

class QueryClock {
 public:
  QueryClock(const NodeState& node, Proposals& proposals) : node_(node), proposals_(proposals) {}

  // Call this before the iteration's proposals leave, if queries that may read the time wait for
  // the next round. Returns what they must wait for in addition.
  TimeWait refresh();
  // The same for services that read the time of day. nullopt: it is current, or cannot be logged.
  std::optional<TimeWait> refresh_time_of_day();

 private:
  const NodeState& node_;
  Proposals& proposals_;
  TimeWait wait_;  // the latest
};

}  // namespace raftcs::server
