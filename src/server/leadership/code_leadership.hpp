// code_leadership.hpp: moves leadership to a voter that has better code for the table services.
//
// Each transfer either activates a deployment or lowers the number of services that the leader
// cannot serve, or keeps that number and relieves a drained leader. None raises that number, and a
// drained voter takes over only if that lowers it. So leadership settles.
//
// Threads: none.
#pragma once

#include <vector>

#include "server/leadership/handover.hpp"

namespace raftcs::server {

// A voter that would serve a service better than this leader, or as well as a drained leader.
struct Successor {
  NodeId id{};
  uint64_t unserved = 0;   // as in its report
  bool activates = false;  // else it has the active code, which the leader lacks
  bool lacks_active = false;
  bool is_drained = false;
};

struct OwnServices {
  size_t running = 0;
  uint64_t undecided = 0;  // see Deployer::is_undecided
};

class CodeLeadership {
 public:
  CodeLeadership(NodeState& node, Handover& handover) : node_(node), handover_(handover) {}

  void consider(const std::vector<Successor>& successors, const OwnServices& services);

 private:
  NodeState& node_;
  Handover& handover_;
};

}  // namespace raftcs::server
