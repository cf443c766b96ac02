// freshness.hpp: bounds the staleness of this member's applied state.
//
// Only a read index gives a bound: if a majority confirms `index` for a request sent at `asked`, a
// member that has applied `index` has everything committed by then. A heartbeat proves nothing, as
// its sender may be deposed. Age includes system suspend, during which the node's clock stops.
#pragma once

#include <algorithm>
#include <deque>
#include <optional>

#include "base/strong_id.hpp"
#include "base/time.hpp"

namespace raftcs::server {

// The staleness that a non-linearizable query accepts.
struct ReadBounds {
  DurationNs max_age_ns = 0;  // 0: any
  Index min_index;            // 0: any

  // Everything committed by `as_of` is among the applied entries.
  bool are_met(Index applied, std::optional<Mono> as_of, Mono now) const {
    if (applied < min_index) return false;
    return max_age_ns == 0 || (as_of && now - *as_of <= max_age_ns);
  }
};

class Freshness {
 public:
  void read_clock(Mono reading) { reading_ = reading; }  // see Node::read_clock()
  Mono clock(Mono now) const { return reading_.value_or(now); }

  void confirmed(Mono asked, Index index) {
    if (!first_index_) first_index_ = index;
    if (ahead_.size() < kAheadMax) ahead_.push_back({asked, index});
  }
  void applied(Index index) {
    applied_ = index;
    for (; !ahead_.empty() && ahead_.front().index <= index; ahead_.pop_front()) {
      as_of_ = std::max(as_of_.value_or(ahead_.front().asked), ahead_.front().asked);
      index_ = std::max(index_, ahead_.front().index);
    }
  }
  // Whether the applied state satisfies the bounds. Requires: a bound is set. All times come from
  // clock().
  bool holds(const ReadBounds& bounds, Mono now) const {
    return bounds.are_met(applied_, as_of_, now);
  }
  std::optional<Mono> as_of() const { return as_of_; }
  Index index() const { return index_; }                             // a read index for as_of()
  std::optional<Index> first_index() const { return first_index_; }  // applied or not

 private:
  static constexpr size_t kAheadMax = 1024;  // further points are dropped; new ones follow
  struct Point {
    Mono asked;
    Index index;
  };
  std::optional<Mono> reading_;
  Index applied_, index_;
  std::optional<Index> first_index_;
  std::optional<Mono> as_of_;  // everything committed by this time is applied
  std::deque<Point> ahead_;    // confirmed read indexes that are not applied yet
};

}  // namespace raftcs::server
