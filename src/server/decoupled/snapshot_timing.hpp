// snapshot_timing.hpp: moves node snapshots to just after the checkpoints of services with their
// own directory.
//
// A snapshot copies those services' backlogs, which are shortest then. It also releases their
// earlier checkpoints and the log, and so shortens a restart. Without such a service, the usual
// intervals apply unchanged.
#pragma once

#include <algorithm>
#include <cstdint>

#include "server/core/bounds.hpp"

namespace raftcs::server {

// Sums over the services with their own directory.
struct DirectoryBacklogs {
  uint64_t bytes = 0;
  uint64_t in_snapshot_bytes = 0;  // what the latest snapshot has of their backlogs
  uint64_t due_bytes = 0;          // at which their checkpoints are due
  bool has_superseded = false;     // the latest snapshot references an earlier checkpoint
  uint64_t superseded_bytes = 0;   // of the copied files in such checkpoints
};

struct SnapshotTiming {
  static constexpr uint64_t kReleasedPerWritten = 24;  // about 4 % of the commands' bytes
  static constexpr uint64_t kDelayedIntervals = 2;
  static constexpr int kDelayedWorks = 4;  // a backlog in the snapshot is replayed all the same

  const Bounds& bounds;
  const DirectoryBacklogs& directories;
  uint64_t snapshot_bytes = 0;  // of the latest snapshot
  uint64_t log_bytes = 0;       // since then

  // Whether a snapshot is worth its bytes now, before any interval has passed.
  bool follows_checkpoint() const {
    const uint64_t other_bytes =
        snapshot_bytes - std::min(snapshot_bytes, directories.in_snapshot_bytes);
    const uint64_t bytes = other_bytes + directories.bytes;
    return directories.has_superseded && (is_cheap(bytes) || bytes <= directories.superseded_bytes);
  }
  // While the backlogs are long, the intervals grow to wait for a checkpoint.
  uint64_t log_bytes_due(uint64_t usual) const {
    if (is_cheap(directories.bytes)) return usual;
    return kDelayedIntervals * std::max(usual, directories.due_bytes);
  }
  uint64_t entries_due(uint64_t usual) const {
    return is_cheap(directories.bytes) ? usual : kDelayedIntervals * usual;
  }
  DurationNs work_due_ns(DurationNs usual_ns) const {
    return is_cheap(directories.bytes) ? usual_ns : kDelayedWorks * usual_ns;
  }

 private:
  bool is_cheap(uint64_t bytes) const {
    const uint64_t released_bytes = log_bytes + directories.in_snapshot_bytes;
    return bytes <= std::max(bounds.small_snapshot_bytes, released_bytes / kReleasedPerWritten);
  }
};

}  // namespace raftcs::server
