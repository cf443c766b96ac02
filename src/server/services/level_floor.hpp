// level_floor.hpp: raises the cluster feature level to rsm::kLevelFloor, below which no leader
// serves.
//
//   idle --this node is an established leader--> polling --a quorum supports it--> proposed
//   polling --no such quorum--> pausing --after a pause--> polling
//   proposed --this node stops leading--> idle
//
// Invariants:
//  - The raise follows all entries of earlier leaders, which keep the results of their own level. A
//    node that has halted proposes nothing, so the marker of a failed index jump stays valid.
//  - A quorum of the voters has reported support. The raise halts a member of an older release, so
//    it must spare a majority. It waits for no other member, because one may be down.
//
// Without that quorum, the node reports Trouble::old_members, which makes it unfit to lead. It
// keeps polling as a follower, so that the condition ends when the members are upgraded.
#pragma once

#include <functional>

#include "server/services/offers.hpp"
#include "server/sessions/proposals.hpp"

namespace raftcs::server {

class LevelFloor {
 public:
  LevelFloor(NodeState& node, Proposals& proposals, Offers& offers)
      : node_(node), proposals_(proposals), offers_(offers) {}

  void turn();  // in each event-loop iteration
  void lost_leadership();
  Mono next() const {
    return phase_ == Phase::pausing && node_.can_take_part() ? poll_at_ : Mono::never();
  }

  std::function<void()> on_fitness_change;  // NodeState::is_unfit_to_lead() may have changed

 private:
  enum class Phase : uint8_t { idle, polling, pausing, proposed };

  void poll();
  void polled(const MemberOffers& members, Term term);
  bool has_supporting_quorum(const MemberOffers& members) const;
  void report(const Status& condition);

  NodeState& node_;
  Proposals& proposals_;
  Offers& offers_;
  Phase phase_ = Phase::idle;
  Mono poll_at_;  // the end of the pause
};

}  // namespace raftcs::server
