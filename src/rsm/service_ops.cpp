// service_ops.cpp: operations that create, change and drop services.
//
// Each operation replies even if it changes nothing, because a caller may be waiting.
#include "rsm/applier.hpp"
#include "rsm/evicted_reply.hpp"
#include "rsm/table_state.hpp"
#include "table_store/imported.hpp"

namespace raftcs::rsm {
namespace {

constexpr const char* kNameRule = "a service's name is 1 to 128 of A-Z a-z 0-9 . - _";

bool is_being_imported(const Service& service) {
  return service.has_tables &&
         store::ImportState::of(store_of(service).tree()).stage != store::ImportStage::done;
}

}  // namespace

Service* Applier::named(const std::string& name) const {
  for (const auto& service : s_.services)
    if (service->name == name) return service.get();
  return nullptr;
}

void Applier::replace(std::shared_ptr<Service> service) {
  const auto at = s_.place_of(service->num);
  if (service->has_tables) s_.changed_tables.insert(service->num);
  s_.services[static_cast<size_t>(at - s_.services.begin())] = std::move(service);
  s_.index_services();
}

const ServiceCapabilities& Applier::capabilities_of(const Service& service) const {
  if (service.capabilities) return *service.capabilities;
  const bool may_be_implied = s_.level >= kLevelWriters && service.apart != nullptr;
  return legacy::capabilities(may_be_implied ? service.type_id : std::string_view());
}

// As track_writers(), for an inline service. Session starts and ends stay in pairs.
Status Applier::track_callers(Service& service) {
  const bool is_wanted = capabilities_of(service).has(ServiceCapabilities::kOwnSessions);
  if (service.apart != nullptr || is_wanted == service.callers.has_value()) return Status::ok();
  if (is_wanted) {
    service.callers.emplace();
    s_.sessions.for_each([&](const Session& s) { service.callers->insert(s.num); });
    return Status::ok();
  }
  for (const Session* session : s_.sessions.sorted()) RCS_TRY(meet_caller(service, *session));
  service.callers.reset();
  return Status::ok();
}

Status Applier::meet_caller(Service& service, const Session& session) {
  if (!service.callers->insert(session.num).second) return Status::ok();
  RCS_TRY(flush());
  return session_hook(&service, "session_started", service.type->session_started, session, 0);
}

Status Applier::on(const CreateService& op, uint64_t* outcome) {
  const bool records = s_.level >= kLevelCapabilities && !op.tables;
  ServiceCreated created;
  created.name = op.name;
  created.type = op.type;
  const Service* taken = named(op.name);
  if (taken != nullptr && taken->type_id == op.type) {  // a repeated request
    created.num = taken->num;
    created.apply_version = taken->apply_version;
    created.tables = taken->has_tables;
    created.apart = taken->apart != nullptr;
    created.existed = true;
  } else if (taken != nullptr) {
    created.refused = "service '" + op.name + "' exists and is of type '" + taken->type_id + "'";
  } else if (!is_service_name(op.name)) {
    created.refused = kNameRule;
  } else if (!is_type_id(op.type)) {
    created.refused = "a type's id is 1 to 128 of a-z 0-9 . - _";
  } else if (s_.services.size() >= kServicesMax) {
    created.refused = "the cluster has as many services as it allows";
  } else if (op.tables && s_.level < kLevelTables) {
    created.refused = "table services need feature level 7";
  } else if (op.exported && s_.level < kLevelImports) {
    created.refused = "importing a service needs feature level 8";
  } else if (op.exported && s_.sessions.size() > store::kSessionAliasesMax) {
    created.refused = "a service cannot be imported while over a million sessions are open";
  }
  if (created.refused.empty() && !created.existed && op.apart) {
    auto service = std::make_shared<Service>();
    service->name = op.name;
    service->type_id = op.type;
    service->apply_version = created.apply_version = op.apply_version;
    service->num = created.num = ServiceNum(++s_.services_made);
    if (records) service->capabilities = op.capabilities;
    begin_apart(*service);
    created.apart = true;
    if (s_.level >= kLevelReplyModes)
      service->apart->early_until = op.early_replies ? kAlwaysEarly : Index();
    s_.services.push_back(std::move(service));
    s_.index_services();
  } else if (created.refused.empty() && !created.existed) {
    RCS_ASSIGN(service, op.tables
                            ? open_table_service(op.name, op.type)
                            : open_service(types_, op.name, op.type, op.apply_version, index_));
    RCS_TRY(service->set_level(s_.level, index_));
    if (op.exported) RCS_TRY(begin_import(*service, *op.exported));
    created.tables = op.tables;
    service->num = ServiceNum(++s_.services_made);
    created.num = service->num;
    created.apply_version = op.apply_version;
    created.snapshot_bytes = service->snapshot_bytes;
    s_.services.push_back(service);
    s_.index_services();
    if (op.tables) s_.changed_tables.insert(service->num);
    if (records) service->capabilities = op.capabilities;
    service->callers.emplace();
    RCS_TRY(track_callers(*service));  // by default, this starts each open session for it
  }
  if (const Service* service = s_.service(created.num))
    created.capabilities = service->capabilities;
  *outcome = created.num.value;
  out_->services_created.push_back(std::move(created));
  return Status::ok();
}

Status Applier::on(const RaiseVersion& op, uint64_t* outcome) {
  Service* service = s_.service(op.service);
  if (service == nullptr) return Status::ok();
  if (op.apply_version > service->apply_version && !service->has_tables) {
    if (service->apart != nullptr) {
      give(*service, RaiseVersion{ServiceNum(1), op.apply_version});
    } else if (!TypeNeeds{op.apply_version}.are_met_by(*service->type)) {
      RCS_ASSIGN(moved, move_to_newer_file(types_, *service, op.apply_version, index_));
      service = moved.get();
      replace(std::move(moved));
    }
    service->apply_version = op.apply_version;
    *outcome = op.apply_version;
  }
  if (op.capabilities && s_.level >= kLevelCapabilities && !service->has_tables &&
      op.apply_version == service->apply_version) {
    service->capabilities = op.capabilities;
    track_writers(*service);
    RCS_TRY(track_callers(*service));
    RCS_TRY(pass_time_of_day(*service));
  }
  out_->versions_raised.push_back(
      {service->num, service->apply_version, index_, service->capabilities});
  return Status::ok();
}

// An operation is never proposed before its level is in force, and would have no effect then.
// Replicas of all releases that know the operation agree on that.
Status Applier::on(const RaiseLevel& op, uint64_t* outcome) {
  if (op.level > kLevelMax)
    return Status(RAFTCS_ERR_VERSION_MISMATCH,
                  "entry " + to_string(index_) + " raises the cluster to level " +
                      std::to_string(op.level) +
                      ", and this release of raftcs supports levels up to " +
                      std::to_string(kLevelMax) + ": upgrade this node");
  if (s_.level < kLevelFileCount && op.level >= kLevelFileCount) {
    // What can fail comes first, because the operation is then repeated.
    for (const auto& service : s_.services) RCS_TRY(service->set_level(op.level, index_));
    for (const auto& service : s_.services)
      if (service->apart != nullptr) give(*service, RaiseLevel{kLevelFileCount});
  }
  if (s_.level < kLevelEvictedReplies && op.level >= kLevelEvictedReplies)
    for (const auto& service : s_.services)
      if (service->apart != nullptr) give(*service, RaiseLevel{kLevelEvictedReplies});
  if (s_.level < kLevelQuota && op.level >= kLevelQuota) introduce_quota(op.level);
  if (s_.level < kLevelKeyStore && op.level >= kLevelKeyStore)
    s_.names.use_store([this](ServiceNum num) { return s_.service(num) != nullptr; });
  s_.level = std::max(s_.level, op.level);
  for (const auto& service : s_.services) track_writers(*service);
  *outcome = s_.level;
  out_->levels_raised.push_back({s_.level, index_});
  return Status::ok();
}

// The service's stored pushes are still delivered, and its cached replies are kept.
Status Applier::on(const DropService& op, uint64_t* outcome) {
  const auto at = s_.place_of(op.service);
  if (s_.level < kLevelServices || at == s_.services.end()) return Status::ok();
  refuse_open(**at);
  s_.names.store.drop(op.service);
  s_.services.erase(at);
  s_.index_services();
  ++s_.service_changes;
  *outcome = op.service.value;
  out_->services_dropped.push_back({op.service, index_});
  return Status::ok();
}

Status Applier::on(const RenameService& op, uint64_t* outcome) {
  Service* service = s_.service(op.service);
  if (s_.level < kLevelServices || service == nullptr) return Status::ok();
  ServiceRenamed renamed{service->num, service->name, {}, index_};
  if (const Service* taken = named(op.name); taken != nullptr && taken != service)
    renamed.refused = "there is a service '" + op.name + "' already";
  else if (!is_service_name(op.name))
    renamed.refused = kNameRule;
  else if (is_being_imported(*service))
    renamed.refused = "its import is not complete; repeat 'raftcs service import' first";
  if (renamed.refused.empty() && (service->apart != nullptr || service->has_tables)) {
    if (!service->has_tables) give(*service, RenameService{ServiceNum(1), op.name});
    service->name = renamed.name = op.name;
    ++s_.service_changes;
    *outcome = op.service.value;
  } else if (renamed.refused.empty() && op.name != service->name) {
    RCS_ASSIGN(moved, carry_over(types_, *service, op.name, index_));
    renamed.name = op.name;
    ++s_.service_changes;
    replace(std::move(moved));
    *outcome = op.service.value;
  }
  out_->services_renamed.push_back(std::move(renamed));
  return Status::ok();
}

Status Applier::on(const SetReplyMode& op, uint64_t* outcome) {
  Service* service = s_.service(op.service);
  if (s_.level < kLevelReplyModes || service == nullptr) return Status::ok();
  if (service->apart != nullptr) {
    service->apart->early_until =
        op.early_replies ? kAlwaysEarly : std::min(service->early_until(), index_);
    *outcome = op.service.value;
  }
  out_->reply_modes_set.push_back({op.service, service->apart != nullptr, index_});
  return Status::ok();
}

}  // namespace raftcs::rsm
