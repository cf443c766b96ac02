// read_requests.hpp: queries waiting for a read index from the leader (read_requests.cpp).
//
// Invariant (thesis 6.4, RD-05): a query sees everything committed before it arrived. So it can use
// only the read index from a request sent after its arrival, and this member must apply that index
// first. Requests are numbered and a reply also covers lower numbers, so replies may be delayed,
// duplicated or from a leader that has since been deposed.
//
// A value type: the caller passes the time. Threads: none.
#pragma once

#include <deque>
#include <optional>
#include <string>
#include <vector>

#include "server/core/jobs.hpp"
#include "server/reads/freshness.hpp"

namespace raftcs::server {

struct WaitingRead {
  QueryItem item;
  std::string service;
  Mono until;           // then somebody else is to answer it
  uint64_t number = 0;  // of the first question that was sent after it came; 0: none yet
  Index index = {};     // to be applied
};

class ReadRequests {
 public:
  // again_ns: after which a question without an answer is repeated, under a number of its own.
  explicit ReadRequests(DurationNs again_ns) : again_ns_(again_ns) {}

  // The numbers begin somewhere behind `seed`: no answer to an earlier process has one of these.
  bool has_begun() const { return first_ != 0; }
  void begin(uint64_t seed) { first_ = count_ = (seed >> 2) + 1; }

  // Requires: has_begun(); `until` is not before that of the last one.
  void add(WaitingRead&& read) { asking_.push_back(std::move(read)); }
  bool empty() const { return asking_.empty() && applying_.empty(); }
  // The number of a question that is to leave now. `clock` goes on while the machine sleeps.
  std::optional<uint64_t> ask(Mono now, Mono clock);
  // Likewise, though no query waits: its answer tells how new the state is. Requires: has_begun().
  uint64_t ask_anyway(Mono clock);
  void ask_again_at(Mono at) { again_at_ = at; }
  // When the question was sent, at least; nothing: there was none, or it is too long ago.
  std::optional<Mono> answered(uint64_t number, Index index);

  std::vector<WaitingRead> take_applied(Index applied);
  std::vector<WaitingRead> take_late(Mono now);
  std::vector<WaitingRead> take_all() { return take_late(Mono::never()); }
  Mono next() const;

 private:
  static constexpr size_t kUnansweredMax = 64;
  struct Sent {
    uint64_t number = 0;
    Mono at;
  };
  const DurationNs again_ns_;
  uint64_t first_ = 0, count_ = 0;  // of this process
  Mono again_at_ = Mono::never();
  std::deque<Sent> sent_;             // and not answered, oldest first
  std::deque<WaitingRead> asking_;    // for an index, in the order in which they came
  std::deque<WaitingRead> applying_;  // they have one
};

}  // namespace raftcs::server
