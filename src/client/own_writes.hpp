// own_writes.hpp: what a client has seen of the log, and so what RAFTCS_OWN_WRITES must read.
//
// That is the highest index of its replies and pushes. A change that it learns of without an index
// opens a gap, which only a linearizable query closes. A decoupled service answers with the index
// of its own last entry, so a query that is sent closes the gap only for the service that it asks.
// A query on the caller's thread gets the member's applied index, and closes it for all.
//
// Threads: the engine's, but any for the functions that end in `_here`.
#pragma once

#include <atomic>
#include <cstdint>
#include <set>
#include <string>
#include <string_view>

#include "base/strong_id.hpp"
#include "client/engine.hpp"

namespace raftcs::client {

class OwnWrites {
 public:
  using Gap = uint64_t;  // counts the changes without an index, from 1
  // A query's consistency as servers know it.
  struct Read {
    wire::Consistency consistency = wire::Consistency::linearizable;
    uint64_t max_age_ms = 0;
    Index min_index{};
    Gap closes = 0;  // its reply closes this gap, if any
  };

  Read plan(const Engine::Call& query) const {
    return is_own(query) ? own(query) : as_given(query);
  }
  Read plan_here(const Engine::Call& query) const {
    return is_own(query) ? own(query, open_gap_or_zero()) : as_given(query);
  }
  void answered(std::string_view service, Index index, Gap closes) {
    raise(index_, index.value);
    if (closes != 0) close_gap(service, closes);
  }
  void answered_here(Index index, Gap closes) {
    raise(index_, index.value);  // first, because a thread that finds the gap closed relies on it
    if (closes != 0) raise(closed_for_all_, closes);
  }

  // For the reply to a command, and for a push. These three need no memory.
  void saw(Index index) { index ? raise(index_, index.value) : open_gap(); }
  void open_gap();
  void forget();  // the indexes of another cluster mean nothing

 private:
  static bool is_own(const Engine::Call& query) {
    return query.consistency == wire::Consistency::own_writes;
  }
  static Read as_given(const Engine::Call& query) {
    return {query.consistency, query.max_age_ms, query.min_index};
  }
  static void raise(std::atomic<uint64_t>& value, uint64_t to) {
    uint64_t known = value.load();
    while (known < to && !value.compare_exchange_weak(known, to)) {
    }
  }
  Gap open_gap_or_zero() const;
  Read own(const Engine::Call& query) const;
  Read own(const Engine::Call& query, Gap open) const;
  void close_gap(std::string_view service, Gap gap);

  std::atomic<uint64_t> index_{0};
  std::atomic<Gap> latest_gap_{0};
  std::atomic<Gap> closed_for_all_{0};
  std::set<std::string, std::less<>> closed_for_;  // the services that have closed the latest gap
};

}  // namespace raftcs::client
