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
  std::vector<raft::Entry> entries;               // those behind it, without a gap
  Index committed;                                // as far as this node knows; 0: it does not
  storage::Skips skips;                           // calls that the cluster did not make
  std::vector<std::string> notes;                 // what is wrong with the files

  Index begin() const { return snapshot ? snapshot->meta.index : Index(); }
  Index end() const { return entries.empty() ? begin() : entries.back().index; }
};

// NOT_FOUND: there is neither a node nor a backup. BAD_STATE: a node runs there.
Result<Source> open_source(sys::FileSystem& fs, const std::string& path);

// The snapshot's body, from its beginning. `source` must outlive it.
rsm::ReadFn body_of(Source& source);

}  // namespace raftcs::replay
