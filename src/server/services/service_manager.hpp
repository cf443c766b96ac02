// service_manager.hpp: the facade of this folder. Owns its parts and passes the node's events on.
#pragma once

#include <vector>

#include "server/decoupled/replicas.hpp"
#include "server/services/changes.hpp"
#include "server/services/deployments.hpp"
#include "server/services/key_retention.hpp"
#include "server/services/leaders_plugins.hpp"
#include "server/services/levels.hpp"
#include "server/services/lists.hpp"
#include "server/services/memory_quota.hpp"
#include "server/services/offers.hpp"
#include "server/services/plugin_advice.hpp"
#include "server/services/service_facts.hpp"
#include "server/services/services.hpp"
#include "server/services/skips.hpp"
#include "server/services/status_queries.hpp"
#include "server/services/upgrades.hpp"
#include "server/sessions/sessions.hpp"
#include "server/tables/table_services.hpp"
#include "server/transfers/file_transfers.hpp"

namespace raftcs::server {

class ServiceManager {
 public:
  ServiceManager(NodeState& node, Clients& clients, Sessions& sessions, Handover& handover);

  void restored(const Restored& state);
  void applied(ApplyDone& done, Mono now);
  void executed(ServiceNum service, ServiceDone&& done, Mono now);
  void want_timers(Mono now);
  void began_serving();
  void tick(Mono now);
  Mono next() const;
  std::vector<ServiceFacts> facts(Mono now) const;  // ordered by name

  // For administration verbs and peer frames.
  Offers offers;
  Services catalog;
  Upgrades upgrades;
  Levels levels;
  ServiceChanges changes;
  Replicas replicas;
  Skips skips;
  FileTransfers transfers;
  Lists lists;
  StatusQueries statuses;
  LeadersPlugins leaders_plugins;
  TableServices table_services;
  Deployments deployments;
  MemoryQuota quota;
  KeyRetention keys;
  PluginAdvice plugin_advice;

 private:
  void reply(std::vector<QueryDone>& queries);

  NodeState& node_;
  Sessions& sessions_;
  Wishes inline_wishes_;
};

}  // namespace raftcs::server
