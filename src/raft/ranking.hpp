// ranking.hpp: the one order in which voters are preferred as the next leader.
//
// Consensus knows the voters' priorities and logs (Node::contenders()). Its driver adds what the
// voters have reported about themselves, and what it has measured.
//
// Threads: none.
#pragma once

#include <compare>
#include <cstdint>
#include <span>
#include <tuple>

#include "base/strong_id.hpp"

namespace raftcs::raft {

// Why a voter would be a worse leader than others. Less is better, and the fields are in descending
// order of importance. A voter with the default value could serve everything at once.
struct Handicap {
  bool refuses = false;         // it is drained, restoring, stalled, diverged, or has a slow disk
  bool is_loading = false;      // it loads code, or lags in applying entries
  uint64_t unserved = 0;        // the number of services that it could not serve
  bool is_on_trial = false;     // the results of one of its plugin files were not compared yet
  bool is_last_resort = false;  // it is drained, but leads if asked to

  auto operator<=>(const Handicap&) const = default;
  bool is_none() const { return *this == Handicap(); }
};

// A voter that has the data. The fields after `id` are in descending order of importance.
struct Contender {
  NodeId id{};
  bool is_reachable = true;
  bool was_tried = false;  // in vain, so that a leader that must hand over tries each voter in turn
  bool has_space = true;
  Handicap handicap{};
  // It has all committed entries, or lacks none that is older than half an election timeout.
  bool keeps_up = true;
  uint8_t priority = 0;
  bool is_slow = false;  // to store an entry; a leader cannot tell a slow disk from a long distance
  Index match{};

  bool is_fit() const { return is_reachable && has_space && handicap.is_none() && keeps_up; }
  bool ranks_above(const Contender& other) const { return rank(other) > other.rank(*this); }

 private:
  // More is better in each element, so the rival's handicap stands in for this voter's.
  using Rank = std::tuple<bool, bool, bool, Handicap, bool, uint8_t, bool, Index>;
  Rank rank(const Contender& rival) const {
    return {is_reachable, !was_tried, has_space, rival.handicap,
            keeps_up,     priority,   !is_slow,  match};
  }
};

// Returns the first of the best, or null if there is none.
inline const Contender* best_contender(std::span<const Contender> contenders) {
  const Contender* best = nullptr;
  for (const Contender& each : contenders)
    if (best == nullptr || each.ranks_above(*best)) best = &each;
  return best;
}

}  // namespace raftcs::raft
