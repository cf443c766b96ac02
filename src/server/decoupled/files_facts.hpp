// files_facts.hpp: monitoring data about a service's state files.
#pragma once

#include <vector>

#include "base/strong_id.hpp"
#include "base/time.hpp"
#include "checkpoints/home.hpp"
#include "raft/types.hpp"

namespace raftcs::server {

struct FilesCopy {  // a transfer in progress between this member and another
  NodeId member;
  bool is_given = false;  // true if this member sends, false if it receives
  uint64_t bytes_done = 0, bytes_all = 0;
};

struct FilesFacts : files::Sizes {
  uint64_t hits = 0, misses = 0;  // pages that were read from memory, and from a file
  uint64_t merges = 0;
  DurationNs pause_ns = 0;                     // how long the last checkpoint paused commands
  uint64_t merge_bytes = 0, merged_bytes = 0;  // size and progress of the running merge, or 0
  std::vector<FilesCopy> copies;
  bool is_any() const { return bytes > 0 || !copies.empty(); }
};

}  // namespace raftcs::server
