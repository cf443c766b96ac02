// group_commit.hpp: group commit: decides when pending commands become a log entry.
//
// Each entry costs every member a write, a sync and some messages, however many commands it has,
// and syncs are serialized. So the next entry waits for the previous one to commit, and then for
// the clients just answered: most send their next command at once. Two groups of sessions that
// alternated between entries then share one. If clients send nothing, this wait is suspended for a
// while.
//
// Clients of a decoupled service get replies after execution or through a second entry. That entry
// is never delayed, and their next commands follow it.
//
// Commands do not wait when there are few, as nothing would join them, or so many that they cost
// more than the entry does.
#pragma once

#include <algorithm>
#include <cstdint>
#include <utility>

#include "base/time.hpp"
#include "server/core/bounds.hpp"

namespace raftcs::server {

struct Waiting {
  uint64_t clients = 0;      // clients that sent a command or are due a reply
  bool has_answers = false;  // the batch holds replies of decoupled services
};

class GroupCommit {
 public:
  explicit GroupCommit(const Bounds& bounds) : bounds_(bounds) {}

  // Returns when to propose the waiting operations; `now` or earlier means at once. Requires: the
  // batch is not empty, and Raft can accept another entry.
  Mono due(const Waiting& waiting, Mono now) const {
    if (uncommitted_ > 0)
      return is_worth_it(uncommitted_ + waiting.clients) ? last_at_ + 2 * round_ns_ : now;
    if (pause_ > 0 || !is_worth_it(expected_) || has_most(waiting)) return now;
    return idle_since_ + std::min(2 * round_ns_, bounds_.gather_ns);
  }

  // An entry with these operations was proposed.
  void proposed(const Waiting& gone, Mono now) {
    if (uncommitted_ == 0 && pause_ > 0)
      --pause_;
    else if (uncommitted_ == 0 && is_worth_it(expected_) && !has_most(gone))
      pause_ = bounds_.gather_pause;
    uncommitted_ += gone.clients;
    last_at_ = now;
  }
  // All proposed entries are committed.
  void committed(uint64_t waiting, Mono now) {
    expected_ = waiting + std::exchange(uncommitted_, 0);
    idle_since_ = now;
    round_ns_ = now - last_at_;
  }
  // Clients were answered only now, some time after their entry was committed.
  void replied(Mono now) { idle_since_ = now; }
  void lost() { uncommitted_ = expected_ = pause_ = 0; }  // this node has lost leadership

 private:
  bool is_worth_it(uint64_t commands) const {
    return commands >= bounds_.gather_min && commands <= bounds_.gather_max;
  }
  bool has_most(const Waiting& waiting) const {
    return waiting.has_answers || 4 * waiting.clients >= 3 * expected_;
  }

  const Bounds& bounds_;
  uint64_t uncommitted_ = 0;  // commands that are not committed
  uint64_t expected_ = 0;     // commands that were waiting or answered at the last commit
  uint64_t pause_ = 0;        // how many further entries are proposed without waiting
  Mono last_at_, idle_since_;
  DurationNs round_ns_ = 0;  // the commit latency of the last entry
};

}  // namespace raftcs::server
