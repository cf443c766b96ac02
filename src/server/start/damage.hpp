// damage.hpp: what a node does at its start when its data is damaged (docs/operate/recovery.md).
//
// A log or a snapshot with damage that is no torn tail is never shortened. With on_damage = heal
// the directory begins anew (storage/healing.hpp), when there are others to get the data from:
// the node then asks the leader to take it in (healing.cpp). Otherwise the start is refused, and
// the text says what is damaged and what to do.
//
// A log that has lost its end, and is good as far as it goes, is the exception: a node that has
// never had other members starts with it once the operator has accepted that very loss. Its log
// index then jumps (backup/index_jump.hpp), and it reports the loss as long as it runs.
#pragma once

#include <string>
#include <vector>

#include "server/core/options.hpp"
#include "storage/data_dir.hpp"

namespace raftcs::server {

// `damage`: what opening said. OK: the directory can be opened again, empty, to be filled by the
// others. Else the sentence for the operator.
Status heal_or_refuse(sys::FileSystem& fs, const Options& options, sys::RandomSource& random,
                      const Status& damage, std::vector<std::string>* notes);

// Is there nobody else who could have what this node has lost?
bool goes_on_alone(sys::FileSystem& fs, const Options& options);
// Decides whether such a node starts with a log that ends at `last`, and if so schedules the jump.
// Requires: the directory is locked, and the log has not been repaired yet.
Status accept_lost_end(sys::FileSystem& fs, const Options& options, const Status& damage,
                       Index last);
// Not OK: what such a node says, on the log and in its health.
Status told_lost_end(const storage::DataDir& dir);

}  // namespace raftcs::server
