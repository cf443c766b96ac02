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
  uint64_t lag = 0;            // entries that it lacks; as the leader knows it, and 0 elsewhere
  DurationNs silent_ns = 0;    // likewise; 0: it is heard
  int64_t clock_ahead_ms = 0;  // likewise; 0: as those of the others
  bool witness = false;
  DurationNs unconnected_ns = 0;  // this node has no connection to it; 0: it has one
};

struct MembersFacts {
  std::vector<MemberFacts> members;
  int voters_to_spare = 0;  // that may still be lost, as the leader knows it; 0 elsewhere
};

}  // namespace raftcs::server
