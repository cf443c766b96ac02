// member_facts.hpp: monitoring data about the members.
#pragma once

#include <string>
#include <vector>

#include "raft/types.hpp"

namespace raftcs::server {

struct MemberFacts {
  NodeId id;
  raft::MemberRole role = raft::MemberRole::voter;
  std::string client_address;
  uint64_t lag = 0;            // entries that the member lacks; 0 except on the leader
  DurationNs silent_ns = 0;    // time unreachable; 0 if reachable, and on followers
  int64_t clock_ahead_ms = 0;  // clock skew; 0 if small, and on followers
  bool witness = false;
  DurationNs unconnected_ns = 0;  // time without a connection to it; 0 if connected
};

struct MembersFacts {
  std::vector<MemberFacts> members;
  int voters_to_spare = 0;  // further voter failures tolerated; 0 except on the leader
};

}  // namespace raftcs::server
