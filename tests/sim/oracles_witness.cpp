// oracles_witness.cpp: what a witness may know, and what a leader may promise with one (WT-01 to
// WT-04).
//
// A witness has no log to compare. A position that it has confirmed is as good as committed: no
// node leads without that entry, and no other entry ever has that index. A leader's claim that a
// minority may fail is checked against copies of the disks, with each minority removed in turn.
#include <algorithm>
#include <bit>

#include "raft/membership.hpp"
#include "sim/sim_world.hpp"

namespace raftcs::sim {
namespace {

constexpr double kPromisesHeld = 0.02;  // the fraction of the leader's claims that is checked

// A readmitted member votes as soon as its log names its new disk, even if the entry that promotes
// it has not arrived yet (EL-17).
bool is_missed(const SimNode& n, const SimNode& leader) {
  const raft::Member* member = raft::find_member(leader.node->raft().membership(), n.id);
  if (member == nullptr || member->role != raft::MemberRole::voter) return false;
  if (member->incarnation != n.incarnation) return true;
  return n.up ? !n.node->raft().disk_is_named() : n.started_at <= n.lost_at;
}

}  // namespace

// Returns the last position of the log on a disk, by which candidates are compared.
Cluster::LogEnd Cluster::end_of(const Left& left) {
  if (!left.image.entries.empty())
    return {left.image.entries.back().term.value, left.image.entries.back().index};
  if (left.image.snapshot) return {left.image.snapshot->term.value, left.image.snapshot->index};
  return {};
}

// WT-02. Requires: the position is about to be sent to a witness.
void Cluster::check_told(const SimNode& n, Term term, const raft::SnapshotMeta& position) {
  told_positions_[{term, position.index}] = position.term;
  if (!n.up || position.index <= n.node->raft_status().commit) return;
  hit("a witness was told an entry");
  const std::optional<Left> left = left_of(n);
  if (position.term != term || !left || !left->holds(position.index, term.value))
    fail("leader " + to_string(n.id) + " sends a witness index " + to_string(position.index) +
         " of term " + to_string(position.term) + ", which its disk has not, or an older leader's");
}

// S11 for a witness. Requires: the reply to the leader of `term` is about to be sent.
void Cluster::check_confirmed(const SimNode& n, Term term, Index index) {
  const auto told = told_positions_.find({term, index});
  if (told == told_positions_.end())
    return fail("witness " + to_string(n.id) + " confirms index " + to_string(index) +
                ", which the leader of term " + to_string(term) + " has not told it");
  const std::optional<Left> left = left_of(n);
  if (!left || !left->image.snapshot || left->image.snapshot->index < index)
    fail("witness " + to_string(n.id) + " confirms index " + to_string(index) +
         ", which its disk has not");
  const auto [it, fresh] = confirmed_.emplace(index, Confirmed{told->second, term});
  const auto truth = committed_.find(index.value);
  if ((!fresh && it->second.term != told->second) ||
      (truth != committed_.end() && truth->second != told->second.value))
    fail("the witness has confirmed another entry at index " + to_string(index));
}

// S6, S7. Requires: n has just begun to lead.
void Cluster::check_leads_with_confirmed(const SimNode& n, const raft::NodeStatus& s) {
  for (auto it = confirmed_.lower_bound(s.first); it != confirmed_.end(); ++it) {
    if (it->second.in >= s.term) continue;
    const raft::Entry* e = n.node->raft().entry(it->first);
    if (e == nullptr || e->term != it->second.term)
      return fail("leader " + to_string(n.id) + " lacks entry " + to_string(it->first) +
                  ", which a witness has confirmed");
  }
}

// WT-01, WT-04. Requires: n reports that a minority may fail. After the loss of any minority of the
// voters, some node must be electable, and every electable node must have all committed entries.
void Cluster::check_promise(const SimNode& n) {
  // It notices a loss at the first heartbeat after an election timeout, on the slowest of clocks.
  // Its timeouts stand still while its machine is suspended.
  const DurationNs notice_ns = (n.options.election_timeout_ns + n.options.heartbeat_ns) * 10 / 9;
  for (const auto& lost : nodes_)
    if (lost->wiped && is_missed(*lost, n) &&
        now_ > std::max(lost->lost_at, n.paused_until) + notice_ns)
      return fail("leader " + to_string(n.id) + " says that a minority may fail, and node " +
                  to_string(lost->id) + " is lost already");
  // A claim that comes too early is wrong only at first, so a new one is always checked.
  if ((n.promised && !oracle_.chance(kPromisesHeld)) || promising_leader() == nullptr) return;
  hit("a promise to bear a loss was held against the disks");
  std::vector<const SimNode*> voters;
  std::map<NodeId, Left> left;
  for (const raft::Member& m : n.node->raft().membership().members) {
    if (m.role != raft::MemberRole::voter) continue;
    voters.push_back(&node(m.id));
    if (auto found = left_of(node(m.id))) left.emplace(m.id, std::move(*found));
  }
  const Index last = model_.applied();
  for (uint64_t lost = 1; lost < uint64_t{1} << voters.size(); ++lost) {
    if (2 * static_cast<size_t>(std::popcount(lost)) >= voters.size()) continue;
    std::vector<NodeId> others;
    for (size_t i = 0; i < voters.size(); ++i)
      if ((lost >> i & 1) == 0 && left.contains(voters[i]->id)) others.push_back(voters[i]->id);
    bool goes_on = false;
    for (const NodeId candidate : others) {
      if (node(candidate).witness) continue;
      const Left& own = left.at(candidate);
      const auto votes = std::count_if(others.begin(), others.end(), [&](NodeId voter) {
        return !(end_of(own) < end_of(left.at(voter)));
      });
      if (2 * static_cast<size_t>(votes) <= voters.size()) continue;
      goes_on = true;
      if (!own.holds(last, committed_[last.value]))
        return fail("leader " + to_string(n.id) + " says that a minority may fail, and then node " +
                    to_string(candidate) + " would lead without index " + to_string(last));
    }
    if (!goes_on)
      return fail("leader " + to_string(n.id) +
                  " says that a minority may fail, and then nobody could lead");
  }
}

}  // namespace raftcs::sim
