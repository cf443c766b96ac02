// sim_upgrades.cpp: upgrades the ledger's plugin while other faults occur.
//
// Like an operator, the simulator installs the new file on most machines, restarts them in turn,
// and requests a higher version. The request must be refused while a member lacks that version. A
// member that joins or returns with an older file stalls at the upgrade entry, and resumes without
// a restart once it has the file. The model and the state hashes verify that all replicas switch at
// the same command, because the commands that the ledger refuses depend on its version.
#include <algorithm>

#include "raft/membership.hpp"
#include "raftcs.h"
#include "sim/sim_world.hpp"

namespace raftcs::sim {

void Cluster::install(SimNode& n, uint32_t version) {
  n.plugin = std::max(n.plugin, version);
  if (n.types != nullptr) n.types->install(n.plugin);
}

// Does nothing without a leader: an operator would not upgrade such a cluster.
void Cluster::roll_out() {
  SimNode* const lead = leading_node();
  if (lead == nullptr) return;
  const raft::Membership members = lead->node->raft().membership();
  uint32_t newest = 1;
  for (const auto& n : nodes_) newest = std::max(newest, n->plugin);
  const uint32_t version =
      std::min(newest + static_cast<uint32_t>(faults_.below(2)), kLedgerVersions);
  DurationNs later = 0;
  for (auto& each : nodes_) {
    SimNode& n = *each;
    // Operators easily forget a machine that has not joined yet.
    const bool belongs = raft::find_member(members, n.id) != nullptr;
    const bool forgotten = faults_.chance(belongs ? 0.05 : 0.7);
    later += static_cast<DurationNs>(faults_.between(50, 600)) * kNsPerMs;
    if (forgotten) continue;
    install(n, version);
    after(later, [this, &n, life = n.life] {
      if (faulty_ && n.up && n.life == life) told_to_stop(n);
    });
  }
  const bool any = faults_.chance(0.5);
  for (int i = 0; i < 5; ++i) {
    later += static_cast<DurationNs>(faults_.between(100, 2000)) * kNsPerMs;
    after(later, [this, version, any] {
      SimNode* const n = leading_node();
      if (!faulty_ || n == nullptr || n->paused_until > now_) return;
      ask(*n, "service_upgrade",
          any ? R"({"name":"ledger"})"
              : R"({"name":"ledger","version":)" + std::to_string(version) + "}");
    });
  }
}

void Cluster::upgrade_ended(const server::AdminResult& result) {
  const bool ok = result.status.is_ok();
  hit(ok ? "an upgrade was done" : "an upgrade was refused or failed");
  note("the upgrade: " + (ok ? result.json : result.status.text()));
}

// Returns false if an outdated plugin does not explain why the apply thread is stalled.
bool Cluster::waits_for_plugin(SimNode& n, const Status& status) {
  const uint32_t needed = model_.version_at(model_.applied());
  if (status.code() != RAFTCS_ERR_PLUGIN_LOAD || n.plugin >= needed) return false;
  if (std::exchange(n.lacks_plugin, true)) return true;
  hit("a node waited for a newer plugin");
  note("node " + to_string(n.id) + ": " + status.text());
  after(static_cast<DurationNs>(faults_.between(50, 1000)) * kNsPerMs, [this, &n] {
    n.lacks_plugin = false;
    install(n, model_.version_at(model_.applied()));
    if (n.up) drive(n);
  });
  return true;
}

}  // namespace raftcs::sim
