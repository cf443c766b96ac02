// services.hpp: administration verbs that create services and list plugins (services.cpp).
#pragma once

#include <map>
#include <nlohmann/json_fwd.hpp>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "server/core/waiting_calls.hpp"
#include "server/services/offers.hpp"
#include "server/sessions/pending_bootstrap.hpp"
#include "server/sessions/proposals.hpp"

namespace raftcs::server {

// Returns the service with this name, or an error that says why there is none.
Result<rsm::ServiceInfo> service_named(const NodeState& node, const std::string& name);
// The capabilities to log for a service, unless it has them already.
std::optional<rsm::ServiceCapabilities> capabilities_to_record(const NodeState& node,
                                                               const rsm::ServiceInfo& service);
// Call before proposing these capabilities. It logs the time of day for a service that asks for it.
Status prepare_capabilities(const std::optional<rsm::ServiceCapabilities>& capabilities,
                            Proposals& proposals);
// Refuses `service skip`, which only a deterministic service needs.
Status check_can_skip(const rsm::ServiceInfo& service);
Status check_service_name(const std::string& name);  // validates the name for a new service

class Services {
 public:
  Services(NodeState& node, Clients& clients, Proposals& proposals, Offers& offers);

  void try_first();  // on becoming the serving leader: creates a new cluster's initial services
  void lost_leadership();
  // Verbs. create requires: serving.
  void create(const AdminOrigin& origin, const std::string& name, const std::string& type,
              const std::optional<rsm::ExportedService>& exported = {});
  void list_plugins(const AdminOrigin& origin);
  void skip(const AdminOrigin& origin, const nlohmann::json& args);  // CallWatch::skip

  // A new cluster is creating its services, or waits for an initial member in order to.
  bool is_bootstrapping() const { return pending_ || node_.is_creating_services(); }
  void turn();  // asks the members about the services that wait to be created
  void tick();  // stops waiting for the initial decoupled services
  Mono next() const { return held_until_; }
  void tried(ServicesTried&& done);
  void created(const rsm::ServiceCreated& created);
  void restored(const std::vector<rsm::SessionInfo>& sessions);
  void sessions_changed(const rsm::ApplyOutput& output);
  void answer_lists();  // answers the pending plugin lists with the files known so far

  std::function<void(PluginFile*)> describe_plugin;  // adds what its services know

 private:
  struct Creation;
  bool is_new_cluster() const;  // and below the highest level
  void raise_level(const MemberOffers& members);
  void ask_for(uint64_t token, Creation* creation);
  void reported(uint64_t token, const OffersByType& offers);
  Result<rsm::CreateService> plan(Creation* creation, const OffersByType& offers);
  rsm::CreateService creation_of(const std::string& name, const std::string& type,
                                 uint32_t version) const;
  bool runs_apart(const std::string& type) const;
  void prepare(const rsm::CreateService& op);
  Status check_descriptors(const rsm::CreateService& op) const;
  Status check_mappable(const rsm::CreateService& op, const ServicesTried& done) const;
  void keep_named(std::map<std::string, std::string>* wanted) const;
  Result<uint32_t> version_for(const std::string& name, const std::string& type,
                               const MemberOffers& offers);
  void forget_first();
  void ask_for_first();
  void first_reported(const OffersByType& offers);
  void report_silent(const MemberOffers& members);
  void tried_first(ServicesTried& done);
  void propose_first();
  void let_clients_wait(bool wait);
  void await_late_members();
  void late_members_reported(const OffersByType& offers);
  void tried_late(ServicesTried& done);
  void not_made(const std::string& name, const Status& why);
  std::string plugins_json() const;
  FieldsOf<Services>& initial() { return node_.edit(Owner<Services>()); }

  NodeState& node_;
  Clients& clients_;
  Proposals& proposals_;
  Offers& offers_;
  enum class Stage : uint8_t {
    waiting,  // for turn(), and until a new cluster has created its initial services
    tried,
    proposed
  };
  struct Creation {
    std::string name, type;
    Stage stage = Stage::waiting;
    std::string not_asked;  // members that may lack its plugin
    std::optional<rsm::ExportedService> exported{};
  };
  WaitingCalls<Creation> creations_;
  std::vector<rsm::CreateService> held_;  // initial services that wait for the decoupled ones
  Mono held_until_ = Mono::never();
  // The types of the initial decoupled services by name, from the dry run until the creation.
  std::map<std::string, std::string> starting_;
  MemberOffers address_space_;  // as the members reported it for the latest creation
  WaitingCalls<> lists_;        // of plugins
  // This leader's attempt to plan the initial services.
  struct First {
    uint64_t attempt = 0;
    std::map<std::string, std::string> wanted{};  // types by name, until all members have reported
    bool is_asking = false;
  } first_;
  std::optional<PendingBootstrap> pending_;  // as applied
  // This leader's attempt to finish it.
  struct Late {
    uint64_t attempt = 0;
    bool is_asking = false;  // stays set once the members have reported
    std::set<std::string> on_trial{};
    bool needs_members = true;  // false if this leader recorded it for slow services alone
  } late_;
};

}  // namespace raftcs::server
