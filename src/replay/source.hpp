// source.hpp: the input of a replay: a stopped node's state and log, or a backup.
//
// Nothing is written or repaired: a log with a corrupt tail is read up to the corruption, and a
// note reports this. A directory that a node has open is rejected.
//
// Threads: none.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "rsm/machine.hpp"
#include "storage/skips.hpp"
#include "storage/snapshot_format.hpp"

namespace raftcs::replay {

struct Source {
  std::optional<storage::SnapshotFile> snapshot;  // none: the log begins with the first entry
  std::vector<raft::Entry> entries;               // the entries after the snapshot, without gaps
  Index committed;                                // commit index known to this node; 0: unknown
  storage::Skips skips;                           // calls that the cluster skipped
  std::vector<std::string> notes;                 // what is wrong with the files

  Index begin() const { return snapshot ? snapshot->meta.index : Index(); }
  Index end() const { return entries.empty() ? begin() : entries.back().index; }
};

// Returns NOT_FOUND if `path` is neither a node nor a backup, and BAD_STATE if a node runs there.
Result<Source> open_source(sys::FileSystem& fs, const std::string& path);

// Returns a reader of the snapshot's body. `source` must outlive it.
rsm::ReadFn body_of(Source& source);

}  // namespace raftcs::replay
