// deployments.hpp: the verbs `deployments` and `deployment_accept`. Both require: serving.
//
// Threads: none.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <string>

#include "server/core/waiting_calls.hpp"
#include "server/tables/table_services.hpp"

namespace raftcs::server {

class Deployments {
 public:
  Deployments(NodeState& node, Clients& clients, TableServices& services);

  void list(const AdminOrigin& origin, const nlohmann::json& args);
  void accept(const AdminOrigin& origin, const nlohmann::json& args);
  void answer_accepted();  // after the services' step

 private:
  struct Acceptance {
    ServiceNum service;
    std::string digest;
  };
  Result<ServiceNum> table_service_named(const nlohmann::json& args) const;

  NodeState& node_;
  Clients& clients_;
  TableServices& services_;
  WaitingCalls<Acceptance> proposed_;
};

}  // namespace raftcs::server
