// watch.hpp: what a client remembers of a live query, from one result to the next.
//
// Each step of a watch is a query that a member answers when the result differs from the last one.
// Otherwise it confirms that result after a few seconds, and the query is sent again. So a client
// that gets no answer knows that it is cut off. See docs/internals/live-queries.md.
//
// Threads: the engine's. At most one query at a time uses a watch.
#pragma once

#include <algorithm>

#include "base/time.hpp"
#include "wire/client_messages.hpp"

namespace raftcs::client {

class Watch {
 public:
  // `number` differs among the watches of a session. An answer may be late by `patience_ns`.
  Watch(uint64_t number, DurationNs patience_ns, bool repeats = false)
      : number_(number), patience_ns_(patience_ns), repeats_(repeats) {}
  uint64_t number() const { return number_; }
  Watch unstarted() const { return {number_, patience_ns_}; }

  // These two return the time at which the query ends without an answer.
  Mono begin(Mono deadline, Mono now);
  Mono confirmed(Mono now);
  bool has_result(const wire::QueryResponse& response) const { return response.digest == digest_; }
  void raise_min_index(Index index) { index_ = std::max(index_, index); }
  void delivered(const wire::QueryResponse& response);
  void refused(Mono now);     // by a member, without running the method
  bool is_cut_off(Mono now);  // when the query has ended without an answer
  void forget_result() { digest_ = wire::kNoWatchResult; }  // so the current one is delivered again

  Mono paused_until() const { return paused_until_; }
  void complete(wire::Query* query, uint32_t session, const Uuid& cluster, Mono now);

 private:
  enum class Answer : uint8_t {
    unasked,
    awaited,  // at `due_at_`
    missed    // a query has ended after that time without it
  };

  uint64_t number_;
  DurationNs patience_ns_;
  bool repeats_;
  uint64_t digest_ = wire::kNoWatchResult;
  Index index_;   // of the last result
  Uuid cluster_;  // of that index
  Answer answer_ = Answer::unasked;
  Mono due_at_, deadline_, paused_until_;
};

}  // namespace raftcs::client
