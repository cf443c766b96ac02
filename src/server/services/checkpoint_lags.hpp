// checkpoint_lags.hpp: followers tell the leader when their saves of state files lag.
//
// A member keeps the commands of a service in memory until it has saved what they did. Only the
// leader can make fewer of them come (throttle.hpp), so a follower that keeps much says how much,
// for as long as that lasts, and once more when it is over.
//
// What must hold: what a member has said counts for kSaidForNs only, so one that is gone slows
// nobody down.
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
