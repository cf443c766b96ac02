// restore.hpp: creates a single-node cluster from a backup (docs/operate/backup.md).
//
// An empty data directory gets a random cluster id, the backup as its snapshot, the archived log up
// to the recovery target (archive.hpp), and the two entries that end an old cluster (recovery.hpp).
// The snapshot lists only this node, so former members are not contacted. The log index jumps ahead
// before the node runs (index_jump.hpp), so joining members need a snapshot.
//
// Invariant: `restoring` is written first and becomes `restored` last, so an interrupted restore is
// detected and redone, never served. Both files hold the backup header, so a server restarted with
// the same setting keeps its current data. They hold the setting instead if the node has joined a
// running cluster that called it (members/sole_founder.hpp).
//
// Threads: none.
#pragma once

#include <string>
#include <vector>

#include "server/core/options.hpp"
#include "sys/file_system.hpp"
#include "sys/random.hpp"

namespace raftcs::server {

constexpr char kRestoringName[] = "restoring";
constexpr char kRestoredName[] = "restored";

// Restores Options::restore, if it is set. Returns BAD_STATE and changes nothing if the directory
// is not empty, or if it holds an interrupted restore and the option is not set.
Status restore_if_asked(sys::FileSystem& fs, const Options& options, sys::RandomSource& random,
                        std::vector<std::string>* notes);

}  // namespace raftcs::server
