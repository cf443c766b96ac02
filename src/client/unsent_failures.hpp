// unsent_failures.hpp: commands that failed before they had an id, until their events are taken.
//
// A token must list them in their place, or a client that resumes would run them after later
// commands. They get their ids only when a later command or a token needs that, so a failure that
// the program takes in time uses none. Their events carry a ticket instead of an id.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <utility>

namespace raftcs::client {

// `Command` has the field `order`, which rises from 1 with each command of the session.
template <class Command>
class UnsentFailures {
 public:
  // Tickets count down from the maximum, which ids never approach.
  static bool is_ticket(uint64_t request) { return request > UINT64_MAX / 4 * 3; }

  // Calls complete(ticket). If that or this function runs out of memory, nothing is recorded.
  template <class Complete>
  void add(const Command& command, Complete&& complete) {
    std::map<uint64_t, Command> one{{command.order, command}};
    complete(~command.order);
    without_id_.merge(one);
  }
  // The event was taken. Returns the command's id, or 0 if it has none.
  uint64_t taken(uint64_t ticket) {
    const auto id = ids_.extract(~ticket);
    return without_id_.erase(~ticket) > 0 || id.empty() ? 0 : id.mapped();
  }

  size_t count_without_id() const { return without_id_.size(); }
  bool has_one_before(uint64_t order) const {
    return !without_id_.empty() && without_id_.begin()->first < order;
  }
  // Moves the earliest command without an id to the end of `ring`.
  template <class Ring>
  void number_first(Ring& ring) {
    auto& [order, command] = *without_id_.begin();
    ids_[order] = ring.end();
    command.slot = Command::Slot::answered;
    ring.push(std::move(command));
    without_id_.erase(without_id_.begin());
  }
  void clear() {
    without_id_.clear();
    ids_.clear();
  }

 private:
  std::map<uint64_t, Command> without_id_;  // by order
  std::map<uint64_t, uint64_t> ids_;        // by order
};

}  // namespace raftcs::client
