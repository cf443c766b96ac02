// lists.hpp: lists sessions and services for administration. The apply thread builds the lists,
// because there may be 100,000 sessions.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <string>
#include <vector>

#include "server/core/waiting_calls.hpp"
#include "server/services/offers.hpp"
#include "server/services/service_facts.hpp"
#include "server/sessions/session_table.hpp"

namespace raftcs::server {

class Lists {
 public:
  Lists(NodeState& node, Clients& clients, SessionTable& sessions, Offers& offers);

  void ask(const AdminOrigin& origin, ApplyList::What what, const nlohmann::json& args);
  void listed(const Listed& listed);
  void turn();  // posts the deferred requests once the initial services exist
  std::function<std::vector<ServiceFacts>()> service_facts;

 private:
  struct List {
    ApplyList::What what = ApplyList::What::sessions;
    bool whole = false;    // fetch further pages until all sessions are listed
    bool members = false;  // include the versions that each member's plugins support
    bool is_local = false;
    std::string json = "[";
  };
  void sessions_listed(const Listed& listed, List* list);
  void services_listed(uint64_t token, const std::vector<rsm::ServiceInfo>& services,
                       const OffersByType& offers);

  NodeState& node_;
  Clients& clients_;
  SessionTable& sessions_;
  Offers& offers_;
  WaitingCalls<List> lists_;
  std::vector<ApplyList> early_;  // service lists deferred until the initial services exist
};

}  // namespace raftcs::server
