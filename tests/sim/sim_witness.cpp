// sim_witness.cpp: one member votes and keeps no data. The cluster must survive the losses that its
// leader claims to tolerate.
//
// Two or four other members hold the data (src/raft/witness.cpp). Disks are lost or corrupted only
// while the leader reports that a minority may fail, but then any disk, regardless of other faults
// (sim_losses.cpp). At the end, when all members are healthy, the leader must report that. Then a
// minority is lost for good or stays down, and the rest must complete the remaining operations.
#include <algorithm>

#include "raft/membership.hpp"
#include "sim/sim_world.hpp"

namespace raftcs::sim {
namespace {

constexpr uint32_t kOpsAfterLoss = 20;
constexpr DurationNs kExpectedOutageNs = 20 * kNsPerSecond;
constexpr size_t kCopyBytes = 512 << 10;  // docs/internals/storage-format.md
constexpr uint64_t kCopyUsedBytes = 100;  // at least

}  // namespace

// The current leader, if it reports that a minority may fail. A deposed or paused leader does not
// count. Nor does the report after a loss, which the leader notices only after an election timeout.
const SimNode* Cluster::promising_leader() const {
  const SimNode* lead = nullptr;
  // A later leader deposes an earlier one even if every node that knows of it is down.
  Term newest(leader_of_term_.empty() ? 0 : leader_of_term_.rbegin()->first);
  for (const auto& n : nodes_) {
    if (n->wiped || disks_.is_put_back(n->id)) return nullptr;
    if (!n->up) continue;
    const raft::NodeStatus s = n->node->raft_status();
    newest = std::max(newest, s.term);
    if (s.role == raft::Role::leader && s.term == newest) lead = n.get();
  }
  if (lead == nullptr || lead->paused_until > now_ || lead->broken) return nullptr;
  const raft::NodeStatus s = lead->node->raft_status();
  return s.term == newest && s.minority_may_fail ? lead : nullptr;
}

// As `raftcs status` decides it. The leader's report covers the log, and the health of the voters
// covers their services, whose only copy may be on one member during a repair.
bool Cluster::status_allows_a_loss() const {
  const SimNode* lead = promising_leader();
  const auto is_unhealthy_voter = [this](const raft::Member& member) {
    const SimNode& n = node(member.id);
    return member.role == raft::MemberRole::voter && n.up &&
           n.node->facts(n.clock.local(now_)).severity == server::Severity::critical;
  };
  return lead != nullptr &&
         std::ranges::none_of(lead->node->raft().membership().members, is_unhealthy_voter);
}

// True if the number of voters is odd, all are up with their disks, and one is a witness.
bool Cluster::must_bear_a_loss() {
  SimNode* lead = leading_node();
  if (lead == nullptr) return false;
  const raft::Membership& members = lead->node->raft().membership();
  size_t voters = 0;
  for (const raft::Member& m : members.members) {
    if (m.role != raft::MemberRole::voter) continue;
    const SimNode& n = node(m.id);
    if (!n.up || n.wiped || n.broken || n.frozen != Frozen::no) return false;
    ++voters;
  }
  return raft::find_witness(members) != nullptr && !members.joint && voters % 2 == 1;
}

// Loses a minority, at most once in a run. Requires: all operations are complete.
bool Cluster::loses_in_the_end() {
  if (!must_bear_a_loss() || p_.walls || std::exchange(lost_in_the_end_, true)) return false;
  const bool stays_away = p_.seed % 4 == 1 || faults_.chance(0.4);  // allows a calm phase
  if (stays_away && p_.churn) return false;
  std::vector<NodeId> voters;
  for (const raft::Member& m : leading_node()->node->raft().membership().members)
    if (m.role == raft::MemberRole::voter) voters.push_back(m.id);
  if (stays_away) freeze_some();
  for (uint64_t left = stays_away ? 0 : faults_.between(1, voters.size() / 2); left > 0; --left) {
    const size_t at = faults_.below(voters.size());
    SimNode& n = node(voters[at]);
    voters.erase(voters.begin() + static_cast<std::ptrdiff_t>(at));
    hit(n.witness                                          ? "a witness was lost for good"
        : n.node->raft_status().role == raft::Role::leader ? "a leader was lost for good"
                                                           : "a follower was lost for good");
    lose_disk(n);
    n.rotten = false;
    ++n.life;  // cancels its restart
  }
  ask_more(kOpsAfterLoss, kOpsAfterLoss);
  expect_an_end();
  return true;
}

// Loses a second disk at the same moment as the first: two of five are a minority.
void Cluster::lose_another() {
  std::vector<SimNode*> intact;
  for (const auto& each : nodes_)
    if (each->up && !each->wiped && !each->broken) intact.push_back(each.get());
  if (intact.empty()) return;
  SimNode& n = *intact[faults_.below(intact.size())];
  hit("two disks were lost at once");
  lose_disk(n);
  if (n.rotten) readmit(n);
}

// Requires: all operations completed while some members were down. New entries may then have a
// single copy, and the leader must not report that a minority may fail. This destroys those copies.
// Afterwards no node may serve without the entries, because the witness knows that they are
// missing. (A paused node may still receive them all from its connections.)
bool Cluster::loses_the_only_copies() {
  const SimNode* lead = leading_node();
  if (p_.witness == 0 || p_.churn || lead == nullptr || !faults_.chance(0.6)) return false;
  const Index last = model_.applied();
  std::vector<SimNode*> holders;
  size_t others = 0;
  for (auto& n : nodes_) {
    const std::optional<Left> left = left_of(*n);
    if (n->witness && (!n->up || !left || !left->holds(last, committed_[last.value]))) return false;
    if (n->witness) continue;
    if (left && left->holds(last, committed_[last.value]))
      holders.push_back(n.get());
    else
      ++others;
  }
  if (others < p_.nodes / 2) return false;  // otherwise they and the witness are no majority
  if (lead->node->raft_status().minority_may_fail)
    fail("leader " + to_string(lead->id) + " says that a minority may fail, and " +
         std::to_string(others) + " members lack what is committed");
  hit("the only copies were lost");
  const Term term = lead->node->raft().term();  // an older term's leader may have been paused
  for (SimNode* n : holders) {
    if (n->up) {
      lose_disk(*n);
      continue;
    }
    n->disk.wipe();
    n->wiped = true;
    n->lost_to = last;
  }
  thaw();
  all_is_lost_ = true;
  for (const Mono end = now_ + kExpectedOutageNs; now_ < end && step();)
    for (const auto& n : nodes_)
      if (n->up && n->node->serving() && n->node->raft().term() > term &&
          n->node->raft_status().last < last)
        fail("node " + to_string(n->id) + " serves without what was acknowledged");
  return true;
}

// Corrupts one of the two copies of the witness's position. The other stays intact.
bool Cluster::rot_a_copy(SimNode& n) {
  const uint64_t at = faults_.below(2) * kCopyBytes + faults_.below(kCopyUsedBytes);
  const std::string path = n.options.data_dir + "/position";
  if (!n.disk.flip(path, at, static_cast<uint8_t>(1u << faults_.below(8)))) return false;
  hit("a copy of a witness's position rotted");
  note("a bit of node " + to_string(n.id) + " rots: " + path + " at " + std::to_string(at));
  return true;
}

}  // namespace raftcs::sim
