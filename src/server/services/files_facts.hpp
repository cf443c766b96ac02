// files_facts.hpp: monitoring data about a service's state files.
#pragma once

#include <vector>

#include "base/strong_id.hpp"
#include "base/time.hpp"
#include "files/home.hpp"
#include "raft/types.hpp"

namespace raftcs::server {

struct FilesCopy {  // on its way between this member and another one
  NodeId member;
  bool is_given = false;  // else it comes here
  uint64_t bytes_done = 0, bytes_all = 0;
};

struct FilesFacts : files::Sizes {
  uint64_t hits = 0, misses = 0;  // pages that were read from memory, and from a file
  uint64_t merges = 0;
  DurationNs pause_ns = 0;                     // of commands, when the last save began
  uint64_t merge_bytes = 0, merged_bytes = 0;  // of the one that is under way; 0: none is
  std::vector<FilesCopy> copies;
  bool is_any() const { return bytes > 0 || !copies.empty(); }
};

}  // namespace raftcs::server
