// sim_swapped_disks.cpp: see sim_swapped_disks.hpp.
#include "sim/sim_swapped_disks.hpp"

#include <algorithm>
#include <utility>

#include "sim/sim_world.hpp"

namespace raftcs::sim {
namespace {

bool runs_well(const SimNode& n) { return n.up && !n.broken && !n.disk.powered_off(); }

bool leads_in(const SimNode& n, Term term) {
  return n.up && n.node->raft().role() == raft::Role::leader && n.node->raft().term() == term;
}

}  // namespace

SwappedDisks::OwnDisk SwappedDisks::take_disk(SimNode& n) {
  n.lost_to = std::max(n.lost_to, n.node->raft().last_index());
  world_.crash(n, false);
  n.seen_term = Term();
  return {&n, n.disk.clone(), n.incarnation};
}

void SwappedDisks::return_disk(const OwnDisk& own) {
  SimNode& n = *own.node;
  world_.note("node " + to_string(n.id) + " gets its own disk back");
  world_.crash(n, false);
  n.disk.restart_process();
  n.disk.put_back(*own.disk);
  n.incarnation = own.incarnation;
  n.wiped = false;
  n.seen_term = Term();
  world_.start(n);
}

// --- an earlier state ---------------------------------------------------------------------------

void SwappedDisks::roll_back(SimNode& n) {
  if (!runs_well(n) || rollback_ || !n.node->raft().disk_is_named()) return;
  const auto age_ns = static_cast<DurationNs>(world_.faults_.between(50, 3'000)) * kNsPerMs;
  world_.after(age_ns, [this, &n, earlier = std::shared_ptr(n.disk.clone()),
                        last = n.node->raft().last_index()] { put_back(n, *earlier, last); });
}

// The node's log must be a prefix of the leader's, so that its own disk stays a valid successor of
// each state during the repair.
void SwappedDisks::put_back(SimNode& n, const SimDisk& earlier, Index earlier_last) {
  const SimNode* leader = world_.leading_node();
  if (!world_.faulty_ || rollback_ || leader == nullptr || leader == &n || !runs_well(n)) return;
  const raft::NodeStatus own = n.node->raft_status(), theirs = leader->node->raft_status();
  const auto peer = std::ranges::find(theirs.peers, n.id, &raft::PeerProgress::id);
  if (own.term != theirs.term || own.last_term != theirs.term || peer == theirs.peers.end() ||
      peer->match <= earlier_last)
    return;
  world_.note("the disk of node " + to_string(n.id) + " is put back");
  n.put_back_in = own.term;
  rollback_ = {take_disk(n), leader, own.term, own.last};
  n.disk.put_back(earlier);
  world_.start(n);
}

void SwappedDisks::watch_rollback() {
  if (!rollback_) return;
  const SimNode& n = *rollback_->own.node;
  if (n.up && n.node->raft_status().durable >= rollback_->last) {
    world_.hit("a disk that was put back got its entries again");
    rollback_.reset();
  } else if (!leads_in(*rollback_->leader, rollback_->term)) {
    return_disk(std::exchange(rollback_, std::nullopt)->own);
  }
}

bool SwappedDisks::separates(NodeId from, NodeId to) const {
  if (!rollback_) return false;
  const NodeId leader = rollback_->leader->id;
  return (is_put_back(from) && to != leader) || (is_put_back(to) && from != leader);
}

// --- empty disks --------------------------------------------------------------------------------

// As when the volumes fail to mount. Cluster::check_node fails if one of these nodes leads.
void SwappedDisks::empty_all_but(SimNode& keeper) {
  if (!emptied_.empty() || !world_.incarnations_bound()) return;
  if (world_.nodes_.size() > 2) world_.hit("a majority ran on empty disks");
  if (world_.faults_.chance(0.7)) world_.down_for(keeper, 3'000, 5'000);
  for (const auto& each : world_.nodes_) {
    SimNode& n = *each;
    if (&n == &keeper) continue;
    world_.note("node " + to_string(n.id) + " starts with an empty disk");
    emptied_.push_back(take_disk(n));
    n.lost_at = world_.now_;
    n.wiped = true;
    n.disk.wipe();
    world_.start(n);
  }
  world_.after(static_cast<DurationNs>(world_.faults_.between(1'000, 6'000)) * kNsPerMs,
               [this] { end_empty_disks(); });
}

void SwappedDisks::end_empty_disks() {
  for (const OwnDisk& own : std::exchange(emptied_, {})) return_disk(own);
}

}  // namespace raftcs::sim
