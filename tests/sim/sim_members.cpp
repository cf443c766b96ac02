// sim_members.cpp: members come and go while everything else goes wrong.
//
// Besides the first members there are spare nodes, started to join. Now and then somebody asks
// the leader for a change: add a spare, promote, demote, remove, replace, or several at once. (No
// disk is lost in such a seed: tests of nodes and processes admit such members again.) What must
// hold is what always must; and at the end all members of the last configuration agree, and no
// operation is open.
#include <algorithm>

#include "raft/membership.hpp"
#include "raft/quorum.hpp"
#include "sim/sim_world.hpp"

namespace raftcs::sim {

std::string peer_address_of(uint64_t id) { return "tcp://10.0.0." + std::to_string(id) + ":7101"; }

// Spares take the cluster's id from the first member's directory, as a real one asks for it.
void Cluster::make_spares() {
  for (uint64_t i = 0; i < p_.spares && report_.ok; ++i) {
    const uint64_t id = nodes_.size() + 1;
    auto n = std::make_unique<SimNode>();
    n->id = NodeId(id);
    n->options = nodes_.front()->options;
    n->options.id = n->id;
    n->options.cluster.clear();
    n->options.witness = p_.late_witness && i + 1 == p_.spares;
    n->options.join = {"the first member"};
    n->options.join_cluster = nodes_.front()->dir->identity().cluster;
    n->options.client_advertise = address_of(id);
    n->options.peer_advertise = peer_address_of(id);
    n->random = std::make_unique<SeededRandom>(p_.seed * 1000 + id);
    n->clock.offset_ns = static_cast<int64_t>(rng_.below(1'000'000'000'000));
    nodes_.push_back(std::move(n));
    start(*nodes_.back());
  }
  schedule_change();
}

void Cluster::schedule_change() {
  if (!faulty_ || !report_.ok) return;
  after(static_cast<DurationNs>(faults_.between(100, 1500)) * kNsPerMs, [this] {
    if (!faulty_) return;
    change_members();
    schedule_change();
  });
}

// The configuration of the node that leads the highest term; nullptr: nobody leads.
SimNode* Cluster::leading_node() {
  SimNode* best = nullptr;
  for (auto& n : nodes_)
    if (n->up && n->node->serving() &&
        (best == nullptr || n->node->raft().term() > best->node->raft().term()))
      best = n.get();
  return best;
}

// As a change names who is new, to the end of it.
std::string Cluster::addresses_of(const SimNode& n) {
  return ",\"peer_address\":\"" + peer_address_of(n.id.value) + "\",\"client_address\":\"" +
         address_of(n.id.value) + (n.witness ? "\",\"witness\":true}" : "\"}");
}

std::string Cluster::a_change(const raft::Membership& members) {
  std::vector<uint64_t> voters, learners, outside;
  for (const raft::Member& m : members.members)
    (m.role == raft::MemberRole::voter ? voters : learners).push_back(m.id.value);
  for (auto& n : nodes_)
    if (raft::find_member(members, n->id) == nullptr && !n->wiped) outside.push_back(n->id.value);
  auto any = [&](std::vector<uint64_t>& from) {
    const size_t at = faults_.below(from.size());
    const uint64_t id = from[at];
    from.erase(from.begin() + static_cast<std::ptrdiff_t>(at));
    return id;
  };
  auto change = [](const char* verb, uint64_t id) {
    return std::string("{\"do\":\"") + verb + "\",\"id\":" + std::to_string(id);
  };
  // A replacement is a joint change, in which a lease needs both majorities.
  const bool must_replace = members.lease_ns != 0 && !learners.empty();
  switch (must_replace ? 5 : faults_.below(6)) {
    case 0:
    case 1: {
      if (outside.empty()) return "";
      const uint64_t id = any(outside);
      const raft::Member* witness = raft::find_witness(members);
      const SimNode& n = node(NodeId(id));
      if (witness == nullptr || !n.witness) return change("add", id) + addresses_of(n);
      return change("replace", witness->id.value) + ",\"with\":" + std::to_string(id) +
             addresses_of(n);
    }
    case 2:
      return learners.empty() ? "" : change("promote", any(learners)) + "}";
    case 3:
      return voters.size() < 2 ? "" : change("demote", any(voters)) + "}";
    case 4:
      if (voters.size() < 2) return "";
      return change("remove", any(faults_.chance(0.5) && !learners.empty() ? learners : voters)) +
             "}";
    default:
      if (learners.empty()) return "";
      return change("replace", any(voters)) + ",\"with\":" + std::to_string(any(learners)) + "}";
  }
}

void Cluster::change_members() {
  SimNode* n = faults_.chance(0.9) ? leading_node() : nodes_[faults_.below(nodes_.size())].get();
  if (n == nullptr || !n->up || n->paused_until > now_) return;
  std::string changes = a_change(n->node->raft().membership());
  if (changes.empty()) return;
  if (faults_.chance(0.5))
    if (std::string more = a_change(n->node->raft().membership()); !more.empty())
      changes += "," + more;  // refused when both name the same member
  const std::string args = "{\"changes\":[" + changes + "],\"wait\":true,\"timeout_ms\":3000}";
  note("node " + to_string(n->id) + " is asked for " + args);
  ask(*n, "member_change", args);
  joint_leader_crashes_ = p_.crashes && faults_.chance(0.6);
}

void Cluster::ask(SimNode& n, const char* verb, const std::string& args) {
  const uint64_t token = ++next_token_;
  asked_[token] = {n.id, n.life, verb, now_};
  n.node->admin(token, verb, args, n.clock.local(now_));
  drive(n);
}

void Cluster::operation_ended(uint64_t token, const server::AdminResult& result) {
  auto it = asked_.find(token);
  if (it == asked_.end()) return fail("an operation ended twice, or nobody asked for it");
  const std::string& verb = it->second.verb;
  const bool ok = result.status.is_ok();
  if (verb == "member_change") change_ended(result);
  if (verb == "service_upgrade") upgrade_ended(result);
  if (verb == "level_raise" || (verb != "service_upgrade" && verb.starts_with("service_")))
    services_changed(verb, result);
  if (verb == "backup" && ok) continue_backup(node(it->second.node), result.json);
  if (verb == "backup_read" && result.status.code() == RAFTCS_ERR_CORRUPT)
    hit("a backup found a corrupt page");
  if (verb == "transfer") hit(ok ? "a transfer was done" : "a transfer was refused or failed");
  if (verb == "drain") hit(ok ? "a drain was done" : "a drain was refused or failed");
  if (verb == "snapshot") hit(ok ? "a snapshot was asked for" : "a snapshot was refused or failed");
  asked_.erase(it);
}

// Then a member cannot take the leader's snapshot yet, and a majority may need it.
bool Cluster::files_wait_for_a_slow_call() const {
  for (const auto& n : nodes_) {
    for (const auto& [service, apart] : n->aparts) {
      const bool has_files = std::ranges::any_of(apart.jobs, [](const server::ServiceJob& job) {
        return std::holds_alternative<server::ApplyFiles>(job);
      });
      if (n->up && has_files && now_ < apart.slow_until) return true;
    }
  }
  return false;
}

// L4, L6: what was asked for ends, done or not, where it was asked; and a joint configuration does
// not outlast a healthy leader. (Operations end at most 10 s of the node's clock after they were
// asked; nobody is asked while it pauses, but it may pause then.)
void Cluster::check_operations() {
  for (const auto& [token, asked] : asked_) {
    const SimNode& n = node(asked.node);
    if (n.frozen != Frozen::no) continue;
    // A majority has to be awake, too.
    const Mono since = std::max({asked.at, heal_at_, awake_at_, n.paused_until, n.stalled_until});
    // A snapshot first waits for the checkpoints of slow services: 8 s, or 10 s during a stop.
    const DurationNs bound_ns =
        kOperationBoundNs + (asked.verb == "snapshot" ? 10 * kNsPerSecond : 0);
    if (!n.up || n.life != asked.life || now_ <= since + kOperationBoundNs) continue;
    if (now_ <= since + bound_ns) {
      excuse("time for the checkpoints of a snapshot");
    } else if (files_wait_for_a_slow_call()) {
      excuse("time for a slow call");
      awake_at_ = now_;
    } else {
      fail("a " + asked.verb + " at node " + to_string(n.id) + " does not end");
    }
  }
  if (!p_.churn || now_ <= awake_at_ + leader_bound()) return;
  SimNode* lead = leading_node();
  if (lead != nullptr && lead->node->raft().membership().joint)
    fail("a joint configuration outlasts healing");
}

// Nothing that was asked for is open, and with churn a voter leads a plain configuration.
bool Cluster::operations_done() {
  for (const auto& [token, asked] : asked_)
    if (const SimNode& n = node(asked.node); n.up && n.life == asked.life && n.frozen == Frozen::no)
      return false;
  if (!p_.churn) return true;
  SimNode* lead = leading_node();
  if (lead == nullptr || lead->node->raft().membership().joint) return false;
  const raft::Member* self = raft::find_member(lead->node->raft().membership(), lead->id);
  return self != nullptr && self->role == raft::MemberRole::voter;
}

// What became of it.
void Cluster::change_ended(const server::AdminResult& result) {
  const raftcs_status_t code = result.status.code();
  hit(result.status.is_ok()                   ? "a change of members was done"
      : code == RAFTCS_ERR_TIMED_OUT          ? "a change of members was in doubt"
      : code == RAFTCS_ERR_CONFIG_IN_PROGRESS ? "a change of members found another"
                                              : "a change of members was refused");
  note("the change: " + result.status.text());
}

void Cluster::note_membership(SimNode& n) {
  const raft::Membership& m = n.node->raft().membership();
  const bool leads = n.node->raft_status().role == raft::Role::leader;
  if (m.joint) hit("a joint configuration was in force");
  // It is joint for a few messages only: faults at any time seldom meet it.
  if (m.joint && leads && std::exchange(joint_leader_crashes_, false))
    after(delay(p_.delay_mean_ns), [this, &n, life = n.life] {
      if (faulty_ && n.up && n.life == life) crash(n, false);
    });
  if (n.id.value > p_.nodes && leads) hit("a node that joined led");
}

// Whether this node has to agree: not without data, not while it is frozen, and with churn only
// members of the last configuration.
bool Cluster::counts(SimNode& n) {
  if (n.witness || n.wiped || n.frozen != Frozen::no) return false;
  if (!p_.churn) return true;
  SimNode* lead = leading_node();
  return lead != nullptr && raft::find_member(lead->node->raft().membership(), n.id) != nullptr;
}

}  // namespace raftcs::sim
