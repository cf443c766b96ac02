// options.hpp: selects the out-of-process state machines and sets their timeouts.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/time.hpp"

namespace raftcs::isolated {

struct Bounds {
  // A snapshot is taken when the calls since the last one weigh more than this and than it.
  uint64_t kept_bytes = 32 << 20;
  uint64_t call_bytes = 4096;  // what a call weighs beside its own bytes
  int pause_ms = 50;           // before the third start in one call; doubles each time
};

struct Options {
  std::vector<std::string> files;    // names of *.so files; "*": all
  std::vector<std::string> in_node;  // likewise: whose new services do not run apart
  DurationNs timeout_ns = 60 * kNsPerSecond;
  DurationNs blocking_query_ns = 5 * kNsPerSecond;  // of a query that other calls wait for
  uint64_t memory_bytes = 0;                        // of each process; 0: no limit
  Bounds bounds;
};

}  // namespace raftcs::isolated
