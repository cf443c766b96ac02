// divergence_mark.hpp: records that this member's state has diverged from the majority's.
//
// A restart loads the wrong state again, so the verdict must outlast the process. A reseed sets the
// marker aside with the data (healing.hpp).
//
// Threads: any one at a time.
#pragma once

#include <optional>
#include <string>

#include "raft/types.hpp"
#include "sys/file_system.hpp"

namespace raftcs::storage {

constexpr char kDivergedName[] = "diverged";

struct Divergence {
  Index index;                      // of the comparison that found it
  std::optional<uint64_t> service;  // the number of the only decoupled service that is affected
};

// A corrupt marker counts as a divergence of the whole state.
Result<std::optional<Divergence>> read_divergence(sys::FileSystem& fs,
                                                  const std::string& directory);
// Durable on return. Without a divergence, it removes the marker.
Status write_divergence(sys::FileSystem& fs, const std::string& directory,
                        const std::optional<Divergence>& divergence);

}  // namespace raftcs::storage
