// evicted_entries.cpp: evicts payloads from memory and reads them from disk for a lagging peer.
//
// The log between snapshots is long, and applied entries are rarely needed again. Memory used only
// once is a command's dominant cost. So only the latest payloads stay in memory, plus those about
// to be sent to a peer or a log reader.
//
// Invariant: only committed, locally durable entries are evicted, so they are the same in every
// term. Once they are applied, a local snapshot can replace them if the disk loses them.
#include <algorithm>
#include <utility>

#include "base/check.hpp"
#include "raft/node_impl.hpp"

namespace raftcs::raft {

void Node::Impl::release_payloads() {
  if (log_.memory_bytes() <= options_.memory_bytes) return;
  Index to = std::min(std::max(applied_, releasable_), durable_);
  // Keep entries even for a peer that is served from disk, or it would never reach those in memory.
  const auto keep_from = [&](Index next) {
    if (log_.bytes_from(next) <= options_.reader_bytes) to = std::min(to, next.prev());
  };
  if (read_up_to_) keep_from(read_up_to_.next());
  if (const Leader* lead = leading()) {
    for (const Progress& p : lead->peers) {
      // A snapshot may take so long that the entries are evicted anyway before they are sent.
      const bool gets_entries = !p.witness && p.mode != Progress::Mode::snapshot;
      if (gets_entries && p.is_heard(now_, options_.election_timeout_ns)) keep_from(p.next);
    }
  }
  log_.release(to, options_.memory_bytes);
}

// Returns the entries for one append, or none while they are being read from disk. Requires: the
// log holds peer.next.
std::vector<Entry> Node::Impl::entries_for(Progress& peer) {
  if (peer.next > log_.released()) {
    peer.read.entries.clear();
    return log_.slice_for_message(peer.next, log_.last(), options_.append_bytes_max,
                                  options_.append_entries_max);
  }
  std::vector<Entry>& read = peer.read.entries;
  if (read.empty() || read.front().index != peer.next) {
    read.clear();
    ask_for_entries(peer);
    return {};
  }
  const Index last = log_.last_that_fits(peer.next, read.back().index, options_.append_bytes_max,
                                         options_.append_entries_max);
  const auto end = read.begin() + static_cast<ptrdiff_t>(last - peer.next + 1);
  std::vector<Entry> taken(std::make_move_iterator(read.begin()), std::make_move_iterator(end));
  read.erase(read.begin(), end);
  return taken;
}

// A read delays the writes queued after it, so it is kept short. But it covers twice the bytes
// appended since the last read, or the peer would never catch up.
void Node::Impl::ask_for_entries(Progress& peer) {
  LogRead& read = peer.read;
  if (read.from || now_ < read.not_before) return;
  const bool goes_on = peer.mode == Progress::Mode::replicate && read.last_of_log;
  const uint64_t appended = goes_on ? log_.bytes_from(read.last_of_log.next()) : 0;
  const uint64_t bytes =
      std::max(options_.append_bytes_max, std::min(2 * appended, options_.inflight_bytes_max));
  read.from = peer.next;
  read.last_of_log = log_.last();
  out_.read_entries.push_back(
      {peer.id, peer.next,
       log_.last_that_fits(peer.next, log_.released(), bytes, options_.append_entries_max)});
}

// Returns null if no peer waits for this read any more.
LogRead* Node::Impl::end_read(const Effects::ReadEntries& asked) {
  Leader* lead = leading();
  Progress* peer = lead != nullptr ? lead->find(asked.peer) : nullptr;
  if (peer == nullptr || peer->read.from != asked.from) return nullptr;
  peer->read.from = Index();
  return &peer->read;
}

void Node::Impl::entries_read(const Effects::ReadEntries& asked, std::vector<Entry> entries) {
  const bool are_ours = std::all_of(entries.begin(), entries.end(), [&](const Entry& e) {
    return !log_.holds(e.index) || log_.has(e);
  });
  RCS_CHECK(are_ours);
  if (LogRead* read = end_read(asked); read != nullptr && are_ours)
    read->entries = std::move(entries);
}

void Node::Impl::entries_failed(const Effects::ReadEntries& asked, bool are_lost) {
  if (LogRead* read = end_read(asked)) read->not_before = now_ + options_.heartbeat_ns;
  if (!are_lost || asked.to <= options_.cut_through) return;
  options_.cut_through = asked.to;
  compact();
}

}  // namespace raftcs::raft
