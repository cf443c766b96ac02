// retention.cpp: keeps the log for members that lack it, where a snapshot would cost them more.
//
// Only the leader knows what each member has. It sends the lowest needed index with every append,
// because any follower may lead when the member returns. A new leader assumes that index for each
// peer until the peer answers, and a restarted node assumes that all of its log is needed.
//
// A part of what a member lacks is of no use to it. So beyond a limit all of it is released.
#include <algorithm>
#include <utility>

#include "raft/node_impl.hpp"

namespace raftcs::raft {

// The first entry becomes the base, whose term the log has to know.
void Node::Impl::adopt_covered(CoveredLog covered) {
  std::vector<Entry>& entries = covered.entries;
  if (entries.empty() || entries.back().index != snapshot_.index) return;
  log_.reset({entries.front().index, entries.front().term, entries.front().time});
  for (size_t i = 1; i < entries.size(); ++i) {
    append_entry(std::move(entries[i]));
    log_.note_released(covered.payload_bytes[i]);
  }
  compaction_goal_ = snapshot_.index;
  needed_from_ = log_.first();
}

bool Node::Impl::can_retain(Index from, uint64_t bytes_max) const {
  if (from <= std::max(log_.base().index, options_.cut_through)) return false;
  if (from > log_.last()) return true;
  const uint64_t bytes = log_.bytes_from(from);
  const uint64_t kept_anyway = std::min(bytes, log_.bytes_from(compaction_goal_.next()));
  return bytes <= bytes_max && log_.last() - from < retention_.entries_max &&
         bytes - kept_anyway <= retention_.room_bytes;
}

// Returns the first entry that stays for the peer, or 0.
Index Node::Impl::need_of(const Leader& lead, const Progress& peer) const {
  if (peer.witness || peer.departing) return {};
  Index from = peer.match ? peer.match.next() : std::min(lead.inherited_need, peer.next);
  // A transfer that pauses counts as one in progress, until the newest snapshot replaces it.
  bool is_catching_up = peer.is_heard(now_, options_.election_timeout_ns);
  if (peer.mode == Progress::Mode::snapshot) {
    from = peer.snapshot.meta.index.next();
    is_catching_up = is_catching_up || (peer.heard && peer.last_contact >= peer.snapshot.begun_at);
    if (!is_catching_up) return {};
  }
  const uint64_t transfer_bytes = snapshot_.size + retention_.referenced_bytes;
  const uint64_t more_bytes =
      is_catching_up ? std::max(options_.held_bytes, 2 * transfer_bytes) : 0;
  return can_retain(from, std::max(retention_.absent_bytes, more_bytes)) ? from : Index();
}

void Node::Impl::update_needed_from() {
  const Leader* lead = leading();
  if (lead == nullptr) return;
  needed_from_ = {};
  if (!retention_.is_enabled()) return;
  needed_from_ = std::min(commit_, durable_).next();  // the leader may be the next to fail
  for (const Progress& peer : lead->peers)
    if (const Index need = need_of(*lead, peer)) needed_from_ = std::min(needed_from_, need);
}

// Returns the first entry that must stay, or 0. A follower applies its own limits.
Index Node::Impl::retained_from() const {
  if (!retention_.is_enabled() || !needed_from_) return {};
  return leading() || can_retain(needed_from_, retention_.absent_bytes) ? needed_from_ : Index();
}

}  // namespace raftcs::raft
