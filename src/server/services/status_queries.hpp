// status_queries.hpp: the verb service_status, which asks a service for its own status.
//
// It needs no session, so looking at a cluster adds nothing to its log.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <vector>

#include "server/core/waiting_calls.hpp"

namespace raftcs::server {

class StatusQueries {
 public:
  StatusQueries(NodeState& node, Clients& clients);

  void ask(const AdminOrigin& origin, const nlohmann::json& args);
  // Answers its own queries, and removes them.
  void take_results(std::vector<QueryDone>& queries);

 private:
  NodeState& node_;
  Clients& clients_;
  WaitingCalls<> calls_;
};

}  // namespace raftcs::server
