// changes.cpp: see changes.hpp.
//
// Services are identified by number, so a request that races with a drop or rename reports what
// happened to the service.
#include "server/services/changes.hpp"

#include <algorithm>
#include <map>
#include <utility>

#include "base/check.hpp"
#include "server/core/admin_json.hpp"
#include "server/services/services.hpp"

namespace raftcs::server {
namespace {

using nlohmann::json;

constexpr size_t kServiceChangesMax = 256;  // pending calls of each kind
constexpr const char* kTooManyChanges = "too many services are being changed";

Status change_was_lost() {
  return {RAFTCS_ERR_DROPPED,
          "the node stopped leading before the change was applied; see: raftcs service list"};
}

json about(const rsm::ServiceInfo& service) {
  return {{"name", service.name},
          {"type", service.type},
          {"number", service.num.value},
          {"version", service.apply_version}};
}

}  // namespace

ServiceChanges::ServiceChanges(NodeState& node, Clients& clients, Proposals& proposals)
    : node_(node),
      clients_(clients),
      proposals_(proposals),
      proposed_(clients, AnsweredBy::leader, kServiceChangesMax, kTooManyChanges,
                change_was_lost()),
      measures_(clients, AnsweredBy::leader, kServiceChangesMax, kTooManyChanges,
                change_was_lost()),
      reply_modes_(clients, AnsweredBy::leader, kServiceChangesMax, kTooManyChanges,
                   change_was_lost()) {}

void ServiceChanges::drop(const AdminOrigin& origin, const json& args) {
  const Result<rsm::ServiceInfo> service = service_named(node_, text_arg(args, "name"));
  if (!service) return clients_.answer(origin, service.status());
  if (flag_arg(args, "dry_run")) {
    if (const Status& stands = node_.standstill(); !stands.is_ok())
      return clients_.answer(origin, stands);
    if (const uint64_t token = measures_.add(origin, *service); token != 0)
      node_.out.apply.push_back(ApplyMeasure{token, service->num});
    return;
  }
  if (proposed_.add(origin, {*service, {}}) != 0)
    proposals_.add_alone(rsm::DropService{service->num});
}

void ServiceChanges::rename(const AdminOrigin& origin, const json& args) {
  const std::string to = text_arg(args, "to");
  const Result<rsm::ServiceInfo> service = service_named(node_, text_arg(args, "name"));
  if (!service) return clients_.answer(origin, service.status());
  if (const Status good = check_service_name(to); !good.is_ok())
    return clients_.answer(origin, good);
  if (node_.services.contains(to))
    return clients_.answer(origin,
                           {RAFTCS_ERR_ALREADY_EXISTS, "service '" + to + "' already exists"});
  if (proposed_.add(origin, {*service, to}) != 0)
    proposals_.add_alone(rsm::RenameService{service->num, to});
}

void ServiceChanges::set_reply_mode(const AdminOrigin& origin, const json& args) {
  Result<rsm::ServiceInfo> service = service_named(node_, text_arg(args, "name"));
  if (!service) return clients_.answer(origin, service.status());
  const std::string mode = text_arg(args, "replies");
  if (mode != "early" && mode != "logged")
    return clients_.answer(
        origin, {RAFTCS_ERR_INVALID_ARGUMENT, R"("replies" must be "early" or "logged")"});
  service->early_replies = mode == "early";
  if (reply_modes_.add(origin, *service) != 0)
    proposals_.add_alone(rsm::SetReplyMode{service->num, service->early_replies});
}

void ServiceChanges::reply_mode_set(const rsm::ReplyModeSet& set) {
  bool is_first = true;  // requests are applied in their order
  for (const auto& [origin, service] : reply_modes_.take_if([&](const rsm::ServiceInfo& each) {
         return each.num == set.num && std::exchange(is_first, false);
       })) {
    if (!set.is_decoupled)
      return clients_.answer(origin, {RAFTCS_ERR_BAD_STATE,
                                      "service '" + service.name + "' has no reply mode: it is " +
                                          (service.tables ? "a table service" : "inline") +
                                          ", and always replies after one commit"});
    json reply = about(service);
    reply["replies"] = service.early_replies ? "early" : "logged";
    reply["index"] = set.index.value;
    clients_.answer(origin, Status::ok(), text_of(reply));
  }
}

void ServiceChanges::measured(const Measured& measured) {
  const auto asked = measures_.take(measured.token);
  if (!asked) return;
  json reply = about(asked->about);
  // The checkpoint of a service with files only refers to them.
  const auto files = node_.state_files.find(asked->about.num);
  reply["bytes"] = measured.bytes + (files == node_.state_files.end() ? 0 : files->second.bytes);
  reply["bytes_are_all"] = measured.whole;
  clients_.answer(asked->origin, measured.status, text_of(reply));
}

static void note_service_change(FieldsOf<ServiceChanges>* table) {
  ++table->services_revision;
  table->uses_time_of_day = std::ranges::any_of(table->services, [](const auto& each) {
    return each.second.has(rsm::ServiceCapabilities::kTimeOfDay);
  });
}

void ServiceChanges::restored(const Restored& state) {
  auto& table = node_.edit(Owner<ServiceChanges>());
  table.services.clear();
  for (const rsm::ServiceInfo& info : state.services) table.services[info.name] = info;
  table.services_made = state.services_made;
  table.services_changed = state.services_changed;
  note_service_change(&table);
}

// An output lists its changes by kind, not in log order, and a name may have passed from one
// service to another within it. So they are applied by number.
void ServiceChanges::update_table(const rsm::ApplyOutput& output) {
  if (output.services_created.empty() && output.versions_raised.empty() &&
      output.services_renamed.empty() && output.services_dropped.empty())
    return;
  auto& table = node_.edit(Owner<ServiceChanges>());
  std::map<ServiceNum, rsm::ServiceInfo> by_number;
  for (const auto& [name, info] : table.services) by_number[info.num] = info;
  for (const rsm::ServiceCreated& created : output.services_created) {
    if (!created.num || by_number.contains(created.num)) continue;
    rsm::ServiceInfo& info = by_number[created.num];
    info = {created.num, created.name, created.type, created.apply_version};
    info.apart = created.apart;
    info.tables = created.tables;
    info.capabilities = created.capabilities;
    info.snapshot_bytes = created.snapshot_bytes;
    table.services_made = std::max(table.services_made, created.num.value);
  }
  for (const rsm::VersionRaised& raised : output.versions_raised) {
    const auto service = by_number.find(raised.service);
    if (service == by_number.end()) continue;
    service->second.apply_version = raised.apply_version;
    service->second.capabilities = raised.capabilities;
  }
  for (const rsm::ServiceRenamed& renamed : output.services_renamed) {
    const auto service = by_number.find(renamed.num);
    if (service == by_number.end() || service->second.name == renamed.name) continue;
    table.services_changed = true;
    node_.log_line(RAFTCS_LOG_INFO, "service '" + service->second.name + "' is renamed to '" +
                                        renamed.name + "' at entry " + to_string(renamed.index));
    service->second.name = renamed.name;
  }
  for (const rsm::ServiceDropped& dropped : output.services_dropped) {
    table.services_changed = true;
    if (const auto gone = by_number.extract(dropped.num))
      node_.log_line(RAFTCS_LOG_INFO, "service '" + gone.mapped().name + "' is dropped at entry " +
                                          to_string(dropped.index));
  }
  table.services.clear();
  for (const auto& [num, info] : by_number) table.services[info.name] = info;
  RCS_CHECK(table.services.size() == by_number.size());
  note_service_change(&table);
}

void ServiceChanges::dropped(const rsm::ServiceDropped& dropped) {
  for (const auto& [origin, service] :
       reply_modes_.take_if([&](const rsm::ServiceInfo& each) { return each.num == dropped.num; }))
    clients_.answer(origin, {RAFTCS_ERR_NOT_FOUND, "service '" + service.name + "' was dropped"});
  for (const auto& [origin, change] :
       proposed_.take_if([&](const Change& each) { return each.service.num == dropped.num; })) {
    json reply = about(change.service);
    reply["index"] = dropped.index.value;
    clients_.answer(origin,
                    change.to.empty() ? Status::ok()
                                      : Status(RAFTCS_ERR_NOT_FOUND,
                                               "service '" + change.service.name + "' was dropped"),
                    text_of(reply));
  }
}

void ServiceChanges::renamed(const rsm::ServiceRenamed& renamed) {
  // The result belongs to the oldest pending rename, because operations on a service are applied in
  // request order.
  bool is_first = true;
  const auto asked = proposed_.take_if([&](const Change& change) {
    return change.service.num == renamed.num && !change.to.empty() &&
           std::exchange(is_first, false);
  });
  if (asked.empty()) return;
  const auto& [origin, change] = asked.front();
  json reply = about(change.service);
  reply["to"] = renamed.name;
  reply["index"] = renamed.index.value;
  clients_.answer(
      origin,
      renamed.refused.empty() ? Status::ok() : Status(RAFTCS_ERR_ALREADY_EXISTS, renamed.refused),
      text_of(reply));
}

}  // namespace raftcs::server
