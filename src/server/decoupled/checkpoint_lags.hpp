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

  // Reports that this member holds `backlog_bytes` of commands; 0 means that it does not lag.
  // Returns the time by which it must be called again.
  Mono send_report(ServiceNum service, uint64_t backlog_bytes, Mono now);
  // Records a follower's report. Returns its service, or 0 if the report is ignored.
  ServiceNum on_report(NodeId from, const wire::PeerContact& contact, Mono now);
  uint64_t max_backlog_bytes(ServiceNum service, Mono now) const;  // the maximum over followers
  void forget(ServiceNum service) { next_report_at_.erase(service); }

 private:
  struct Report {
    uint64_t backlog_bytes = 0;
    Mono received_at;
  };

  NodeState& node_;
  std::map<ServiceNum, Mono> next_report_at_;  // only of services that lag on this member
  std::map<std::pair<ServiceNum, NodeId>, Report> reports_;
};

}  // namespace raftcs::server
