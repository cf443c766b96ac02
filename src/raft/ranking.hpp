// ranking.hpp: the one order in which voters are preferred as the next leader.
//
// Consensus knows the voters' priorities and logs (Node::contenders()). Its driver adds what the
// voters have reported about themselves, and what it has measured.
//
// Threads: none.
#pragma once

#include <cstdint>
#include <span>
#include <tuple>

#include "base/strong_id.hpp"

namespace raftcs::raft {

// A voter that has the data. The fields after `id` are in descending order of importance.
struct Contender {
  NodeId id{};
  bool is_reachable = true;
  bool was_tried = false;  // in vain, so that a leader that must hand over tries each voter in turn
  bool has_space = true;
  uint64_t handicap = 0;  // 0: it could serve everything at once; less is better
  // It has all committed entries, or lacks none that is older than half an election timeout.
  bool keeps_up = true;
  uint8_t priority = 0;
  bool is_slow = false;  // to store an entry; a leader cannot tell a slow disk from a long distance
  Index match{};

  bool is_fit() const { return is_reachable && has_space && handicap == 0 && keeps_up; }
  auto rank() const {
    return std::tuple(is_reachable, !was_tried, has_space, ~handicap, keeps_up, priority, !is_slow,
                      match);
  }
};

// Returns the first of the best, or null if there is none.
inline const Contender* best_contender(std::span<const Contender> contenders) {
  const Contender* best = nullptr;
  for (const Contender& each : contenders)
    if (best == nullptr || each.rank() > best->rank()) best = &each;
  return best;
}

}  // namespace raftcs::raft
