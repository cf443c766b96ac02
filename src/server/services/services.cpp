// services.cpp: creates services, on request and when a cluster is bootstrapped.
//
// Invariant: nothing is proposed that this or any reachable replica could not apply. A failing
// operation halts every replica permanently, so the apply thread does a dry run (ApplyTryServices).
// A member without the plugin halts at that entry, so one more failure would stop the cluster.
#include "server/services/services.hpp"

#include <algorithm>
#include <format>

#include "base/mutant.hpp"
#include "server/admission/refusal.hpp"
#include "server/core/admin_json.hpp"
#include "server/services/address_space.hpp"

namespace raftcs::server {
namespace {

using nlohmann::json;

constexpr size_t kServicesWaitingMax = 256;
constexpr size_t kPluginListsMax = 256;
// Reserved tokens, used in place of a caller's. Tokens of plugin lists have the top bit set.
constexpr uint64_t kAutoServices = 0;
constexpr uint64_t kOfLists = uint64_t{1} << 63;
constexpr uint64_t kLateServices = kOfLists - 1;
// How long members may take to report their plugins. A member first loads a new file, which starts
// its interpreter or virtual machine. Those of a new cluster may still be starting.
constexpr DurationNs kCreatePatienceNs = 4 * kNsPerSecond;
constexpr DurationNs kFirstPatienceNs = 3 * kNsPerSecond;
constexpr DurationNs kClientsWaitNs = 30 * kNsPerSecond;  // for a late member, under one leader
// How long the initial services wait for the dry run of the decoupled ones. Without this limit, a
// plugin that hangs would block all of them.
constexpr DurationNs kFirstHeldNs = 5 * kNsPerSecond;
// A decoupled service holds 4 descriptors from its start, 5 more from its first concurrent query,
// and some for the duration of a checkpoint or transfer.
constexpr uint64_t kDescriptorsPerService = 11;
constexpr uint64_t kDescriptorsForClients = 128;  // also for peers, the log and snapshots

// The name of the service that a new cluster creates for a type.
std::string name_for(const std::string& type) { return type.substr(type.rfind('.') + 1); }

// An import may replace a service of its type that has continued since the export. As after a
// restore, the microseconds since 1970 exceed every transaction number that this one has used.
uint64_t head_floor(const NodeState& node, const std::string& type) {
  const bool has_sibling = std::ranges::any_of(
      node.services, [&type](const auto& each) { return each.second.type == type; });
  if (!has_sibling || !node.environment.wall_ms) return 0;
  return static_cast<uint64_t>(std::max<int64_t>(node.environment.wall_ms(), 0)) * 1000;
}

bool has_silent(const MemberOffers& members) {
  return std::ranges::any_of(members, [](const MemberOffer& m) { return !m.told; });
}

Status check_all_reported(const MemberOffers& members) {
  if (!has_silent(members)) return Status::ok();
  return {RAFTCS_ERR_BAD_STATE,
          std::format("a new cluster creates no service until all its members have reported their "
                      "versions, and {}. Start that member, or run 'raftcs member remove ID'",
                      who_was_not_asked(members))};
}

bool has_unreachable(const MemberOffers& members) {
  return std::ranges::any_of(members, [](const MemberOffer& m) { return !m.told && !m.heard; });
}

}  // namespace

Services::Services(NodeState& node, Clients& clients, Proposals& proposals, Offers& offers)
    : node_(node),
      clients_(clients),
      proposals_(proposals),
      offers_(offers),
      creations_(clients, AnsweredBy::leader, kServicesWaitingMax,
                 "too many services are being created",
                 {RAFTCS_ERR_DROPPED, "the node stopped leading before the change was applied"}),
      lists_(clients, AnsweredBy::node, kPluginListsMax, "too many list requests are in progress") {
}

Status check_service_name(const std::string& name) {
  const bool is_good = std::all_of(name.begin(), name.end(), [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') || c == '_' || c == '-' || c == '.';
  });
  if (is_good && !name.empty() && name.size() <= 64) return Status::ok();
  return {RAFTCS_ERR_INVALID_ARGUMENT, "a service name is 1 to 64 of a-z, 0-9, '_', '-', '.'"};
}

Result<rsm::ServiceInfo> service_named(const NodeState& node, const std::string& name) {
  const auto service = node.services.find(name);
  if (service != node.services.end()) return service->second;
  if (node.is_creating_service(name))
    return Status(RAFTCS_ERR_BUSY, "a new cluster is creating the service");
  return Status(RAFTCS_ERR_NOT_FOUND,
                "there is no service '" + name + "'; see: raftcs service list");
}

std::optional<rsm::ServiceCapabilities> capabilities_to_record(const NodeState& node,
                                                               const rsm::ServiceInfo& service) {
  if (!node.environment.capabilities_of) return std::nullopt;
  rsm::ServiceCapabilities declared = node.environment.capabilities_of(service.type);
  if (declared == service.capabilities.value_or(rsm::ServiceCapabilities())) return std::nullopt;
  return declared;
}

Status prepare_capabilities(const std::optional<rsm::ServiceCapabilities>& capabilities,
                            Proposals& proposals) {
  if (!capabilities || !capabilities->has(rsm::ServiceCapabilities::kTimeOfDay) ||
      proposals.refresh_time_of_day())
    return Status::ok();
  return {RAFTCS_ERR_BUSY, std::string(describe_refusal(Refusal::unknown_time).text)};
}

// A new service has no command in flight, and gets none until the leader knows the time.
void Services::prepare(const rsm::CreateService& op) {
  (void)prepare_capabilities(op.capabilities, proposals_);
}

Status check_can_skip(const rsm::ServiceInfo& service) {
  if (!service.tables) return Status::ok();
  return {RAFTCS_ERR_INVALID_ARGUMENT,
          "'service skip' does not apply to the table service '" + service.name +
              "': a call that fails has no effect and halts nothing. To correct a method, deploy "
              "a new file"};
}

void Services::forget_first() {
  initial().first_services.clear();
  held_.clear();
  held_until_ = Mono::never();
  starting_.clear();
  first_ = {first_.attempt + 1};
}

void Services::lost_leadership() {
  if (first_.wanted.empty()) return;
  forget_first();
  report_silent({});
}

// In a new cluster, creates one service for each type found here. Dropped services are not
// recreated.
void Services::try_first() {
  forget_first();
  initial().initial_decoupled.clear();
  late_ = {late_.attempt + 1};
  if (pending_) let_clients_wait(true);
  if (!node_.options.auto_services || node_.services_made != 0 || !node_.environment.list_plugins)
    return;
  std::map<std::string, std::string> wanted;
  for (const PluginFile& file : node_.environment.list_plugins())
    for (const std::string& type : file.types) wanted.emplace(name_for(type), type);
  keep_named(&wanted);
  for (const auto& [name, type] : wanted) initial().first_services.insert(name);
  first_.wanted = std::move(wanted);
}

// A silent member may run the previous release, or have older plugins. Without its report, services
// would get old rules and behaviours for good, and these can lose data (RC-12).
void Services::ask_for_first() {
  first_.is_asking = true;
  std::vector<std::string> types{kAddressSpaceOffer, rsm::kLevelType};
  for (const auto& [name, type] : first_.wanted) types.push_back(type);
  offers_.ask(std::move(types), kFirstPatienceNs, Offers::Absent::wait,
              [this, attempt = first_.attempt](const OffersByType& offers, Mono) {
                if (attempt == first_.attempt) first_reported(offers);
              });
}

void Services::first_reported(const OffersByType& offers) {
  first_.is_asking = false;
  const MemberOffers& members = offers.at(rsm::kLevelType);
  report_silent(members);
  if (has_unreachable(members))
    for (const auto& [origin, asked] :
         creations_.take_if([](const Creation& c) { return c.stage == Stage::waiting; }))
      clients_.answer(origin, check_all_reported(members));
  if (has_silent(members) && !RCS_MUTANT("RC-12")) return;  // turn() asks again
  if (node_.services_made != 0) return forget_first();
  address_space_ = offers.at(kAddressSpaceOffer);
  raise_level(members);
  ApplyTryServices job{kAutoServices, {}};
  for (const auto& [name, type] : std::exchange(first_.wanted, {})) {
    if (const Result<uint32_t> version = version_for(name, type, offers.at(type)))
      job.wanted.push_back(creation_of(name, type, *version));
    else
      not_made(name, version.status());
  }
  node_.out.apply.push_back(std::move(job));
}

void Services::report_silent(const MemberOffers& members) {
  node_.set_warning(Trouble::bootstrap, check_all_reported(members),
                    "this node no longer waits for the initial members");
}

// Requires: the cluster is new.
void Services::raise_level(const MemberOffers& members) {
  const uint32_t level = highest_of_all(members);
  if (level > node_.cluster_level) proposals_.add_alone(rsm::RaiseLevel{level});
}

// Whether a new service of this type is decoupled, so that its faults delay no other service
// (replicas.hpp).
bool Services::runs_apart(const std::string& type) const {
  return node_.environment.runs_apart && node_.environment.runs_apart(type);
}

// The trial clears `early_replies` unless the type requests them.
rsm::CreateService Services::creation_of(const std::string& name, const std::string& type,
                                         uint32_t version) const {
  rsm::CreateService op{name, type, version, runs_apart(type), true};
  op.capabilities = capabilities_to_record(node_, {{}, name, type});
  return op;
}

// Services open some descriptors only when they are used, so the present count is not enough.
Status Services::check_descriptors(const rsm::CreateService& op) const {
  if (!node_.environment.process_stats) return Status::ok();
  const sys::ProcessStats process = node_.environment.process_stats();
  uint64_t services = 1;
  for (const auto& [name, service] : node_.services)
    if (service.type == op.type || service.has(rsm::ServiceCapabilities::kEngine) ||
        service.tables || runs_apart(service.type))
      ++services;
  (void)creations_.has([&services](const Creation& c) {
    if (c.stage == Stage::proposed) ++services;
    return false;
  });
  const uint64_t needed = std::max(kDescriptorsForClients + services * kDescriptorsPerService,
                                   process.open_descriptors + kDescriptorsForClients / 2);
  if (process.descriptors_max == 0 || needed <= process.descriptors_max) return Status::ok();
  return {RAFTCS_ERR_RESOURCE_LIMIT,
          "service '" + op.name + "' was not created: with it the leader needs " +
              std::to_string(needed) + " file descriptors, and its limit is " +
              std::to_string(process.descriptors_max) +
              ". Raise the limit on every member (ulimit -n, LimitNOFILE), or drop a service"};
}

// A service that is not created yet is missing from the members' reports.
Status Services::check_mappable(const rsm::CreateService& op, const ServicesTried& done) const {
  if (!op.tables) return Status::ok();
  uint64_t existing = 0;
  uint64_t added = 0;
  for (const auto& [name, service] : node_.services)
    if (service.tables) ++existing;
  for (const auto& [other, status] : done.tried)
    if (other.tables && &other <= &op) ++added;
  (void)creations_.has([&added](const Creation& c) {
    if (c.stage == Stage::proposed) ++added;
    return false;
  });
  return check_address_space(address_space_, op.name, existing, added);
}

void Services::keep_named(std::map<std::string, std::string>* wanted) const {
  const std::vector<std::string>& names = node_.options.first_services;
  if (names.empty()) return;
  std::erase_if(*wanted, [&](const auto& service) {
    return std::find(names.begin(), names.end(), service.first) == names.end();
  });
  for (const std::string& name : names)
    if (wanted->count(name) == 0)
      node_.log_line(RAFTCS_LOG_WARNING, "server.auto_services names '" + name +
                                             "', and no plugin here has a type of that name");
}

Result<uint32_t> Services::version_for(const std::string& name, const std::string& type,
                                       const MemberOffers& offers) {
  if (const std::string lacking = who_lacks_type(offers); !lacking.empty())
    return Status(RAFTCS_ERR_PLUGIN_LOAD,
                  "service '" + name + "' would stop members that cannot run it: " + lacking +
                      " '" + type + "'. Put its file there, then: raftcs service create " + name +
                      " " + type);
  Result<uint32_t> version = first_version(type, offers);
  if (version && *version < highest_of_any(offers))
    node_.log_line(RAFTCS_LOG_INFO, "service '" + name + "' starts with behaviour version " +
                                        std::to_string(*version) +
                                        ", because not every member has a higher one: " +
                                        who_lacks(offers, highest_of_any(offers)) +
                                        ". Later: raftcs service upgrade " + name);
  return version;
}

void Services::not_made(const std::string& name, const Status& why) {
  initial().first_services.erase(name);
  initial().initial_decoupled.erase(name);
  starting_.erase(name);
  node_.log_line(RAFTCS_LOG_WARNING, "no service is created: " + why.text());
}

void Services::create(const AdminOrigin& origin, const std::string& name, const std::string& type,
                      const std::optional<rsm::ExportedService>& exported) {
  constexpr uint64_t kExportedNumberMax = uint64_t{1} << 53;  // JSON is exact up to here
  if (exported && (exported->id == 0 || !exported->next_session ||
                   std::max(exported->head, exported->next_session.value) > kExportedNumberMax))
    return clients_.answer(origin, {RAFTCS_ERR_INVALID_ARGUMENT,
                                    "give id, head and next_session as the export has them"});
  if (const Status good = check_service_name(name); !good.is_ok())
    return clients_.answer(origin, good);
  (void)creations_.add(origin, {name, type, Stage::waiting, {}, exported});
}

void Services::ask_for(uint64_t token, Creation* creation) {
  creation->stage = Stage::tried;
  std::vector<std::string> types{creation->type};
  if (creation->type != kAddressSpaceOffer) types.emplace_back(kAddressSpaceOffer);
  if (is_new_cluster()) types.emplace_back(rsm::kLevelType);
  offers_.ask(std::move(types), kCreatePatienceNs, Offers::Absent::skip_soon,
              [this, token](const OffersByType& offers, Mono) { reported(token, offers); });
}

void Services::reported(uint64_t token, const OffersByType& offers) {
  Creation* creation = creations_.find(token);
  if (creation == nullptr) return;
  // This node is still loading the plugin, and so are the others.
  if (std::ranges::any_of(offers.at(creation->type), [this](const MemberOffer& m) {
        return m.id == node_.identity.node && !m.told;
      })) {
    creation->stage = Stage::waiting;
    return;
  }
  const Result<rsm::CreateService> op = plan(creation, offers);
  if (!op) return clients_.answer(creations_.take(token)->origin, op.status());
  node_.out.apply.push_back(ApplyTryServices{token, {*op}});
}

bool Services::is_new_cluster() const {
  return node_.cluster_level < rsm::kLevelMax && (pending_ || node_.services_made == 0);
}

// A new cluster settles its feature level before it creates a service.
Result<rsm::CreateService> Services::plan(Creation* creation, const OffersByType& offers) {
  const std::string &name = creation->name, &type = creation->type;
  if (is_new_cluster() && offers.contains(rsm::kLevelType)) {
    RCS_TRY(check_all_reported(offers.at(rsm::kLevelType))
                .with_context("service '" + name + "' was not created"));
    raise_level(offers.at(rsm::kLevelType));
  }
  RCS_ASSIGN(version, version_for(name, type, offers.at(type)));
  creation->not_asked = who_was_not_asked(offers.at(type));
  address_space_ = offers.at(kAddressSpaceOffer);
  return creation_of(name, type, version);
}

void Services::turn() {
  if (!first_.wanted.empty() && !first_.is_asking && node_.serving()) ask_for_first();
  if (pending_ && !late_.is_asking && starting_.empty() && node_.serving() &&
      !node_.is_creating_services())
    await_late_members();
  // The initial services are created only in a cluster without services, so no other service may be
  // created before them.
  if (creations_.empty() || node_.is_creating_services()) return;
  for (auto& [origin, asked] :
       creations_.take_if([](const Creation& c) { return c.stage == Stage::waiting; })) {
    if (node_.services.contains(asked.name))
      clients_.answer(
          origin, {RAFTCS_ERR_ALREADY_EXISTS, "service '" + asked.name + "' already exists"}, {});
    else if (const uint64_t token = creations_.add(origin, std::move(asked)); token != 0)
      ask_for(token, creations_.find(token));
  }
}

// All initial services are proposed together. If the leader crashed between two of them, the rest
// would never be created, because the next leader sees a cluster that has services.
void Services::tried_first(ServicesTried& done) {
  if (!node_.serving() || (node_.services_made != 0 && !done.in_own_process)) return forget_first();
  ApplyTryServices apart{kAutoServices, {}, true};
  for (auto& [op, status] : done.tried) {
    if (done.in_own_process && !node_.initial_decoupled.contains(op.name))
      continue;  // an earlier term's
    if (status.is_ok()) status = check_mappable(op, done);
    if (status.is_ok()) prepare(op);
    if (!status.is_ok()) {
      not_made(op.name, status);
    } else if (op.apart && !done.in_own_process) {
      initial().first_services.erase(op.name);
      initial().initial_decoupled.insert(op.name);
      starting_.emplace(op.name, op.type);
      apart.wanted.push_back(op);
    } else {
      held_.push_back(op);
    }
  }
  if (apart.wanted.empty()) return propose_first();
  initial().initial_decoupled_deadline = node_.now + kFirstPatienceNs;
  // If no initial service is held, users can create their own after that deadline.
  held_until_ = held_.empty() ? node_.initial_decoupled_deadline : node_.now + kFirstHeldNs;
  node_.out.apart.push_back({ServiceNum(), std::move(apart)});
}

// Other services now come first, so the log must name the slow ones for the next leader.
void Services::tick() {
  late_.needs_members = pending_.has_value();
  std::set<std::string> types;
  for (const auto& [name, type] : starting_) types.insert(type);
  if (!pending_ && node_.serving())
    proposals_.add(PendingBootstrap::record(types, node_.environment.random->uuid()));
  propose_first();
}

void Services::propose_first() {
  held_until_ = Mono::never();
  const auto creations = std::exchange(held_, {});
  if (node_.serving()) proposals_.add_together(creations);
}

// --- a pending bootstrap ------------------------------------------------------------------------
//
// Whichever member leads finishes it when all have reported what they support. Release 0.10 also
// recorded one for a silent initial member, and created services at low versions meanwhile.

void Services::restored(const std::vector<rsm::SessionInfo>& sessions) {
  pending_.reset();
  for (const rsm::SessionInfo& session : sessions)
    if (!pending_) pending_ = PendingBootstrap::of(session.num, session.id, session.capabilities);
}

void Services::sessions_changed(const rsm::ApplyOutput& output) {
  for (const rsm::SessionStarted& session : output.sessions_started)
    if (!pending_) pending_ = PendingBootstrap::of(session.num, session.id, session.capabilities);
  for (const rsm::SessionEnded& session : output.sessions_ended) {
    if (!pending_ || pending_->session != session.num) continue;
    let_clients_wait(false);
    pending_.reset();
  }
}

// Clients of a pending service either retry until it exists, or fail with the reason.
void Services::let_clients_wait(bool wait) {
  for (const std::string& type : pending_->types) {
    const std::string name = name_for(type);
    if (wait && !node_.services.contains(name))
      initial().initial_decoupled.insert(name);
    else
      initial().initial_decoupled.erase(name);
  }
}

void Services::await_late_members() {
  late_.is_asking = true;
  if (!late_.needs_members) return proposals_.add(rsm::CloseSession{pending_->session});
  std::vector<std::string> types(pending_->types.begin(), pending_->types.end());
  types.insert(types.end(), {kAddressSpaceOffer, rsm::kLevelType});
  offers_.ask(std::move(types), kFirstPatienceNs, Offers::Absent::wait,
              [this, attempt = late_.attempt](const OffersByType& offers, Mono) {
                if (attempt == late_.attempt && pending_) late_members_reported(offers);
              });
}

void Services::late_members_reported(const OffersByType& offers) {
  const MemberOffers& members = offers.at(rsm::kLevelType);
  let_clients_wait(!has_unreachable(members) || node_.now - node_.serving_since < kClientsWaitNs);
  if (!node_.serving() || has_silent(members)) {
    late_.is_asking = false;
    return;
  }
  raise_level(members);
  address_space_ = offers.at(kAddressSpaceOffer);
  ApplyTryServices job{kLateServices, {}};
  for (const std::string& type : pending_->types) {
    const std::string name = name_for(type);
    const bool exists = node_.services.contains(name);
    if (!exists && node_.services_changed) continue;  // it may have been dropped
    const Result<uint32_t> version = version_for(name, type, offers.at(type));
    if (version) {
      job.wanted.push_back(creation_of(name, type, *version));
      late_.on_trial.insert(name);
    } else if (!exists) {
      not_made(name, version.status());
    }
  }
  if (job.wanted.empty()) return proposals_.add(rsm::CloseSession{pending_->session});
  node_.out.apply.push_back(std::move(job));
}

void Services::tried_late(ServicesTried& done) {
  if (!node_.serving()) late_ = {late_.attempt + 1};  // turn() starts over
  if (!pending_ || late_.on_trial.empty()) return;
  for (auto& [op, status] : done.tried) {
    if (status.is_ok()) prepare(op);
    if (const auto made = node_.services.find(op.name); made != node_.services.end()) {
      const rsm::ServiceInfo& service = made->second;
      if (status.is_ok() && service.type == op.type && service.apply_version < op.apply_version)
        proposals_.add_alone(rsm::RaiseVersion{service.num, op.apply_version, op.capabilities});
    } else if (!status.is_ok()) {
      not_made(op.name, status);
    } else if (const Status mappable = check_mappable(op, done); !mappable.is_ok()) {
      not_made(op.name, mappable);
    } else if (op.apart && !done.in_own_process) {
      node_.out.apart.push_back({ServiceNum(), ApplyTryServices{kLateServices, {op}, true}});
      continue;
    } else {
      proposals_.add(op);
    }
    late_.on_trial.erase(op.name);
  }
  if (late_.on_trial.empty()) proposals_.add(rsm::CloseSession{pending_->session});
}

void Services::tried(ServicesTried&& done) {
  if (done.token == kLateServices) return tried_late(done);
  if (done.token == kAutoServices) return tried_first(done);
  if (done.token >= kOfLists) {
    if (const auto list = lists_.take(done.token - kOfLists))
      clients_.answer(list->origin, Status::ok(), plugins_json());
    return;
  }
  Creation* creation = creations_.find(done.token);
  if (creation == nullptr || done.tried.empty()) return;
  auto& [op, status] = done.tried.front();
  op.exported = creation->exported;
  if (op.exported) op.exported->head = std::max(op.exported->head, head_floor(node_, op.type));
  if (status.is_ok() && op.exported && !op.tables)
    status = {RAFTCS_ERR_UNSUPPORTED, "the type '" + op.type + "' is not a table service here"};
  if (status.is_ok() && (op.apart || op.tables)) status = check_descriptors(op);
  if (status.is_ok()) status = check_mappable(op, done);
  if (status.is_ok() && node_.serving()) prepare(op);
  if (status.is_ok() && op.apart && !done.in_own_process)
    return node_.out.apart.push_back({ServiceNum(), ApplyTryServices{done.token, {op}, true}});
  const auto is_proposed = [&name = op.name](const Creation& c) {
    return c.stage == Stage::proposed && c.name == name;
  };
  if (status.is_ok() && creations_.has(is_proposed))  // both callers would get one result
    status = {RAFTCS_ERR_BUSY, "the service '" + op.name + "' is being created already"};
  // PLUGIN_LOAD tells the caller that nothing was applied: the service does not exist.
  if (status.code() == RAFTCS_ERR_PLUGIN_FAILED) status = {RAFTCS_ERR_PLUGIN_LOAD, status.text()};
  if (!status.is_ok()) return clients_.answer(creations_.take(done.token)->origin, status, {});
  creation->stage = Stage::proposed;
  proposals_.add(op);
}

void Services::created(const rsm::ServiceCreated& created) {
  initial().first_services.erase(created.name);
  initial().initial_decoupled.erase(created.name);
  starting_.erase(created.name);
  const auto asked = creations_.take_if(
      [&](const Creation& c) { return c.stage == Stage::proposed && c.name == created.name; });
  if (asked.empty()) return;
  const Creation& creation = asked.front().about;
  json reply{{"name", created.name},
             {"type", created.type},
             {"number", created.num.value},
             {"version", created.apply_version}};
  if (!creation.not_asked.empty()) reply["not_asked"] = creation.not_asked;
  Status status;
  if (!created.num)
    status = {RAFTCS_ERR_ALREADY_EXISTS, created.refused};
  else if (created.type != creation.type)  // another caller has just created it
    status = {RAFTCS_ERR_ALREADY_EXISTS,
              "service '" + created.name + "' already exists, of type '" + created.type + "'"};
  clients_.answer(asked.front().origin, status, text_of(reply));
}

// --- plugins ------------------------------------------------------------------------------------

void Services::skip(const AdminOrigin& origin, const nlohmann::json& args) {
  const std::string name = text_arg(args, "name");
  const Index index(number_arg(args, "index"));
  if (name.empty() || !index || node_.environment.calls == nullptr)
    return clients_.answer(origin, {RAFTCS_ERR_INVALID_ARGUMENT,
                                    "service_skip needs \"name\" and \"index\" of an entry"});
  if (const auto service = node_.services.find(name); service != node_.services.end())
    if (const Status can = check_can_skip(service->second); !can.is_ok())
      return clients_.answer(origin, can);
  const SkipWish wish{flag_arg(args, "dry_run"), flag_arg(args, "hold"),
                      node_.has(Trouble::stalled)};
  clients_.answer(origin, node_.environment.calls->skip(name, index, wish), "{}");
}

// A scan for new files comes first. If applying is stalled, the reply lists the known ones.
void Services::list_plugins(const AdminOrigin& origin) {
  if (node_.has(Trouble::stalled)) return clients_.answer(origin, Status::ok(), plugins_json());
  if (const uint64_t token = lists_.add(origin); token != 0)
    node_.out.apply.push_back(ApplyTryServices{token + kOfLists, {}});
}

void Services::answer_lists() { lists_.answer_all(Status::ok(), plugins_json()); }

std::string Services::plugins_json() const {
  json reply = json::array();
  if (node_.environment.list_plugins)
    for (PluginFile& f : node_.environment.list_plugins()) {
      if (describe_plugin) describe_plugin(&f);
      reply.push_back({{"file", f.file},
                       {"name", f.name},
                       {"version", f.version},
                       {"types", f.types},
                       {"state", f.state},
                       {"isolated", f.isolated},
                       {"error", f.error}});
    }
  return text_of(reply);
}

}  // namespace raftcs::server
