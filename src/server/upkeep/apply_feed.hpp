// apply_feed.hpp: gives the apply thread a long backlog of entries a few megabytes at a time.
//
// After a restart, or while a member catches up, the backlog can exceed its memory. The rest stays
// on the disk, and is read as the thread advances. Other jobs wait behind the entries before them,
// so the thread gets everything in the order in which the node has made it.
//
// Threads: none.
#pragma once

#include <algorithm>
#include <deque>
#include <variant>
#include <vector>

#include "server/core/node_state.hpp"

namespace raftcs::server {

class ApplyFeed {
 public:
  explicit ApplyFeed(NodeState& node) : node_(node) {}

  // Call at the end of an iteration. Leaves in its effects only the jobs whose turn has come.
  // Decoupled services keep their entries in memory, so reading slows down while one is behind.
  void step(bool is_service_behind);
  static bool is_own(const ReadLog& read) { return read.token == 0 && !read.entries.peer; }
  Status was_read(const LogWasRead& done);  // an error: the node cannot apply its log
  bool holds_jobs() const { return !held_.empty(); }
  Mono next() const { return std::min(retry_at_, paused_until_); }

 private:
  struct Range {
    Index first, last;
  };

  uint64_t passed_bytes_max() const;  // of the entries that the apply thread holds
  void hold(ApplyJob&& job);
  void drop_entries();
  bool pass_entries(Range& range);  // true once all have passed

  NodeState& node_;
  std::deque<std::variant<Range, ApplyJob>> held_;
  Index reading_from_;             // 0: no read is in flight
  std::vector<raft::Entry> read_;  // the beginning of the first range
  Mono retry_at_ = Mono::never();
  Mono paused_until_ = Mono::never();  // never(): it is not paused
};

}  // namespace raftcs::server
