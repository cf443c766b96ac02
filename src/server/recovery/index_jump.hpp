// index_jump.hpp: the index jump that keeps a cluster restored from old data from reusing indexes.
//
// A backup or lone survivor lacks later acknowledged commands, including their indexes and derived
// numbers such as versions and fencing tokens. If these were reused, clients could not recognize
// new data, and storage that tracks the highest fencing token would reject the rightful holder. So
// on its first start the new cluster applies the whole log and replaces it with a snapshot at a
// much higher index, where the log then starts. Any release can start from that snapshot.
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

constexpr char kLeapName[] = "leap";

// Requires: the directory is locked by the caller. Durable on return.
Status mark_leap(sys::FileSystem& fs, const std::string& directory, const Uuid& cluster,
                 Index last);

// The index at which a log goes on that had this last entry, at this time of day.
Index leap_from(Index last, int64_t wall_ms);

// Does what the mark asks for, if there is one; `image` is then what the node starts from.
// PLUGIN_LOAD, VERSION_MISMATCH: a plugin is missing, or cannot do this. PLUGIN_FAILED: it cannot
// get past an entry. Nothing was changed then, and a later start does it.
Status leap_if_marked(sys::FileSystem& fs, const std::string& directory, storage::DataDir& dir,
                      rsm::TypeSource& types, int64_t wall_ms, raft::BootImage* image,
                      std::vector<std::string>* notes);

}  // namespace raftcs::server
