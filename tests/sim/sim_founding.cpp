// sim_founding.cpp: a cluster of three loses one disk in its first moments, in the worst order.
//
// One member goes down when it has little more than the first configuration. The other two
// continue, then the follower loses its disk and the leader goes down. The first member and the
// empty one form a majority, and return before the leader. They must wait for the leader
// (docs/decisions/0047-bootstrap.md), because only it has the acknowledged entries.
#include "sim/sim_world.hpp"

namespace raftcs::sim {
namespace {

constexpr int kChecksPerMessageDelay = 4;  // checks per mean message delay

}  // namespace

void Cluster::down_for(SimNode& n, uint64_t least_ms, uint64_t most_ms) {
  crash(n, false);
  ++n.life;  // cancels the automatic restart
  const auto time = static_cast<DurationNs>(faults_.between(least_ms, most_ms)) * kNsPerMs;
  after(time, [this, &n, life = n.life] {
    if (!n.up && n.life == life) start(n);
  });
}

void Cluster::first_moments() {
  if (!faulty_ || !report_.ok) return;
  SimNode* early = nullptr;
  for (auto& n : nodes_) {
    if (!n->up || n->broken) continue;
    const raft::NodeStatus s = n->node->raft_status();
    if (s.role != raft::Role::leader && s.durable > Index(1)) early = n.get();
  }
  if (early == nullptr || leading_node() == nullptr) {
    after(p_.delay_mean_ns / kChecksPerMessageDelay, [this] { first_moments(); });
    return;
  }
  down_for(*early, 2'500, 4'000);
  after(static_cast<DurationNs>(faults_.between(500, 1'500)) * kNsPerMs,
        [this, early] { lose_a_founder(*early); });
}

void Cluster::lose_a_founder(SimNode& early) {
  SimNode* lead = faulty_ && report_.ok ? leading_node() : nullptr;
  if (lead == nullptr || early.up) return;
  for (auto& n : nodes_) {
    if (n.get() == lead || n.get() == &early || !n->up || n->broken) continue;
    if (!may_lose(*n, true)) return;
    hit("a founder lost its disk");
    lose_disk(*n);
    if (p_.readmits) readmit(*n);
    down_for(*lead, 6'000, 9'000);
  }
}

}  // namespace raftcs::sim
