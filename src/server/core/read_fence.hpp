// read_fence.hpp: keeps a skip from discarding a command whose effects a client has read.
//
// Each member records the last entry that its queries and direct reads may have seen. Before a
// skip, it raises a fence at the entry. From then until the log has the entry's outcome, results
// may show only commands whose replies are in the log.
//
// The fence is stored, because a restarted member that is isolated could not tell otherwise which
// commands it may show. A member that joins later was not asked, so it shows only logged commands
// until it has applied its own addition, which follows the skip in the log.
//
// Threads: pass() and is_open() any, raise() one. Each side writes its own index before it reads
// the other's, so at least one of them notices a race.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>

#include "base/strong_id.hpp"

namespace raftcs::server {

struct LoggedReplies {
  Index answered;  // the log has all replies up to here
  Index settled;   // the instance has executed no command up to here that can still be skipped
  bool has_joined = false;  // every skip that is not applied yet needs this member's fence
};

class ReadFence {
 public:
  bool is_open(Index seen, const LoggedReplies& logged) const {
    return (logged.has_joined && fence_ <= logged.answered.value) || seen <= logged.settled;
  }
  // Returns whether a result that may show the entries up to `seen` may be used.
  bool pass(Index seen, const LoggedReplies& logged) {
    if (!is_open(seen, logged)) return false;
    for (uint64_t known = seen_; known < seen.value;)
      seen_.compare_exchange_weak(known, seen.value);
    return is_open(seen, logged);
  }

  bool has_passed(Index entry) const { return seen_ >= entry.value; }
  // Call has_passed() afterwards.
  void raise(Index entry) { fence_ = std::max(fence_.load(), entry.value); }

 private:
  std::atomic<uint64_t> seen_{0}, fence_{0};
};

}  // namespace raftcs::server
