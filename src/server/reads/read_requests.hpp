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
  Mono until;           // at this time the client is redirected
  uint64_t number = 0;  // the first request sent after the query arrived; 0: none yet
  Index index = {};     // the read index, which must be applied before the query runs
  uint64_t ticket = 0;  // if not 0, it stands for callers' threads, and has no item
};

class ReadRequests {
 public:
  // An unanswered request is repeated after `again_ns`, with a new number.
  explicit ReadRequests(DurationNs again_ns) : again_ns_(again_ns) {}

  // Request numbers start at a value derived from `seed`, so that replies to an earlier process
  // match none of them.
  bool has_begun() const { return first_ != 0; }
  void begin(uint64_t seed) { first_ = count_ = (seed >> 2) + 1; }

  // Requires: has_begun(), and `read.until` is not earlier than that of the previous query.
  void add(WaitingRead&& read) { asking_.push_back(std::move(read)); }
  bool empty() const { return asking_.empty() && applying_.empty(); }
  bool needs_no_time() const;
  // Returns the number of a request to send now, if one is due. `clock` includes system suspend.
  std::optional<uint64_t> ask(Mono now, Mono clock);
  // Like ask(), but without a waiting query: the reply bounds the staleness of the local state.
  // Requires: has_begun().
  uint64_t ask_anyway(Mono clock);
  void ask_again_at(Mono at) { again_at_ = at; }
  // Handles a reply. Returns a lower bound of the time at which the request was sent, or nullopt if
  // the request is unknown or too old.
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
  uint64_t first_ = 0, count_ = 0;  // this process has used the numbers in (first_, count_]
  Mono again_at_ = Mono::never();
  std::deque<Sent> sent_;             // unanswered requests, oldest first
  std::deque<WaitingRead> asking_;    // queries without a read index, in order of arrival
  std::deque<WaitingRead> applying_;  // queries that wait for their read index to be applied
};

}  // namespace raftcs::server
