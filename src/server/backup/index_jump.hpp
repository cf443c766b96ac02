// index_jump.hpp: the index jump that keeps a cluster restored from old data from reusing indexes.
//
// A backup or lone survivor lacks later acknowledged commands, including their indexes and derived
// numbers such as versions and fencing tokens. If these were reused, clients could not recognize
// new data, and storage that tracks the highest fencing token would reject the rightful holder. So
// on its first start the new cluster applies the whole log and replaces it with a snapshot at a
// much higher index, where the log then starts. Any release can start from that snapshot.
//
// A single node that has lost the end of its log jumps for the same reason (start/damage.hpp).
//
// Invariant: the jump happens once, before the node runs. Creating the cluster leaves a marker that
// identifies it and its last entry. The snapshot is the commit point: it changes the last entry,
// which invalidates the marker. So does any other entry that may have been acknowledged to a
// client, for example if an earlier release has used the directory meanwhile.
#pragma once

#include <string>
#include <vector>

#include "rsm/machine.hpp"
#include "storage/data_dir.hpp"

namespace raftcs::server {

constexpr char kIndexJumpFileName[] = "leap";
constexpr char kPauseTimersName[] = "pause-timers";  // an empty file: the jump pauses all timers

// Writes the marker durably. Requires: the caller has locked the directory.
Status mark_leap(sys::FileSystem& fs, const std::string& directory, const Uuid& cluster,
                 Index last);

// Returns the index to jump to, given the last log index and the wall time.
Index index_jump_target(Index last, int64_t wall_ms);

// Performs the jump if there is a marker, and updates `image`, from which the node starts. Returns
// PLUGIN_LOAD or VERSION_MISMATCH if a plugin is missing or cannot jump, and PLUGIN_FAILED if it
// fails at an entry. In these cases nothing has changed, and a later start tries again.
Status leap_if_marked(sys::FileSystem& fs, const std::string& directory, storage::DataDir& dir,
                      rsm::TypeSource& types, int64_t wall_ms, raft::BootImage* image,
                      std::vector<std::string>* notes);

}  // namespace raftcs::server
