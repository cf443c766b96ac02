// options.hpp: selects the out-of-process state machines and sets their timeouts.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/time.hpp"

namespace raftcs::isolated {

struct Bounds {
  // A snapshot is taken when the journal's weight exceeds both this and the last snapshot's size.
  uint64_t kept_bytes = 32 << 20;
  uint64_t call_bytes = 4096;  // added to each call's size to give its weight
  int pause_ms = 50;           // delay before a call's third process start; then doubles
};

struct Options {
  std::vector<std::string> files;    // names of *.so files; "*": all
  std::vector<std::string> in_node;  // files whose new services run inline; "*": all
  DurationNs timeout_ns = 60 * kNsPerSecond;
  DurationNs blocking_query_ns = 5 * kNsPerSecond;  // time limit of a query that blocks other calls
  uint64_t memory_bytes = 0;                        // memory limit of each process; 0: no limit
  uint32_t query_channels = 4;  // of each process; one for each of the node's query threads
  Bounds bounds;
};

}  // namespace raftcs::isolated
