// unused_settings.hpp: warns of settings `services.NAME.KEY` that no state machine can read.
//
// This is no health condition, because settings normally precede `service create`.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <utility>

#include "server/core/node_state.hpp"

namespace raftcs::server {

class UnusedSettings {
 public:
  explicit UnusedSettings(NodeState& node) : node_(node) {}

  // Requires: the node has caught up once, so that it knows the services.
  void turn() {
    if (node_.identity.witness) return;
    for (const auto& [name, settings] : node_.options.service_settings) {
      if (node_.is_creating_service(name)) continue;
      const auto service = node_.services.find(name);
      std::string_view reason;
      if (service == node_.services.end())
        reason = "no service has that name. Create the service, or correct the name";
      else if (service->second.tables)
        reason = "a table service cannot read settings. Remove them";
      if (std::exchange(reasons_[name], reason) != reason && !reason.empty())
        node_.log_line(RAFTCS_LOG_WARNING,
                       "the settings services." + name + ".* are not used: " + std::string(reason));
    }
  }

 private:
  NodeState& node_;
  std::map<std::string, std::string_view> reasons_;  // as last logged, by service
};

}  // namespace raftcs::server
