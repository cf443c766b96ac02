// skips.hpp: `raftcs service skip` for a decoupled service.
//
// Any replica may have executed the commands and served a query from the result, even if the
// leader's has not. So the leader first asks every member with a replica. A member that has served
// no such query also promises to serve none until the log has the entry's outcome. Without all of
// these promises the skip needs --force.
//
// Threads: none.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <string>
#include <vector>

#include "server/core/waiting_calls.hpp"
#include "server/decoupled/replicas.hpp"

namespace raftcs::server {

class Skips {
 public:
  Skips(NodeState& node, Clients& clients, Replicas& replicas);

  void request(const AdminOrigin& origin, const nlohmann::json& args);  // requires: serving
  void receive(NodeId from, const wire::PeerSkip& message);
  void fence_stored(const FenceStored& done);
  void tick(Mono now);
  Mono next() const { return poll_at_; }

 private:
  struct Skip {
    std::string name;
    ServiceNum service;
    Index entry;
    std::vector<NodeId> awaited;
    Mono deadline;
    Status needs_force(const std::string& reason) const;
  };
  Status check(const Skip& skip, bool force) const;
  void finish(const AdminOrigin& origin, const Skip& skip, bool force);
  void consider(NodeId leader, wire::PeerSkip message);
  void answer(NodeId leader, const wire::PeerSkip& message);
  void send(NodeId to, const wire::PeerSkip& message);

  NodeState& node_;
  Clients& clients_;
  Replicas& replicas_;
  WaitingCalls<Skip> waiting_;
  Mono poll_at_ = Mono::never();
};

}  // namespace raftcs::server
