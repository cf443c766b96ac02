// lease_setting.hpp: sets the duration of the leader lease (raft/lease.cpp), and reports its state.
//
// A change is a configuration entry, so it waits for any other one. The call ends when the entry is
// committed and a round has confirmed the lease, because only that shows the round-trip time.
//
// Threads: none.
#pragma once

#include <nlohmann/json_fwd.hpp>

#include "server/core/waiting_calls.hpp"

namespace raftcs::server {

class LeaseSetting {
 public:
  LeaseSetting(NodeState& node, Clients& clients);

  // The verb leader_lease. Requires: serving.
  void set(const AdminOrigin& origin, const nlohmann::json& args, Mono now);
  bool running() const { return !calls_.empty(); }
  void drive(Mono now);  // requires: running()

  nlohmann::json to_json() const;

 private:
  NodeState& node_;
  Clients& clients_;
  WaitingCalls<> calls_;  // they all want `wanted_ns_`
  DurationNs wanted_ns_ = 0;
  Mono deadline_;
};

}  // namespace raftcs::server
