// code_leadership.cpp: see code_leadership.hpp.
#include "server/leadership/code_leadership.hpp"

#include <algorithm>

#include "wire/handicap_codec.hpp"

namespace raftcs::server {

void CodeLeadership::consider(const std::vector<Successor>& successors,
                              const OwnServices& services) {
  if (!node_.serving() || node_.stopping) return;
  if (!handover_.is_due(HandoverReason::code, node_.now)) return;
  // The previous leader may have counted on this one to activate the undecided services. Handing
  // back before that is decided would repeat for as long as a voter is down.
  const uint64_t own = std::max(node_.unserved_services(), services.undecided) - services.undecided;
  const bool is_last_resort = node_.drain == Drain::last_resort;
  const std::vector<raft::Contender> voters = node_.raft.contenders();
  std::vector<raft::Contender> ranked;
  for (const Successor& one : successors) {
    uint64_t unserved = one.unserved;
    for (const Successor& each : successors)
      if (each.id == one.id && each.activates && each.lacks_active && unserved > 0) --unserved;
    // A voter's count omits the services that it is still loading, so each must have its entry.
    const auto runs_service = [&one](const Successor& each) {
      return each.id == one.id && !each.lacks_active;
    };
    const bool relieves =
        is_last_resort && !one.is_drained &&
        static_cast<size_t>(std::ranges::count_if(successors, runs_service)) >= services.running;
    const bool wins_tie = one.activates || relieves;
    const auto voter = std::ranges::find(voters, one.id, &raft::Contender::id);
    const bool is_better = unserved < own || (unserved == own && wins_tie);
    if (!is_better || voter == voters.end() || !node_.has_space(one.id, node_.now)) continue;
    ranked.push_back(*voter);
    ranked.back().was_tried = one.id == handover_.last_target(HandoverReason::code);
    ranked.back().handicap = {.unserved = unserved, .is_last_resort = one.is_drained};
  }
  const raft::Contender* best = raft::best_contender(ranked);
  if (best == nullptr) return;
  const NodeId target = best->id;
  const uint64_t unserved = best->handicap.unserved;
  const bool is_drained = best->handicap.is_last_resort;
  node_.log_line(RAFTCS_LOG_WARNING,
                 "transferring leadership to member " + to_string(target) +
                     (is_last_resort && unserved == own
                          ? ", which has the deployed code and is not drained"
                          : ", which has the deployed code that this node lacks"));
  if (is_drained)  // it refuses leadership unless it knows that the leader serves less
    node_.send_contact(target, target,
                       {node_.own.peer_address, wire::ContactReason::second_choice,
                        wire::encode_handicap({.unserved = own}), ""});
  handover_.transfer_to(target, HandoverReason::code, node_.now);
}

}  // namespace raftcs::server
