// spares.cpp: voters that a commit does not need get their entries in batches.
//
// An append costs a follower a sync and several wake-ups, however little it carries. A majority is
// enough to commit, so only the voters that made the last commit get each entry at once. The others
// are spares, and get one append in `spare_interval_ns`. If a needed voter is late, a spare
// overtakes it with its next append, and the two change places.
//
// Read rounds also go to the needed voters, but never change their selection: the first voter to
// reply may have the slower disk.
//
// Only message timing changes, so safety is unaffected. Invariant: no entry or read round waits
// longer than the interval, and no entry waits behind another message.
#include <algorithm>

#include "raft/node_impl.hpp"

namespace raftcs::raft {

// A spare stays a spare where there is a choice, because each change costs an append.
void Node::Impl::choose_spares(Leader& lead) {
  if (options_.spare_interval_ns == 0) return;
  const auto others_have_committed = [&] {
    return has_quorum(voters_, [&](NodeId id) {
      if (id == options_.id) return durable_ >= commit_;
      const Progress* p = lead.find(id);
      return p != nullptr && !p->spare && p->match >= commit_;
    });
  };
  for (Progress& peer : lead.peers)
    peer.spare = voters_.contains(peer.id) && (peer.spare || peer.match < commit_);
  for (Progress& peer : lead.peers) {
    if (peer.spare && peer.match >= commit_ && !others_have_committed()) peer.spare = false;
  }
  for (Progress& peer : lead.peers) {
    if (peer.spare || !voters_.contains(peer.id)) continue;
    peer.spare = true;
    if (!others_have_committed()) peer.spare = false;
  }
}

bool Node::Impl::gathers_for(const Progress& peer) const {
  return peer.spare && !peer.poke && peer.next <= log_.last() && now_ < peer.gather_until;
}

// Starts a read round.
void Node::Impl::ask_voters(Leader& lead) {
  const DurationNs interval = options_.spare_interval_ns;
  const bool asks_all = std::any_of(lead.peers.begin(), lead.peers.end(), [&](const Progress& p) {
    return !p.spare && voters_.contains(p.id) && !p.is_heard(now_, interval);
  });
  for (Progress& peer : lead.peers) {
    if (!voters_.contains(peer.id)) continue;
    if (asks_all || !peer.spare)
      peer.poke = true;
    else
      lead.ask_spares_at = std::min(lead.ask_spares_at, now_ + interval);
  }
}

void Node::Impl::ask_spares_if_late(Leader& lead) {
  if (now_ < lead.ask_spares_at) return;
  lead.ask_spares_at = Mono::never();
  if (lead.reads_waiting.empty()) return;
  for (Progress& peer : lead.peers) peer.poke = peer.poke || voters_.contains(peer.id);
}

void Node::Impl::hurry(NodeId member) {
  Leader* lead = leading();
  Progress* peer = lead != nullptr ? lead->find(member) : nullptr;
  if (peer != nullptr && peer->commit_sent < commit_) peer->poke = true;
}

}  // namespace raftcs::raft
