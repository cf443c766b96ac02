// key_retention.cpp: see key_retention.hpp.
#include "server/services/key_retention.hpp"

#include <algorithm>

#include "server/core/admin_json.hpp"
#include "server/services/key_forecast.hpp"

namespace raftcs::server {
namespace {

constexpr size_t kRetentionChangesMax = 64;
constexpr uint64_t kRetentionMinMs = 1000, kRetentionMaxMs = uint64_t{366} * 24 * 3600 * 1000;
constexpr uint64_t kKeysFullPercent = 90, kKeysHysteresisPercent = 3;
constexpr DurationNs kKeysRewordNs = 60 * kNsPerSecond;

std::string rounded_duration(uint64_t seconds) {
  if (seconds >= 7200) return std::to_string(seconds / 3600) + "h";
  return seconds >= 120 ? std::to_string(seconds / 60) + "m" : std::to_string(seconds) + "s";
}

std::string key_shortage_text(const KeyShortage& shortage, const std::string& service) {
  const std::string when =
      shortage.within_hours == 0
          ? "are at or near their limit, so service '" + service + "' may already refuse"
          : "will reach their limit within " + std::to_string(shortage.within_hours) +
                " h at the present rate. Then service '" + service + "' refuses";
  return "idempotency keys " + when +
         " commands with a new key. Give them more room (see 'raftcs table quota'), or if "
         "its clients retry within that time, run: raftcs service keys " +
         service + " --keep " + rounded_duration(shortage.safe_keep_s);
}

}  // namespace

KeyRetention::KeyRetention(NodeState& node, Clients& clients, Proposals& proposals)
    : node_(node),
      clients_(clients),
      proposals_(proposals),
      proposed_(
          clients, AnsweredBy::leader, kRetentionChangesMax, "retentions are already being changed",
          {RAFTCS_ERR_DROPPED,
           "this node is no longer the leader, and another may complete it; it is safe to retry"}) {
}

Result<ServiceNum> KeyRetention::find_service(const nlohmann::json& args) const {
  const auto service = node_.services.find(text_arg(args, "name"));
  if (service == node_.services.end())
    return Status(RAFTCS_ERR_NOT_FOUND, "there is no such service; see: raftcs service list");
  return service->second.num;
}

std::string KeyRetention::name_of(ServiceNum service) const {
  for (const auto& [name, info] : node_.services)
    if (info.num == service) return name;
  return {};
}

nlohmann::json KeyRetention::describe(ServiceNum service) const {
  const auto found = std::ranges::find(node_.names.services, service, &rsm::KeyUsage::service);
  const rsm::KeyUsage usage = found != node_.names.services.end() ? *found : rsm::KeyUsage();
  return {{"name", name_of(service)},
          {"keys", usage.count},
          {"bytes", usage.bytes},
          {"keep_ms", usage.keep_ms != 0 ? usage.keep_ms : node_.options.name_keep_ms},
          {"is_default", usage.keep_ms == 0}};
}

void KeyRetention::show(const AdminOrigin& origin, const nlohmann::json& args) {
  const Result<ServiceNum> service = find_service(args);
  if (!service) return clients_.answer(origin, service.status());
  clients_.answer(origin, Status::ok(), text_of(describe(*service)));
}

void KeyRetention::set(const AdminOrigin& origin, const nlohmann::json& args) {
  const Result<ServiceNum> service = find_service(args);
  if (!service) return clients_.answer(origin, service.status());
  const rsm::SetKeyRetention change{.service = *service, .keep_ms = number_arg(args, "keep_ms")};
  const bool is_default = args.contains("keep_ms") && args["keep_ms"].is_null();
  if (!is_default && (change.keep_ms < kRetentionMinMs || change.keep_ms > kRetentionMaxMs))
    return clients_.answer(origin,
                           {RAFTCS_ERR_INVALID_ARGUMENT,
                            "the retention was not changed: it must be from a second to 366 days"});
  if (proposed_.add(origin, change) != 0) proposals_.add_alone(change);
}

void KeyRetention::applied(const rsm::ApplyOutput& output) {
  for (const auto& each : output.retentions_set) {
    nlohmann::json answer = describe(each.first.service);
    answer["removed"] = each.second;
    const auto is_it = [&each](const rsm::SetKeyRetention& asked) { return asked == each.first; };
    for (const auto& call : proposed_.take_if(is_it))
      clients_.answer(call.origin, Status::ok(), text_of(answer));
    reword_at_ = {};
  }
  if (node_.names.count != 0 || node_.has(Trouble::idempotency_keys)) update_health();
}

void KeyRetention::update_health() {
  const bool had_warning = node_.has(Trouble::idempotency_keys);
  const uint64_t margin = had_warning ? kKeysHysteresisPercent : 0;
  const auto shortage =
      forecast_keys(node_.names, node_.options.name_keep_ms, kKeysFullPercent - margin);
  const bool is_scarce = shortage.has_value();
  // A forecast that a burst has overtaken gives useless advice.
  const bool is_full = shortage && shortage->within_hours == 0;
  if (std::exchange(was_full_, is_full) != is_full && is_full) reword_at_ = {};
  if (is_scarce == had_warning && (!is_scarce || node_.now < reword_at_)) return;
  reword_at_ = node_.now + kKeysRewordNs;
  Status warning;
  if (shortage)
    warning = {RAFTCS_ERR_RESOURCE_LIMIT, key_shortage_text(*shortage, name_of(shortage->service))};
  node_.set_warning(Trouble::idempotency_keys, warning, "idempotency keys have enough room again");
}

}  // namespace raftcs::server
