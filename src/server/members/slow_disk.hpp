// slow_disk.hpp: a disk that fails slowly. A leader that takes many times as long as another voter
// to store an entry hands leadership over. It leads again only if nobody else can, or when its disk
// is much quicker again.
//
// When all disks are slow, none is slower than the others, and the leader stays. Commands wait
// during a handover, so attempts that fail become rarer. A disk that is slow now and then moves
// leadership once: it comes back only for a higher priority, and that becomes rarer, too
// (leadership_transfer.cpp).
//
// Threads: none.
#pragma once

#include "server/members/leadership_transfer.hpp"
#include "server/members/storage_latency.hpp"

namespace raftcs::server {

class SlowDisk {
 public:
  SlowDisk(NodeState& node, Eligibility& eligibility, LeadershipTransfer& transfer,
           StorageLatency& pace)
      : node_(node), eligibility_(eligibility), transfer_(transfer), pace_(pace) {}

  void turn(Mono now);             // behind consensus: entries have left, answers have come
  void lost() { pace_.clear(); }   // leadership
  void wrote(DurationNs took_ns);  // to the log of this node, whoever leads

 private:
  void tell();

  NodeState& node_;
  Eligibility& eligibility_;
  LeadershipTransfer& transfer_;
  StorageLatency& pace_;
  DurationNs slow_ns_ = 0;     // what it took when it was found slow
  uint32_t quick_writes_ = 0;  // since the last that was not
  Mono again_;                 // no other attempt to hand over before
  DurationNs pause_ns_ = 0;
};

}  // namespace raftcs::server
