// slow_disk.cpp: see slow_disk.hpp.
#include "server/leadership/slow_disk.hpp"

#include <string>

#include "raft/membership.hpp"

namespace raftcs::server {
namespace {

constexpr int64_t kQuickTimes = 4;        // a fast write takes at most slow_ns_ divided by this
constexpr uint32_t kQuickWritesMin = 50;  // consecutive fast writes that clear the fault

std::string ms_text(DurationNs ns) {
  const int64_t tenths = ns / (kNsPerMs / 10);
  return std::to_string(tenths / 10) +
         (tenths < 100 ? "." + std::to_string(tenths % 10) : std::string()) + " ms";
}

}  // namespace

void SlowDisk::turn(Mono now) {
  if (!node_.leads() || !pace_.wants(node_.raft.last_index(), now)) return;
  const raft::NodeStatus status = node_.raft.status();
  if (!pace_.is_followed()) {
    std::vector<NodeId> voters;
    for (const raft::Member& m : node_.raft.membership().members)
      if (m.role == raft::MemberRole::voter && !m.witness) voters.push_back(m.id);
    pace_.sent(status.last, voters, now);
  }
  pace_.stored(node_.identity.node, status.durable, now);
  for (const raft::PeerProgress& p : status.peers) pace_.stored(p.id, p.match, now);
  if (!pace_.finish(now) || !pace_.is_slow(node_.identity.node)) return;
  if (!node_.has(Trouble::slow_disk)) tell();
  if (!node_.stopping && handover_.is_due(HandoverReason::slow_disk, now))
    handover_.transfer_to_best(HandoverReason::slow_disk, now);
}

void SlowDisk::tell() {
  const NodeId quicker = pace_.quickest();
  slow_ns_ = pace_.typical_ns(node_.identity.node);
  quick_writes_ = 0;
  node_.set(
      Trouble::slow_disk,
      {RAFTCS_ERR_IO,
       "the disk of this node is slow: it takes " + ms_text(slow_ns_) +
           " to store an entry, and member " + to_string(quicker) + " takes " +
           ms_text(pace_.typical_ns(quicker)) +
           "; other members lead if they can. Check what else writes to that disk, or replace it"});
  node_.log_line(RAFTCS_LOG_WARNING, node_.why(Trouble::slow_disk).text());
  node_.update_health();
  eligibility_.update();
}

void SlowDisk::wrote(DurationNs took_ns) {
  if (!node_.has(Trouble::slow_disk)) return;
  quick_writes_ = kQuickTimes * took_ns <= slow_ns_ ? quick_writes_ + 1 : 0;
  if (quick_writes_ < kQuickWritesMin) return;
  node_.set(Trouble::slow_disk);
  node_.log_line(RAFTCS_LOG_INFO, "the disk of this node is fast again");
  node_.update_health();
  eligibility_.update();
}

}  // namespace raftcs::server
