// code_leadership.hpp: moves leadership to a voter that has better code for the table services.
//
// Each transfer either activates a deployment or lowers the number of services that the leader
// cannot serve, or keeps that number and relieves a drained leader. None raises that number, and a
// drained voter takes over only if that lowers it. So leadership settles.
//
// Threads: none.
#pragma once

#include <vector>

#include "server/tables/deployer.hpp"

namespace raftcs::server {

class CodeLeadership {
 public:
  explicit CodeLeadership(NodeState& node) : node_(node) {}

  void began_serving() { attempt_ = {}; }
  void consider(const std::vector<Successor>& successors,
                size_t running_services);  // those of all services

 private:
  struct Attempt {  // each one blocks proposals for a while
    NodeId target{};
    DurationNs pause_ns = 0;
    Mono again_at{};
  };

  NodeState& node_;
  Attempt attempt_;
};

}  // namespace raftcs::server
