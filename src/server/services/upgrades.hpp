// upgrades.hpp: the administration verb that raises a service's behaviour version (upgrades.cpp).
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <string>

#include "server/core/waiting_calls.hpp"
#include "server/services/offers.hpp"
#include "server/sessions/proposals.hpp"

namespace raftcs::server {

class Upgrades {
 public:
  Upgrades(NodeState& node, Clients& clients, Proposals& proposals, Offers& offers);

  // The verb service_upgrade. Requires: serving.
  void upgrade(const AdminOrigin& origin, const nlohmann::json& args);
  void raised(const rsm::VersionRaised& raised);
  // Warns in health of services whose code needs a capability that the log has not recorded.
  void tick();
  Mono next() const { return check_at_; }

 private:
  struct UpgradeRequest {
    rsm::ServiceInfo service;  // the service at the time of the request
    uint32_t version = 0;      // 0: the highest that all members have
    bool dry_run = false;
    MemberOffers offers;
  };
  using Call = WaitingCalls<UpgradeRequest>::Call;
  void told(const Call& call);
  void answer(const Call& call, const Status& status, uint32_t version, Index index = {});

  NodeState& node_;
  Clients& clients_;
  Proposals& proposals_;
  Offers& offers_;
  WaitingCalls<UpgradeRequest> asked_, proposed_;
  const Index log_at_start_;
  Mono check_at_;
};

}  // namespace raftcs::server
