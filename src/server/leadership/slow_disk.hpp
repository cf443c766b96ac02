// slow_disk.hpp: detects a slow disk on the leader. A leader that takes many times as long as
// another voter to store an entry transfers leadership. It leads again only if no other member can,
// or when its disk is much faster again.
//
// If all disks are equally slow, the leader stays. Commands wait during a transfer, so failed
// attempts back off. An intermittently slow disk moves leadership once: leadership returns only for
// a higher priority, and that backs off too (handover.hpp).
//
// Threads: none.
#pragma once

#include "server/leadership/handover.hpp"
#include "server/leadership/storage_latency.hpp"
#include "server/members/eligibility.hpp"

namespace raftcs::server {

class SlowDisk {
 public:
  SlowDisk(NodeState& node, Eligibility& eligibility, Handover& handover, StorageLatency& pace)
      : node_(node), eligibility_(eligibility), handover_(handover), pace_(pace) {}

  void turn(Mono now);             // call after Raft has sent entries and processed responses
  void lost() { pace_.clear(); }   // this node has lost leadership
  void wrote(DurationNs took_ns);  // a write to the local log finished, in any role

 private:
  void tell();

  NodeState& node_;
  Eligibility& eligibility_;
  Handover& handover_;
  StorageLatency& pace_;
  DurationNs slow_ns_ = 0;     // write latency when the disk was found slow
  uint32_t quick_writes_ = 0;  // consecutive fast writes
};

}  // namespace raftcs::server
