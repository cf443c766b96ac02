// timer_groups.hpp: keeps the due timers of a failing task from delaying those of other tasks.
//
// All timers begin in one shared group, in the order of their deadlines. A task that fails gets a
// group of its own. The method for plain timers counts as one task, and so does each kind of hook.
//
// The rows are not sorted by task. So each group remembers how far it has searched, and passes a
// row of another group only once. No I/O, clock or thread.
#pragma once

#include <array>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/deadline.hpp"
#include "tables/rows/tasks.hpp"

namespace raftcs::tables {

using TimerGroupId = uint64_t;
constexpr TimerGroupId kSharedTimers = 0;
constexpr size_t kTimersAtOnce = 256;  // of one group and clock

struct DueTimer {
  TimerGroupId group = kSharedTimers;
  std::string key{};  // in the space `due`, like all keys here
};

class TimerGroups {
 public:
  TimerGroups() { groups_.try_emplace(kSharedTimers); }

  bool is_split() const { return groups_.size() > 1; }
  std::vector<TimerGroupId> ids() const;
  TimerGroupId group_of(const store::Tree& tables, std::string_view key) const;

  // A group hands out more timers only once all of its earlier ones are done.
  std::vector<DueTimer> take(const store::Tree& tables, Clocks now);
  std::optional<int64_t> next_in_ms(const store::Tree& tables, Clocks now) const;
  size_t handed_out(TimerGroupId id) const { return groups_.at(id).handed_out; }
  void hand_out(TimerGroupId id, size_t count) { groups_.at(id).handed_out += count; }
  void done(TimerGroupId id, size_t count);
  // Must get the writes of each accepted transaction, which may set a timer where a search has
  // been.
  void follow_writes(const Bytes& writes);

  // Gives the timer's task a group, unless it has one.
  void failed(const store::Tree& tables, std::string_view key);
  void succeeded(TimerGroupId id) { groups_.at(id).has_failed = false; }
  // After a failure, failing groups leave the others as much time as it took. That includes the
  // commits between their batches, for which a fair queue would not wait.
  void yield_after(Mono since, Mono now);
  bool must_yield(TimerGroupId id, Mono now) const;
  Mono yields_until() const { return yields_until_; }

 private:
  // Each of the group's rows before `from` is in `found`, which may also have outdated keys.
  struct Search {
    std::string from;
    std::set<std::string> found{};

    void add(std::string_view key);
    void merge(const Search& other);
  };
  struct Group {
    std::array<Search, 2> searches{{{due_prefix(0)}, {due_prefix(1)}}};  // by clock
    size_t handed_out = 0;
    bool is_searching = false;  // its last search ended before the last due row
    bool has_failed = false;    // in its last batch

    bool is_busy() const { return handed_out > 0 || is_searching; }
  };

  TimerGroupId group_of(const store::Row& row) const;
  void take_of_clock(const store::Tree& tables, TimerGroupId id, int32_t clock, int64_t now_ms,
                     std::vector<DueTimer>* due);
  void merge_recovered(const store::Tree& tables);

  std::map<TimerGroupId, Group> groups_;
  std::map<std::string, TimerGroupId, std::less<>> ids_;  // by task; without the shared group
  TimerGroupId last_id_ = kSharedTimers;
  Mono yields_until_;
};

}  // namespace raftcs::tables
