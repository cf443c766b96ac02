// checkpoint_lags.hpp: followers report checkpoint lag to the leader.
//
// A member keeps a service's commands in memory until a checkpoint covers them. Only the leader can
// throttle commands (throttle.hpp), so a follower reports its backlog size while it is large, and
// once more afterwards.
//
// Invariant: a report expires after kReportLifetimeNs, so a member that is down causes no
// throttling.
#pragma once

#include <map>
#include <utility>

#include "server/core/node_state.hpp"

namespace raftcs::server {

class CheckpointLags {
 public:
  explicit CheckpointLags(NodeState& node) : node_(node) {}

  // Reports that this member holds `kept_bytes` of commands; 0 means that it does not lag. Returns
  // the time by which it must be called again.
  Mono tell(ServiceNum service, uint64_t kept_bytes, Mono now);
  // Records a follower's report. Returns its service, or 0 if the report is ignored.
  ServiceNum told(NodeId from, const wire::PeerContact& contact, Mono now);
  uint64_t most_kept_bytes(ServiceNum service, Mono now) const;  // the maximum over followers
  void forget(ServiceNum service) { said_.erase(service); }

 private:
  struct Heard {
    uint64_t kept_bytes = 0;
    Mono at;
  };

  NodeState& node_;
  std::map<ServiceNum, Mono> said_;  // when each service's next report is due
  std::map<std::pair<ServiceNum, NodeId>, Heard> heard_;
};

}  // namespace raftcs::server
