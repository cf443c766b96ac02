// upgrades.cpp: see upgrades.hpp.
//
// An upgrade is one log entry at which all replicas switch behaviour. It is irreversible, and a
// member without a plugin for the version halts there. So it is proposed only once every member,
// including learners, has reported support. A retry after a lost reply returns the current version
// without a second entry.
#include "server/services/upgrades.hpp"

#include <algorithm>
#include <format>

#include "server/core/admin_json.hpp"
#include "server/services/services.hpp"

namespace raftcs::server {
namespace {

using nlohmann::json;

constexpr size_t kUpgradesMax = 64;  // limits both polling and proposed calls
constexpr DurationNs kUpgradePatienceNs = 4 * kNsPerSecond;  // for members to report their versions
constexpr const char* kTooManyUpgrades = "too many services are being upgraded";
constexpr DurationNs kCheckPauseNs = kNsPerSecond;  // a plugin can be reloaded at any time

// Returns what the code expects and the service does not get, or null.
const char* withheld_from(const rsm::ServiceInfo& service,
                          const rsm::ServiceCapabilities& declared) {
  using enum rsm::ServiceCapabilities::Flag;
  const auto lacks = [&](auto flag) { return declared.has(flag) && !service.has(flag); };
  if (lacks(kTimeOfDay)) return "the time of day";
  if (service.has(kOwnSessions) && lacks(kTimers)) return "all of its timers";
  if (service.has(kOwnSessions) && lacks(kPresence)) return "the presence of sessions";
  return nullptr;
}

}  // namespace

Upgrades::Upgrades(NodeState& node, Clients& clients, Proposals& proposals, Offers& offers)
    : node_(node),
      clients_(clients),
      proposals_(proposals),
      offers_(offers),
      asked_(clients, AnsweredBy::leader, kUpgradesMax, kTooManyUpgrades,
             {RAFTCS_ERR_NOT_LEADER, "this node is no longer the leader"}),
      proposed_(clients, AnsweredBy::leader, kUpgradesMax, kTooManyUpgrades,
                {RAFTCS_ERR_DROPPED,
                 "this node is no longer the leader, and another may complete the upgrade; it is "
                 "safe to retry"}),
      log_at_start_(node.raft.last_index()),
      check_at_(node.environment.capabilities_of ? node.now : Mono::never()) {}

void Upgrades::tick() {
  check_at_ = node_.now + kCheckPauseNs;
  // The replay may still come to an upgrade.
  if (node_.applied < std::min(log_at_start_, node_.raft.last_index())) return;
  std::string text;
  for (const auto& [name, service] : node_.services) {
    if (service.tables) continue;
    const char* what = withheld_from(service, node_.environment.capabilities_of(service.type));
    if (what == nullptr) continue;
    text += std::format(
        "{0}service '{1}' does not get {2}, which its code on this member asks for. Once all "
        "members run this code: raftcs service upgrade {1}",
        text.empty() ? "" : "; ", name, what);
  }
  node_.set_warning(Trouble::upgrade_pending,
                    text.empty() ? Status() : Status(RAFTCS_ERR_VERSION_MISMATCH, text),
                    "no service needs an upgrade of its capabilities any more");
}

void Upgrades::upgrade(const AdminOrigin& origin, const json& args) {
  const std::string name = text_arg(args, "name");
  const Result<rsm::ServiceInfo> service = service_named(node_, name);
  if (!service) return clients_.answer(origin, service.status());
  if (service->tables)
    return clients_.answer(
        origin, {RAFTCS_ERR_INVALID_ARGUMENT,
                 "'service upgrade' does not apply to the table service '" + name +
                     "': it has no behaviour versions. Rename the new file into each member's "
                     "plugins directory, and it runs at once"});
  const uint64_t version = number_arg(args, "version");
  if (args.contains("version") && (version == 0 || version > UINT32_MAX))
    return clients_.answer(
        origin,
        {RAFTCS_ERR_INVALID_ARGUMENT,
         "\"version\" must be at least 1; the default is the highest that all members support"});
  const uint64_t token =
      asked_.add(origin, {*service, static_cast<uint32_t>(version), flag_arg(args, "dry_run"), {}});
  if (token == 0) return;
  const std::string type = service->type;
  offers_.ask({type}, kUpgradePatienceNs, Offers::Absent::skip_soon,
              [this, token, type](const OffersByType& offers, Mono) {
                std::optional<Call> call = asked_.take(token);
                if (!call) return;
                call->about.offers = offers.at(type);
                told(*call);
              });
}

void Upgrades::told(const Call& call) {
  const UpgradeRequest& wish = call.about;
  const MemberOffers& offers = wish.offers;
  const std::string who = "service '" + wish.service.name + "'";
  const auto service = node_.services.find(wish.service.name);
  if (service == node_.services.end() || service->second.num != wish.service.num)
    return answer(call, {RAFTCS_ERR_NOT_FOUND, who + " was dropped or renamed"}, 0);
  const uint32_t now = service->second.apply_version;
  uint32_t version = wish.version;
  if (version == 0) version = highest_of_all(offers);
  // If the members have no newer version in common, the caller means the one that some of them
  // already have.
  if (wish.version == 0 && version <= now) version = std::max(now, highest_of_any(offers));
  if (version < now)
    return answer(call,
                  {RAFTCS_ERR_BAD_STATE, who + " runs version " + std::to_string(now) +
                                             ", and an upgrade is final: cannot downgrade to " +
                                             std::to_string(version)},
                  now);
  const std::string waiting = wish.version == 0 ? who_was_replaced(offers) : std::string();
  if (version == now && !waiting.empty())
    return answer(call,
                  {RAFTCS_ERR_BAD_STATE, who + " stays at version " + std::to_string(now) +
                                             " until newer files are loaded: " + waiting},
                  now);
  const auto capabilities = capabilities_to_record(node_, service->second);
  const std::string differing = who_declares_otherwise(offers, node_.identity.node);
  if (version == now && !capabilities && differing.empty()) return answer(call, Status::ok(), now);
  if (const std::string lacking = who_lacks(offers, version); !lacking.empty())
    return answer(call,
                  {RAFTCS_ERR_BAD_STATE, who + " stays at version " + std::to_string(now) +
                                             ": not every member has version " +
                                             std::to_string(version) + ": " + lacking},
                  now);
  if (!differing.empty())
    return answer(call,
                  {RAFTCS_ERR_BAD_STATE,
                   who + " was not upgraded: its type declares other capabilities on " + differing +
                       " than on the leader, member " + to_string(node_.identity.node) +
                       ". Run the same code on all members, and try again"},
                  now);
  if (const Status ready = prepare_capabilities(capabilities, proposals_); !ready.is_ok())
    return answer(call, ready.with_context(who + " was not upgraded"), now);
  if (wish.dry_run) return answer(call, Status::ok(), version);
  UpgradeRequest proposed = wish;
  proposed.version = version;
  if (proposed_.add(call.origin, std::move(proposed)) == 0) return;
  // In its own entry, so that a member without the version halts between two entries and not in the
  // middle of one.
  proposals_.add_alone(rsm::RaiseVersion{wish.service.num, version, capabilities});
}

void Upgrades::raised(const rsm::VersionRaised& raised) {
  const auto service = std::find_if(node_.services.begin(), node_.services.end(),
                                    [&](const auto& s) { return s.second.num == raised.service; });
  if (service == node_.services.end()) return;
  if (node_.serving() && raised.apply_version != service->second.apply_version)
    node_.log_line(RAFTCS_LOG_INFO, "service '" + service->first + "' runs behaviour version " +
                                        std::to_string(raised.apply_version) + " from entry " +
                                        to_string(raised.index) + " on");
  for (const Call& call : proposed_.take_if([&](const UpgradeRequest& wish) {
         return wish.service.num == raised.service && wish.version <= raised.apply_version;
       }))
    answer(call, Status::ok(), raised.apply_version, raised.index);
}

void Upgrades::answer(const Call& call, const Status& status, uint32_t version, Index index) {
  const UpgradeRequest& wish = call.about;
  const json reply{{"name", wish.service.name},
                   {"type", wish.service.type},
                   {"from", wish.service.apply_version},
                   {"version", version},
                   {"index", index.value},
                   {"new_capabilities", capabilities_to_record(node_, wish.service).has_value()},
                   {"members", offers_json(wish.offers)}};
  clients_.answer(call.origin, status, text_of(reply));
}

}  // namespace raftcs::server
