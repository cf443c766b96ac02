// sim_priorities.cpp: see sim_priorities.hpp.
//
// Once the faults have stopped, the best member that can serve must lead in time, and stay. The
// check then drains, restarts and replaces that member, and expects the same after each step.
#include "sim/sim_priorities.hpp"

#include <algorithm>
#include <array>

#include "raft/membership.hpp"
#include "server/core/node_state.hpp"
#include "sim/sim_world.hpp"

namespace raftcs::sim {
namespace {

constexpr std::array kDrawnPriorities{0, 50, 100, 150, 200};  // few, so that some are equal
constexpr DurationNs kPriorityCheckNs = 5'600 * kNsPerMs;     // on the slowest of clocks
constexpr DurationNs kStaysNs = 2 * kPriorityCheckNs;
constexpr DurationNs kPriorityPollNs = 50 * kNsPerMs;
constexpr DurationNs kSlowStartMaxNs = 8 * kNsPerSecond;

}  // namespace

void draw_priorities(Profile* p) {
  Prng r(p->seed * 9733 + 67);
  p->priorities = true;
  p->pressure = 0;  // its scripts need the leader that they have chosen
  p->drains = p->drains || r.chance(0.3);
  p->stops = p->stops || r.chance(0.3);
  if (p->tables == 0 && !p->engines && r.chance(0.4)) p->tables = 1;
  p->slow_starts = p->tables > 0 && r.chance(0.8);
}

SimPriorities::SimPriorities(Cluster& cluster)
    : cluster_(cluster), random_(cluster.p_.seed ^ 0x9410417u) {}

// --- while faults occur -------------------------------------------------------------------------

void SimPriorities::change_priorities() {
  cluster_.after(static_cast<DurationNs>(random_.between(200, 3000)) * kNsPerMs, [this] {
    if (!cluster_.faulty_) return;
    change_priorities();
    SimNode* leader = cluster_.leading_node();
    if (leader == nullptr || leader->paused_until > cluster_.now_) return;
    std::string changes;
    for (const raft::Member& m : leader->node->raft().membership().members) {
      if (!changes.empty() && random_.chance(0.4)) continue;
      const int priority = kDrawnPriorities.at(random_.below(kDrawnPriorities.size()));
      changes += std::string(changes.empty() ? "" : ",") + R"({"do":"priority","id":)" +
                 to_string(m.id) + R"(,"priority":)" + std::to_string(priority) + "}";
    }
    cluster_.note("node " + to_string(leader->id) + " is asked for " + changes);
    cluster_.ask(*leader, "member_change", R"({"timeout_ms":3000,"changes":[)" + changes + "]}");
  });
}

Mono SimPriorities::code_loads_at(const SimNode& n) {
  const bool is_slow = n.id == restarted_ || (cluster_.faulty_ && random_.chance(0.5));
  if (!is_slow) return cluster_.now_;
  cluster_.hit("a program started slowly");
  const auto delay_ns = static_cast<DurationNs>(random_.between(kNsPerSecond, kSlowStartMaxNs));
  return loads_until_[n.id] = std::max(loads_until_[n.id], cluster_.now_ + delay_ns);
}

// --- after healing ------------------------------------------------------------------------------

// A witness can keep the quorum while too few members with a state are left to compare results.
bool SimPriorities::can_end_trials() const {
  size_t voters = 0, present = 0;
  for (const raft::Member& m : members_.members) {
    if (m.role != raft::MemberRole::voter || m.witness) continue;
    ++voters;
    present += cluster_.node(m.id).up && !cluster_.node(m.id).wiped;
  }
  return present > voters / 2;
}

// Judged by the member's health, and not by its reports to the leader.
bool SimPriorities::can_serve(const raft::Member& member) const {
  using enum server::Trouble;
  const SimNode& n = cluster_.node(member.id);
  if (member.role != raft::MemberRole::voter || member.witness || !n.up || n.wiped) return false;
  if (n.watch->any_on_trial() && !can_end_trials()) return false;
  if (n.node->info().health.is_ok()) return true;
  const server::Facts now = n.node->facts(n.clock.local(cluster_.now_));
  for (const server::Trouble trouble : {slow_disk, standing, nameless, contradicted, service,
                                        no_space, quarantined, stalled, halted, failed})
    if (now.troubles.at(static_cast<size_t>(trouble))) return false;
  return std::ranges::none_of(now.services, [](const server::ServiceFacts& each) {
    return each.fault && each.fault->lacks_active_code();
  });
}

int SimPriorities::best_priority(NodeId without) const {
  int best = -1;
  for (const raft::Member& m : members_.members)
    if (m.id != without && can_serve(m)) best = std::max<int>(best, m.priority);
  return best;
}

int SimPriorities::priority_of(NodeId id) const {
  const raft::Member* member = raft::find_member(members_, id);
  return member == nullptr ? -1 : member->priority;
}

void SimPriorities::pass(DurationNs time_ns) {
  const Mono until = cluster_.now_ + time_ns;
  cluster_.at(until, [] {});
  while (cluster_.now_ < until && cluster_.step()) {
  }
}

bool SimPriorities::await(const std::string& what, DurationNs bound_ns,
                          const std::function<bool()>& condition) {
  const Mono until = cluster_.now_ + bound_ns;
  for (; cluster_.report_.ok && !condition(); pass(kPriorityPollNs))
    if (cluster_.now_ > until)
      cluster_.fail(what + " after " + std::to_string(bound_ns / kNsPerMs) +
                    " ms:" + cluster_.whom_they_follow());
  return cluster_.report_.ok;
}

// One check of the leader, the lifetime of an outdated report, and the transfer.
DurationNs SimPriorities::correction_ns() const {
  return kPriorityCheckNs + server::kReportLifetimeNs * 10 / 9 + 2 * cluster_.election_max();
}

SimNode* SimPriorities::await_best(const std::string& after, DurationNs bound_ns) {
  SimNode* leader = nullptr;
  const auto best_leads = [&] {
    leader = cluster_.serving_leader();
    if (leader == nullptr || cluster_.known_leader() != leader) return false;
    if (!(members_ == leader->node->raft().membership()))
      members_ = leader->node->raft().membership();
    const auto is_loading = [&](const auto& each) { return each.second >= cluster_.now_; };
    return std::ranges::none_of(loads_until_, is_loading) && priority_of(leader->id) >= 0 &&
           priority_of(leader->id) >= best_priority(NodeId());
  };
  return await(after + ", the best member does not lead", bound_ns, best_leads) ? leader : nullptr;
}

// Another member of the same priority may lead, and learns only later that this one is ready again.
// A new leader needs a moment to hear of all voters, before it can choose among them.
SimNode* SimPriorities::await_return(const std::string& after) {
  pass(server::kReportLifetimeNs * 10 / 9);
  const DurationNs bound_ns = kPriorityCheckNs + 2 * cluster_.election_max();
  if (await_best(after, bound_ns) == nullptr) return nullptr;
  pass(cluster_.election_max());
  return await_best(after, correction_ns());
}

// Leadership may still move to a higher priority that has become able to serve. Returns the leader
// that has stayed, or null if an earlier fault has taken effect.
SimNode* SimPriorities::check_stays(SimNode* leader) {
  const Term term = leader->node->raft().term();
  const Mono end = cluster_.now_ + kStaysNs;
  while (leader->up && leader->node->serving() && leader->node->raft().term() == term) {
    const raft::Member* self = raft::find_member(members_, leader->id);
    if (!cluster_.report_.ok || !cluster_.is_undisturbed() || !can_serve(*self)) return nullptr;
    if (cluster_.now_ >= end) return leader;
    pass(kPriorityPollNs);
  }
  SimNode* next = await_best("after a change of leader", correction_ns());
  if (next == nullptr) return nullptr;
  if (priority_of(next->id) > priority_of(leader->id)) return check_stays(next);
  cluster_.fail("leadership has left node " + to_string(leader->id) + ", the best member");
  return nullptr;
}

void SimPriorities::check_successor(const SimNode& former, const std::string& cause) {
  const int wanted = best_priority(former.id);
  SimNode* next = nullptr;
  await(cause + ", no other member leads", cluster_.end_bound(), [&] {
    next = cluster_.serving_leader();
    return next != nullptr && next != &former;
  });
  if (cluster_.report_.ok && priority_of(next->id) < wanted)
    cluster_.fail(cause + ", node " + to_string(next->id) + " leads instead of a better member");
}

// All voters are healthy, and the others are a majority without the leader.
bool SimPriorities::can_hand_over() const {
  size_t voters = 0;
  for (const raft::Member& m : members_.members) {
    if (m.role != raft::MemberRole::voter) continue;
    if (m.witness ? cluster_.node(m.id).wiped : !can_serve(m)) return false;
    ++voters;
  }
  return voters >= 3 && cluster_.is_undisturbed();
}

// With no trailing entries, a snapshot can drop an entry that is still on its way to a member. The
// leader then ranks that member lower, because it may need the snapshot (seed 1877234041).
void SimPriorities::await_log(const SimNode& leader) {
  await("a member still needs a snapshot", cluster_.end_bound(), [&] {
    const raft::NodeStatus status = leader.node->raft_status();
    return std::ranges::none_of(status.peers, [&](const raft::PeerProgress& peer) {
      const raft::Member* member = raft::find_member(members_, peer.id);
      return member != nullptr && can_serve(*member) && peer.match.next() < status.first;
    });
  });
}

void SimPriorities::drain(SimNode& leader) {
  await_log(leader);
  cluster_.note("the best member is drained");
  cluster_.ask(leader, "drain", R"({"on":true})");
  check_successor(leader, "after a drain");
  if (cluster_.report_.ok) cluster_.ask(leader, "drain", R"({"on":false})");
}

void SimPriorities::restart(SimNode& leader) {
  await_log(leader);
  const uint64_t life = leader.life;
  if (cluster_.p_.slow_starts) restarted_ = leader.id;
  cluster_.told_to_stop(leader);
  check_successor(leader, "after a stop");
  await("the stopped member has not caught up", cluster_.end_bound(),
        [&] { return leader.up && leader.life != life && cluster_.replicas_equal(); });
  restarted_ = NodeId();
  await("its code has not loaded", kSlowStartMaxNs, [&] {
    if (cluster_.now_ >= loads_until_[leader.id]) return true;
    if (leader.node->raft().role() == raft::Role::leader)
      cluster_.fail("node " + to_string(leader.id) + " leads while it loads its code");
    return false;
  });
}

void SimPriorities::replace(SimNode& leader) {
  const auto spare = std::ranges::find_if(cluster_.nodes_, [&](const auto& n) {
    return n->up && !n->witness && n->node->raft_status().last == Index() &&
           raft::find_member(members_, n->id) == nullptr;
  });
  if (spare == cluster_.nodes_.end()) return;
  const NodeId fresh = (*spare)->id;
  const int priority = priority_of(leader.id);
  cluster_.note("the best member is replaced by node " + to_string(fresh));
  cluster_.ask(leader, "member_change",
               R"({"wait":true,"timeout_ms":120000,"changes":[{"do":"replace","id":)" +
                   to_string(leader.id) + R"(,"with":)" + to_string(fresh) +
                   Cluster::addresses_of(**spare) + "]}");
  await("the replacement has not ended", 2 * cluster_.end_bound(),
        [&] { return cluster_.operations_done() && cluster_.leading_node() != &leader; });
  if (await_best("after a replacement", correction_ns()) == nullptr) return;
  cluster_.hit("the best member was replaced");
  if (priority_of(fresh) != priority)
    cluster_.fail("node " + to_string(fresh) +
                  " lacks the priority of the member that it replaces");
  // A new member that is halted at first leads only once it has recovered (seed 1719949417).
  await("the new member has not caught up", cluster_.end_bound(),
        [this] { return cluster_.replicas_equal(); });
  await_return("after the new member has caught up");
}

bool SimPriorities::check() {
  // A pause between attempts is at most as long as the attempts before it, and one check.
  const DurationNs first_ns = cluster_.p_.fault_phase_ns + kPriorityCheckNs + correction_ns();
  SimNode* leader = await_best("after healing", first_ns + kSlowStartMaxNs);
  if (leader != nullptr) leader = check_stays(leader);
  if (leader != nullptr) cluster_.hit("the best member led and stayed");
  if (leader != nullptr && can_hand_over()) {
    drain(*leader);
    leader = await_return("after a drain has ended");
  }
  if (leader != nullptr && can_hand_over()) {
    restart(*leader);
    leader = await_return("after a restart");
    cluster_.hit("the best member was drained and restarted");
  }
  if (leader != nullptr && can_hand_over() && cluster_.p_.churn) replace(*leader);
  await("the replicas are not equal", cluster_.end_bound(), [this] {
    return cluster_.clients_done() && cluster_.replicas_equal() && cluster_.operations_done();
  });
  return leader != nullptr;
}

}  // namespace raftcs::sim
