// checkpoint_lags.hpp: followers report checkpoint lag to the leader.
//
// A member keeps a service's commands in memory until a checkpoint covers them. Only the leader can
// throttle commands (throttle.hpp), so a follower reports its backlog size while it is large, and
// once more afterwards.
//
// Invariant: a report expires after kSaidForNs, so a member that is down causes no throttling.
#pragma once

#include <map>
#include <utility>

#include "server/core/node_state.hpp"

namespace raftcs::server {

class CheckpointLags {
 public:
  explicit CheckpointLags(NodeState& node) : node_(node) {}

  // This member keeps so many bytes of commands; 0: few. Gives when to call it again at the latest.
  Mono tell(ServiceNum service, uint64_t kept_bytes, Mono now);
  // Gives the service that a follower has spoken of; 0: none.
  ServiceNum told(NodeId from, const wire::PeerContact& contact, Mono now);
  uint64_t most_kept_bytes(ServiceNum service, Mono now) const;  // by a follower
  void forget(ServiceNum service) { said_.erase(service); }

 private:
  struct Heard {
    uint64_t kept_bytes = 0;
    Mono at;
  };

  NodeState& node_;
  std::map<ServiceNum, Mono> said_;  // again then
  std::map<std::pair<ServiceNum, NodeId>, Heard> heard_;
};

}  // namespace raftcs::server
