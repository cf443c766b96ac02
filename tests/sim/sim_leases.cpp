// sim_leases.cpp: changes the leader lease, aims faults at its holder, and checks it (LS).
//
// A stale read needs a query at just the right moment. So the check is the rule that prevents it: a
// node whose lease runs has the highest commit index of all. It holds for paused nodes too, because
// callers' threads read without the event loop.
#include <algorithm>

#include "raft/membership.hpp"
#include "sim/sim_world.hpp"

namespace raftcs::sim {
namespace {

// The fastest clock runs 1.2 times as fast as the slowest.
constexpr double kSlowestRate = 0.91, kFastestRate = 1.092;

}  // namespace

void Cluster::limit_clock_rates() {
  for (auto& n : nodes_) {
    const uint64_t kind = leases_.below(5);
    n->clock.rate = kind < 2 ? kSlowestRate : kind < 4 ? kFastestRate : 1.0;
  }
}

void Cluster::schedule_lease_step() {
  after(static_cast<DurationNs>(leases_.between(50, 4 * p_.election_ms)) * kNsPerMs, [this] {
    if (!faulty_) return;
    SimNode* leader = leading_node();
    if (leader != nullptr && leader->paused_until <= now_) {
      const bool is_off = leader->node->raft().membership().lease_ns == 0;
      if (is_off || leases_.chance(0.4))
        change_lease(*leader);
      else if (now_ >= lull_until_)
        depose(*leader);
    }
    schedule_lease_step();
  });
}

void Cluster::change_lease(SimNode& leader) {
  const uint64_t longest_ms = p_.election_ms;
  const uint64_t choices_ms[] = {0, leases_.between(1, longest_ms), longest_ms, longest_ms};
  const uint64_t duration_ms = choices_ms[leases_.below(std::size(choices_ms))];
  const auto before_ms =
      static_cast<uint64_t>(leader.node->raft().membership().lease_ns / kNsPerMs);
  if (duration_ms < before_ms)
    hit(duration_ms == 0 ? "a lease was ended" : "a lease was shortened");
  note("the lease is set to " + std::to_string(duration_ms) + " ms");
  ask(leader, "leader_lease", R"({"duration_ms":)" + std::to_string(duration_ms) + "}");
  // The entry has left, and the leader never learns that it has arrived.
  if (leader.up && duration_ms < before_ms && now_ >= lull_until_ && leases_.chance(0.5))
    depose(leader);
}

// The others see the leader's connections close, and elect at once while its lease runs.
void Cluster::depose(SimNode& leader) {
  const auto length_ns = static_cast<DurationNs>(leases_.between(1, 3) * p_.election_ms) * kNsPerMs;
  note("the holder of the lease, node " + to_string(leader.id) + ", loses its connections");
  if (leases_.chance(0.3)) {
    suspend(leader, length_ns);
  } else if (const uint64_t owner = isolate(leader.id, false); owner != 0) {
    after(length_ns, [this, owner] { mend(owner); });
  }
  after(2 * p_.delay_mean_ns, [this, &leader] {
    if (faulty_) connections_end(leader);
  });
}

void Cluster::suspend(SimNode& n, DurationNs length_ns) {
  hit("the holder of a lease was suspended");
  n.paused_until = now_ + length_ns;
  n.clock.suspend(now_, length_ns);
}

// Its followers elect again once they have its first entry. It hears of that, and resigns.
void Cluster::hurry_successor(SimNode& waiting) {
  hit("a new leader waited for a lease");
  if (!faulty_ || now_ < lull_until_ || leases_.chance(0.5)) return;
  after(2 * (p_.delay_mean_ns + p_.disk_mean_ns), [this, &waiting] {
    if (faulty_) connections_end(waiting);
  });
}

void Cluster::note_lease(SimNode& n) {
  const raft::LeaseStatus lease = n.node->raft().lease();
  if (lease.is_waiting && n.led_term != n.node->raft().term()) hurry_successor(n);
  if (!lease.is_held) return;
  const DurationNs left_ns = lease.ends_at - n.clock.with_suspends(now_);
  const auto global_ns = static_cast<DurationNs>(static_cast<double>(left_ns) / n.clock.rate);
  leases_end_at_ = std::max(leases_end_at_, now_ + global_ns + 1);
}

void Cluster::check_leases() {
  if (committed_.empty()) return;
  const Index highest(committed_.rbegin()->first);
  for (const auto& n : nodes_) {
    if (!n->up) continue;
    const raft::Node& raft = n->node->raft();
    if (n->clock.with_suspends(now_) >= raft.lease().ends_at) continue;
    hit("a lease was checked");
    if (raft.membership().joint) hit("a lease ran in a joint configuration");
    if (raft::find_witness(raft.membership()) != nullptr) hit("a lease ran with a witness");
    if (leader_of_term_.rbegin()->first > raft.term().value) hit("a lease outlasted an election");
    if (raft.commit_index() < highest)
      fail("node " + to_string(n->id) + " has a lease, but lacks the committed index " +
           to_string(highest));
  }
}

}  // namespace raftcs::sim
