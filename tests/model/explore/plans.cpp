// plans.cpp: the explorations A to F of the test plan, G to O. Each begins where it gets
// interesting: how a leader comes to be is explored by A and G only.
#include <algorithm>

#include "tests/model/explore/model.hpp"

namespace raftcs::explore {
namespace {

Membership voters(std::initializer_list<uint64_t> ids) {
  Membership m;
  for (uint64_t id : ids) {
    Member member;
    member.id = NodeId(id);
    m.members.push_back(member);
  }
  return m;
}

Membership with_learner(Membership m, uint64_t id) {
  Member member;
  member.id = NodeId(id);
  member.role = MemberRole::learner;
  m.members.push_back(member);
  return m;
}

// From `before` to `after` by joint consensus.
Membership joint(const Membership& before, std::initializer_list<uint64_t> after) {
  Membership m = voters(after);
  m.joint = true;
  for (Member& member : m.members) {
    member.outgoing_voter = std::any_of(before.members.begin(), before.members.end(),
                                        [&](const Member& b) { return b.id == member.id; });
  }
  for (const Member& b : before.members) {
    const auto same = [&](const Member& member) { return member.id == b.id; };
    if (std::any_of(m.members.begin(), m.members.end(), same)) continue;
    Member leaving = b;
    leaving.role = MemberRole::learner;
    leaving.outgoing_voter = true;
    m.members.push_back(leaving);
  }
  std::sort(m.members.begin(), m.members.end(),
            [](const Member& a, const Member& b) { return a.id < b.id; });
  return m;
}

void allow(Plan* p, Kind kind, unsigned times) {
  p->bounds.times[static_cast<size_t>(kind)] = static_cast<uint8_t>(times);
}

Plan elections() {
  Plan p;
  p.name = 'A';
  p.what = "elections, disks that lag, crashes";
  p.setup.first = voters({1, 2, 3});
  p.setup.async = true;
  allow(&p, Kind::vote_first, 1);
  allow(&p, Kind::expire, 3);
  allow(&p, Kind::quiet, 1);
  allow(&p, Kind::crash, 1);
  return p;
}

Plan replication() {
  Plan p;
  p.name = 'B';
  p.what = "replication, leader changes, crashes";
  p.setup.first = voters({1, 2, 3});
  p.prefix = {"elect 1 by 2,3", "settle"};
  allow(&p, Kind::propose, 2);
  allow(&p, Kind::crash, 1);
  allow(&p, Kind::heartbeat, 1);
  p.bounds.elections = 3;
  return p;
}

Plan snapshots() {
  Plan p = replication();
  p.name = 'C';
  p.what = "snapshots to peers that are behind, and after crashes";
  p.prefix = {"elect 1 by 2,3", "settle", "propose 1 a", "settle 1,2", "snapshot 1", "settle 1,2"};
  allow(&p, Kind::snapshot, 2);
  allow(&p, Kind::heartbeat, 1);
  p.bounds.elections = 2;
  return p;
}

Plan membership() {
  Plan p;
  p.name = 'D';
  p.what = "changes of the configuration, an even number of voters, a learner, a snapshot";
  p.nodes = 4;
  p.setup.first = voters({1, 2, 3, 4});
  p.setup.memberships = {voters({1, 2, 3}), voters({2, 3, 4}), voters({1, 2, 4}),
                         joint(p.setup.first, {1, 2}), with_learner(voters({1, 2, 3}), 4)};
  p.prefix = {"elect 1 by 2,3", "settle"};
  p.quorum_stays = false;
  allow(&p, Kind::change, 2);
  allow(&p, Kind::crash, 1);
  allow(&p, Kind::snapshot, 1);
  p.bounds.elections = 2;
  return p;
}

Plan reads() {
  Plan p;
  p.name = 'E';
  p.what = "linearizable reads across leader changes";
  p.setup.first = voters({1, 2, 3});
  p.prefix = {"elect 1 by 2,3", "settle"};
  allow(&p, Kind::propose, 1);
  allow(&p, Kind::read, 2);
  allow(&p, Kind::heartbeat, 1);
  p.bounds.elections = 2;
  return p;
}

Plan slow_disks() {
  Plan p = replication();
  p.name = 'F';
  p.what = "replication with disks that lag: writes that are overtaken";
  p.setup.async = true;
  allow(&p, Kind::vote_first, 1);
  p.bounds.elections = 2;
  return p;
}

// Who may lead when tails are not durable and promises to a leader run out.
Plan lagging_tails() {
  Plan p;
  p.name = 'G';
  p.what = "elections beside a leader, over tails that are not durable";
  p.setup.first = voters({1, 2, 3});
  p.setup.async = true;
  p.prefix = {"elect 1 by 2,3", "settle", "propose 1 a"};
  allow(&p, Kind::expire, 1);
  allow(&p, Kind::quiet, 2);
  allow(&p, Kind::vote_first, 1);
  return p;
}

// TimeoutNow makes its receiver campaign beside a leader that lives, past all promises to it.
Plan transfers() {
  Plan p;
  p.name = 'H';
  p.what = "leadership is handed over, with disks that lag";
  p.setup.first = voters({1, 2, 3});
  p.setup.async = true;
  p.prefix = {"elect 1 by 2,3", "settle"};
  allow(&p, Kind::transfer, 1);
  allow(&p, Kind::propose, 1);
  allow(&p, Kind::crash, 1);
  p.bounds.elections = 1;
  return p;
}

// Two members with data and a witness, which is told whatever the other one lacks.
Plan witness() {
  Plan p;
  p.name = 'I';
  p.what = "two members and a witness that confirms what one of them lacks";
  p.setup.first = voters({1, 2, 3});
  p.setup.first.members.back().witness = true;
  p.setup.async = true;
  p.prefix = {"elect 1 by 2,3", "settle"};
  allow(&p, Kind::propose, 2);
  allow(&p, Kind::crash, 1);
  allow(&p, Kind::heartbeat, 1);
  p.bounds.elections = 2;
  return p;
}

// The other member is waited for.
Plan patient_witness() {
  Plan p = witness();
  p.name = 'J';
  p.what = "two members and a witness that need not be told";
  p.setup.witness_patience_ns = kNsPerSecond;
  return p;
}

// A third member with data comes, and takes the witness's place.
Plan changes_beside_witness() {
  Plan p = witness();
  p.name = 'K';
  p.what = "changes of the configuration beside a witness";
  p.nodes = 4;
  Membership two = voters({1, 2}), with_fourth = p.setup.first;
  with_fourth.members.push_back(voters({4}).members.front());
  Membership instead = joint(p.setup.first, {1, 2, 4});
  for (Member& m : instead.members) {
    m.witness = m.id == NodeId(3);
    if (m.witness) m.role = MemberRole::leaving;
  }
  p.setup.memberships = {two, p.setup.first, with_fourth, instead};
  p.setup.async = false;
  p.quorum_stays = false;
  allow(&p, Kind::propose, 1);
  allow(&p, Kind::change, 2);
  return p;
}

Membership with_lease(Membership m) {
  m.lease_ns = 1;
  return m;
}

// Node 1 leads, and has a lease that only node 2 has confirmed.
Plan leased(char name, const char* what, const Membership& first) {
  Plan p;
  p.name = name;
  p.what = what;
  p.setup.has_leases = true;
  p.setup.first = with_lease(first);
  p.prefix = {"pass 1", "pass 1", "elect 1 by 2,3", "settle", "heartbeat 1", "settle 1,2"};
  p.bounds.elections = 2;
  allow(&p, Kind::pass, 2);
  return p;
}

Plan leases() {
  Plan p = leased('L', "a lease across elections, restarts and drifting clocks", voters({1, 2, 3}));
  allow(&p, Kind::heartbeat, 1);
  allow(&p, Kind::quiet, 1);
  allow(&p, Kind::crash, 1);
  return p;
}

Plan changing_leases() {
  Plan p = leased('M', "a changing lease, a joint configuration, a snapshot", voters({1, 2, 3}));
  p.setup.memberships = {voters({1, 2, 3}), p.setup.first, with_lease(voters({2, 3})),
                         with_lease(joint(p.setup.first, {3}))};
  p.quorum_stays = false;
  p.bounds.elections = 1;
  allow(&p, Kind::change, 2);
  allow(&p, Kind::heartbeat, 1);
  allow(&p, Kind::snapshot, 1);
  return p;
}

Plan leases_with_witness() {
  Plan p = leased('N', "a lease with a witness and disks that lag", witness().setup.first);
  p.setup.async = true;
  p.prefix.back() = "settle 1,3";
  p.bounds.elections = 1;
  allow(&p, Kind::heartbeat, 1);
  allow(&p, Kind::crash, 1);
  return p;
}

Plan leases_in_transfers() {
  Plan p = leased('O', "a lease during successive transfers", voters({1, 2, 3}));
  p.bounds.elections = 1;
  allow(&p, Kind::pass, 1);
  allow(&p, Kind::transfer, 2);
  allow(&p, Kind::heartbeat, 1);
  return p;
}

}  // namespace

Plan plan_of(char name) {
  switch (name) {
    case 'A':
      return elections();
    case 'B':
      return replication();
    case 'C':
      return snapshots();
    case 'D':
      return membership();
    case 'E':
      return reads();
    case 'F':
      return slow_disks();
    case 'G':
      return lagging_tails();
    case 'I':
      return witness();
    case 'J':
      return patient_witness();
    case 'K':
      return changes_beside_witness();
    case 'L':
      return leases();
    case 'M':
      return changing_leases();
    case 'N':
      return leases_with_witness();
    case 'O':
      return leases_in_transfers();
    default:
      return transfers();
  }
}

std::string plan_names() { return "ABCDEFGHIJKLMNO"; }

}  // namespace raftcs::explore
