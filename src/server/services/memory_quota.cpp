// memory_quota.cpp: see memory_quota.hpp.
#include "server/services/memory_quota.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include "raft/membership.hpp"
#include "server/core/admin_json.hpp"
#include "tables/rows/quota.hpp"

namespace raftcs::server {
namespace {

constexpr DurationNs kMemoryPollNs = 5 * kNsPerSecond;
constexpr uint64_t kMemoryOfferUnitBytes = 1024;
constexpr size_t kQuotaChangesMax = 64, kQuotaSurveysMax = 64;
constexpr DurationNs kQuotaSurveyNs = kNsPerSecond;
constexpr std::array kQuotaModeNames{"warn", "auto", "fixed", "off"};  // by rsm::QuotaMode
constexpr std::array kQuotaShares{rsm::QuotaShare::fifth, rsm::QuotaShare::third};

constexpr std::array<uint64_t, 2> kWarningPercents{80, 95};
constexpr uint64_t kNotableKeysPercent = 10;  // of the used bytes
constexpr uint64_t kWarningHysteresisPercent = 3;

bool holds_tables(const raft::Member& member) {
  return !member.witness && member.role != raft::MemberRole::leaving;
}

// Free address space varies a little all the time, and each change would take a log entry.
bool is_about_equal(uint64_t a, uint64_t b) {
  return std::max(a, b) - std::min(a, b) <= std::min(a, b) / 32;
}

constexpr uint64_t kMemoryShares = 32;

// For cached replies, and for the pushes of a service. The largest one of each must fit.
uint64_t share_of_memory(uint64_t limit_bytes) {
  return std::max(limit_bytes / kMemoryShares, rsm::kAnswerBytesMax);
}

uint64_t warning_percent(const QuotaFacts& facts, uint64_t warned_percent) {
  if (!facts.quota_bytes || facts.used_bytes == 0) return 0;
  const uint64_t percent = facts.used_bytes * 100 / std::max<uint64_t>(*facts.quota_bytes, 1);
  uint64_t reached = 0;
  for (const uint64_t threshold : kWarningPercents) {
    const uint64_t margin = threshold <= warned_percent ? kWarningHysteresisPercent : 0;
    if (percent + margin >= threshold) reached = threshold;
  }
  return reached;
}

std::string quota_size_text(uint64_t bytes) {
  if (bytes < (10 << 20)) return std::to_string(bytes) + " bytes";
  return std::to_string(bytes >> 20) + " MiB";
}

Result<rsm::QuotaSetting> parse_quota_setting(const nlohmann::json& args) {
  const std::string mode = text_arg(args, "mode");
  for (size_t i = 0; i < kQuotaModeNames.size(); ++i) {
    const rsm::QuotaSetting setting{.mode = static_cast<rsm::QuotaMode>(i),
                                    .fixed_bytes = number_arg(args, "bytes")};
    if (mode == kQuotaModeNames[i] && setting.is_valid()) return setting;
  }
  return Status(RAFTCS_ERR_INVALID_ARGUMENT,
                "the quota was not changed: 'mode' must be auto, warn or off without 'bytes', or "
                "fixed with 'bytes' above 0");
}

const char* name_of_share(rsm::QuotaShare share) {
  return share == rsm::QuotaShare::third ? "third" : "fifth";
}

Result<std::optional<rsm::QuotaShare>> parse_quota_share(const nlohmann::json& args) {
  if (!args.contains("share")) return std::optional<rsm::QuotaShare>();
  for (const rsm::QuotaShare share : kQuotaShares)
    if (text_arg(args, "share") == name_of_share(share)) return std::optional(share);
  return Status(RAFTCS_ERR_INVALID_ARGUMENT,
                "the quota was not changed: 'share' must be third or fifth");
}

}  // namespace

MemoryQuota::MemoryQuota(NodeState& node, Clients& clients, Proposals& proposals, Offers& offers,
                         TableServices& services)
    : node_(node),
      clients_(clients),
      proposals_(proposals),
      offers_(offers),
      services_(services),
      proposed_(
          clients, AnsweredBy::leader, kQuotaChangesMax, "the quota is already being changed",
          {RAFTCS_ERR_DROPPED,
           "this node is no longer the leader, and another may complete it; it is safe to retry"}),
      surveys_(clients, AnsweredBy::leader, kQuotaSurveysMax,
               "too many calls are waiting for the members' memory limits; try again") {
  read_own_limit();
}

// --- events -------------------------------------------------------------------------------------

void MemoryQuota::restored(const rsm::TableQuota& quota) {
  replicated_ = quota;
  update_size();
}

void MemoryQuota::applied(const rsm::ApplyOutput& output, rsm::SessionBytes of_sessions) {
  of_sessions_ = of_sessions;
  const rsm::TableQuota& latest =
      output.quota_changes.empty() ? replicated_ : output.quota_changes.back();
  const uint64_t key_bytes = latest.is_shared ? node_.names.bytes : 0;
  services_.set_key_bytes(key_bytes);
  facts_.used_bytes = services_.data_bytes() + key_bytes;
  for (const rsm::TableQuota& quota : output.quota_changes) {
    replicated_ = quota;
    update_size();
    const auto is_in_force = [&](const rsm::SetQuota& asked) {
      return asked.setting == quota.setting && asked.share.value_or(quota.share) == quota.share;
    };
    for (const auto& call : proposed_.take_if(is_in_force))
      clients_.answer(call.origin, Status::ok(), text_of(to_json()));
  }
  if (warning_percent(facts_, warned_percent_) != warned_percent_) update_health();
  watch_reply_cache();
  const bool is_polling = poll_at_ != Mono::never();
  if (needs_limits() && (!is_polling || !output.levels_raised.empty())) tick();
}

// The warning stays until a tenth of the cache is free, so that it does not flap.
void MemoryQuota::watch_reply_cache() {
  const uint64_t budget_bytes = replicated_.budget.reply_bytes;
  const uint64_t limit_bytes = budget_bytes != 0 ? budget_bytes : rsm::Limits().all_reply_bytes_max;
  const bool was_full = node_.has(Trouble::reply_cache);
  const bool is_full = of_sessions_.replies >= limit_bytes - (was_full ? limit_bytes / 10 : 0);
  if (is_full == was_full) return;
  const Status warning(RAFTCS_ERR_RESOURCE_LIMIT,
                       "the cached replies of commands have reached their limit of " +
                           quota_size_text(limit_bytes) +
                           ", so some sessions run only one command at a time. Return large "
                           "results from queries. Idle clients release their replies from release "
                           "0.8 on; close or upgrade older ones");
  node_.set_warning(Trouble::reply_cache, is_full ? warning : Status(),
                    "the reply cache has room again");
}

void MemoryQuota::members_changed() {
  update_size();
  if (needs_limits()) poll_at_ = node_.now;
}

// The recorded limits may be missing or old, because the leader polls only while it needs them.
void MemoryQuota::show(const AdminOrigin& origin, const nlohmann::json& args) {
  if (!flag_arg(args, "members")) {
    nlohmann::json answer = to_json();
    answer["key_bytes"] = facts_.used_bytes - std::min(facts_.used_bytes, services_.data_bytes()) +
                          services_.ledger().imported_key_bytes();
    return clients_.answer(origin, Status::ok(), text_of(answer));
  }
  const bool is_first = surveys_.empty();
  if (surveys_.add(origin) == 0 || !is_first) return;
  offers_.ask({kMemoryOffer}, kQuotaSurveyNs, Offers::Absent::skip_soon,
              [this](const OffersByType& offers, Mono) { show_with(offers.at(kMemoryOffer)); });
}

void MemoryQuota::show_with(const MemberOffers& reported) {
  nlohmann::json answer = to_json();
  uint64_t smallest_bytes = UINT64_MAX;
  for (nlohmann::json& member : answer.at("members")) {
    nlohmann::json& limit = member.at("limit_bytes");
    for (const MemberOffer& each : reported)
      if (member.at("id") == each.id.value && each.max != 0)
        limit = each.max * kMemoryOfferUnitBytes;
    if (!limit.is_null()) smallest_bytes = std::min(smallest_bytes, limit.get<uint64_t>());
  }
  if (smallest_bytes != UINT64_MAX) {
    answer["auto_bytes"] = tables::automatic_quota_bytes(smallest_bytes, replicated_.share);
    for (const rsm::QuotaShare share : kQuotaShares)
      answer["auto_bytes_by_share"][name_of_share(share)] =
          tables::automatic_quota_bytes(smallest_bytes, share);
  }
  surveys_.answer_all(Status::ok(), text_of(answer));
}

void MemoryQuota::set(const AdminOrigin& origin, const nlohmann::json& args) {
  const Result<rsm::QuotaSetting> setting = parse_quota_setting(args);
  if (!setting) return clients_.answer(origin, setting.status());
  const Result<std::optional<rsm::QuotaShare>> share = parse_quota_share(args);
  if (!share) return clients_.answer(origin, share.status());
  const rsm::SetQuota op{.setting = *setting, .share = *share};
  if (proposed_.add(origin, op) != 0) proposals_.add_alone(op);
}

// --- the limits of members ----------------------------------------------------------------------

void MemoryQuota::read_own_limit() {
  const auto& measure = node_.environment.memory_limit_bytes;
  if (const std::optional<uint64_t> limit = measure ? measure() : std::nullopt) {
    const uint64_t bytes =
        std::clamp<uint64_t>(*limit / kMemoryOfferUnitBytes, 1, UINT32_MAX) * kMemoryOfferUnitBytes;
    if (!is_about_equal(bytes, own_limit_bytes_)) own_limit_bytes_ = bytes;
  }
  node_.edit(Owner<MemoryQuota>()).proposal_budget_bytes =
      std::max(own_limit_bytes_ / kMemoryShares, node_.options.bounds.proposal_budget_bytes_min);
}

wire::TypeOffer MemoryQuota::offer() {
  read_own_limit();  // without table services, this member has not been reading it
  return {.type = kMemoryOffer,
          .max = static_cast<uint32_t>(own_limit_bytes_ / kMemoryOfferUnitBytes)};
}

void MemoryQuota::tick() {
  poll_at_ = Mono::never();
  if (!needs_limits() || !node_.can_take_part()) return;
  poll_at_ = node_.now + kMemoryPollNs;
  read_own_limit();
  update_size();
  if (!node_.serving()) return;
  for (const auto& [id, bytes] : replicated_.limits) {
    if (raft::find_member(node_.raft.membership(), id) == nullptr)
      proposals_.add(rsm::SetMemoryLimit{.member = id, .bytes = 0});
  }
  record_limit(node_.identity.node, own_limit_bytes_);
  // Each member has a round of its own, so that one that is down delays no other's report.
  for (const raft::Member& member : node_.raft.membership().members) {
    if (member.id == node_.identity.node || !holds_tables(member)) continue;
    offers_.ask_one(member.id, kMemoryOffer, kMemoryPollNs, [this](const MemberOffers& all, Mono) {
      for (const MemberOffer& each : all) record_limit(each.id, each.max * kMemoryOfferUnitBytes);
    });
  }
}

// A member that reports nothing keeps its recorded limit.
void MemoryQuota::record_limit(NodeId member, uint64_t bytes) {
  if (bytes == 0 || !node_.serving()) return;
  const auto recorded = replicated_.limits.find(member);
  if (recorded == replicated_.limits.end() || recorded->second != bytes)
    proposals_.add(rsm::SetMemoryLimit{.member = member, .bytes = bytes});
}

std::optional<uint64_t> MemoryQuota::limit_of(NodeId member) const {
  if (member == node_.identity.node && own_limit_bytes_ != 0) return own_limit_bytes_;
  const auto recorded = replicated_.limits.find(member);
  if (recorded == replicated_.limits.end()) return std::nullopt;
  return recorded->second;
}

// The member is asked unless its recorded limit suffices, because it may just have been given more.
void MemoryQuota::check_new_voter(NodeId member, DurationNs patience,
                                  std::function<void(const Status&)> done) {
  const raft::Member* found = raft::find_member(node_.raft.membership(), member);
  if (replicated_.setting.mode != rsm::QuotaMode::automatic || found == nullptr ||
      !holds_tables(*found) || check_voter_limit(limit_of(member).value_or(0)).is_ok())
    return done(Status::ok());
  offers_.ask_one(member, kMemoryOffer, patience,
                  [this, member, done = std::move(done)](const MemberOffers& all, Mono) {
                    if (!has_any_replied(all))
                      return done({RAFTCS_ERR_BAD_STATE,
                                   "it has not reported its memory limit. Check that it is "
                                   "running, and try again"});
                    uint64_t bytes = highest_of_any(all) * kMemoryOfferUnitBytes;
                    if (bytes == 0) bytes = limit_of(member).value_or(UINT64_MAX);
                    done(check_voter_limit(bytes));
                  });
}

// A full cluster must still be able to replace a machine with an equal one.
Status MemoryQuota::check_voter_limit(uint64_t bytes) const {
  const uint64_t quota_bytes = tables::automatic_quota_bytes(bytes, replicated_.share);
  if (facts_.used_bytes <= quota_bytes) return Status::ok();
  for (const raft::Member& voter : node_.raft.membership().members) {
    const std::optional<uint64_t> limit = limit_of(voter.id);
    if (voter.role != raft::MemberRole::voter || !holds_tables(voter) || !limit) continue;
    if (*limit <= bytes || is_about_equal(*limit, bytes)) return Status::ok();
  }
  return {RAFTCS_ERR_BAD_STATE, "the tables hold " + quota_size_text(facts_.used_bytes) +
                                    ", and its memory limit of " + quota_size_text(bytes) +
                                    " allows " + quota_size_text(quota_bytes) +
                                    ". Give it more memory, or remove it"};
}

// --- size and health ----------------------------------------------------------------------------

void MemoryQuota::update_size() {
  facts_ = {.used_bytes = facts_.used_bytes};
  for (const raft::Member& member : node_.raft.membership().members) {
    const std::optional<uint64_t> limit = limit_of(member.id);
    if (!limit || !holds_tables(member)) continue;
    const uint64_t bytes = tables::automatic_quota_bytes(*limit, replicated_.share);
    if (facts_.automatic_bytes && *facts_.automatic_bytes <= bytes) continue;
    facts_.automatic_bytes = bytes;
    facts_.smallest_member = member.id;
  }
  const rsm::QuotaMode mode = replicated_.setting.mode;
  if (mode == rsm::QuotaMode::fixed)
    facts_.quota_bytes = replicated_.setting.fixed_bytes;
  else if (mode != rsm::QuotaMode::off)
    facts_.quota_bytes = facts_.automatic_bytes;
  facts_.is_enforced = facts_.quota_bytes && mode != rsm::QuotaMode::warn;
  services_.set_quota(facts_.is_enforced ? facts_.quota_bytes.value_or(0) : tables::kNoQuota);
  update_budget();
  update_health();
}

void MemoryQuota::update_budget() {
  const std::optional<uint64_t> smallest = limit_of(facts_.smallest_member);
  rsm::MemoryBudget budget;
  if (replicated_.is_shared && facts_.quota_bytes)
    budget.key_bytes = *facts_.quota_bytes / 2 + *facts_.quota_bytes % 2;
  if (budget.key_bytes != 0)  // which would mean the fixed limit
    budget.key_bytes -=
        std::min(budget.key_bytes - 1, services_.ledger().imported_key_excess_bytes());
  if (replicated_.is_shared && smallest)
    budget.reply_bytes = budget.push_bytes = share_of_memory(*smallest);
  node_.edit(Owner<MemoryQuota>()).local_share_bytes =
      replicated_.is_shared && own_limit_bytes_ != 0 ? 2 * share_of_memory(own_limit_bytes_)
                                                     : UINT64_MAX;
  if (!node_.serving()) return;
  const bool has_proposed = proposed_budget_.first == node_.view.term;
  if (budget == (has_proposed ? proposed_budget_.second : replicated_.budget)) return;
  proposed_budget_ = {node_.view.term, budget};
  proposals_.add(rsm::SetMemoryBudget{budget});
}

nlohmann::json MemoryQuota::parts_json() const {
  const auto part = [](uint64_t used_bytes, uint64_t limit_bytes) {
    return nlohmann::json{{"used_bytes", used_bytes}, {"limit_bytes", limit_bytes}};
  };
  uint64_t watch_bytes = 0;
  for (const auto& [name, info] : node_.services)
    if (const TableService* service = services_.find(info.num))
      watch_bytes += service->watch_facts().bytes;
  const bool has_proposed = node_.serving() && proposed_budget_.first == node_.view.term;
  const rsm::MemoryBudget& budget = has_proposed ? proposed_budget_.second : replicated_.budget;
  const rsm::Limits fixed;
  const auto& unsent_bytes = node_.environment.unsent_bytes;
  return {
      {"keys",
       part(node_.names.bytes, budget.key_bytes != 0 ? budget.key_bytes : fixed.name_bytes_max)},
      {"replies", part(of_sessions_.replies,
                       budget.reply_bytes != 0 ? budget.reply_bytes : fixed.all_reply_bytes_max)},
      {"pushes", part(of_sessions_.pushes,
                      budget.push_bytes != 0 ? budget.push_bytes : fixed.service_push_bytes_max)},
      {"watches", part(watch_bytes, std::min(node_.options.bounds.watch_bytes_max,
                                             node_.local_share_bytes / 2))},
      {"send_queues", part(unsent_bytes ? unsent_bytes() : 0,
                           std::min(node_.local_share_bytes, net::UnreadBytes::kAllBytesMax))}};
}

// The text omits the present size, because each new text is logged and published.
std::string MemoryQuota::warning() const {
  const bool names_keys =
      replicated_.is_shared && node_.names.bytes * 100 >= facts_.used_bytes * kNotableKeysPercent;
  std::string text = std::string(names_keys ? "the tables and idempotency keys" : "the tables") +
                     " have reached " + std::to_string(warned_percent_) +
                     "% of their memory quota of " +
                     quota_size_text(facts_.quota_bytes.value_or(0));
  if (replicated_.setting.mode != rsm::QuotaMode::fixed)
    text += ", which follows the memory of member " + to_string(facts_.smallest_member);
  if (facts_.is_enforced) {
    text += ". Calls that would exceed it fail. Delete rows, ";
    if (names_keys) text += "shorten the retention of keys with 'raftcs service keys', ";
    return text + (replicated_.setting.mode == rsm::QuotaMode::fixed
                       ? "or raise the quota with 'raftcs table quota'"
                       : "or add memory and see 'raftcs table quota'");
  }
  return text +
         ". It is not enforced, so members can run out of memory. Delete rows or add memory, and "
         "run 'raftcs table quota auto'";
}

void MemoryQuota::update_health() {
  warned_percent_ = warning_percent(facts_, warned_percent_);
  const Status status =
      warned_percent_ == 0 ? Status::ok() : Status(RAFTCS_ERR_RESOURCE_LIMIT, warning());
  node_.set_warning(Trouble::table_quota, status, "the tables are no longer near a memory quota");
}

nlohmann::json MemoryQuota::to_json() const {
  const auto or_null = [](std::optional<uint64_t> bytes) {
    return bytes ? nlohmann::json(*bytes) : nlohmann::json();
  };
  nlohmann::json members = nlohmann::json::array();
  for (const raft::Member& member : node_.raft.membership().members) {
    if (!holds_tables(member)) continue;
    members.push_back({{"id", member.id.value}, {"limit_bytes", or_null(limit_of(member.id))}});
  }
  return {{"mode", kQuotaModeNames[static_cast<size_t>(replicated_.setting.mode)]},
          {"enforced", facts_.is_enforced},
          {"used_bytes", facts_.used_bytes},
          {"quota_bytes", or_null(facts_.quota_bytes)},
          {"auto_bytes", or_null(facts_.automatic_bytes)},
          {"share", name_of_share(replicated_.share)},
          {"shared", replicated_.is_shared},
          {"parts", parts_json()},
          {"members", std::move(members)}};
}

}  // namespace raftcs::server
