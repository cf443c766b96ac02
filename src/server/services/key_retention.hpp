// key_retention.hpp: the admin verbs for a service's idempotency keys, and their health warning.
//
// Threads: none.
#pragma once

#include <nlohmann/json_fwd.hpp>

#include "server/core/waiting_calls.hpp"
#include "server/sessions/proposals.hpp"

namespace raftcs::server {

class KeyRetention {
 public:
  KeyRetention(NodeState& node, Clients& clients, Proposals& proposals);

  // The verbs service_keys and service_keys_set. Both require: serving.
  void show(const AdminOrigin& origin, const nlohmann::json& args);
  void set(const AdminOrigin& origin, const nlohmann::json& args);
  void applied(const rsm::ApplyOutput& output);  // after NodeState::names is up to date

 private:
  Result<ServiceNum> find_service(const nlohmann::json& args) const;
  std::string name_of(ServiceNum service) const;
  nlohmann::json describe(ServiceNum service) const;
  void update_health();

  NodeState& node_;
  Clients& clients_;
  Proposals& proposals_;
  WaitingCalls<rsm::SetKeyRetention> proposed_;
  bool was_full_ = false;
  Mono reword_at_;  // each new text is logged, so a warning keeps its text for a while
};

}  // namespace raftcs::server
