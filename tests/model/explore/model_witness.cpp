// model_witness.cpp: what a witness may keep, and what a leader may promise with one (WT-01 to
// WT-04).
//
// Losses are analysed and not executed. After each step in which the leader reports that a minority
// may fail, each such minority is removed and the votes of the others are counted.
#include <bit>

#include "tests/model/explore/halves.hpp"
#include "tests/model/explore/model.hpp"

namespace raftcs::explore {
namespace {

struct End {  // the last position of a log, by which candidates are compared
  Term term;
  Index index;
  bool is_behind(const End& other) const {
    return term != other.term ? term < other.term : index < other.index;
  }
};

End end_of(const Process& p) {
  const Index last = p.node.last_index();
  if (const Entry* e = p.node.entry(last)) return {e->term, last};
  return {p.disk.snapshot ? p.disk.snapshot->term : Term(), last};
}

}  // namespace

// A witness's position is as good as committed: no node can be elected without that entry.
void Model::check_witness(const State& s, const Process& witness) {
  const SnapshotMeta& at = *witness.disk.snapshot;
  ++checks_;
  if (const Committed* c = committed(s.ledger, at.index)) {
    if (c->entry.term != at.term) fail("WT-02: the witness has another entry than the committed");
    return;
  }
  ++marks_.told;
  for (unsigned i = 0; i < plan_.nodes; ++i) {
    const Process& p = process(s, i);
    if (p.disk.witness || at.index <= p.memory_base) continue;
    const Entry* e = p.node.entry(at.index);
    const bool has = e != nullptr && e->term == at.term;
    if (!has && can_win(s, i, (1u << plan_.nodes) - 1, false))
      fail("WT-02: node " + std::to_string(i + 1) + " may lead without what a witness was told");
  }
}

// Whether the nodes in `alive` would elect `node`. With `soon`, messages in flight to the witness
// arrive first.
bool Model::can_win(const State& s, unsigned node, uint32_t alive, bool soon) const {
  const Process& p = process(s, node);
  if (!Halves(p.node.membership()).has_voter(node) && !Halves(p.membership).has_voter(node))
    return false;
  const End own = end_of(p);
  uint32_t votes = 0;
  for (unsigned i = 0; i < plan_.nodes; ++i) {
    if (!(alive >> i & 1)) continue;
    const Process& voter = process(s, i);
    End theirs = end_of(voter);
    if (voter.disk.witness && soon) {
      for (uint32_t id : nets_[s.net]) {
        const Message& m = messages_[id - 1];
        const auto* chunk = std::get_if<SnapshotChunk>(&m.body);
        if (!chunk || m.to != voter.id || m.term < voter.node.term()) continue;
        const End told{chunk->meta.term, chunk->meta.index};
        if (theirs.is_behind(told)) theirs = told;
      }
    }
    if (!own.is_behind(theirs)) votes |= 1u << i;
  }
  return Halves(p.node.membership()).has_quorum(votes);
}

void Model::check_loss(const State& s, uint32_t alive) {
  ++marks_.spared;
  const Committed& end = ledger_[s.ledger];
  bool goes_on = false;
  for (unsigned i = 0; i < plan_.nodes && error_.empty(); ++i) {
    const Process& p = process(s, i);
    if (!(alive >> i & 1) || p.disk.witness) continue;
    goes_on = goes_on || can_win(s, i, alive, true);
    if (!can_win(s, i, alive, false)) continue;
    const Index last = end.entry.index;
    const Index base = p.memory_base;
    const bool has =
        last < base || (last < base + p.memory_chains.size() &&
                        p.memory_chains[static_cast<size_t>(last - base)] == end.entry.chain);
    if (!has) fail("WT-04: after a loss one leads that lacks what was committed");
  }
  if (!goes_on) fail("WT-04: after a loss nobody can lead, and the leader said that one may be");
}

// Requires: `leader` reports that a minority may fail. A deposed leader is not checked.
void Model::check_losses(const State& s, unsigned leader) {
  const Term term = process(s, leader).node.term();
  for (unsigned i = 0; i < plan_.nodes; ++i)
    if (process(s, i).node.term() > term) return;
  const uint32_t all = Halves(process(s, leader).node.membership()).incoming;
  for (uint32_t lost = 1; lost < all && error_.empty(); ++lost)
    if ((lost & all) == lost && 2 * std::popcount(lost) < std::popcount(all))
      check_loss(s, all & ~lost);
}

}  // namespace raftcs::explore
