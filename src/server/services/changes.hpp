// changes.hpp: the verbs that drop or rename a service, or set its reply mode.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <string>

#include "server/core/waiting_calls.hpp"
#include "server/sessions/proposals.hpp"

namespace raftcs::server {

class ServiceChanges {
 public:
  ServiceChanges(NodeState& node, Clients& clients, Proposals& proposals);

  // Verbs. Require: serving.
  void drop(const AdminOrigin& origin, const nlohmann::json& args);
  void rename(const AdminOrigin& origin, const nlohmann::json& args);
  void set_reply_mode(const AdminOrigin& origin, const nlohmann::json& args);

  void measured(const Measured& measured);

  // These keep NodeState::services in step with the applied log.
  void restored(const Restored& state);
  void update_table(const rsm::ApplyOutput& output);
  void dropped(const rsm::ServiceDropped& dropped);
  void renamed(const rsm::ServiceRenamed& renamed);
  void reply_mode_set(const rsm::ReplyModeSet& set);

 private:
  struct Change {
    rsm::ServiceInfo service;  // the service at the time of the request
    std::string to;            // the new name; empty for a drop
  };

  NodeState& node_;
  Clients& clients_;
  Proposals& proposals_;
  WaitingCalls<Change> proposed_;
  WaitingCalls<rsm::ServiceInfo> measures_;     // dry runs of a drop
  WaitingCalls<rsm::ServiceInfo> reply_modes_;  // each holds the requested mode
};

}  // namespace raftcs::server
