// upkeep.hpp: the components that maintain a node's state and disk, and report faults.
#pragma once

#include "server/backup/backups.hpp"
#include "server/leadership/leadership.hpp"
#include "server/members/members.hpp"
#include "server/memory/memory_watch.hpp"
#include "server/scrubbing/scrubbing.hpp"
#include "server/upkeep/comparison.hpp"
#include "server/upkeep/disk_space.hpp"
#include "server/upkeep/reseeding.hpp"
#include "server/upkeep/snapshot_throttle.hpp"
#include "server/upkeep/snapshots.hpp"
#include "server/upkeep/stall_detector.hpp"

namespace raftcs::server {

struct Upkeep {
  Upkeep(NodeState& node, Clients& clients, Members& members, Leadership& leadership, Mono now)
      : snapshots(node, clients, now),
        scrubbing(node, now),
        comparison(node, members.eligibility, leadership.handover, leadership.transfer),
        disk_space(node, leadership.handover),
        memory(node, now),
        stalls(node, members.eligibility, leadership.transfer),
        throttle(node, stalls),
        reseeding(node, clients),
        backups(node, clients) {}

  // Actions that the node must take after tick().
  struct Wishes {
    bool snapshot = false;     // a snapshot may be due
    bool lane_stands = false;  // the apply thread has stalled: fail the requests that wait for it
  };
  Wishes tick(Mono now);
  Mono next() const;

  // Records what was handed to the apply thread.
  void handed_to_apply_thread(const std::vector<raft::Entry>& entries, Mono now) {
    snapshots.handed_to_apply_thread(entries);
    stalls.handed(entries.back().index, now);
  }
  void handed_to_apply_thread(const raft::SnapshotMeta& snapshot, Mono now) {
    snapshots.handed_to_apply_thread(snapshot);
    stalls.restoring(snapshot, now);
  }
  // Fails if too many entries wait for a halted or stalled apply thread.
  Status check_backlog() { return stalls.check_backlog(snapshots.log_bytes_since()); }

  void began_serving(Mono now) { comparison.began(now); }
  void lost_leadership() { comparison.lost(); }
  void leader_changed(Mono now) { disk_space.leader_changed(now); }
  void fail() { comparison.stop(); }

  Snapshots snapshots;
  Scrubbing scrubbing;
  Comparison comparison;
  DiskSpace disk_space;
  MemoryWatch memory;
  StallDetector stalls;
  SnapshotThrottle throttle;
  Reseeding reseeding;
  Backups backups;
};

}  // namespace raftcs::server
