// skips.hpp: entries at which a service's state machine is not called, as operators decided.
//
// The last resort when a plugin crashes every member at the same entry and cannot be fixed. All
// members need the same list before they apply such an entry, so it is written only while all are
// stalled there, and kept with the log that has the entry. Each line is: index, space, service.
//
// The file of read fences (server/core/read_fence.hpp) has the same format, with service numbers.
//
// Threads: none.
#pragma once

#include <set>
#include <string>
#include <utility>

#include "base/result.hpp"
#include "base/strong_id.hpp"
#include "sys/file_system.hpp"

namespace raftcs::storage {

constexpr char kSkipsName[] = "skips", kFencesName[] = "fences";

using Skips = std::set<std::pair<Index, std::string>>;

// CORRUPT: a line is malformed or the checksum is wrong. A missing file means no skips.
Result<Skips> read_skips(sys::FileSystem& fs, const std::string& directory,
                         const char* name = kSkipsName);
// The file is durable on return. Requires: the directory is locked by the caller.
Status write_skips(sys::FileSystem& fs, const std::string& directory, const Skips& skips,
                   const char* name = kSkipsName);

}  // namespace raftcs::storage
