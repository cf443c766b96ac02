// disk_space.cpp: when disk space is low, rejects commands but still serves queries.
//
// Queries need log writes too: an entry of the leader's term, sessions and their keep-alives. So
// below log.disk_reserve_bytes the log thread reports low space but keeps writing, into the log's
// free space and part of the reserve (storage/log_files.cpp). Requests that consume space are
// rejected before being proposed, because every member that can will store a proposed entry.
//
// A member low on space periodically notifies the leader. Commands are accepted while a majority of
// voters has space. A leader low on space transfers leadership if such a majority is up. Otherwise
// it stays, even if entries are waiting for space: it can serve queries without a new entry,
// whereas a successor would have to commit one first.
#include "server/upkeep/disk_space.hpp"

#include <algorithm>
#include <set>

#include "raft/quorum.hpp"

namespace raftcs::server {
namespace {

// Polling interval while there is space, for an idle node whose writes cannot reveal a shortage.
constexpr DurationNs kIdleSpaceCheckNs = 10 * kNsPerSecond;

}  // namespace

DiskSpace::DiskSpace(NodeState& node, Handover& handover)
    : node_(node), handover_(handover), look_at_(node.now + kIdleSpaceCheckNs) {}

void DiskSpace::told(const Status& space, bool writes_wait, Mono now) {
  if (space.is_ok() == !node_.has(Trouble::no_space) && writes_wait == writes_wait_) return;
  writes_wait_ = writes_wait;
  if (!node_.has(Trouble::no_space)) low_since_ = now;
  if (space.is_ok()) {
    node_.set(Trouble::no_space, space);
    node_.log_line(RAFTCS_LOG_INFO, "there is disk space again");
  } else {
    node_.set(Trouble::no_space,
              {space.code(), space.text() +
                                 (writes_wait ? ": nothing more is stored"
                                              : ": commands are refused, queries are answered") +
                                 " until there is space; the node resumes automatically"});
    node_.log_line(RAFTCS_LOG_ERROR, node_.why(Trouble::no_space).text());
  }
  look_at_ = space.is_ok() ? now + kIdleSpaceCheckNs : now;
  node_.update_health();
}

void DiskSpace::tick(Mono now) {
  const bool has_space = !node_.has(Trouble::no_space);
  look_at_ = node_.can_take_part() ? now + (has_space ? kIdleSpaceCheckNs : kReportIntervalNs)
                                   : Mono::never();
  if (!node_.can_take_part()) return;
  if (!writes_wait_) node_.out.log.push_back(LogJob());  // an empty job reports the space
  if (has_space) return;
  if (!node_.leads()) {
    if (node_.view.leader)
      node_.send_contact(node_.view.leader, node_.view.leader,
                         {node_.own.peer_address, wire::ContactReason::little_space, Index(), ""});
    return;
  }
  // Disks often fill up together, so wait for the reports of the others.
  if (now - std::max(low_since_, node_.serving_since) < kReportIntervalNs) return;
  const std::set<NodeId> up = node_.members_up();
  const auto can_store = [&](NodeId id) { return up.contains(id) && node_.has_space(id, now); };
  const raft::Member* next = handover_.best_successor();
  if (next == nullptr || !can_store(next->id) ||
      !raft::has_quorum(raft::voter_sets(node_.raft.membership()), can_store))
    return;
  if (writes_wait_)
    handover_.step_down(now);
  else if (node_.serving() && handover_.is_due(HandoverReason::urgent, now))
    handover_.transfer_to_best(HandoverReason::urgent, now);
}

// Notifies a new leader at once if space is low.
void DiskSpace::leader_changed(Mono now) {
  if (node_.has(Trouble::no_space)) look_at_ = now;
}

}  // namespace raftcs::server
