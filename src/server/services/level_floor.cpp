// Polls the voters for their feature levels, and proposes the raise to the floor.
#include "server/services/level_floor.hpp"

#include <algorithm>
#include <string>

#include "base/check.hpp"
#include "base/mutant.hpp"
#include "raft/quorum.hpp"

namespace raftcs::server {
namespace {

constexpr DurationNs kFloorPatienceNs = 4 * kNsPerSecond;  // for members to report their levels
constexpr DurationNs kFloorPauseNs = kNsPerSecond;

Status old_members_condition(const NodeState& node, const MemberOffers& members) {
  const raft::VoterSets voters = raft::voter_sets(node.raft.membership());
  std::string names;
  for (const MemberOffer& member : members) {
    if (member.id == node.identity.node || !voters.contains(member.id) ||
        member.covers(rsm::kLevelFloor))
      continue;
    names += (names.empty() ? "member " : "; member ") + to_string(member.id);
    names += member.has_type() ? " supports levels up to " + std::to_string(member.max)
                               : " has not reported its level";
  }
  return {RAFTCS_ERR_BAD_STATE,
          "this node cannot serve as leader: it needs cluster feature level " +
              std::to_string(rsm::kLevelFloor) + ", which no majority of the voters supports (" +
              names + "). Start those members with raftcs 0.10 or later"};
}

}  // namespace

void LevelFloor::turn() {
  if (node_.cluster_level >= rsm::kLevelFloor) {
    if (phase_ != Phase::polling) phase_ = Phase::idle;
    if (node_.has(Trouble::old_members)) report(Status::ok());
    return;
  }
  if (phase_ == Phase::idle ? node_.is_established_leader() : node_.now >= next()) poll();
}

void LevelFloor::lost_leadership() {
  if (phase_ == Phase::proposed) phase_ = Phase::idle;
}

void LevelFloor::poll() {
  phase_ = Phase::polling;
  if (has_supporting_quorum({})) return polled({}, node_.view.term);  // this is the only voter
  offers_.ask_level_until(
      [this](const OffersByType& offers) {
        return has_supporting_quorum(offers.at(rsm::kLevelType));
      },
      kFloorPatienceNs,
      [this, term = node_.view.term](const OffersByType& offers, Mono) {
        polled(offers.at(rsm::kLevelType), term);
      });
}

bool LevelFloor::has_supporting_quorum(const MemberOffers& members) const {
  return raft::has_quorum(raft::voter_sets(node_.raft.membership()), [&](NodeId id) {
    const auto member = std::ranges::find(members, id, &MemberOffer::id);
    return id == node_.identity.node || RCS_MUTANT("LV-01") ||
           (member != members.end() && member->covers(rsm::kLevelFloor));
  });
}

void LevelFloor::polled(const MemberOffers& members, Term term) {
  RCS_CHECK(phase_ == Phase::polling);
  phase_ = Phase::idle;
  if (!node_.can_take_part() || node_.cluster_level >= rsm::kLevelFloor) return;
  if (has_supporting_quorum(members)) {
    report(Status::ok());
    if (!node_.is_established_leader()) return;
    phase_ = Phase::proposed;
    return proposals_.add_alone(rsm::RaiseLevel{rsm::kLevelFloor});
  }
  // A leader that was cut off during the poll has learned nothing about the others' releases.
  const bool has_led_throughout = node_.leads() && node_.view.term == term;
  if (!has_led_throughout && !node_.has(Trouble::old_members)) return;
  phase_ = Phase::pausing;
  poll_at_ = node_.now + kFloorPauseNs;
  report(old_members_condition(node_, members));
}

void LevelFloor::report(const Status& condition) {
  if (condition.text() == node_.why(Trouble::old_members).text()) return;
  node_.set_warning(Trouble::old_members, condition,
                    "a majority of the voters supports the feature level that this node needs");
  on_fitness_change();
}

}  // namespace raftcs::server
