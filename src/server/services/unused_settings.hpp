// unused_settings.hpp: warns of settings `services.NAME.KEY` that no state machine can read.
//
// This is no health condition, because settings normally precede `service create`.
#pragma once

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "server/core/node_state.hpp"

namespace raftcs::server {

class UnusedSettings {
 public:
  explicit UnusedSettings(NodeState& node) : node_(node) {
    if (node.options.service_settings.empty() || node.snapshot_index ||
        node.raft.last_index() > Index(1))
      return;
    // Only the leader knows what the bootstrap has yet to create, so the plugins must tell.
    for (const auto& [name, settings] : node.options.service_settings)
      if (is_created_at_bootstrap(name)) awaited_.insert(name);
  }

  // Requires: the node has caught up once, so that it knows the services.
  void turn() {
    if (node_.identity.witness) return;
    for (const auto& [name, settings] : node_.options.service_settings) {
      if (node_.is_creating_service(name)) continue;
      const auto service = node_.services.find(name);
      if (service != node_.services.end()) awaited_.erase(name);
      if (awaited_.contains(name)) continue;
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
  bool is_created_at_bootstrap(const std::string& name) const {
    const auto& only = node_.options.first_services;
    if (!node_.options.auto_services || !node_.environment.list_plugins ||
        (!only.empty() && !std::ranges::contains(only, name)))
      return false;
    for (const PluginFile& file : node_.environment.list_plugins())
      for (const std::string& type : file.types)
        if (type.substr(type.rfind('.') + 1) == name) return true;
    return false;
  }

  NodeState& node_;
  std::map<std::string, std::string_view> reasons_;  // as last logged, by service
  std::set<std::string> awaited_;  // services that a new cluster is about to create
};

}  // namespace raftcs::server
