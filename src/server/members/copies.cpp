// copies.cpp: see copies.hpp.
#include "server/members/copies.hpp"

#include <algorithm>
#include <format>
#include <utility>

#include "base/mutant.hpp"
#include "config/settings.hpp"
#include "raft/membership.hpp"

namespace raftcs::server {
namespace {

constexpr size_t kCopiesMax = 64;
constexpr int kElectionTimeoutsToKeepCopy = 20;  // of silence; it greets before it sends again
constexpr int kElectionTimeoutsToStopCopy = 3;

// If the configuration has come to list the process, this node had missed a move.
bool is_recorded_at(const NodeState& node, NodeId id, const std::string& address) {
  const raft::Member* member = raft::find_member(node.raft.membership(), id);
  return member != nullptr && member->peer_address == address;
}

}  // namespace

// The process at the recorded address is never the newcomer. Otherwise members that use different
// addresses would refuse both processes.
void Copies::greeted(const wire::PeerEnvelope& e, const wire::PeerContact& hello) {
  const raft::Member* member = raft::find_member(node_.raft.membership(), e.from);
  const auto in_use = contacts_.peers().find(e.from);
  if (hello.start_id.is_zero() || e.cluster != node_.identity.cluster || member == nullptr ||
      member->incarnation != e.incarnation || hello.address == member->peer_address ||
      in_use == contacts_.peers().end() || hello.address == in_use->second || RCS_MUTANT("MB-13"))
    return;
  contacts_.send_with_addresses(
      e.from,
      {{}, wire::ContactReason::asks_running, Index(), hello.address, {}, {}, {}, hello.start_id});
}

void Copies::asked(const wire::PeerEnvelope& e, const wire::PeerContact& question, Mono now) {
  if (!contacts_.admits(e, now) || question.start_id == node_.start_id) return;
  wire::PeerContact answer = question;
  answer.reason = wire::ContactReason::is_running;
  contacts_.send_with_addresses(e.from, std::move(answer));
}

void Copies::answered(const wire::PeerEnvelope& e, const wire::PeerContact& answer, Mono now) {
  if (!contacts_.admits(e, now) || !config::check_endpoint(answer.text, false).is_ok() ||
      is_recorded_at(node_, e.from, answer.text))
    return;
  contacts_.still_runs(e.from);
  contacts_.refuse(e, answer.text, wire::ContactReason::is_copy, {}, now, answer.start_id);
  // Equal tags would drop the original's frames too.
  if (std::ranges::contains(known_, answer.start_id, &Copy::start_id) ||
      known_.size() >= kCopiesMax || wire::start_tag_of(answer.start_id) == e.start_tag)
    return;
  known_.push_back({e.from, answer.start_id, answer.text, now, now});
  node_.log_line(RAFTCS_LOG_WARNING,
                 std::format("the process at {} runs on a copy of the data directory of member {}, "
                             "which is running too; the copy is refused",
                             answer.text, e.from.value));
}

bool Copies::is_known(const wire::PeerEnvelope& e, Mono now) {
  const auto copy = std::ranges::find_if(known_, [&](const Copy& known) {
    return known.member == e.from && wire::start_tag_of(known.start_id) == e.start_tag;
  });
  if (copy == known_.end() || is_recorded_at(node_, copy->member, copy->address) ||
      RCS_MUTANT("MB-13-frames"))
    return false;
  copy->heard_at = now;
  contacts_.refuse(e, copy->address, wire::ContactReason::is_copy, {}, now, copy->start_id);
  return true;
}

void Copies::sweep(Mono now) {
  const DurationNs timeout_ns = node_.options.election_timeout_ns;
  std::erase_if(known_, [&](const Copy& copy) {
    return now - copy.heard_at > kElectionTimeoutsToKeepCopy * timeout_ns ||
           is_recorded_at(node_, copy.member, copy.address);
  });
  const auto running = std::ranges::find_if(known_, [&](const Copy& copy) {
    return copy.heard_at - copy.found_at > kElectionTimeoutsToStopCopy * timeout_ns;
  });
  Status warning;
  if (running != known_.end())
    warning = {RAFTCS_ERR_BAD_STATE,
               std::format("a copy of member {} at {} keeps sending to this cluster, which drops "
                           "its messages but cannot reach it. Stop that process",
                           running->member.value, running->address)};
  node_.set_warning(Trouble::copied, warning, "no copy of a member sends to this node any more");
}

// A member that has missed this node's move may take the process at the old address for the
// original.
Status Copies::refused(const wire::PeerEnvelope& e, const wire::PeerContact& refusal, Mono now) {
  if (refusal.start_id != node_.start_id || !contacts_.admits(e, now) ||
      (!node_.is_at_unrecorded_address() && refusal.index < node_.raft.status().membership_index))
    return Status::ok();
  return {RAFTCS_ERR_NOT_MEMBER,
          std::format("another process runs as member {} with the same data, says member {}: this "
                      "data directory is a copy. Stop this node. To make a separate cluster from "
                      "it, such as for staging, run 'raftcs force-new-cluster --data DIR' and "
                      "start it without --cluster. To move the member here, stop the other "
                      "process first, and copy its directory again",
                      node_.identity.node.value, e.from.value)};
}

}  // namespace raftcs::server
