// levels.cpp: see levels.hpp.
//
// Invariant: a level above the floor is proposed only once every member, including learners, has
// reported support. Raising it is irreversible: a member without support halts at that entry.
//
// A cluster without services counts as new and starts at the highest level. It waits for
// all members.
#include "server/services/levels.hpp"

#include <utility>

#include "server/core/admin_json.hpp"

namespace raftcs::server {
namespace {

using nlohmann::json;

constexpr size_t kRaisesMax = 64;  // limits both the polling and the proposed calls
constexpr const char* kTooManyRaises = "the feature level is already being raised";
constexpr DurationNs kLevelPatienceNs = 4 * kNsPerSecond;  // for members to report their levels
// A new cluster polls silent members again.
constexpr DurationNs kAskSilentAgainNs = 10 * kNsPerSecond;

std::string describe_levels(const MemberOffer& m) {
  const std::string name = "member " + to_string(m.id);
  if (!m.told && !m.heard) return name + " is unreachable";
  if (!m.told || !m.has_type()) return name + " has not reported its level";
  return name + " supports levels up to " + std::to_string(m.max);
}

std::string members_lacking_level(const MemberOffers& offers, uint32_t level) {
  std::string text;
  for (const MemberOffer& m : offers)
    if (!m.covers(level)) text += (text.empty() ? "" : "; ") + describe_levels(m);
  return text;
}

}  // namespace

Levels::Levels(NodeState& node, Clients& clients, Proposals& proposals, Offers& offers)
    : floor(node, proposals, offers),
      node_(node),
      clients_(clients),
      proposals_(proposals),
      offers_(offers),
      asked_(clients, AnsweredBy::leader, kRaisesMax, kTooManyRaises,
             {RAFTCS_ERR_NOT_LEADER, "this node is no longer the leader"}),
      proposed_(
          clients, AnsweredBy::leader, kRaisesMax, kTooManyRaises,
          {RAFTCS_ERR_DROPPED,
           "this node is no longer the leader, and another may complete it; it is safe to retry"}) {
}

void Levels::began_serving() {
  if (node_.services_made == 0 && node_.cluster_level < rsm::kLevelMax) ask_for_new_cluster();
}

void Levels::lost() {
  floor.lost_leadership();
  ask_again_at_ = Mono::never();
}

void Levels::ask_for_new_cluster() {
  ask_again_at_ = Mono::never();
  offers_.ask({rsm::kLevelType}, kLevelPatienceNs, Offers::Absent::wait,
              [this](const OffersByType& by_type, Mono now) {
                const MemberOffers& offers = by_type.at(rsm::kLevelType);
                if (!node_.serving() || node_.cluster_level >= rsm::kLevelMax) return;
                const uint32_t level = highest_of_all(offers);
                if (level > node_.cluster_level)
                  proposals_.add_alone(rsm::RaiseLevel{level});
                else if (!who_was_not_asked(offers).empty())
                  ask_again_at_ = now + kAskSilentAgainNs;
              });
}

void Levels::tick() {
  if (node_.now >= ask_again_at_) ask_for_new_cluster();
}

void Levels::raise(const AdminOrigin& origin, const json& args) {
  const uint64_t token = asked_.add(origin, {node_.cluster_level, flag_arg(args, "dry_run"), {}});
  if (token == 0) return;
  offers_.ask({rsm::kLevelType}, kLevelPatienceNs, Offers::Absent::skip_soon,
              [this, token](const OffersByType& by_type, Mono) {
                std::optional<Call> call = asked_.take(token);
                if (!call) return;
                call->about.offers = by_type.at(rsm::kLevelType);
                told(*call);
              });
}

void Levels::told(const Call& call) {
  const uint32_t now = node_.cluster_level;
  if (now >= rsm::kLevelMax) return answer(call, Status::ok(), now);
  const uint32_t level = highest_of_all(call.about.offers);
  if (level <= now) {
    const std::string lacking = members_lacking_level(call.about.offers, rsm::kLevelMax);
    return answer(call,
                  {RAFTCS_ERR_BAD_STATE, "the cluster stays at level " + std::to_string(now) +
                                             ": not every member supports level " +
                                             std::to_string(rsm::kLevelMax) + ": " + lacking},
                  now);
  }
  if (call.about.dry_run) return answer(call, Status::ok(), level);
  if (proposed_.add(call.origin, call.about) != 0) proposals_.add_alone(rsm::RaiseLevel{level});
}

void Levels::raised(const rsm::LevelRaised& raised) {
  if (node_.is_established_leader() && raised.level != node_.cluster_level)
    node_.log_line(RAFTCS_LOG_INFO, "the cluster is at feature level " +
                                        std::to_string(raised.level) + " from entry " +
                                        to_string(raised.index) +
                                        " on: members of older releases can no longer participate");
  node_.edit(Owner<Levels>()).cluster_level = raised.level;
  if (node_.cluster_level >= rsm::kLevelMax) ask_again_at_ = Mono::never();
  for (const Call& call : proposed_.take_all())
    answer(call, Status::ok(), raised.level, raised.index);
}

void Levels::answer(const Call& call, const Status& status, uint32_t level, Index index) {
  const LevelRequest& wish = call.about;
  json members = json::array();
  for (const MemberOffer& m : wish.offers) {
    json one{{"id", m.id.value}};
    if (m.told && m.has_type())
      one["max"] = m.max;
    else
      one["error"] = describe_levels(m);
    members.push_back(std::move(one));
  }
  clients_.answer(
      call.origin, status,
      text_of(
          {{"from", wish.from}, {"level", level}, {"index", index.value}, {"members", members}}));
}

}  // namespace raftcs::server
