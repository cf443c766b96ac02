// members.cpp: dispatches node events to the components.
#include "server/members/members.hpp"

#include <algorithm>

#include "base/earliest.hpp"

namespace raftcs::server {
namespace {

constexpr DurationNs kBindDisksNs = 200 * kNsPerMs;

}  // namespace

void Members::tick(Mono now) {
  if (now >= contacts.next()) contacts.tick(now);
  if (node_.can_take_part() && now >= leaderless.next()) leaderless.tick(now);
  if (now >= absences.next()) absences.tick(now);
  if (now >= clocks.next()) clocks.tick(now);
  if (now >= eligibility.next()) eligibility.tick(now);
  healing.tick(now);
  if (standing.is_refused()) standing.update();  // the commit index may have passed the refusal
}

Mono Members::next() const {
  const Mono at =
      earliest(eligibility.next(), healing.next(), contacts.next(), absences.next(), clocks.next());
  return node_.can_take_part() ? std::min(at, leaderless.next()) : at;
}

MembersFacts Members::facts(Mono now) const {
  const raft::NodeStatus status = node_.raft.status();
  MembersFacts facts;
  std::vector<net::UnconnectedPeer> unconnected;
  if (node_.environment.unconnected_peers) unconnected = node_.environment.unconnected_peers();
  for (const raft::Member& m : node_.raft.membership().members) {
    MemberFacts member{
        m.id, m.role, m.client_address, 0, absences.silent_ns(m.id, now), clocks.ahead_ms(m.id)};
    for (const raft::PeerProgress& p : status.peers)
      if (p.id == m.id && !m.witness) member.lag = status.lag_of(p.match);
    member.witness = m.witness;
    for (const net::UnconnectedPeer& peer : unconnected)
      if (peer.id == m.id) member.unconnected_ns = std::max<DurationNs>(now - peer.since, 1);
    facts.members.push_back(std::move(member));
  }
  if (node_.leads()) facts.voters_to_spare = absences.voters_to_spare(now);
  return facts;
}

void Members::leader_changed(Mono now) {
  if (standing.is_refused()) standing.update();
  clocks.leader_changed(now);
  if (node_.view.leader) leaderless.tick(now);
}

void Members::began_serving(Mono now) {
  contacts.bind_disks_at(now + kBindDisksNs);
  healing.look_for_returning(now);
}

void Members::lost_leadership() {
  absences.lost(node_.now);
  contacts.bind_disks_at(Mono::never());
  healing.look_for_returning(Mono::never());
}

}  // namespace raftcs::server
